import { type IdentityFact, identityFacts } from '@lockstep/auth/identity/facts.generated';
import { tokenFacts } from '@lockstep/auth/token/facts.generated';
import { newestFactVersion as factVersion } from '@lockstep/contract/fact-version';
import type { FactRecord } from '@lockstep/server/apply/transaction';
import { rootNamespaceMounts as mounts } from '@lockstep/storage/mounts';
import { links } from './containment-scenario.fixture.ts';

const entries = [{ groupId: 'team', id: 'entry' }];
const rule = { requesters: entries, approvers: entries, emergency: entries, loginMount: 'mount', maxTtlSeconds: 60 };
const request = {
  type: 'accessRequestStored',
  groupId: 'kept',
  groupName: 'production',
  entityId: 'entity',
  requesterName: 'mia',
  reason: 'outage',
  ttlSeconds: 60,
  isEmergency: true,
  entryIds: ['entry'],
  mergedCount: 1,
  links,
  createdMs: 1,
  startedMs: 1,
  expiresMs: 60_001,
  endedMs: 2,
  endReason: 'mia ended it',
} as const;
const facts: readonly IdentityFact[] = [
  ...['kept', 'removed'].map((groupId) => ({ ...rule, type: 'accessRuleStored', groupId }) as const),
  { type: 'accessRuleRemoved', id: 'removed' },
  { ...request, id: 'kept', reviewerId: '', reviewerName: '', isDenied: false },
  { ...request, id: 'removed', reviewerId: 'other', reviewerName: 'lee', isDenied: true },
  { type: 'accessRequestRemoved', id: 'removed' },
];
const keys = ['access-request-revoking/root/root/kept'];
const indexChanges = [
  { added: keys, removed: [] },
  { added: [], removed: keys },
];

/** Every fact about temporary access. They are built directly, because a recording has no leader jobs. */
export const accessGrantScenarioFacts: readonly FactRecord[] = [
  ...facts.map((fact) => ({ mount: mounts.identity, factVersion, fact: identityFacts.encode(fact) })),
  ...indexChanges.map((change) => ({
    mount: mounts.token,
    factVersion,
    fact: tokenFacts.encode({ ...change, type: 'accessRequestIndexed' }),
  })),
];
