import { formatAuditedAction } from '@lockstep/audit/query-trail';
import type { Call, Reply } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { NodeId } from '@lockstep/contract/ids';
import type { AppLayerRequestOutcome, Consensus } from '@lockstep/core/port';
import type { Member } from '@lockstep/core/raft/types';
import { auditSearchPeerCheckIntervalMs, memberAuditSearchTimeoutMs } from '../../limits.ts';
import { mergeAuditPages } from './merge-pages.ts';
import type { NodeAuditSearcher, AuditSearchRequestToNode, AuditSearchResponseFromNode } from './node-search.ts';
import { AuditSearchQueue } from './search-queue.ts';

export interface ClusterWideAuditSearchRequest extends AuditSearchRequestToNode {
  /** Name or id of the only member to search, or undefined for all members. */
  readonly node: string | undefined;
}

/**
 * Returns one page of `sys/audit-query`. Members that could not be searched are listed in `failed_nodes`, and later pages
 * omit them.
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
export function createClusterAuditSearch(peers: Peers, local: Pick<NodeAuditSearcher, 'search'>): ClusterAuditSearch {
  // Run one audit search at a time, so that searches do not use up the limit on pending requests to peers.
  const queue = new AuditSearchQueue();
  return async (call, request) => {
    const targets = listTargets(peers.status().members, request);
    const searchTarget = async ({ node, after }: Target): Promise<AuditSearchResponseFromNode> => {
      const own = { device: request.device, query: { ...request.query, after } };
      if (node === peers.status().id) return await local.search(own);
      return await searchMember(peers, node, own);
    };
    const responses = await queue.run(() => {
      if (call.signal.aborted)
        throw new LockstepError('deadline-exceeded', 'timed out waiting for other audit searches: try again');
      return Promise.all(targets.map(async (node) => ({ node, ...(await searchTarget(node)) })));
    });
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

async function searchMember(
  peers: Peers,
  to: NodeId,
  request: AuditSearchRequestToNode,
): Promise<AuditSearchResponseFromNode> {
  // Do not wait for the timeout if the member has stopped sending status reports.
  const isUnreachable = (): boolean => !peers.status().reports.has(to);
  if (isUnreachable()) return createRefusal('the node is unreachable');
  const data = Buffer.from(JSON.stringify(request));
  const { promise, resolve } = Promise.withResolvers<AppLayerRequestOutcome>();
  peers.callMember({ to, data, timeoutMs: memberAuditSearchTimeoutMs }, resolve);
  const timer = setInterval(() => {
    if (isUnreachable()) resolve({ kind: 'unknown' });
  }, auditSearchPeerCheckIntervalMs);
  const outcome = await promise.finally(() => clearInterval(timer));
  switch (outcome.kind) {
    case 'host':
      return JSON.parse(Buffer.from(outcome.data).toString());
    case 'refused':
      return createRefusal(outcome.reason === 'no-leader' ? 'the node is sealed or starting' : outcome.text);
    case 'unknown':
      return createRefusal('the node did not respond');
    default:
      return outcome satisfies never;
  }
}

function createRefusal(message: string): AuditSearchResponseFromNode {
  return { kind: 'refused', code: 'unavailable', message };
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
    failed_nodes: failures.map(({ node, message }) => ({ id: String(node.node), name: node.name, error: message })),
  };
  if (failures.length === 0) return { data };
  return { data, warnings: failures.map(({ node, message }) => `${node.name} was not searched: ${message}`) };
}
