/**
 * Period during which repeated signals are ignored. A single Ctrl-C can arrive several times, because parent processes
 * forward it.
 */
const duplicateSignalMs = 1_000;

/**
 * Calls `stop` on the first SIGINT or SIGTERM, and `forceStop` on any that arrives more than `duplicateSignalMs` later.
 */
export function onStopSignals(handlers: {
  readonly stop: (signal: string) => void;
  readonly forceStop: (signal: string) => void;
}): void {
  let firstMs: number | undefined;
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.on(signal, () => {
      const nowMs = performance.now();
      if (firstMs === undefined) {
        firstMs = nowMs;
        handlers.stop(signal);
      } else if (nowMs - firstMs > duplicateSignalMs) handlers.forceStop(signal);
    });
  }
}

/** Exit code after a forced stop: 128 plus the number of SIGINT, by shell convention. */
export const exitCodeInterrupted = 130;
