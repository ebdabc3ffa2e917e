import { LockstepError } from '@lockstep/contract/errors';
import type { ApiResponse } from '../api-request.ts';
import type { ResolvedRequest } from '../in-flight-request.ts';
import { chargeRateLimitQuota, prepareItemCharges } from '../quotas/charge-quota.ts';
import { createDeclinedError } from './admission/combined-request.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { admit } from './3-admit.ts';

/**
 * Step 2: charges the request's rate limit quotas, and decides whether this thread serves it.
 *
 * @returns Undefined if the request continues with step 3. During a migration, it may return the source Vault's
 *   response instead, which `forward` has authorized and audited. In a request worker, it may return the marker that
 *   sends the request to the main thread, which starts again at step 1.
 * @throws {LockstepError} `rate-limited` if a quota is exceeded.
 */
export function limitAndForward(runtime: Runtime, resolved: ResolvedRequest): Promise<ApiResponse | undefined> {
  const { request, resolution, now, inFlight } = resolved;
  if (request.isProbe === true) return Promise.resolve(undefined);
  if (request.items !== undefined) return chargeCombinedRequest(runtime, resolved);

  const { worker, forward } = runtime.features;
  if (worker !== undefined) return worker.accept(request, resolution, now);
  if (!inFlight.isCharged) chargeRateLimitQuota(runtime, request, now, resolution);
  inFlight.isCharged = true;
  return forward(resolved);
}

/**
 * Charges the quotas for each item of a combined request, or declines it. The client then sends the items singly, so a
 * declined request must spend no quota and no use of its token. That is why step 3 has a trial run here.
 */
async function chargeCombinedRequest(runtime: Runtime, resolved: ResolvedRequest): Promise<undefined> {
  if (resolved.inFlight.isCharged) return;
  const chargeItems = await prepareItemCharges(runtime, resolved.request, resolved.now, resolved.resolution);
  try {
    // The metrics omit the trial run.
    await admit(runtime, resolved, {});
  } catch (error) {
    throw error instanceof LockstepError ? createDeclinedError() : error;
  }
  await chargeItems();
  resolved.inFlight.isCharged = true;
}
