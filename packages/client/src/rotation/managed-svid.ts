import { generateKeyPairSync, X509Certificate } from 'node:crypto';
import type { Client } from '../client.ts';
import { RequestError, requireApplied } from '../request-error.ts';
import {
  type CertificateSource,
  type ManagedCertificate,
  startManagedCertificate,
  planRenewal,
} from './managed-certificate.ts';
import type { BackgroundOptions } from './refresh-loop.ts';
import { requireText } from './responses.ts';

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
 * Like `manageCertificate`, for an X.509-SVID. Each key is generated locally. The trust bundle has the roots of the mount's
 * own trust domain, and follows their rotation.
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
  const source: CertificateSource = {
    description: path,
    onError,
    readTrustBundle: async (callOptions) => {
      const outcome = await client.request('read', `${mount}/trust_bundle/pem`, {}, callOptions);
      if (outcome.kind !== 'applied') throw new RequestError(outcome);
      const pem = Buffer.from(outcome.raw ?? []).toString();
      // With an empty `ca`, Node.js would trust the system's roots.
      if (!pem.includes('BEGIN CERTIFICATE')) throw new Error('the response has no root certificate');
      return pem;
    },
    issue: async (callOptions) => {
      const { publicKey, privateKey } = generateKeyPairSync('ec', {
        namedCurve: 'P-256',
        publicKeyEncoding: { type: 'spki', format: 'pem' },
        privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
      });
      const request = { ...fields, public_key: publicKey };
      const data = requireApplied(
        await client.request('write', path, request, { ...callOptions, idempotencyKeys: 'none' }),
      );
      const cert = `${requireText(data, 'certificate')}\n`;
      return { cert, key: privateKey, issuer: new X509Certificate(cert).issuer, ...planRenewal(data) };
    },
  };
  return await startManagedCertificate(source);
}
