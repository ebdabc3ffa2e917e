import { X509Certificate } from 'node:crypto';
import type { Client } from '../client.ts';
import { requireApplied } from '../request-error.ts';
import { getStringListField } from './responses.ts';

/**
 * Returns the root certificates of all issuers in the PKI mounts, as PEM in a stable order. Including all issuers makes
 * CA rotation safe: a new root is trusted before it becomes the default, and an old root stays trusted until its issuer
 * is deleted.
 * @throws If a request fails, or the mounts have no root certificate.
 */
export async function readTrustBundle(
  client: Pick<Client, 'request'>,
  mounts: readonly string[],
  options: { readonly signal?: AbortSignal },
): Promise<string> {
  const roots = new Set<string>();
  for (const mount of mounts) {
    const issuers = requireApplied(await client.request('list', `${mount}/issuers`, {}, options));
    for (const id of getStringListField(issuers, 'keys')) {
      const outcome = await client.request('read', `${mount}/issuer/${id}/json`, {}, options);
      // The issuer was deleted after it was listed.
      if (outcome.kind === 'refused' && outcome.code === 'not-found') continue;
      for (const pem of getStringListField(requireApplied(outcome), 'ca_chain').filter(isSelfSigned))
        roots.add(`${pem.trim()}\n`);
    }
  }
  if (roots.size === 0)
    throw new Error(
      `no issuer in ${mounts.join(', ')} has a root certificate; import the root, or name its mount in trustMounts`,
    );
  return [...roots].sort().join('');
}

export function isSelfSigned(pem: string): boolean {
  const certificate = new X509Certificate(pem);
  return certificate.subject === certificate.issuer && certificate.verify(certificate.publicKey);
}
