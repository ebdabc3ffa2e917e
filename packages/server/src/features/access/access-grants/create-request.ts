import { listAccessRequestIds, readAccessRequest, readAccessRule } from '@lockstep/auth/identity/access-grants/records';
import {
  type AccessRequest,
  accessRequestCodec,
  type AccessRule,
  type IdentityFact,
} from '@lockstep/auth/identity/facts.generated';
import { findGroupByName } from '@lockstep/auth/identity/read-identity';
import { getTokenLinks } from '@lockstep/auth/token/links';
import { getLogTimeMs } from '@lockstep/contract/cluster-time';
import { formatGoDuration } from '@lockstep/contract/duration';
import type { Decision } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { booleanField, durationField, type FieldValues, refuseNulls, textField } from '@lockstep/contract/fields';
import type { NamespaceId } from '@lockstep/contract/ids';
import { filterYielding } from '@lockstep/contract/work-budget';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { readNamespace } from '@lockstep/engine-system/namespaces/read-namespaces';
import { clusterMounts } from '@lockstep/storage/mounts';
import { satisfiesGroupMfa } from '../../../request/access-grants/access-grants.ts';
import { getTenantId } from '../../../request/scope.ts';
import { buildChange, openIndexPrefix, parseIndexKey } from './changes.ts';
import { reasonLengthMax } from './limits.ts';
import { createDenial, findLoginObstacle, listSatisfiedEntries, type Party } from './party.ts';
import { formatRequest, isFinished, toCurrent } from './read-requests.ts';

/** Time after which a request without a decision lapses. */
const pendingMsMax = 86_400_000;
/** Maximum pending and active requests of an entity. Each of its API requests checks the active ones. */
const openPerEntityMax = 10;
/**
 * Maximum stored requests of an entity. A new one replaces the oldest that is finished, preferably one that gave no
 * access.
 */
const storedPerEntityMax = 100;
/**
 * Approximate maximum of open requests in a top-level namespace, because the leader checks all.
 * Emergencies have twice the room.
 */
const openPerTenantMax = 1_000;
/** Open requests up to which a full tenant's child, with its descendants, can still start emergencies. */
const reservedPerChildMax = 100;

export const requestFields = refuseNulls({
  group: textField({ description: 'Name of the group', required: true, max: 512 }),
  reason: textField({ description: 'Why the access is needed', required: true, max: reasonLengthMax }),
  ttl: durationField({
    description: "Duration from the approval. The default is 1h, or the rule's max_ttl if that is less",
  }),
  emergency: booleanField({ description: 'Take the access at once, and have it reviewed later', default: false }),
});

export async function createRequest(
  party: Party,
  fields: FieldValues<typeof requestFields>,
): Promise<Decision<IdentityFact>> {
  const { call, token, identity } = party;
  const { reason, emergency: isEmergency } = fields;
  const group = findGroupByName(call.state, fields.group);
  const rule = group && readAccessRule(call.state, group.id);
  const entryIds = listSatisfiedEntries(party, isEmergency ? rule?.emergency : rule?.requesters);
  if (identity === undefined || group === undefined || rule === undefined || entryIds.length === 0)
    throw createDenial(
      `no access rule lets you request "${fields.group}"${isEmergency ? ' in an emergency' : ''}; lockstep access requests lists the groups that you can request`,
    );
  const obstacle = findLoginObstacle(party, rule) ?? findMfaObstacle(party, rule);
  if (obstacle !== undefined) throw createDenial(obstacle);
  requireReadableReason(reason);
  const ttlSeconds = fields.ttl ?? Math.min(3_600, rule.maxTtlSeconds);
  if (ttlSeconds < 1 || ttlSeconds > rule.maxTtlSeconds)
    throw fieldError('ttl', `must be between 1s and the rule's max_ttl, ${formatGoDuration(rule.maxTtlSeconds)}`);
  const createdMs = getLogTimeMs(call);
  const request: AccessRequest = {
    ...accessRequestCodec.initial,
    id: call.random(8).toString('hex'),
    groupId: group.id,
    groupName: group.name,
    entityId: token.entityId,
    requesterName: party.name,
    reason,
    ttlSeconds,
    isEmergency,
    entryIds,
    mergedCount: identity.entity.mergedIds.length,
    links: getTokenLinks(token),
    createdMs,
    startedMs: isEmergency ? createdMs : 0,
    expiresMs: createdMs + (isEmergency ? ttlSeconds * 1_000 : pendingMsMax),
  };
  const change = buildChange(call, isEmergency ? 'emergency' : 'create', request);
  const facts = [...(await makeRoom(party, isEmergency)), ...change.facts];
  return { ...change, facts, reply: { data: formatRequest(party, request) } };
}

/** Throws `invalid-input` unless the other party can safely read the reason on a terminal or in a chat. */
export function requireReadableReason(reason: string): void {
  if (reason.trim() === '' || /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/u.test(reason))
    throw fieldError('reason', 'must be one line of text, without control characters');
}

function findMfaObstacle({ call, token }: Party, { groupId }: AccessRule): string | undefined {
  return satisfiesGroupMfa(call.state, groupId, token.satisfiedMfa)
    ? undefined
    : "your login did not pass the MFA that the group's members need; add the requesters to the login enforcement, and log in again";
}

/** Enforces the limits, and returns the fact that deletes a finished request of the entity if that is needed. */
async function makeRoom(party: Party, isEmergency: boolean): Promise<readonly IdentityFact[]> {
  const { call, token } = party;
  const stored = listAccessRequestIds(call.state, token.entityId).flatMap(
    (id) => readAccessRequest(call.state, id) ?? [],
  );
  if (stored.filter((one) => toCurrent(party, one).endedMs === 0).length >= openPerEntityMax)
    throw new LockstepError(
      'failed-precondition',
      `you have ${openPerEntityMax} open access requests; end one with lockstep access end`,
    );
  await requireTenantRoom(party, isEmergency);
  if (stored.length < storedPerEntityMax) return [];
  // An investigation needs the past access grants, so withdrawn requests must not displace them.
  const finished = stored.filter(isFinished);
  const oldest = finished.find(({ startedMs }) => startedMs === 0) ?? finished[0];
  if (oldest === undefined)
    throw new LockstepError('failed-precondition', 'too many of your emergencies await a review; ask an approver');
  return [{ type: 'accessRequestRemoved', id: oldest.id }];
}

/**
 * A last share is for the emergencies of the tenant's children that have few requests, so that no child can block
 * another.
 */
async function requireTenantRoom({ runtime, call }: Party, isEmergency: boolean): Promise<void> {
  const sharedMax = (isEmergency ? 2 : 1) * openPerTenantMax;
  const limit = sharedMax + (isEmergency ? openPerTenantMax : 0);
  const keys = await runtime
    .state(clusterMounts.token)
    .keys({ prefix: `${openIndexPrefix}${getTenantId(call.namespace)}/`, limit });
  if (keys.length < sharedMax) return;
  const namespaces = ignoreConflicts(runtime.state(clusterMounts.namespace), 'the limit is approximate');
  // The ancestors start with the root namespace and the tenant.
  const getChildId = (id: NamespaceId): string => readNamespace(namespaces, id)?.ancestorIds[2] ?? id;
  const childId = getChildId(call.namespace.id);
  const isOwn = (key: string): boolean => getChildId(parseIndexKey(key).namespace) === childId;
  if (keys.length === limit || (await filterYielding(keys, isOwn)).length >= reservedPerChildMax)
    throw new LockstepError('rate-limited', `${sharedMax} access requests are open; ask an approver to end some`);
}
