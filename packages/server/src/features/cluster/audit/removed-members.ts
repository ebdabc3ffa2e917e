import type { Consensus } from '@lockstep/core/port';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { findRetiredMs } from '../members/retire-members.ts';
import type { ClusterAuditSearch } from './cluster-search.ts';

/** Makes a search warn of the removed members that may have logged requests in its period. */
export function warnOfRemovedMembers(
  search: ClusterAuditSearch,
  runtime: StateReader,
  consensus: Pick<Consensus, 'status'>,
): ClusterAuditSearch {
  return async (call, request) => {
    const { sinceMs = -Infinity } = request.query;
    const removed = consensus.status().membership.memberList?.removed ?? [];
    const ids = removed.map(({ node }) => node).filter((node) => (findRetiredMs(runtime, node) ?? Infinity) >= sinceMs);
    const reply = await search(call, request);
    if (ids.length === 0) return reply;
    const nodes = `${ids.length === 1 ? 'node' : 'nodes'} ${ids.join(', ')}`;
    const warning = `the requests to the removed ${nodes} may be missing; pass a removed node's audit files to lockstep audit query`;
    return { ...reply, warnings: [...(reply.warnings ?? []), warning] };
  };
}
