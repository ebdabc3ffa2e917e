import { createHash, hash } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { LogIndex, NodeId } from '@lockstep/contract/ids';
import type { Entry, Membership, PersistBatch, SnapshotMeta } from '../raft/types.ts';
import { type LogStorageTuning, type OpenedLog, openLevelLog } from './level-log.ts';
import {
  compactLog,
  createBatch,
  createEntry,
  createHardState,
  createSnapshotMeta,
  readRange,
  saveMembership,
  threeVoters,
  writeBatches,
} from './log-samples.fixture.ts';
import type { LogStore } from './log-store.ts';
import { MemoryLog, type MemoryLogImage } from './memory-log.fixture.ts';

/* Random operations for the model test of the log. */

export type LogOperation =
  | { readonly kind: 'write'; readonly batches: readonly PersistBatch[] }
  | { readonly kind: 'compact'; readonly snapshot: SnapshotMeta }
  | { readonly kind: 'membership'; readonly membership: Membership; readonly index: number }
  | { readonly kind: 'read'; readonly range: Parameters<typeof readRange>[1] };

export interface LogUnderTest {
  readonly directory: string;
  readonly clusterId: string;
  readonly node: NodeId;
  readonly layout: LogStorageTuning;
}

/** Opens the log. `failure` rejects if the store fails, after which the store completes no operation. */
export async function openLogUnderTest(log: LogUnderTest): Promise<OpenedLog & { readonly failure: Promise<never> }> {
  const { promise: failure, reject: onFatal } = Promise.withResolvers<never>();
  const opened = await openLevelLog({ ...log, format: { incarnation: 77, membership: threeVoters }, onFatal });
  return { ...opened, failure };
}

/** Queues the operation at once. Resolves to a summary of the result for a read, and to undefined otherwise. */
export async function runOperation(store: LogStore, operation: LogOperation): Promise<unknown> {
  switch (operation.kind) {
    case 'write':
      return await writeBatches(store, ...operation.batches);
    case 'compact':
      return await compactLog(store, operation.snapshot);
    case 'membership':
      return await saveMembership(store, operation.membership, operation.index);
    case 'read': {
      const entries = await readRange(store, operation.range);
      return entries === 'compacted' ? entries : entries.map(summarizeEntry);
    }
    default:
      return operation satisfies never;
  }
}

export function summarizeEntry({ index, term, type, data }: Entry): string {
  return `${index}:${term} ${type}, ${data.length} bytes, CRC ${crc32(data)}`;
}

/** Returns an in-memory log that completes each call before the call returns. */
export function createModel(image: MemoryLogImage): MemoryLog {
  return new MemoryLog(image, { schedule: (work) => work() });
}

const largeEntryBytesMax = 400_000;

/** Generates operations that Raft could issue. The same seed gives the same operations. */
export class LogOperationGenerator {
  readonly #seed: string;
  /** Entries are random slices of these bytes, so that two versions of an entry differ. */
  readonly #bytes: Uint8Array;
  #draws = 0;
  #term = 1;
  #vote = 0;

  constructor(seed: string) {
    this.#seed = seed;
    this.#bytes = createHash('shake128', { outputLength: 2 * largeEntryBytesMax })
      .update(seed)
      .digest();
  }

  /** Returns an integer in [min, max]. */
  pick(min: number, max: number): number {
    return min + (hash('sha256', `${this.#seed} ${this.#draws++}`, 'buffer').readUInt32LE() % (max - min + 1));
  }

  /** Returns an operation that is valid for a log with these contents. */
  generate(image: MemoryLogImage): LogOperation {
    const { snapshot, entries } = image;
    const lastIndex = snapshot.index + entries.length;
    const percent = this.pick(0, 99);
    if (percent < 25) {
      const from = this.pick(Math.max(1, snapshot.index - 3), lastIndex + 1);
      const range = { from, until: from + this.pick(1, 200), bytesMax: 2 ** this.pick(4, 22) };
      return { kind: 'read', range };
    }
    if (percent < 29) return { kind: 'membership', membership: this.#generateMembership(), index: lastIndex };
    const last = percent < 31 ? entries[this.pick(0, entries.length >> this.pick(0, 4))] : undefined;
    if (last !== undefined)
      return { kind: 'compact', snapshot: createSnapshotMeta(last.index, last.term, this.#generateMembership()) };
    const model = createModel(image);
    const batches = Array.from({ length: this.pick(1, 3) }, () => {
      const batch = this.#generateBatch(model.durableImage(Infinity));
      model.write([batch], () => undefined);
      return batch;
    });
    return { kind: 'write', batches };
  }

  #generateBatch({ snapshot, entries, hardState }: MemoryLogImage): PersistBatch {
    const lastIndex = snapshot.index + entries.length;
    const commit = Math.max(hardState.commit, snapshot.index);
    const permille = this.pick(0, 999);
    if (permille < 450) return createBatch({ entries: this.#generateEntries(lastIndex + 1) });
    if (permille < 600) {
      const advanced = Math.min(lastIndex, commit + this.pick(0, 10));
      return createBatch({ hardState: { ...hardState, commit: LogIndex(advanced) }, mustSync: false });
    }
    if (permille < 700) {
      // A node that has voted can only repeat its vote.
      this.#vote ||= this.pick(1, 3);
      return createBatch({ hardState: createHardState(this.#term, this.#vote, commit) });
    }
    this.#term++;
    this.#vote = 0;
    const newTerm = createHardState(this.#term, 0, commit);
    if (permille < 997) {
      const from = Math.max(commit + 1, lastIndex + 1 - this.pick(0, this.pick(0, 19) === 0 ? 60 : 6));
      return createBatch({ hardState: newTerm, truncateFrom: LogIndex(from), entries: this.#generateEntries(from) });
    }
    const index = Math.max(commit, lastIndex + this.pick(-10, 10));
    const received = createSnapshotMeta(index, this.#term, this.#generateMembership());
    return createBatch({ hardState: newTerm, snapshot: received, entries: this.#generateEntries(index + 1) });
  }

  #generateEntries(from: number): readonly Entry[] {
    return Array.from({ length: this.pick(0, 7) }, (_, offset) => {
      const start = this.pick(0, largeEntryBytesMax);
      const length = this.pick(0, this.pick(0, 5) === 0 ? largeEntryBytesMax : 200);
      return { ...createEntry(from + offset, this.#term, 0), data: this.#bytes.subarray(start, start + length) };
    });
  }

  #generateMembership(): Membership {
    return { ...threeVoters, learners: [NodeId(this.pick(4, 1000))] };
  }
}
