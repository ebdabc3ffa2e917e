import type { Call, EncodedDecision, Reply } from '@lockstep/contract/engine';
import { TimeMs } from '@lockstep/contract/ids';
import type { Lease } from '@lockstep/engine-system/leases/facts.generated';
import { runEffectSteps } from '../../effect-steps.ts';
import type { Attempt } from '../../in-flight-request.ts';
import type { Runtime } from '../../runtime/runtime.ts';
import { revalidateRequest } from '../../credentials/revalidate-request.ts';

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
    if (lease !== undefined && decision.lease?.endsWithEffect === true) runtime.revokeInBackground(lease);
    return reply;
  } catch (error) {
    if (lease !== undefined && !isLeaseCancelled) runtime.revokeInBackground(lease);
    throw error;
  }
}
