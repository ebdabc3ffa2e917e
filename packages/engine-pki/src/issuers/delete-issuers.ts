import type { Call, Decision } from '@lockstep/contract/engine';
import type { IssuerPathParams } from '../certificates/issue-fields.ts';
import type { PkiFact } from '../facts.generated.ts';
import { loadIssuersAndKeys, buildIssuerChangeFacts } from './issuer-chains.ts';
import { findIssuer } from './load-issuer.ts';

/**
 * Deletes an issuer, which ends its CRL and OCSP service. Its key and certificates remain, and the certificates can
 * still be revoked.
 */
export async function deleteIssuer(call: Call, { issuer_ref }: Required<IssuerPathParams>): Promise<Decision<PkiFact>> {
  const found = findIssuer(call.state, issuer_ref);
  if (found === undefined) return { reply: {} };
  const { id } = found;
  const before = await loadIssuersAndKeys(call.state);
  const isDefault = findIssuer(call.state, 'default')?.id === id;
  const warning = `Deleted issuer ${id} (via issuer_ref ${issuer_ref}); this was configured as the default issuer. Operations without an explicit issuer will not work until a new default is configured.`;
  const rest = before.issuers.filter((known) => known.id !== id);
  return {
    facts: [{ type: 'issuerDeleted', issuerId: id }, ...(await buildIssuerChangeFacts(rest, []))],
    reply: isDefault ? { warnings: [warning] } : {},
  };
}

/** Deletes all issuers and keys of the mount. */
export async function deleteAllIssuersAndKeys(call: Call): Promise<Decision<PkiFact>> {
  const { issuers, keys } = await loadIssuersAndKeys(call.state);
  return {
    facts: [
      ...issuers.map(({ id }): PkiFact => ({ type: 'issuerDeleted', issuerId: id })),
      ...keys.map(({ id }): PkiFact => ({ type: 'keyDeleted', keyId: id })),
    ],
    reply: {
      warnings: [
        'DELETE /root deletes all keys and issuers; prefer the new DELETE /key/:key_ref and DELETE /issuer/:issuer_ref for finer granularity, unless removal of all keys and issuers is desired.',
      ],
    },
  };
}
