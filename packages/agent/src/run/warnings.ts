import type { BackgroundError } from '@lockstep/client/rotation/refresh-loop';

/** A repeated failure is printed at most this often. */
const warningIntervalMs = 60_000;

/** Returns a function that logs a failure, unless it has recently logged one of the same action. */
export function createWarner(log: (message: string) => void): (error: BackgroundError) => void {
  const warnedAtMs = new Map<string, number>();
  return ({ action, message }) => {
    for (const [other, atMs] of warnedAtMs) if (performance.now() - atMs >= warningIntervalMs) warnedAtMs.delete(other);
    if (warnedAtMs.has(action)) return;
    warnedAtMs.set(action, performance.now());
    log(message);
  };
}
