// Limits the CPU time that one request may use on the event loop. Size limits on individual inputs are not enough,
// because costs multiply, as when every name is matched against every pattern. Expensive functions therefore report
// their cost with `chargeWork`. Costs are estimated from input sizes, so the outcome does not depend on the node's
// load.
import { AsyncLocalStorage } from 'node:async_hooks';
import { LockstepError } from './errors.ts';

/**
 * Maximum estimated CPU time that a request may use without yielding to the event loop. Well below the Raft election
 * timeout.
 */
export const cpuNanosecondsBetweenYieldsMax = 100_000_000;
/** Maximum total estimated CPU time of one request. */
export const cpuNanosecondsPerRequestMax = 5_000_000_000;
/** How long `mapYielding` runs before it yields. */
const yieldAfterMs = 5;

interface Budget {
  step: number;
  total: number;
  yieldedAtMs: number;
  exceeded: LockstepError | undefined;
  /** Set when the request ends. Timers and sockets inherit the budget, and may outlive the request. */
  isClosed: boolean;
}

const current = new AsyncLocalStorage<Budget | undefined>();

/**
 * Runs `work` with a fresh CPU budget.
 *
 * @throws {LockstepError} `invalid-input` if the budget was exceeded, even if `work` caught that error. A security
 * check that was cut short can therefore never count as passed.
 */
export async function withWorkBudget<T>(work: () => T | Promise<T>): Promise<T> {
  const budget = openBudget();
  try {
    return await current.run(budget, work);
  } finally {
    closeBudget(budget);
  }
}

/** The synchronous form of `withWorkBudget`. */
export function withWorkBudgetSync<T>(work: () => T): T {
  const budget = openBudget();
  try {
    return current.run(budget, work);
  } finally {
    closeBudget(budget);
  }
}

/** Runs `work` outside any budget that the calling context inherited. */
export function withoutWorkBudget<T>(work: () => T): T {
  return current.run(undefined, work);
}

/**
 * Charges work to the current budget. Does nothing outside a budget.
 *
 * @param activity - Names the work in the error, for example `matching glob patterns`.
 * @param nanoseconds - Estimated CPU time.
 * @throws {LockstepError} `invalid-input` if the budget is exceeded.
 */
export function chargeWork(activity: string, nanoseconds: number): void {
  const budget = current.getStore();
  if (budget === undefined || budget.isClosed) return;
  budget.step += nanoseconds;
  budget.total += nanoseconds;
  if (budget.step > cpuNanosecondsBetweenYieldsMax || budget.total > cpuNanosecondsPerRequestMax)
    budget.exceeded ??= new LockstepError(
      'invalid-input',
      `the request exceeds its work budget while ${activity}; use fewer or shorter values`,
    );
  if (budget.exceeded !== undefined) throw budget.exceeded;
}

/**
 * Maps `items` in order, yielding to the event loop every few milliseconds. The limit on uninterrupted CPU time applies
 * to each item separately.
 */
export async function mapYielding<T, R>(items: Iterable<T>, map: (item: T) => R | Promise<R>): Promise<readonly R[]> {
  const budget = current.getStore() ?? openBudget();
  const results: R[] = [];
  for (const item of items) {
    await yieldIfTimeSliceElapsed(budget);
    budget.step = 0;
    results.push(await map(item));
  }
  return results;
}

/** Filters `items`, and yields as `mapYielding` does. */
export async function filterYielding<T>(items: readonly T[], predicate: (item: T) => boolean): Promise<readonly T[]> {
  const matches = await mapYielding(items, predicate);
  return items.filter((_, at) => matches[at] === true);
}

/** Yields to the event loop if a few milliseconds have passed since `pacer.yieldedAtMs`, a `performance.now()` time. */
export async function yieldIfTimeSliceElapsed(pacer: { yieldedAtMs: number }): Promise<void> {
  if (performance.now() - pacer.yieldedAtMs <= yieldAfterMs) return;
  await new Promise((resolve) => setImmediate(resolve));
  pacer.yieldedAtMs = performance.now();
}

function openBudget(): Budget {
  return { step: 0, total: 0, yieldedAtMs: performance.now(), exceeded: undefined, isClosed: false };
}

function closeBudget(budget: Budget): void {
  budget.isClosed = true;
  if (budget.exceeded !== undefined) throw budget.exceeded;
}
