// The cost of applying transactions, in units of `LogEntryWriteBuffer.work`. See docs/design/apply-cost.md.
import { withoutWorkBudget } from '@lockstep/contract/work-budget';
import type { LogEntryWriteBuffer } from '@lockstep/storage/entry-writer';
import { applyWorkPerMs } from '../limits.ts';

/** Measures the work on a buffer from now on. Elapsed time is a lower bound, because the count omits decoding. */
export function startWorkMeter(writer: Pick<LogEntryWriteBuffer, 'work'>): () => number {
  const startWork = writer.work;
  const startMs = performance.now();
  return () => Math.max(writer.work - startWork, Math.floor((performance.now() - startMs) * applyWorkPerMs));
}

/** Runs `steps` until it ends or `mustPause` returns true. */
export function runUntil<T>(steps: Generator<void, T>, mustPause: () => boolean): IteratorResult<void, T> {
  // Applying must be deterministic, so it must not inherit the CPU budget of the request that triggered it.
  return withoutWorkBudget(() => {
    for (;;) {
      const next = steps.next();
      if (next.done === true || mustPause()) return next;
    }
  });
}
