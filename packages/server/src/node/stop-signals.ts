/**
 * Window in which repeated signals are ignored. One Ctrl-C arrives from the terminal and from each parent that forwards
 * it.
 */
const samePressMs = 1_000;

/**
 * Calls `stop` on the first SIGINT or SIGTERM, and `forceStop` on any that arrives more than `duplicateSignalMs` later.
 */
export function onStopSignals(of: {
  readonly stop: (signal: string) => void;
  readonly hurry: (signal: string) => void;
}): void {
  let firstMs: number | undefined;
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.on(signal, () => {
      const nowMs = performance.now();
      if (firstMs === undefined) {
        firstMs = nowMs;
        of.stop(signal);
      } else if (nowMs - firstMs > samePressMs) of.hurry(signal);
    });
  }
}

/** Exit code after a forced stop: 128 plus the number of SIGINT, by shell convention. */
export const exitHurried = 130;
