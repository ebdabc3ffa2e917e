import { setTimeout as sleep } from 'node:timers/promises';
import { getErrorMessage } from '@lockstep/contract/errors';
import type { HealthSpec, WorkloadOptions, StartedWorkload } from '../workload/options.ts';
import { runHealthCommand } from './health-command.ts';
import { healthIntervalMs, trialDeliveryTimeoutMs } from './limits.ts';

/** Interval between the tests whether that delivery has finished. */
const deliveryPollIntervalMs = 50;
/** Consecutive successes after which a trial has passed. */
const healthSuccessesMin = 3;

export interface DeliveryCheck extends Pick<WorkloadOptions, 'name' | 'directory'> {
  readonly health?: HealthSpec | undefined;
  readonly getWorkload: () => StartedWorkload | undefined;
}

/**
 * Waits until the files are written, the reload command has succeeded, and the health command passes.
 *
 * @throws With the reason why one of them has failed.
 */
export async function checkDelivery(check: DeliveryCheck, signal: AbortSignal): Promise<void> {
  const deadlineMs = performance.now() + trialDeliveryTimeoutMs;
  for (;;) {
    const workload = check.getWorkload();
    const outcome = workload?.getOutcome();
    if (outcome?.kind === 'reloaded') break;
    if (outcome?.kind === 'failed') throw new Error(outcome.error);
    if (performance.now() > deadlineMs)
      throw new Error(workload?.status().items.find(({ error }) => error)?.error ?? 'the delivery took too long');
    await sleep(deliveryPollIntervalMs, undefined, { signal, ref: false });
  }
  if (check.health !== undefined) await checkHealth(check, check.health, signal);
}

/** A program can crash just after its start, so one success is not enough. */
async function checkHealth(check: DeliveryCheck, health: HealthSpec, stopped: AbortSignal): Promise<void> {
  const { command, timeoutMs } = health;
  const timeout = AbortSignal.timeout(timeoutMs);
  const signal = AbortSignal.any([stopped, timeout]);
  let reason = `${command[0]} was too slow`;
  for (let successes = 0; successes < healthSuccessesMin;) {
    try {
      await sleep(healthIntervalMs, undefined, { signal, ref: false });
      await runHealthCommand(health, check, signal);
      successes++;
    } catch (cause) {
      if (timeout.aborted || stopped.aborted)
        throw new Error(`the health check did not pass within ${timeoutMs / 1_000}s: ${reason}`, { cause });
      successes = 0;
      reason = getErrorMessage(cause);
    }
  }
}
