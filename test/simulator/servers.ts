import type { CommittedEntry, ProposeOutcome, ReadOutcome } from '@lockstep/core/port';
import type { CommittedHistory } from './check/committed-history.ts';
import type { AppliedTransaction, WriteOutcome, VersionedValue } from './key-value.ts';
import { encodeBackupRestoreEntry, encodeTransaction, type Transaction } from './machine-entry.ts';
import type { SimulatedNode } from './simulated-node.ts';
import { assertInvariant } from './violation.ts';
import { wallStartMs } from './start-driver.ts';

export type WriteResult =
  | { readonly kind: 'applied'; readonly outcome: WriteOutcome }
  /** The write is guaranteed to have had no effect. */
  | { readonly kind: 'refused' }
  | { readonly kind: 'unknown' };

export type ReadResult =
  | { readonly kind: 'read'; readonly found: VersionedValue | undefined }
  | { readonly kind: 'refused' }
  | { readonly kind: 'unknown' };

/** More than the length of any run, plus the jumps of single clocks during it. */
const clockToleranceMs = 30 * 86_400_000;

type WriteDone = (result: WriteResult) => void;

/** A read or write that waits for a node to apply an index. */
type Waiter =
  | {
      readonly for: 'write';
      readonly position: LogPosition;
      readonly transaction: Transaction;
      readonly done: WriteDone;
    }
  | { readonly for: 'read'; readonly index: number; readonly resume: () => void; readonly fail: () => void };

type LogPosition = Extract<ProposeOutcome, { kind: 'appended' }>;

interface AppliedEntry {
  readonly term: number;
  readonly applied: readonly AppliedTransaction[];
}

/**
 * Simulates request handling on each node. A write waits until the node applies it, and a read waits until the node
 * reaches the read index. Results are checked against the committed log.
 */
export class SimulatedServers {
  readonly #committed: CommittedHistory;
  readonly #waiting = new Map<SimulatedNode, Set<Waiter>>();
  /** Entries that each node has applied since its last restart or snapshot install. */
  readonly #applied = new Map<SimulatedNode, Map<number, AppliedEntry>>();
  /** The highest index whose effect any client has observed. */
  #observedIndex = 0;
  #clockErrorMsMax = 0;

  constructor(committed: CommittedHistory) {
    this.#committed = committed;
  }

  allowClockError(errorMs: number): void {
    this.#clockErrorMsMax = Math.max(this.#clockErrorMsMax, errorMs);
  }

  write(node: SimulatedNode, transaction: Transaction, done: WriteDone): void {
    node.propose(encodeTransaction(transaction), (outcome) => this.#onProposed(node, outcome, { transaction, done }));
  }

  /** Proposes a restore as one control entry. Calls `done` for each of its writes. */
  restore(
    node: SimulatedNode,
    writes: readonly { readonly transaction: Transaction; readonly done: WriteDone }[],
  ): void {
    node.proposeControl(encodeBackupRestoreEntry(writes.map(({ transaction }) => transaction)), (outcome) => {
      for (const [ordinal, write] of writes.entries())
        this.#onProposed(node, outcome.kind === 'appended' ? { ...outcome, ordinal } : outcome, write);
    });
  }

  #onProposed(
    node: SimulatedNode,
    outcome: ProposeOutcome,
    { transaction, done }: { readonly transaction: Transaction; readonly done: WriteDone },
  ): void {
    switch (outcome.kind) {
      case 'refused':
        this.#committed.recordRefusal(transaction.id);
        return done({ kind: 'refused' });
      case 'unknown':
        return done({ kind: 'unknown' });
      case 'appended':
        this.#getWaiters(node).add({ for: 'write', position: outcome, transaction, done });
        // A follower may apply the entry before the leader's response arrives.
        return this.#wakeWaiters(node, node.machine?.state.index ?? 0);
      default:
        outcome satisfies never;
    }
  }

  read(node: SimulatedNode, key: string, done: (result: ReadResult) => void): void {
    const floor = this.#observedIndex;
    node.readIndex((outcome) => {
      if (outcome.kind === 'refused') done({ kind: 'refused' });
      else this.#onReadConfirmed(node, { key, floor, done }, outcome);
    });
  }

