import type { CommittedEntry, ProposeOutcome, ReadOutcome } from '@lockstep/core/port';
import type { Committed } from './check/committed.ts';
import type { Applied, Outcome, Value } from './key-value.ts';
import { encodeRestore, encodeTransaction, type Transaction } from './machine-entry.ts';
import type { SimulatedNode } from './simulated-node.ts';
import { insist } from './violation.ts';

export type WriteResult =
  | { readonly kind: 'applied'; readonly outcome: Outcome }
  /** The write is guaranteed to have had no effect. */
  | { readonly kind: 'refused' }
  | { readonly kind: 'unknown' };

export type ReadResult =
  | { readonly kind: 'read'; readonly found: Value | undefined }
  | { readonly kind: 'refused' }
  | { readonly kind: 'unknown' };

type WriteDone = (result: WriteResult) => void;

/** A read or write that waits for a node to apply an index. */
type Waiting =
  | { readonly for: 'write'; readonly place: Place; readonly transaction: Transaction; readonly done: WriteDone }
  | { readonly for: 'read'; readonly index: number; readonly go: () => void; readonly fail: () => void };

type Place = Extract<ProposeOutcome, { kind: 'appended' }>;

interface AppliedEntry {
  readonly term: number;
  readonly applied: readonly Applied[];
}

/**
 * Models each node's request layer: waits for writes to be applied locally and for the state to reach a read index.
 * Checks the results against the committed history.
 */
export class Servers {
  readonly #committed: Committed;
  readonly #waiting = new Map<SimulatedNode, Set<Waiting>>();
  /** Entries that each node has applied since its last restart or snapshot install. */
  readonly #applied = new Map<SimulatedNode, Map<number, AppliedEntry>>();
  /** The highest index whose effect any client has observed. */
  #seen = 0;

  constructor(committed: Committed) {
    this.#committed = committed;
  }

  write(node: SimulatedNode, transaction: Transaction, done: WriteDone): void {
    node.propose(encodeTransaction(transaction), (outcome) => this.#proposed(node, outcome, { transaction, done }));
  }

  /** Proposes a restore as one control entry. Calls `done` for each of its writes. */
  restore(
    node: SimulatedNode,
    writes: readonly { readonly transaction: Transaction; readonly done: WriteDone }[],
  ): void {
    node.proposeControl(encodeRestore(writes.map(({ transaction }) => transaction)), (outcome) => {
      for (const [ordinal, write] of writes.entries())
        this.#proposed(node, outcome.kind === 'appended' ? { ...outcome, ordinal } : outcome, write);
    });
  }

  #proposed(
    node: SimulatedNode,
    outcome: ProposeOutcome,
    { transaction, done }: { readonly transaction: Transaction; readonly done: WriteDone },
  ): void {
    switch (outcome.kind) {
      case 'refused':
        this.#committed.refused(transaction.id);
        return done({ kind: 'refused' });
      case 'unknown':
        return done({ kind: 'unknown' });
      case 'appended':
        this.#waitingAt(node).add({ for: 'write', place: outcome, transaction, done });
        // A follower may apply the entry before the leader's response arrives.
        return this.#go(node, node.machine?.state.index ?? 0);
      default:
        outcome satisfies never;
    }
  }

  read(node: SimulatedNode, key: string, done: (result: ReadResult) => void): void {
    const floor = this.#seen;
    node.readIndex((outcome) => {
      if (outcome.kind === 'refused') done({ kind: 'refused' });
      else this.#confirmed(node, { key, floor, done }, outcome);
    });
  }

  /** Records an applied entry and resumes the requests that wait for it. */
  onApply(node: SimulatedNode, entry: CommittedEntry, applied: readonly Applied[]): void {
    entryOf(this.#applied, node, () => new Map()).set(entry.index, { term: entry.term, applied });
    this.#go(node, entry.index);
  }

  /** Resumes requests after a snapshot install. Writes covered by the snapshot get an unknown outcome. */
  onInstall(node: SimulatedNode, index: number): void {
    this.#applied.get(node)?.clear();
    this.#go(node, index);
  }

  onCrash(node: SimulatedNode): void {
    this.#applied.get(node)?.clear();
    const waiting = [...this.#waitingAt(node)];
    this.#waitingAt(node).clear();
    for (const one of waiting) {
      if (one.for === 'write') one.done({ kind: 'unknown' });
      else one.fail();
    }
  }

  #go(node: SimulatedNode, applied: number): void {
    const waiting = this.#waitingAt(node);
    for (const one of waiting) {
      if ((one.for === 'write' ? one.place.index : one.index) > applied) continue;
      waiting.delete(one);
      if (one.for === 'read') one.go();
      else one.done(this.#settle(node, one));
    }
  }

  #settle(node: SimulatedNode, { place, transaction }: Extract<Waiting, { for: 'write' }>): WriteResult {
    const { index, term, ordinal } = place;
    const entry = this.#applied.get(node)?.get(index);
    if (entry === undefined) return { kind: 'unknown' };
    if (entry.term !== term) {
      // A different entry was committed at this index.
      this.#committed.refused(transaction.id);
      return { kind: 'refused' };
    }
    const found = entry.applied[ordinal];
    insist(
      '20 a write is at the position that the leader reported',
      found?.transaction.id === transaction.id,
      () => `expected ${transaction.id} at ${index}/${ordinal}, found ${found?.transaction.id}`,
    );
    this.#seen = Math.max(this.#seen, index);
    const outcome = found?.outcome;
    // The outcome is no longer stored if a later request from the same client has been applied.
    return outcome === undefined ? { kind: 'unknown' } : { kind: 'applied', outcome };
  }

  #confirmed(
    node: SimulatedNode,
    read: { readonly key: string; readonly floor: number; readonly done: (result: ReadResult) => void },
    { index, timeMs }: Extract<ReadOutcome, { kind: 'confirmed' }>,
  ): void {
    const { key, floor, done } = read;
    insist(
      '19 a read misses nothing acknowledged before it',
      index >= floor,
      () => `a read on node ${node.id} was confirmed at ${index}, a client had seen ${floor}`,
    );
    insist(
      'a read\'s timestamp is not earlier than the entry that it reads',
      timeMs >= this.#committed.timeAt(index),
      () => `a read at ${index} was given time ${timeMs}, the entry has ${this.#committed.timeAt(index)}`,
    );
    const go = (): void => done(this.#readAt(node, key));
    if ((node.machine?.state.index ?? 0) >= index) go();
    else this.#waitingAt(node).add({ for: 'read', index, go, fail: () => done({ kind: 'unknown' }) });
  }

  #readAt(node: SimulatedNode, key: string): ReadResult {
    const state = node.machine?.state;
    if (state === undefined) return { kind: 'unknown' };
    const found = state.values.get(key);
    const expected = this.#committed.valueAt(key, state.index);
    insist(
      '19 a read sees the last write',
      found?.version === expected?.version && found?.value === expected?.value,
      () => `${key} at ${state.index} on node ${node.id} is ${found?.value}, should be ${expected?.value}`,
    );
    this.#seen = Math.max(this.#seen, state.index);
    return { kind: 'read', found };
  }

  #waitingAt(node: SimulatedNode): Set<Waiting> {
    return entryOf(this.#waiting, node, () => new Set());
  }
}

function entryOf<Key, Entry>(map: Map<Key, Entry>, key: Key, make: () => Entry): Entry {
  const known = map.get(key);
  if (known !== undefined) return known;
  const made = make();
  map.set(key, made);
  return made;
}
