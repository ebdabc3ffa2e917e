// Builds the facts and the event of each change of a request.
import type { AccessRequest, IdentityFact } from '@lockstep/auth/identity/facts.generated';
import { type AccessRequestIndexed, tokenFacts } from '@lockstep/auth/token/facts.generated';
import type { EngineEvent } from '@lockstep/contract/engine-event';
import { NamespaceId } from '@lockstep/contract/ids';
import type { NamespaceView } from '@lockstep/contract/namespace-view';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { FactRecord } from '../../../apply/transaction.ts';
import { getTenantId } from '../../../request/scope.ts';

/** The token store's index of open requests. A key ends in `<tenant>/<namespace>/<ID>`. */
export const openIndexPrefix = 'access-request-open/';
/** Like `openIndexPrefix`, for the ended access grants that may still have credentials. */
export const revokingIndexPrefix = 'access-request-revoking/';

export function parseIndexKey(key: string): { readonly namespace: NamespaceId; readonly id: string } {
  const [namespace = '', id = ''] = key.split('/').slice(2);
  return { namespace: NamespaceId(namespace), id };
}

export function buildIndexFact(factVersion: number, change: AccessRequestIndexed): FactRecord {
  return {
    mount: clusterMounts.token,
    factVersion,
    fact: tokenFacts.encode({ type: 'accessRequestIndexed', ...change }),
  };
}

export type RequestAction = 'create' | 'emergency' | 'approve' | 'deny' | 'end';

interface RequestChange {
  readonly facts: readonly IdentityFact[];
  readonly parentFacts: readonly FactRecord[];
  readonly events: readonly EngineEvent[];
}

/** @param request - The request after the action. */
export function buildChange(
  { namespace, factVersion }: { readonly namespace: NamespaceView; readonly factVersion: number },
  action: RequestAction,
  request: AccessRequest,
): RequestChange {
  const { id, startedMs, endedMs } = request;
  const name = `${getTenantId(namespace)}/${namespace.id}/${id}`;
  const index =
    endedMs === 0
      ? { added: [openIndexPrefix + name], removed: [] }
      : { added: startedMs === 0 ? [] : [revokingIndexPrefix + name], removed: [openIndexPrefix + name] };
  const metadata = {
    id,
    group: request.groupName,
    requester: request.requesterName,
    requester_entity_id: request.entityId,
    reason: request.reason,
    ttl: String(request.ttlSeconds),
    reviewer: request.reviewerName,
    end_reason: request.endReason,
  };
  return {
    facts: [{ ...request, type: 'accessRequestStored' }],
    parentFacts: [buildIndexFact(factVersion, index)],
    events: [{ type: `access-request/${action}`, path: `access-requests/${id}`, metadata }],
  };
}

/** Returns a request that has ended by the log time `timeMs`. */
export function toEnded(request: AccessRequest, endReason: string, timeMs: number): AccessRequest {
  return request.endedMs > 0 ? request : { ...request, endReason, endedMs: Math.min(timeMs, request.expiresMs) };
}
