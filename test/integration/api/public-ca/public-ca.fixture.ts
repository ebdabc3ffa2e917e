import { tsigSecret } from '../../../support/bind.fixture.ts';
import type { Pebble } from '../../../support/pebble.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { waitUntil } from '../../../support/wait.ts';

export const shopNames: readonly string[] = ['shop.example.com', '*.shop.example.com'];
export const challengeName = '_acme-challenge.shop.example.com';

export interface CertificateStatus {
  readonly state: string;
  readonly version: number;
  readonly serial_number: string;
  readonly waiting_for: string;
  readonly last_error: string;
  readonly pending_revocations: readonly string[];
}

export const toAccount = ({ directoryUrl, tlsCertificate }: Pebble): object => ({
  directory_url: directoryUrl,
  ca_certificate: tlsCertificate,
});

/** Returns the fields of a zone that BIND serves. */
export const toZone = ({ server }: { readonly server: string }): object => ({
  server,
  tsig_name: 'acme',
  tsig_secret: tsigSecret,
  check_servers: server,
});

/** Mounts `public/`, with the account `main`, the zone `example.com` and the role `shop`. */
export async function enablePublicCa(admin: TestClient, account: object, zone: object): Promise<void> {
  await admin.write('sys/mounts/public', { type: 'public-ca' });
  await admin.write('public/accounts/main', { agree_to_terms: true, ...account });
  await admin.write('public/zones/example.com', { ...zone });
  await admin.write('public/roles/shop', { account: 'main', allowed_domains: shopNames[0], allow_wildcards: true });
}

/** Returns the first status of a certificate that meets `condition`. A failure has the last status. */
export async function waitForCertificate(
  client: TestClient,
  condition: (status: CertificateStatus) => boolean,
  name = 'shop/web',
): Promise<CertificateStatus> {
  const read = (): Promise<CertificateStatus> => client.read<CertificateStatus>(`public/certificates/${name}`);
  const check = async (): Promise<CertificateStatus | false> => {
    const status = await read();
    return condition(status) && status;
  };
  return await waitUntil(check).catch(async (error: unknown) => {
    throw new Error(`${String(error)}: ${JSON.stringify(await read())}`);
  });
}

/** Returns `Valid` or `Revoked`. */
export async function readPebbleStatus(pebble: Pebble, serial: string): Promise<unknown> {
  const response = await pebble.manage(`/cert-status-by-serial/${serial.replaceAll(':', '')}`);
  return Object(await response.json()).Status;
}

export const countPebbleLines = (pebble: Pebble, text: 'Added order' | 'Issued certificate'): number =>
  pebble.readLog().split(text).length - 1;
