import { encodeCounter, readCounter } from '@lockstep/contract/counter';
import { emptyValue, type WritableState } from '@lockstep/contract/state';
import {
  type AccessRequest,
  accessRequestCodec,
  accessRequestIdsCodec,
  accessRuleCodec,
  entityCodec,
  type IdentityFact,
} from '../facts.generated.ts';
import { entityStorageKey } from '../keys.ts';
import { readEntity } from '../read-identity.ts';
import {
  accessRequestPrefix,
  accessRulePrefix,
  entityAccessRequestsPrefix,
  listAccessRequestIds,
  needsReview,
  openAccessRequestPrefix,
  readAccessRequest,
} from './records.ts';

/** How long a finished access request stays listed. The audit log has the older ones. */
const accessRequestRetentionMs = 30 * 86_400_000;

const unreviewedCountKey = 'access-requests-unreviewed';

type AccessGrantFact = Extract<IdentityFact, { readonly type: `access${string}` }>;

export const isAccessGrantFact = (fact: IdentityFact): fact is AccessGrantFact => fact.type.startsWith('access');

export function applyAccessGrantFact(state: WritableState, fact: AccessGrantFact, timeMs: number): undefined {
  switch (fact.type) {
    case 'accessRuleStored':
      state.put(accessRulePrefix + fact.groupId, accessRuleCodec.encode(fact));
      return undefined;
    case 'accessRuleRemoved':
      state.delete(accessRulePrefix + fact.id);
      return undefined;
    case 'accessRequestStored':
      return storeRequest(state, fact, timeMs);
    case 'accessRequestRemoved':
      return removeRequest(state, fact.id);
    default:
      return fact satisfies never;
  }
}

function storeRequest(state: WritableState, request: AccessRequest, timeMs: number): undefined {
  const { id, entityId } = request;
  const before = readAccessRequest(state, id);
  state.put(accessRequestPrefix + id, accessRequestCodec.encode(request));
  if (before === undefined) {
    state.put(openAccessRequestPrefix + id, emptyValue);
    setRequestIds(state, entityId, [...listAccessRequestIds(state, entityId), id]);
  }
  updateEntity(state, request);
  countUnreviewed(state, Number(needsReview(request)) - Number(needsReview(before)));
  if (request.endedMs === 0) return;
  state.delete(openAccessRequestPrefix + id);
  if (!needsReview(request)) state.wake(accessRequestPrefix + id, timeMs + accessRequestRetentionMs);
}

/** The request must have ended, and need no review. */
function removeRequest(state: WritableState, id: string): undefined {
  const entityId = readAccessRequest(state, id)?.entityId;
  if (entityId === undefined) return;
  state.delete(accessRequestPrefix + id);
  state.wake(accessRequestPrefix + id, undefined);
  const others = listAccessRequestIds(state, entityId).filter((one) => one !== id);
  setRequestIds(state, entityId, others);
}

function setRequestIds(state: WritableState, entityId: string, ids: readonly string[]): void {
  if (ids.length === 0) state.delete(entityAccessRequestsPrefix + entityId);
  else state.put(entityAccessRequestsPrefix + entityId, accessRequestIdsCodec.encode({ ids }));
}

function updateEntity(state: WritableState, { id, entityId, startedMs, endedMs }: AccessRequest): void {
  const entity = readEntity(state, entityId);
  const isActive = startedMs > 0 && endedMs === 0;
  if (entity === undefined || entity.accessGrantIds.includes(id) === isActive) return;
  const accessGrantIds = isActive ? [...entity.accessGrantIds, id] : entity.accessGrantIds.filter((one) => one !== id);
  state.put(entityStorageKey(entityId), entityCodec.encode({ ...entity, accessGrantIds }));
}

function countUnreviewed(state: WritableState, change: number): void {
  if (change === 0) return;
  const count = readCounter(state.get(unreviewedCountKey)) + change;
  if (count === 0) state.delete(unreviewedCountKey);
  else state.put(unreviewedCountKey, encodeCounter(count));
  state.setCondition('access-requests', count === 0 ? undefined : 'awaiting-review');
}
