import { type Channel, channel } from 'node:diagnostics_channel';

export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** The deadline of every wait in a test. It only detects a hang, so it must hold on a busy machine. */
export const waitTimeoutMs = 90_000;
/** The deadline of a wait for an effect that one of the server's fixed timers, of 30 s or more, would also have. */
export const shortWaitTimeoutMs = 20_000;
export const pollIntervalMs = 20;

/** Receives a message whenever `waitUntil` or `expect.poll` has to check its condition again. */
export const repeatedPolls: Channel = channel('lockstep.test.repeated-poll');

export type Truthy<T> = Exclude<T, false | 0 | '' | null | undefined>;

/**
 * Polls until `condition` returns a truthy value, and returns that value.
 *
 * @param subject - What the test waits for. Defaults to the condition's source text.
 * @throws The error of `condition`, or an error that names `subject` after `waitTimeoutMs`.
 */
export async function waitUntil<T>(condition: () => T | Promise<T>, subject?: string): Promise<Truthy<T>> {
  const deadlineMs = performance.now() + waitTimeoutMs;
  // The interval grows, so that a long wait leaves the CPU to the nodes.
  for (let intervalMs = 5; ; intervalMs = Math.min(1.5 * intervalMs, 100)) {
    const result: T = await condition();
    if (isTruthy(result)) return result;
    if (performance.now() > deadlineMs)
      throw new Error(`waited ${waitTimeoutMs / 1000} s for: ${subject ?? String(condition)}`);
    repeatedPolls.publish(undefined);
    await pause(intervalMs);
  }
}

const isTruthy = <T>(value: T): value is Truthy<T> => Boolean(value);

/** Polls for a fault's effect, which need not occur. Returns false after `timeoutMs`. Tests use `waitUntil`. */
export async function pollUntil(
  timeoutMs: number,
  condition: () => boolean | Promise<boolean>,
  intervalMs: number = pollIntervalMs,
): Promise<boolean> {
  const deadline = performance.now() + timeoutMs;
  while (performance.now() < deadline) {
    if (await condition()) return true;
    await pause(intervalMs);
  }
  return false;
}

/** Returns a random item. Throws if the list is empty. */
export function pickRandom<T>(items: readonly T[], random: () => number): T {
  const picked = items[Math.floor(random() * items.length)];
  if (picked === undefined) throw new Error('nothing to pick from');
  return picked;
}

/** Returns a shuffled copy (Fisher-Yates). */
export function shuffle<T>(items: readonly T[], random: () => number): readonly T[] {
  const left = [...items];
  const result: T[] = [];
  while (left.length > 0) result.push(...left.splice(Math.floor(random() * left.length), 1));
  return result;
}
