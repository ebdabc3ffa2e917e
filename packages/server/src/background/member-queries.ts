import { type ErrorCode, LockstepError } from '@lockstep/contract/errors';
import { type NamespaceId, type NodeId, rootNamespace } from '@lockstep/contract/ids';
import type { AppLayerRequestOutcome, AppLayerRequestToMember, Consensus } from '@lockstep/core/port';
import type { Member } from '@lockstep/core/raft/types';
import { TenantQueryQueues } from './query-queue.ts';

/** Interval at which a member query checks that the node it waits for is still reachable. */
const memberQueryPeerCheckIntervalMs = 500;
/** Maximum size of a node's response to a member query: half of a peer frame. */
const memberQueryResponseBytesMax = 4 * 1024 * 1024;

/** The reason why a member gave no result. */
export interface MemberRefusal {
  readonly kind: 'refused';
  readonly code: ErrorCode;
  readonly message: string;
  /** Undefined if the member received the query and failed to run it. */
  readonly reason?: 'unreachable' | 'sealed' | 'outdated' | 'timeout';
}

export type QueryTarget = Pick<Member, 'node' | 'name'>;

/**
 * Runs a query on each target, which may include this node, and returns the outcomes in the order of the targets.
 * `receivedAtMs` is the value of `performance.now()` when an outcome arrived.
 *
 * @param tenant - The top-level namespace whose queue the query uses. By default, the root namespace.
 * @throws {LockstepError} `rate-limited` or `deadline-exceeded` if too many queries of the same topic are waiting.
 */
export type MemberQuery<Request, Result> = <Target extends QueryTarget>(
  targets: readonly Target[],
  buildRequest: (target: Target) => Request,
  signal: AbortSignal | undefined,
  tenant?: NamespaceId,
) => Promise<readonly ((Result | MemberRefusal) & { readonly node: Target; readonly receivedAtMs: number })[]>;

interface QueryDefinition<Request, Result> {
  readonly topic: string;
  /** The first fact version whose builds serve the topic. An older build is not asked. */
  readonly since?: number;
  readonly timeoutMs: number;
  /** Runs on the queried node. The request and the result must survive a conversion to JSON. */
  readonly handle: (request: Request) => Result | MemberRefusal | Promise<Result | MemberRefusal>;
}

type Peers = Pick<Consensus, 'status' | 'callMember'>;

/**
 * Reads data that each node keeps for itself, over the peer connections. The node that receives the client's request
 * authorizes and audits it. The other members trust that node, because the query is encrypted with the cluster's keys.
 */
export class MemberQueries {
  readonly #onFault: (error: unknown) => void;
  readonly #handlers = new Map<string, (request: never) => unknown>();

  /** @param onFault - Receives unexpected errors, whose details are never sent to the client. */
  constructor(onFault: (error: unknown) => void) {
    this.#onFault = onFault;
  }

  /** Starts serving a topic whose sender calls the member itself. `handle` is like that of a query. */
  serve(topic: string, handle: (request: never) => unknown): void {
    this.#handlers.set(topic, handle);
  }

  /** Starts serving a topic, and returns the function that queries it. */
  define<Request extends object, Result extends { readonly kind: string }>(
    peers: Peers,
    definition: QueryDefinition<Request, Result>,
  ): MemberQuery<Request, Result> {
    this.serve(definition.topic, definition.handle);
    const ask = async (node: NodeId, request: Request): Promise<Result | MemberRefusal> => {
      if (node !== peers.status().id) return await askPeer(peers, node, definition, request);
      try {
        return await definition.handle(request);
      } catch (error) {
        return this.#toRefusal(error);
      }
    };
    // Queue the queries of a topic, so that they do not use up the limit on pending requests to peers.
    const queues = new TenantQueryQueues();
    return async (targets, buildRequest, signal, tenant = rootNamespace) =>
      await queues.run(tenant, () => {
        if (signal?.aborted === true)
          throw new LockstepError('deadline-exceeded', 'timed out waiting for other queries: try again');
        return Promise.all(
          targets.map(async (node) => ({
            ...(await ask(node.node, buildRequest(node))),
            node,
            receivedAtMs: performance.now(),
          })),
        );
      });
  }

  readonly onMemberRequest = (data: Uint8Array, done: (response: Uint8Array) => void): void => {
    void this.#serve(data)
      .catch((error: unknown) => Buffer.from(JSON.stringify(this.#toRefusal(error))))
      .then(done);
  };

  async #serve(data: Uint8Array): Promise<Uint8Array> {
    const { topic, ...request } = JSON.parse(Buffer.from(data).toString());
    const handle = this.#handlers.get(topic);
    if (handle === undefined) throw new LockstepError('unavailable', 'the node is starting');
    const response = Buffer.from(JSON.stringify(await handle(request as never)));
    if (response.length > memberQueryResponseBytesMax)
      throw new LockstepError('too-large', 'the response is too large for a peer; send the request to that node');
    return response;
  }

  #toRefusal(error: unknown): MemberRefusal {
    if (error instanceof LockstepError) return { kind: 'refused', code: error.code, message: error.message };
    this.#onFault(error);
    return { kind: 'refused', code: 'internal', message: "internal error; see the node's log" };
  }
}

/** Formats a member that gave no result, as an element of a response's `failed_nodes`. */
export function formatFailedNode({ node, message, reason }: MemberRefusal & { readonly node: QueryTarget }): {
  readonly [field in 'id' | 'name' | 'reason' | 'error']: string;
} {
  return { id: String(node.node), name: node.name, reason: reason ?? 'error', error: message };
}

async function askPeer<Request, Result>(
  peers: Peers,
  to: NodeId,
  { topic, since = 0, timeoutMs }: QueryDefinition<Request, Result>,
  request: Request,
): Promise<Result | MemberRefusal> {
  const unreachable = createRefusal('unreachable', 'the node is unreachable');
  const build = peers.status().reports.get(to)?.build;
  if (build === undefined) return unreachable;
  if (build.supportedVersion < since)
    return createRefusal('outdated', `the node runs an older build (${build.program}), which cannot serve this query`);
  const data = Buffer.from(JSON.stringify({ ...request, topic }));
  const outcome = await callReachableMember(peers, { to, data, timeoutMs });
  switch (outcome.kind) {
    case 'host':
      return JSON.parse(Buffer.from(outcome.data).toString());
    case 'refused':
      return outcome.reason === 'no-leader'
        ? createRefusal('sealed', 'the node is sealed or starting')
        : { kind: 'refused', code: 'unavailable', message: outcome.text };
    case 'unknown':
      return peers.status().reports.has(to) ? createRefusal('timeout', 'the node did not respond') : unreachable;
    default:
      return outcome satisfies never;
  }
}

/** Calls a member. Does not wait for the timeout if the member has stopped sending status reports. */
export function callReachableMember(peers: Peers, request: AppLayerRequestToMember): Promise<AppLayerRequestOutcome> {
  const { promise, resolve } = Promise.withResolvers<AppLayerRequestOutcome>();
  peers.callMember(request, resolve);
  const timer = setInterval(() => {
    if (!peers.status().reports.has(request.to)) resolve({ kind: 'unknown' });
  }, memberQueryPeerCheckIntervalMs);
  return promise.finally(() => clearInterval(timer));
}

function createRefusal(reason: NonNullable<MemberRefusal['reason']>, message: string): MemberRefusal {
  return { kind: 'refused', code: 'unavailable', message, reason };
}
