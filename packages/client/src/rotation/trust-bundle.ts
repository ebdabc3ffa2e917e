import { createHash, X509Certificate } from 'node:crypto';
import type { Client } from '../client.ts';
import { requireApplied } from '../request-error.ts';
import { getStringListField } from './responses.ts';

type Requester = Pick<Client, 'request'>;
type CallOptions = { readonly signal?: AbortSignal };

/** What a PKI mount publishes at `trust-bundle`. */
export interface MountTrust {
  /** Root certificates in PEM. */
  readonly roots: readonly string[];
  /** Values of {@link computeFingerprint} for the issuers whose certificates should be renewed now. */
  readonly taintedFingerprints: readonly string[];
}

/**
 * Returns the root certificates of the PKI mounts, as PEM in a stable order. A new root is included before it signs, and an
 * old one until it expires or is revoked or deleted.
 *
 * @param read - Reads one mount. Defaults to {@link readMountTrust}.
 * @throws If a request fails, or the mounts have no root certificate.
 */
export async function readTrustBundle(
  client: Requester,
  mounts: readonly string[],
  options: CallOptions,
  read: typeof readMountTrust = readMountTrust,
): Promise<string> {
  const roots = new Set<string>();
  for (const mount of mounts)
    for (const pem of (await read(client, mount, options)).roots) roots.add(`${pem.trim()}\n`);
  if (roots.size === 0)
    throw new Error(
      `no issuer in ${mounts.join(', ')} has a valid root certificate; import the root with the sudo capability, or name its mount in trustMounts`,
    );
  return [...roots].sort().join('');
}

/** Reads a mount's `trust-bundle`. From Vault or an older node, it reads the roots of all issuers instead. */
export async function readMountTrust(client: Requester, mount: string, options: CallOptions): Promise<MountTrust> {
  const outcome = await client.request('read', `${mount}/trust-bundle`, {}, options);
  // The route is public, so only a server that lacks it can deny the request.
  if (outcome.kind === 'refused' && (outcome.code === 'not-found' || outcome.code === 'denied'))
    return { roots: await readIssuerRoots(client, mount, options), taintedFingerprints: [] };
  const data = requireApplied(outcome);
  return {
    roots: getStringListField(data, 'certificates'),
    taintedFingerprints: getStringListField(data, 'tainted_fingerprints'),
  };
}

async function readIssuerRoots(client: Requester, mount: string, options: CallOptions): Promise<readonly string[]> {
  const roots: string[] = [];
  const issuers = requireApplied(await client.request('list', `${mount}/issuers`, {}, options));
  for (const id of getStringListField(issuers, 'keys')) {
    const outcome = await client.request('read', `${mount}/issuer/${id}/json`, {}, options);
    // The issuer was deleted after it was listed.
    if (outcome.kind === 'refused' && outcome.code === 'not-found') continue;
    roots.push(...getStringListField(requireApplied(outcome), 'ca_chain').filter(isSelfSigned));
  }
  return roots;
}

/** Returns the SHA-256 digest of a certificate's DER, in hexadecimal. */
export const computeFingerprint = (pem: string): string =>
  createHash('sha256').update(new X509Certificate(pem).raw).digest('hex');

export const readNotBeforeMs = (pem: string): number => Date.parse(new X509Certificate(pem).validFrom);

/** Returns the root in `bundle` that is nearest to the leaf of `chain`, if any. All values are PEM. */
export function findRoot(chain: string, bundle: string): string | undefined {
  const roots = splitCertificates(bundle).map((pem) => ({ pem, root: new X509Certificate(pem) }));
  for (const certificate of splitCertificates(chain).map((pem) => new X509Certificate(pem))) {
    const found = roots.find(({ root }) => certificate.issuer === root.subject && certificate.verify(root.publicKey));
    if (found !== undefined) return found.pem;
  }
  return undefined;
}

/** Returns the certificates of a PEM text, without final newlines. */
export const splitCertificates = (pem: string): readonly string[] =>
  pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];

export function isSelfSigned(pem: string): boolean {
  const certificate = new X509Certificate(pem);
  return certificate.subject === certificate.issuer && certificate.verify(certificate.publicKey);
}
