// Bounds the transactions of background jobs by bytes. A count is not enough, because clients choose the sizes of
// records.
import { setImmediate } from 'node:timers/promises';
import { encodeTransaction, type Transaction } from '../apply/transaction.ts';
import { backgroundBatchBytesMax } from '../limits.ts';
import { isClusterFailure, isConflict } from '../telemetry/job-failures.ts';
import type { LogWriter } from '../request/runtime-interfaces.ts';
import { ConflictError, createRestoredError } from '../request/conflicts/conflict-error.ts';

export type BatchWriter = Pick<LogWriter, 'recordFacts' | 'restoredIndex'>;

type Batch = Pick<Transaction, 'facts'> & Partial<Pick<Transaction, 'expects'>>;

export interface BatchContext {
  readonly decidedMs?: number;
  /** Milliseconds on the monotonic clock. By default, each transaction has `requestDeadlineMs`. */
  readonly deadline?: number;
}

interface BatchOptions<T> extends BatchContext {
  /** Must change nothing, because it may run several times for an item. */
  readonly build: (items: readonly T[]) => Batch | Promise<Batch>;
  readonly countMax?: number;
  readonly bytesMax?: number;
}

/**
 * Records independent items in order. It halves a batch that is too large or fails, until the cause is one item. A
 * conflict fails all items of its batch.
 *
 * @returns The errors of the items that were not recorded.
 * @throws An error for which `isClusterFailure` is true.
 */
export async function tryRecordInBatches<T>(
  runtime: BatchWriter,
  items: readonly T[],
  options: BatchOptions<T>,
): Promise<ReadonlyMap<T, unknown>> {
  const { build, countMax = items.length, bytesMax = backgroundBatchBytesMax } = options;
  const { decidedMs = 0, deadline } = options;
  const { restoredIndex } = runtime;
  const errors = new Map<T, unknown>();
  const record = async (part: readonly T[]): Promise<void> => {
    try {
      const batch = await build(part);
      if (runtime.restoredIndex !== restoredIndex) throw createRestoredError();
      if (part.length === 1 || measureBatch(batch) <= bytesMax) {
        await runtime.recordFacts({ expects: [], ...batch, decidedMs }, deadline);
        return;
      }
    } catch (error) {
      if (error instanceof ConflictError && error.conflict?.kind === 'restored') throw createRestoredError();
      if (isClusterFailure(error)) throw error;
      if (part.length === 1 || isConflict(error)) {
        for (const item of part) errors.set(item, error);
        return;
      }
    }
    await setImmediate();
    const half = Math.ceil(part.length / 2);
    await record(part.slice(0, half));
    await record(part.slice(half));
  };
  for (let at = 0; at < items.length; at += countMax) await record(items.slice(at, at + countMax));
  return errors;
}

/** Like {@link tryRecordInBatches}, but throws the first item's error after it has tried all items. */
export async function recordInBatches<T>(
  runtime: BatchWriter,
  items: readonly T[],
  options: BatchOptions<T>,
): Promise<void> {
  const errors = await tryRecordInBatches(runtime, items, options);
  if (errors.size > 0) throw errors.values().next().value;
}

/** Builds the batch for the next page of a scan. It halves the page's `limit` until the batch is small enough. */
export async function fitBatch<B extends Batch>(limit: number, build: (limit: number) => Promise<B>): Promise<B> {
  const batch = await build(limit);
  if (limit === 1 || measureBatch(batch) <= backgroundBatchBytesMax) return batch;
  return await fitBatch(Math.ceil(limit / 2), build);
}

/** Returns an upper bound of the size of a batch's transaction, in bytes. */
export function measureBatch({ facts, expects = [] }: Batch): number {
  const largest = Number.MAX_SAFE_INTEGER;
  return encodeTransaction({ facts, expects, idempotency: undefined, restoredIndex: largest, decidedMs: largest })
    .length;
}
