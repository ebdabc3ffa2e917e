import { accessRequestPrefix, needsReview, readAccessRequest } from '@lockstep/auth/identity/access-grants/records';
import type { AccessRequest } from '@lockstep/auth/identity/facts.generated';
import type { AccessRequestList, ReportedAccessRequest, RequestableGroup } from '@lockstep/reports/access-requests';
import { getLogTimeMs } from '@lockstep/contract/cluster-time';
import { LockstepError } from '@lockstep/contract/errors';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { mapYielding } from '@lockstep/contract/work-budget';
import { findEndReason } from '../../../request/access-grants/access-grants.ts';
import { toEnded } from './changes.ts';
import { findReviewObstacle, listSatisfiedEntries, mayEnd, maySee, maySeeAll, type Party } from './party.ts';
import { scanAccessRules } from '../../../request/access-grants/access-rules.ts';

/** Returns a stored request as ended if it no longer applies, even if the leader has not recorded that. */
export function toCurrent({ runtime, call }: Party, request: AccessRequest): AccessRequest {
  const reason = findEndReason(runtime, call.namespace.id, request, call.now);
  return reason === undefined ? request : toEnded(request, reason, getLogTimeMs(call));
}

/** Returns a request as it is stored. A hidden request has the same error as a missing one. */
export function requireRequest(party: Party, id: string): AccessRequest {
  const request = readAccessRequest(party.call.state, id);
  if (request !== undefined && maySee(party, request)) return request;
  throw new LockstepError(
    'not-found',
    `access request "${id}" does not exist, or you may not see it; run lockstep access requests`,
  );
}

export const awaitsDecision = (request: AccessRequest): boolean =>
  needsReview(request) || (request.startedMs === 0 && request.endedMs === 0);

export const isFinished = (request: AccessRequest): boolean => request.endedMs > 0 && !needsReview(request);

export function formatRequest(party: Party, request: AccessRequest): ReportedAccessRequest {
  const { startedMs, endedMs, reviewerName } = request;
  const formatTime = (logTimeMs: number): string => new Date(logTimeMs - party.runtime.time.offsetMs).toISOString();
  const ifOpen = startedMs === 0 ? 'pending' : 'active';
  const ifClosed = request.isDenied ? 'denied' : 'ended';
  return {
    id: request.id,
    group: request.groupName,
    requester: { entity_id: request.entityId, name: request.requesterName },
    reason: request.reason,
    ttl: request.ttlSeconds,
    emergency: request.isEmergency,
    state: endedMs === 0 ? ifOpen : ifClosed,
    created_time: formatTime(request.createdMs),
    start_time: startedMs === 0 ? null : formatTime(startedMs),
    end_time: formatTime(endedMs || request.expiresMs),
    end_reason: request.endReason,
    reviewer: reviewerName === '' ? null : { entity_id: request.reviewerId, name: reviewerName },
    needs_review: needsReview(request),
    can_approve: awaitsDecision(request) && findReviewObstacle(party, request) === undefined,
    can_end: endedMs === 0 && mayEnd(party, request),
  };
}

export async function listRequests(
  party: Party,
  { offset, limit }: { readonly offset: number; readonly limit: number },
): Promise<AccessRequestList> {
  const state = ignoreConflicts(party.call.state, 'a list changes nothing');
  const visible: { readonly id: string; readonly rank: number; readonly createdMs: number }[] = [];
  for await (const key of scanKeys(state, accessRequestPrefix)) {
    party.call.signal.throwIfAborted();
    const one = readAccessRequest(state, key.slice(accessRequestPrefix.length));
    if (one !== undefined && maySee(party, one))
      visible.push({ id: one.id, rank: Number(isFinished(one)), createdMs: one.createdMs });
  }
  const page = visible.sort((a, b) => a.rank - b.rank || b.createdMs - a.createdMs).slice(offset, offset + limit);
  const stored = page.flatMap(({ id }) => readAccessRequest(state, id) ?? []);
  const requests = await mapYielding(stored, (one) => formatRequest(party, toCurrent(party, one)));
  const groups = await listRequestableGroups(party);
  const list = { requests, total: visible.length, groups, ...(!maySeeAll(party) && { is_restricted: true }) };
  return requests.length === 0 ? list : { ...list, keys: requests.map(({ id }) => id) };
}

async function listRequestableGroups(party: Party): Promise<readonly RequestableGroup[]> {
  const groups: RequestableGroup[] = [];
  for await (const { rule, group } of scanAccessRules(party.call.state)) {
    const canRequest = listSatisfiedEntries(party, rule.requesters).length > 0;
    const emergency = listSatisfiedEntries(party, rule.emergency).length > 0;
    if (canRequest || emergency)
      groups.push({ name: group.name, max_ttl: rule.maxTtlSeconds, can_request: canRequest, emergency });
  }
  return groups.sort((a, b) => (a.name < b.name ? -1 : 1));
}
