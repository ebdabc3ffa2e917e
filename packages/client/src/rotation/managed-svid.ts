import { generateKeyPairSync } from 'node:crypto';
import type { Client } from '../client.ts';
import { requireApplied } from '../request-error.ts';
import { type ManagedCertificate, startManagedCertificate } from './managed-certificate.ts';
import type { BackgroundOptions } from './refresh-loop.ts';
import { requireAppliedOutcome, requireText } from './responses.ts';
import { decodeSpiffeTrust, parseCertificates } from './trust-bundle.ts';

export interface ManagedSvidOptions extends BackgroundOptions {
  /** Path of the SPIFFE mount. Defaults to `spiffe`. */
  readonly mount?: string;
  readonly role: string;
  /** Values of the role's `{{workload.…}}` placeholders. */
  readonly workload?: { readonly [name: string]: string };
  /** Lifetime, such as `10m`, if it should be shorter than the role's. */
  readonly ttl?: string;
}

/**
 * Like `manageCertificate`, for an X.509-SVID. Each key is generated locally.
 * The trust bundle has the roots of the mount's own trust domain, and follows their rotation.
 *
 * @throws {RequestError} If the first SVID or trust bundle cannot be obtained. Later failures go to `onError`.
 * @example
 * const svid = await manageSvid(client, { role: 'web' });
 * svid.attach(https.createServer({ requestCert: true }, handle)).listen(8443);
 */
export async function manageSvid(
  client: Pick<Client, 'request'>,
  options: ManagedSvidOptions,
): Promise<ManagedCertificate> {
  const { mount = 'spiffe', role, onError, ...fields } = options;
  const path = `${mount}/role/${role}/mintx509`;
  return await startManagedCertificate({
    mount,
    path,
    onError,
    readTrustBundle: async (signal) => {
      const { data, raw } = requireAppliedOutcome(
        await client.request('read', `${mount}/trust_bundle/web`, {}, { signal }),
      );
      // Over gRPC, a response without Vault's envelope arrives as bytes.
      return decodeSpiffeTrust(raw === undefined ? data : JSON.parse(Buffer.from(raw).toString()), parseCertificates);
    },
    issue: async (signal) => {
      const { publicKey, privateKey } = generateKeyPairSync('ec', {
        namedCurve: 'P-256',
        publicKeyEncoding: { type: 'spki', format: 'pem' },
        privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
      });
      const request = { ...fields, public_key: publicKey };
      const data = requireApplied(await client.request('write', path, request, { signal, idempotencyKeys: 'none' }));
      const chain = `${requireText(data, 'certificate')}\n`;
      return { chain, key: privateKey, expiresMs: Number(data['expiration']) * 1_000 };
    },
  });
}
