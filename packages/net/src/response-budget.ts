import { setTimeout as sleep } from 'node:timers/promises';
import { LockstepError } from '@lockstep/contract/errors';
import { type ResponseBudget, ResponseBudgetError, type ResponseMeter } from '@lockstep/contract/outbound-network';
import { createReadPacer } from '@lockstep/contract/outbound-tls';
import { ConcurrencyLimiter } from './concurrency-limiter.ts';

/** Capacity of the token bucket. It admits the largest response of a database or a directory. */
const burstBytes = 32 * 1024 * 1024;
const refillBytesPerMs = 4 * 1024;
/** Size up to which a response is not charged, so that logins and revocations never depend on the bucket. */
const freeBytes = 128 * 1024;
/** Approximate memory of a parsed value. */
const bytesPerValue = 64;
/** Duration above which a task is followed by a pause of the same length. */
const slowTaskMs = 10;
const queuedTasksMax = 256;

/** Returns the budget of one tenant. */
export function createResponseBudget(): ResponseBudget {
  let available = burstBytes;
  let refilledAtMs = performance.now();
  const createMeter = (): ResponseMeter => {
    let charged = freeBytes;
    return (bytes, values) => {
      const cost = bytes + values * bytesPerValue - charged;
      if (!(cost > 0)) return undefined;
      const nowMs = performance.now();
      available = Math.min(burstBytes, available + (nowMs - refilledAtMs) * refillBytesPerMs);
      refilledAtMs = nowMs;
      if (cost > available)
        return new ResponseBudgetError("this namespace's servers send too much data; try again later");
      available -= cost;
      charged += cost;
      return undefined;
    };
  };
  const limiter = new ConcurrencyLimiter(
    { inFlightMax: 1, queuedMax: queuedTasksMax },
    () => new LockstepError('unavailable', "too many responses of this namespace's servers are waiting"),
  );
  const runInTurn: ResponseBudget['runInTurn'] = (signal, task) => {
    const runPaced = async (): Promise<void> => {
      const startMs = performance.now();
      await task();
      const elapsedMs = performance.now() - startMs;
      if (elapsedMs > slowTaskMs) await sleep(elapsedMs);
    };
    return limiter.run(runPaced, { signal });
  };
  return { createMeter, runInTurn, paceReads: createReadPacer() };
}
