import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { mapYielding } from '@lockstep/contract/work-budget';
import { issuerPathFields, type IssuerPathParams } from '../certificates/issue-fields.ts';
import type { PkiFact } from '../facts.generated.ts';
import { requireDeletableIssuers } from '../rotation/deletion.ts';
import {
  loadIssuersAndKeys,
  buildIssuerChangeFacts,
  hasSameSubjectAndKey,
  type IssuerEntry,
  withRecordChanges,
} from './issuer-chains.ts';
import { findIssuer } from './load-issuer.ts';

const route = createRouteFactory<PkiFact>();

export const deleteRootRoute: Route<PkiFact> = route.reviewed({
  operation: 'delete',
  path: 'root',
  summary: 'Delete all issuers and keys',
  fields: {},
  needsSudo: true,
  handle: deleteAllIssuersAndKeys,
});

export const deleteIssuerRoute: Route<PkiFact> = route.reviewed({
  operation: 'delete',
  path: 'issuer/:issuer_ref',
  summary: 'Delete an issuer, keeping its key and certificates',
  fields: issuerPathFields,
  handle: deleteIssuer,
});

/**
 * Deletes an issuer, which ends its CRL and OCSP service unless another issuer has the same subject and key.
 * Its key and certificates remain, and the certificates can still be revoked.
 */
async function deleteIssuer(call: Call, { issuer_ref }: Required<IssuerPathParams>): Promise<Decision<PkiFact>> {
  const found = findIssuer(call.state, issuer_ref);
  if (found === undefined) return { reply: {} };
  const { id } = found;
  const before = await loadIssuersAndKeys(call.state);
  await requireDeletableIssuers(
    call,
    [found],
    before.issuers.filter((other) => other.id !== id),
  );
  const isDefault = findIssuer(call.state, 'default')?.id === id;
  const warning =
    `Deleted issuer ${id} (via issuer_ref ${issuer_ref}); this was configured as the default issuer. ` +
    'Operations without an explicit issuer will not work until a new default is configured.';
  return {
    facts: await buildIssuerDeletionFacts(before.issuers, [found]),
    reply: isDefault ? { warnings: [warning] } : {},
  };
}

/** Builds the facts that delete issuers. A remaining issuer with the same subject and key keeps their revocations. */
export async function buildIssuerDeletionFacts(
  all: readonly IssuerEntry[],
  deleted: readonly IssuerEntry[],
): Promise<readonly PkiFact[]> {
  const deletedIds = new Set(deleted.map(({ id }) => id));
  const rest = await mapYielding(
    all.filter(({ id }) => !deletedIds.has(id)),
    (entry) => {
      const former = deleted.filter((other) => hasSameSubjectAndKey(entry, other));
      if (former.length === 0) return entry;
      const ids = [entry, ...former].flatMap(({ id, issuer }) => [id, ...issuer.record.formerIssuerIds]);
      return withRecordChanges(entry, { formerIssuerIds: [...new Set(ids)].slice(1) });
    },
  );
  return [
    ...deleted.map(({ id }): PkiFact => ({ type: 'issuerDeleted', issuerId: id })),
    ...rest
      .filter((entry) => !all.includes(entry))
      .map(({ id, issuer }): PkiFact => ({ type: 'issuerUpdated', issuerId: id, issuer: issuer.record })),
    ...(await buildIssuerChangeFacts(rest, [])),
  ];
}

/** Deletes all issuers and keys of the mount. */
async function deleteAllIssuersAndKeys(call: Call): Promise<Decision<PkiFact>> {
  const { issuers, keys } = await loadIssuersAndKeys(call.state);
  await requireDeletableIssuers(call, issuers, []);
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
