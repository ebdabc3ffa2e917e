import type { Call, Reply, EncodedDecision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { TimeMs } from '@lockstep/contract/ids';
import type { ReadSet } from '@lockstep/contract/read-set';
import { type Lease, leaseFacts } from '@lockstep/engine-system/leases/facts.generated';
import { getSiblingMounts } from '@lockstep/storage/mounts';
import { leaseCancellationTimeoutMs, stepsPerExternalOperationMax } from '../../../limits.ts';
import { buildEventFacts } from '../../../apply/event-facts.ts';
import type { FactRecord } from '../../../apply/transaction.ts';
import type { Runtime } from '../../runtime.ts';
import type { LogWriter } from '../../runtime-interfaces.ts';
import { revalidateRequest } from '../5-respond/revalidate-request.ts';
import type { Attempt } from '../../in-flight-request.ts';
import type { WriteProgress } from '../../progress.ts';

/**
 * Makes the calls to external systems that a handler requested, after its facts are committed. Then checks that the
 * token and lease are still valid, so that no client receives a revoked credential. Revokes the lease on any failure,
 * unless the engine has cancelled it.
 */
export async function runEffects(
  runtime: Runtime,
  context: Attempt & { readonly decision: EncodedDecision; readonly lease: Lease | undefined },
): Promise<Reply> {
  const { request, admitted, deadline, decision, lease } = context;
  const { progress } = context.inFlight;
  const timeout = AbortSignal.timeout(Math.max(1, Math.ceil(deadline - performance.now())));
  const signal = AbortSignal.any([request.signal, timeout]);
  const leaseInfo = lease === undefined ? undefined : { id: lease.id, expiresMs: TimeMs(lease.expiresMs) };
  const call: Call = { ...admitted.call, lease: leaseInfo, signal };
  let isLeaseCancelled = false;
  const onLeaseCancelled = (): void => {
    isLeaseCancelled = true;
  };
  try {
    const { reads } = admitted;
    const reply = await runEffectSteps(runtime, { call, reads, progress, decision, deadline, onLeaseCancelled });
    if (lease === undefined) progress.advance('applied');
    // Revalidate the caller's token only if the reply contains data. A request may legitimately revoke its own token,
    // for example by disabling its auth method.
    const returnsData = lease !== undefined || [reply.data, reply.auth, reply.raw].some((part) => part !== undefined);
    if (returnsData) await revalidateRequest(runtime, context, lease?.id);
    return reply;
  } catch (error) {
    if (lease !== undefined && !isLeaseCancelled) runtime.revokeInBackground(lease);
    throw error;
  }
}

/**
 * Runs a multi-step operation on an external system. Commits each step's facts before starting the next step. A step
 * depends only on the keys that it reads itself. Returns the last reply.
 */
export async function runEffectSteps(
  runtime: Pick<LogWriter, 'recordFacts' | 'trackReadsAsync' | 'deferredResponses'>,
  context: {
    readonly call: Call;
    readonly reads: ReadSet;
    /** Absent for a background job. */
    readonly progress?: WriteProgress;
    readonly decision: EncodedDecision;
    readonly deadline: number;
    /** Called once a step's `cancelsLease` is committed. */
    readonly onLeaseCancelled?: () => void;
  },
): Promise<Reply> {
  const { id: mount } = context.call.mount;
  const { factVersion } = context.call;
  let { decision } = context;
  let reply: Reply = typeof decision.reply === 'function' ? {} : decision.reply;
  for (let step = 1; decision.effect !== undefined; step++) {
    if (step > stepsPerExternalOperationMax)
      throw new Error(`an effect of ${mount} has more than ${stepsPerExternalOperationMax} steps`);
    // Check the deadline before each step, because it may have passed while the process was paused.
    if (performance.now() > context.deadline)
      throw new LockstepError('deadline-exceeded', 'the request timed out; anything it created is being revoked');
    const { effect } = decision;
    decision = await runtime.trackReadsAsync(context.reads, () => effect(context.call), context.progress);
    const facts = [
      ...(decision.facts ?? []).map((fact) => ({ mount, factVersion, fact })),
      ...buildEventFacts(context.call.mount, decision.events, factVersion),
      ...(decision.parentFacts ?? []),
    ];
    const expects = context.reads.takeForDecision(mount, decision);
    if (decision.cancelsLease === true) {
      // The step may have failed because the deadline passed. If this commit fails, the lease is revoked instead.
      const changes = { facts: [...facts, ...buildLeaseDeletion(context.call)], expects };
      const deadline = Math.max(context.deadline, performance.now() + leaseCancellationTimeoutMs);
      await runtime.recordFacts(changes, deadline).then(context.onLeaseCancelled, () => undefined);
      throw decision.refusal ?? new Error(`an effect of ${mount} cancelled its lease without a refusal`);
    }
    // A result such as a new access key exists only here, so it must not time out behind other writes.
    const options = { allowedWhenDiskFull: true, skipsProposalWindow: true };
    const results = await runtime.recordFacts(
      { facts, expects, decidedMs: context.call.now },
      context.deadline,
      options,
    );
    runtime.deferredResponses.markCommitted(context.reads);
    if (decision.refusal !== undefined) throw decision.refusal;
    reply = typeof decision.reply === 'function' ? decision.reply(results) : decision.reply;
  }
  return reply;
}

function buildLeaseDeletion({ lease, mount, factVersion }: Call): readonly FactRecord[] {
  if (lease === undefined) return [];
  const fact = leaseFacts.encode({ type: 'leasesDeleted', ids: [lease.id] });
  return [{ mount: getSiblingMounts(mount.id).lease, factVersion, fact }];
}
