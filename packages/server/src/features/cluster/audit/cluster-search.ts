import { formatAuditedAction } from '@lockstep/audit/query-trail';
import { describeAuditGap } from '@lockstep/audit/search-gaps';
import type { Call, Reply } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { NodeId } from '@lockstep/contract/ids';
import type { Consensus } from '@lockstep/core/port';
import type { Member } from '@lockstep/core/raft/types';
import { memberAuditSearchTimeoutMs } from '../../../limits.ts';
import { formatFailedNode, type MemberQueries } from '../../../background/member-queries.ts';
import { mergeAuditPages } from './merge-pages.ts';
import type { NodeAuditSearcher, AuditSearchRequestToNode, AuditSearchResponseFromNode } from './node-search.ts';

export interface ClusterWideAuditSearchRequest extends AuditSearchRequestToNode {
  /** Name or id of the only member to search, or undefined for all members. */
  readonly node: string | undefined;
}

/**
 * Returns one page of `sys/audit-query`. Members that could not be searched are listed in `failed_nodes`, and later
 * pages omit them.
 *
 * @throws {LockstepError} The first member's error, if no member could be searched.
 */
export type ClusterAuditSearch = (call: Pick<Call, 'signal'>, request: ClusterWideAuditSearchRequest) => Promise<Reply>;

type Peers = Pick<Consensus, 'status' | 'callMember'>;

interface Target extends Pick<Member, 'node' | 'name'> {
  /** Pagination cursor within this member's audit log. Undefined for the first page. */
  readonly after: string | undefined;
}

/** Creates the function that searches the audit logs of all members over the peer connections. */
export function createClusterAuditSearch(
  peers: Peers,
  queries: MemberQueries,
  local: NodeAuditSearcher,
): ClusterAuditSearch {
  const search = queries.define(peers, {
    topic: 'audit-search',
    timeoutMs: memberAuditSearchTimeoutMs,
    handle: (request: AuditSearchRequestToNode) => local.search(request),
  });
  return async (call, request) => {
    const targets = listTargets(peers.status().members, request);
    const { device, query } = request;
    const responses = await search(targets, ({ after }) => ({ device, query: { ...query, after } }), call.signal);
    return buildReply(responses, request);
  };
}

/** Returns the members to search. A cursor lists each member that has more matches, as `ID:CURSOR,ID:CURSOR`. */
function listTargets(
  members: readonly Member[],
  { node: wanted, query }: ClusterWideAuditSearchRequest,
): readonly Target[] {
  if (query.after === undefined) {
    const found = members.filter(({ node, name }) => wanted === undefined || [name, String(node)].includes(wanted));
    if (found.length === 0) throw fieldError('node', 'must be the name or id of a member');
    return found.map(({ node, name }) => ({ node, name, after: undefined }));
  }
  const cursors = new Map<NodeId, string>();
  for (const part of query.after.split(',')) {
    const [, id, cursor] = /^([1-9]\d{0,15}):([\w.-]+)$/.exec(part) ?? [];
    if (cursor === undefined || !Number.isSafeInteger(Number(id)))
      throw fieldError('after', 'must be the value of next from an earlier page');
    cursors.set(NodeId(Number(id)), cursor);
  }
  return [...cursors].map(([node, after]) => {
    return { node, name: members.find((member) => member.node === node)?.name ?? String(node), after };
  });
}

function buildReply(
  responses: readonly (AuditSearchResponseFromNode & { readonly node: Target })[],
  { query }: ClusterWideAuditSearchRequest,
): Reply {
  const pages = responses.filter((response) => response.kind === 'page');
  const failures = responses.filter((response) => response.kind === 'refused');
  const [first] = failures;
  if (first !== undefined && pages.length === 0)
    throw new LockstepError(first.code, `${first.node.name}: ${first.message}`);
  const { actions, next } = mergeAuditPages(pages, query.limit);
  const data = {
    device: `${pages[0]?.device}/`,
    requests: actions.map(({ node, action }) => ({ ...formatAuditedAction(action), node: node.name })),
    next: next.map(({ node, cursor }) => `${node.node}:${cursor}`).join(','),
    nodes: pages.map(({ node, page, logStartTime = '' }) => ({
      name: node.name,
      log_start_time: logStartTime,
      gaps: page.gaps ?? [],
    })),
    failed_nodes: failures.map(formatFailedNode),
  };
  const warnings = [
    ...failures.map(({ node, message }) => `${node.name} was not searched: ${message}`),
    ...pages.flatMap(({ node, page }) => page.gaps?.map((gap) => `${node.name}: ${describeAuditGap(gap)}`) ?? []),
  ];
  return warnings.length === 0 ? { data } : { data, warnings };
}
