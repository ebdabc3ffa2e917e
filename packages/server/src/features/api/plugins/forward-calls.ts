import { setTimeout } from 'node:timers/promises';
import { type ErrorCode, LockstepError } from '@lockstep/contract/errors';
import type { NodeId } from '@lockstep/contract/ids';
import { parseExactJson } from '@lockstep/contract/json';
import { untilAborted } from '@lockstep/contract/until-aborted';
import type { AppLayerRequestOutcome, Consensus } from '@lockstep/core/port';
import { requestsInFlightMax } from '../../../limits.ts';
import { FairQueue } from '../../../offload/fair-queue.ts';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { callReachableMember, type MemberQueries, type MemberRefusal } from '../../../background/member-queries.ts';
import { findTenant } from '../scheduler/find-tenant.ts';
import { type InstanceAnswer, type InstanceCall, NotLeaderError } from './instance-calls.ts';
import { forwardedCallsMax, leaderRetryDelayMs } from './limits.ts';
import type { PluginInstances } from './plugin-instances.ts';

/**
 * Maximum forwarded calls for one mount, so that a plugin that hangs leaves room for others.
 * Its public paths count separately.
 */
const forwardedCallsPerMountMax = 10;
/** Time for which a call waits for a leader. */
const leaderWaitMs = 10_000;

const topic = 'plugin-call';

/** Calls and answers travel as JSON text within JSON, so that their numbers keep their digits. */
interface ForwardedCall {
  readonly json: string;
  readonly timeoutMs: number;
}

type ForwardedResult =
  | { readonly kind: 'answered'; readonly json: string }
  | { readonly kind: 'not-leader' }
  | { readonly kind: 'failed'; readonly code: ErrorCode; readonly message: string; readonly hint: string | undefined };

/** Delivers calls to the leader's instances. It sends a call again only if the call is known to have had no effect. */
export class CallForwarder {
  readonly #runtime: Pick<StateReader, 'state'>;
  readonly #consensus: Pick<Consensus, 'status' | 'callMember'>;
  readonly #instances: PluginInstances;
  readonly #queue = new FairQueue(
    {
      runningMax: forwardedCallsMax,
      sharedMax: forwardedCallsMax - forwardedCallsPerMountMax,
      runningPerGroupMax: forwardedCallsPerMountMax,
      runningPerTenantMax: forwardedCallsPerMountMax,
      waitingPerGroupMax: requestsInFlightMax,
    },
    () => undefined,
  );
  #callCount = 0;

  constructor(
    runtime: Pick<StateReader, 'state'>,
    consensus: Pick<Consensus, 'status' | 'callMember'>,
    queries: MemberQueries,
    instances: PluginInstances,
  ) {
    this.#runtime = runtime;
    this.#consensus = consensus;
    this.#instances = instances;
    queries.serve(topic, (call: ForwardedCall) => this.#serve(call));
  }

  /** @throws {LockstepError} `outcome-unknown` if the plugin may have handled the call, and its answer is lost. */
  readonly send = async (call: InstanceCall, deadline: number): Promise<InstanceAnswer> => {
    const giveUpMs = Math.min(deadline, performance.now() + leaderWaitMs) - leaderRetryDelayMs;
    for (;;) {
      try {
        const { id, raft } = this.#consensus.status();
        if (raft.leader === 0) throw new NotLeaderError();
        return await (raft.leader === id ? this.#callLocally(call, deadline) : this.#enqueue(call, deadline));
      } catch (error) {
        if (!(error instanceof NotLeaderError) || performance.now() > giveUpMs) throw error;
        await setTimeout(leaderRetryDelayMs);
      }
    }
  };

  #callLocally(call: InstanceCall, deadline: number): Promise<InstanceAnswer> {
    // The instance's own timeout comes first, because it knows whether the plugin received the call.
    const timeout = AbortSignal.timeout(Math.max(0, Math.ceil(deadline - performance.now())) + leaderRetryDelayMs);
    return untilAborted(this.#instances.serve(call, deadline), timeout).catch((error: unknown) => {
      throw error === timeout.reason ? createLostAnswerError(call, 'the plugin did not answer in time') : error;
    });
  }

  #enqueue(call: InstanceCall, deadline: number): Promise<InstanceAnswer> {
    const { promise, resolve, reject } = Promise.withResolvers<InstanceAnswer>();
    const run = (): Promise<void> => this.#callLeader(call, deadline).then(resolve, reject);
    if (
      !this.#queue.add({
        name: String(this.#callCount++),
        group: 'request' in call && call.request.access === 'public' ? `${call.mount} public` : call.mount,
        tenant: findTenant(this.#runtime, call.mount),
        run,
      })
    )
      throw new LockstepError('rate-limited', 'too many requests wait for this plugin; nothing was changed');
    return promise;
  }

  async #callLeader(call: InstanceCall, deadline: number): Promise<InstanceAnswer> {
    const timeoutMs = Math.floor(deadline - performance.now());
    if (timeoutMs <= 0)
      throw new LockstepError('deadline-exceeded', 'the request waited too long for the plugin; nothing was changed');
    const { id, raft, reports } = this.#consensus.status();
    if (raft.leader === id || !reports.has(raft.leader)) throw new NotLeaderError();
    const outcome = await this.#callMember(raft.leader, { json: JSON.stringify(call), timeoutMs });
    if (outcome.kind === 'unknown') throw createLostAnswerError(call, 'the leader was lost or did not answer in time');
    if (outcome.kind === 'refused' && outcome.reason === 'too-large')
      throw new LockstepError('too-large', outcome.text);
    if (outcome.kind === 'refused') throw new NotLeaderError();
    const result: ForwardedResult | MemberRefusal = JSON.parse(Buffer.from(outcome.data).toString());
    switch (result.kind) {
      case 'answered':
        return parseExactJson(result.json) as InstanceAnswer;
      case 'not-leader':
        throw new NotLeaderError();
      case 'failed':
        throw new LockstepError(result.code, result.message, { hint: result.hint });
      case 'refused':
        throw result.code === 'unavailable' ? new NotLeaderError() : createLostAnswerError(call, result.message);
      default:
        return result satisfies never;
    }
  }

  #callMember(to: NodeId, call: ForwardedCall): Promise<AppLayerRequestOutcome> {
    const data = Buffer.from(JSON.stringify({ ...call, topic }));
    const timeoutMs = call.timeoutMs + leaderRetryDelayMs;
    return callReachableMember(this.#consensus, { to, data, timeoutMs });
  }

  async #serve({ json, timeoutMs }: ForwardedCall): Promise<ForwardedResult> {
    try {
      const answer = await this.#instances.serve(parseExactJson(json) as InstanceCall, performance.now() + timeoutMs);
      return { kind: 'answered', json: JSON.stringify(answer) };
    } catch (error) {
      if (error instanceof NotLeaderError) return { kind: 'not-leader' };
      if (!(error instanceof LockstepError)) throw error;
      return { kind: 'failed', code: error.code, message: error.message, hint: error.hint };
    }
  }
}

function createLostAnswerError(call: InstanceCall, reason: string): LockstepError {
  const isQuery = call.kind !== 'handle' || ['help', 'alias-lookahead'].includes(call.request.operation);
  return isQuery
    ? new LockstepError('unavailable', `${reason}; try again shortly`)
    : new LockstepError('outcome-unknown', `the outcome of this request is unknown: ${reason}`);
}
