import { type HostFact, hostFacts } from '@lockstep/server/apply/facts.generated';
import { issuanceCountStorageKey } from '@lockstep/server/apply/issuance-limits';
import type { FactRecord } from '@lockstep/server/apply/transaction';
import { internalMountId } from '@lockstep/storage/mounts';
import { newestFactVersion } from '@lockstep/contract/fact-version';

const facts: readonly HostFact[] = [
  { type: 'issuanceLimitSet', group: 'kept/', allowance: 5, untilMs: Date.UTC(2100, 0) },
  { type: 'issuanceCounted', group: 'kept/' },
  { type: 'issuanceLimitSet', group: 'removed/', allowance: 5, untilMs: 1 },
  { type: 'issuanceCounted', group: 'removed/' },
  { type: 'issuanceLimitSet', group: 'removed/', allowance: 0, untilMs: 0 },
  { type: 'issuanceCounted', group: 'obsolete/' },
  { type: 'obsoleteKeysDeleted', mount: internalMountId, keys: [issuanceCountStorageKey('obsolete/')] },
];

/** Sets two issuance limits, counts a credential against each, and removes one. Deletes a third counter by its key. */
export const issuanceLimitScenarioFacts: readonly FactRecord[] = facts.map((fact) => ({
  mount: internalMountId,
  factVersion: newestFactVersion,
  fact: hostFacts.encode(fact),
}));
