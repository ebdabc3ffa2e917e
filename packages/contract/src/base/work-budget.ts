// Limits the CPU time that one request may use on the event loop. Input size limits alone are not enough: matching N
// names against M patterns costs N × M. Expensive functions report their cost with `chargeWorkBudget`. The cost is
// estimated from input sizes, so it does not depend on the node's load.
import { AsyncLocalStorage } from 'node:async_hooks';
import { LockstepError } from '../errors.ts';

/**
 * Maximum estimated CPU time that a request may use without yielding to the event loop. Well below the Raft election
 * timeout.
 */
export const cpuNanosecondsBetweenYieldsMax = 100_000_000;
/** Maximum total estimated CPU time of one request. */
export const cpuNanosecondsPerRequestMax = 5_000_000_000;
/** How long `mapYielding` runs before it yields. */
const yieldAfterMs = 5;

/** A client's place among those that share a thread. */
export interface ClientTurns {
  /** Work with the same key shares one turn. */
  readonly key: string;
  /** Resolves when the client's work may continue after it has yielded. */
  readonly wait: () => Promise<void>;
}

interface Budget {
  step: number;
  total: number;
  yieldedAtMs: number;
  exceeded: LockstepError | undefined;
  /**
   * True once the request has ended. Timer and socket callbacks may outlive the request, and their work must not be
   * charged to its budget.
   */
  isClosed: boolean;
  readonly turns: ClientTurns | undefined;
}

const current = new AsyncLocalStorage<Budget | undefined>();

/**
 * Runs `work` with a fresh CPU budget.
 *
 * @param turns - By default, those of the enclosing budget. Without any, `work` continues in the next event loop turn.
 * @throws {LockstepError} `invalid-input` if the budget was exceeded. This is thrown even if `work` caught the original
 * error, so that an interrupted security check cannot appear to succeed.
 */
export async function withWorkBudget<T>(work: () => T | Promise<T>, turns?: ClientTurns): Promise<T> {
  const budget = openBudget(turns ?? current.getStore()?.turns);
  try {
    return await current.run(budget, work);
  } finally {
    closeBudget(budget);
  }
}

/** The synchronous form of `withWorkBudget`. Its work also counts toward the total of an enclosing budget. */
export function withWorkBudgetSync<T>(work: () => T): T {
  const budget = openBudget();
  try {
    return current.run(budget, work);
  } finally {
    const enclosing = current.getStore();
    if (enclosing !== undefined) enclosing.total += budget.total;
    closeBudget(budget);
  }
}

/** Runs `work` without a CPU budget, even if the caller has one. */
export function withoutWorkBudget<T>(work: () => T): T {
  return current.run(undefined, work);
}

/**
 * Restores the current budget, for a scan that yields between its steps and has a deadline.
 * An exceeded budget stays exceeded.
 */
export function renewWorkBudget(): void {
  const budget = current.getStore();
  if (budget === undefined) return;
  budget.step = 0;
  budget.total = 0;
}

/**
 * Charges CPU time to the current request's budget. Does nothing if there is no budget.
 *
 * @param activity - Names the work in the error, for example `matching glob patterns`.
 * @param nanoseconds - Estimated CPU time.
 * @throws {LockstepError} `invalid-input` if the budget is exceeded.
 */
export function chargeWorkBudget(activity: string, nanoseconds: number): void {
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

/** Filters `items`, yielding to the event loop every few milliseconds. */
export async function filterYielding<T>(items: readonly T[], predicate: (item: T) => boolean): Promise<readonly T[]> {
  const matches = await mapYielding(items, predicate);
  return items.filter((_, at) => matches[at] === true);
}

/** Yields to the event loop if a few milliseconds have passed since `pacer.yieldedAtMs`, a `performance.now()` time. */
export async function yieldIfTimeSliceElapsed(pacer: { yieldedAtMs: number }): Promise<void> {
  if (performance.now() - pacer.yieldedAtMs <= yieldAfterMs) return;
  await yieldToEventLoop();
  pacer.yieldedAtMs = performance.now();
}

/**
 * Yields to the event loop. Handlers use it instead of `setImmediate`, after which all of them would continue in one
 * turn.
 */
export function yieldToEventLoop(): Promise<void> {
  return current.getStore()?.turns?.wait() ?? new Promise((resolve) => setImmediate(resolve));
}

/**
 * Like {@link yieldToEventLoop} in a request's handler. Other callers, such as background jobs, continue in the same
 * turn.
 */
export async function yieldIfInHandler(): Promise<void> {
  await current.getStore()?.turns?.wait();
}

/** Returns the key under which the running handler's client takes turns, or undefined outside a handler. */
export function getCurrentTurnKey(): string | undefined {
  return current.getStore()?.turns?.key;
}

function openBudget(turns?: ClientTurns): Budget {
  return { step: 0, total: 0, yieldedAtMs: performance.now(), exceeded: undefined, isClosed: false, turns };
}

function closeBudget(budget: Budget): void {
  budget.isClosed = true;
  if (budget.exceeded !== undefined) throw budget.exceeded;
}
