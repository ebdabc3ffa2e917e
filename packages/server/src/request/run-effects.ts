import type { Call, Decision, Reply } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { TimeMs } from '@lockstep/contract/ids';
import type { Lease } from '@lockstep/engine-system/leases/facts.generated';
import { effectStepsMax } from '../limits.ts';
import { happenedFacts } from '../apply/happened-facts.ts';
import type { Host } from './host.ts';
import { type Asked, requireAlive } from './tell.ts';

/**
 * Runs a decision's effects on external systems after its facts and lease are recorded. Then revalidates the token and
 * the lease, so that no client receives a revoked credential. Any failure revokes the lease.
 */
export async function runEffects(
  host: Host,
  of: Asked & { readonly decision: Decision<Uint8Array>; readonly lease: Lease | undefined },
): Promise<Reply> {
  const { request, admitted, deadline, lease } = of;
  const left = AbortSignal.timeout(Math.max(1, Math.ceil(deadline - performance.now())));
  const signal = AbortSignal.any([request.signal, left]);
  const made = lease === undefined ? undefined : { id: lease.id, expiresMs: TimeMs(lease.expiresMs) };
  const call: Call = { ...admitted.call, lease: made, signal };
  try {
    const reply = await settleEffects(host, { call, decision: of.decision, deadline });
    // Skip the check for an empty reply: the effect may have revoked the caller's own token, for example by disabling
    // its auth method.
    const isGiven = lease !== undefined || [reply.data, reply.auth, reply.raw].some((part) => part !== undefined);
    if (isGiven) await requireAlive(host, of, lease?.id);
    return reply;
  } catch (error) {
    if (lease !== undefined) host.endLater(lease);
    throw error;
  }
}

/** Runs a chain of effects, recording each step's facts before the next step. Returns the last reply. */
export async function settleEffects(
  host: Host,
  of: { readonly call: Call; readonly decision: Decision<Uint8Array>; readonly deadline: number },
): Promise<Reply> {
  const { id: mount } = of.call.mount;
  const { factVersion } = of.call;
  let { decision } = of;
  let reply: Reply = typeof decision.reply === 'function' ? {} : decision.reply;
  for (let step = 1; decision.effect !== undefined; step++) {
    if (step > effectStepsMax) throw new Error(`an effect of ${mount} has more than ${effectStepsMax} steps`);
    // The process may have been paused past the deadline.
    if (performance.now() > of.deadline)
      throw new LockstepError('deadline-exceeded', 'the request timed out; anything it created is being revoked');
    decision = await decision.effect(of.call);
    const results = await host.recordFacts(
      {
        facts: [
          ...(decision.facts ?? []).map((fact) => ({ mount, factVersion, fact })),
          ...happenedFacts(of.call.mount, decision.events, factVersion),
        ],
        expects: (decision.expects ?? []).map((expect) => ({ ...expect, mount })),
      },
      of.deadline,
    );
    if (decision.refusal !== undefined) throw decision.refusal;
    reply = typeof decision.reply === 'function' ? decision.reply(results) : decision.reply;
  }
  return reply;
}
