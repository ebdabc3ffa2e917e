import type { Call, EncodedDecision, Reply } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { ReadSet } from '@lockstep/contract/read-set';
import { leaseFacts } from '@lockstep/engine-system/leases/facts.generated';
import { getSiblingMounts } from '@lockstep/storage/mounts';
import { buildEventFacts } from '../apply/event-facts.ts';
import type { FactRecord } from '../apply/transaction.ts';
import type { WriteProgress } from './progress.ts';
import type { LogWriter } from './runtime-interfaces.ts';

/**
 * Maximum number of steps in an operation on an external system. Each step writes a log entry, and a password rotation
 * needs three.
 */
const stepsPerExternalOperationMax = 8;
/**
 * Least time allowed for cancelling the lease of a credential that was never created, even after the request's
 * deadline.
 */
const leaseCancellationTimeoutMs = 1_000;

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
    decision = await runtime.trackReadsAsync(context.reads, () => effect(context.call), context);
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
      { facts, expects: [...expects, ...(context.progress?.preconditions ?? [])], decidedMs: context.call.now },
      context.deadline,
      options,
    );
    if (facts.length > 0) context.progress?.notePreconditionsMet();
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
