import type { Call, Decision, Reply } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { TimeMs } from '@lockstep/contract/ids';
import type { Lease } from '@lockstep/engine-system/leases/facts.generated';
import { effectStepsMax } from '../limits.ts';
import { happenedFacts } from '../apply/happened-facts.ts';
import type { Host } from './host.ts';
import { type Asked, requireAlive } from './tell.ts';

/**
 * Does what a decision wants done on other systems, now that its facts and its lease are recorded. Nobody is given a credential that
 * doesn't live: in the end, token and lease are looked at again. Where anything fails the lease ends at once.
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
    // Whoever is only told that it is done may have ended his own token by it: unmounting what he logged in by does.
    const isGiven = lease !== undefined || [reply.data, reply.auth, reply.raw].some((part) => part !== undefined);
    if (isGiven) await requireAlive(host, of, lease?.id);
    return reply;
  } catch (error) {
    if (lease !== undefined) host.endLater(lease);
    throw error;
  }
}

/** Runs effect after effect, each recorded before the next, and answers what the last says. */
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
    // A node that was paused finds out only now.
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