  /** Records an applied entry and resumes the requests that wait for it. */
  onApply(node: SimulatedNode, entry: CommittedEntry, applied: readonly AppliedTransaction[]): void {
    getOrCreate(this.#applied, node, () => new Map()).set(entry.index, { term: entry.term, applied });
    this.#wakeWaiters(node, entry.index);
  }

  /** Resumes requests after a snapshot install. Writes covered by the snapshot get an unknown outcome. */
  onInstall(node: SimulatedNode, index: number): void {
    this.#applied.get(node)?.clear();
    this.#wakeWaiters(node, index);
  }

  onCrash(node: SimulatedNode): void {
    this.#applied.get(node)?.clear();
    const waiting = [...this.#getWaiters(node)];
    this.#getWaiters(node).clear();
    for (const waiter of waiting) {
      if (waiter.for === 'write') waiter.done({ kind: 'unknown' });
      else waiter.fail();
    }
  }

  #wakeWaiters(node: SimulatedNode, applied: number): void {
    const waiting = this.#getWaiters(node);
    for (const waiter of waiting) {
      if ((waiter.for === 'write' ? waiter.position.index : waiter.index) > applied) continue;
      waiting.delete(waiter);
      if (waiter.for === 'read') waiter.resume();
      else waiter.done(this.#settle(node, waiter));
    }
  }

  #settle(node: SimulatedNode, { position, transaction }: Extract<Waiter, { for: 'write' }>): WriteResult {
    const { index, term, ordinal } = position;
    const entry = this.#applied.get(node)?.get(index);
    if (entry === undefined) return { kind: 'unknown' };
    if (entry.term !== term) {
      // A different entry was committed at this index.
      this.#committed.recordRefusal(transaction.id);
      return { kind: 'refused' };
    }
    const found = entry.applied[ordinal];
    assertInvariant(
      '20 a write is at the position that the leader reported',
      found?.transaction.id === transaction.id,
      () => `expected ${transaction.id} at ${index}/${ordinal}, found ${found?.transaction.id}`,
    );
    this.#observedIndex = Math.max(this.#observedIndex, index);
    const outcome = found?.outcome;
    // Only each client's latest result is stored. Report the outcome of an older request as unknown.
    return outcome === undefined ? { kind: 'unknown' } : { kind: 'applied', outcome };
  }

  #onReadConfirmed(
    node: SimulatedNode,
    read: { readonly key: string; readonly floor: number; readonly done: (result: ReadResult) => void },
    { index, timeMs }: Extract<ReadOutcome, { kind: 'confirmed' }>,
  ): void {
    const { key, floor, done } = read;
    assertInvariant(
      '19 a read misses nothing acknowledged before it',
      index >= floor,
      () => `a read on node ${node.id} was confirmed at ${index}, a client had seen ${floor}`,
    );
    assertInvariant(
      "a read's timestamp is not earlier than the entry that it reads",
      timeMs >= this.#committed.timeAt(index),
      () => `a read at ${index} was given time ${timeMs}, the entry has ${this.#committed.timeAt(index)}`,
    );
    assertInvariant(
      'the log time follows no large step of running clocks',
      timeMs <= wallStartMs + this.#clockErrorMsMax + clockToleranceMs,
      () => `a read at ${index} was given time ${timeMs}, the run started at ${wallStartMs}`,
    );
    const resume = (): void => done(this.#readAt(node, key));
    if ((node.machine?.state.index ?? 0) >= index) resume();
    else this.#getWaiters(node).add({ for: 'read', index, resume, fail: () => done({ kind: 'unknown' }) });
  }

  #readAt(node: SimulatedNode, key: string): ReadResult {
    const state = node.machine?.state;
    if (state === undefined) return { kind: 'unknown' };
    const found = state.values.get(key);
    const expected = this.#committed.valueAt(key, state.index);
    assertInvariant(
      '19 a read sees the last write',
      found?.version === expected?.version && found?.value === expected?.value,
      () => `${key} at ${state.index} on node ${node.id} is ${found?.value}, should be ${expected?.value}`,
    );
    this.#observedIndex = Math.max(this.#observedIndex, state.index);
    return { kind: 'read', found };
  }

  #getWaiters(node: SimulatedNode): Set<Waiter> {
    return getOrCreate(this.#waiting, node, () => new Set());
  }
}

function getOrCreate<Key, Entry>(map: Map<Key, Entry>, key: Key, make: () => Entry): Entry {
  const existing = map.get(key);
  if (existing !== undefined) return existing;
  const created = make();
  map.set(key, created);
  return created;
}
