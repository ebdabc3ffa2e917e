import { decodeMembershipChange } from '@lockstep/core/raft/membership-codec';
import type { Entry, Membership } from '@lockstep/core/raft/types';
import { hashBytes } from '../hashing.ts';
import { applyTo, contentsHash, emptyKeyValue, type KeyValue, type Value } from '../key-value.ts';
import { insist } from '../violation.ts';
import { changed, type Voting, votingText } from './membership-model.ts';
import { quorumsMeet } from './quorums.ts';

/** Identifies the entry committed at one index. */
interface Fact {
  readonly term: number;
  readonly hash: number;
  /** Term of the node that first committed the entry. */
  readonly countedIn: number;
}

/** Reference history against which all nodes are checked: the committed entry, membership and state at each index. */
export class Committed {
  readonly #facts: Fact[] = [];
  readonly #state: KeyValue = emptyKeyValue();
  readonly #states: { readonly hash: number; readonly contents: number; readonly timeMs: number }[] = [
    { hash: 0, contents: contentsHash(this.#state), timeMs: 0 },
  ];
  /** History of each key's values, with the index of each write. */
  readonly #values = new Map<string, { readonly index: number; readonly value: Value }[]>();
  readonly #places = new Map<string, number>();
  /** Requests that took effect, keyed by client name and request number. */
  readonly #requests = new Set<string>();
  /** IDs of refused transactions, which must never be committed. */
  readonly #refused = new Set<string>();
  readonly #memberships: { readonly index: number; readonly voting: Voting }[] = [];
  changeCount = 0;

  /** Records the initial membership. */
  founded(membership: Membership): void {
    this.#memberships.push({ index: 0, voting: membership });
  }

  /** The last index known to be committed. */
  get lastIndex(): number {
    return this.#facts.length;
  }

  /** The last index applied to the reference state. */
  get lastApplied(): number {
    return this.#state.index;
  }

  termAt(index: number): number | undefined {
    return this.#facts[index - 1]?.term;
  }

  /**
   * Returns the last index committed before `term`, which every leader of `term` or later must have.
   *
   * Uses the term in which an entry was committed, not the entry's own term. A leader of a stale term may lack entries
   * committed in later terms, but cannot commit anything itself (Raft §5.4.3). Rule 13 guarantees that the first node
   * to commit an entry is the leader.
   */
  lastBefore(term: number): number {
    return this.#facts.findLastIndex((fact) => fact.countedIn < term) + 1;
  }

  /** Returns the membership in effect after the known entries up to `index`. */
  votingAt(index: number): Voting | undefined {
    return this.#memberships.findLast((known) => known.index <= index)?.voting;
  }

  /**
   * Records that a node committed `index`, and returns true if it is the first. `change` is the payload of a membership
   * entry.
   */
  committed(index: number, fact: Fact, change: Uint8Array | undefined): boolean {
    const known = this.#facts[index - 1];
    if (known === undefined) {
      insist(
        'committed entries are contiguous',
        index === this.#facts.length + 1,
        () => `index ${index} was committed after ${this.#facts.length}`,
      );
      this.#facts.push(fact);
      if (change !== undefined) this.#changes(index, change);
      return true;
    }
    insist(
      '7 committed entries never change',
      known.term === fact.term && known.hash === fact.hash,
      () => `index ${index} was committed with term ${known.term}, and now with term ${fact.term}`,
    );
    return false;
  }

  /** Asserts that an applied entry is the committed one, and advances the reference state. */
  applied(entry: Entry): void {
    const fact = this.#facts[entry.index - 1];
    insist(
      '6 only committed entries are applied',
      fact !== undefined,
      () => `entry ${entry.index} was applied before it was committed`,
    );
    insist(
      '6 all nodes apply the same entry',
      fact?.term === entry.term && fact.hash === hashBytes(entry.data),
      () => `entry ${entry.index} was applied with term ${entry.term}, committed with term ${fact?.term}`,
    );
    if (entry.index === this.#state.index + 1) this.#grow(entry);
  }

  /** Returns true if `state` matches the reference state at `index`. */
  isState(index: number, state: KeyValue): boolean {
    const known = this.#states[index];
    return known?.hash === state.hash && known.contents === contentsHash(state);
  }

  valueAt(key: string, index: number): Value | undefined {
    return this.#values.get(key)?.findLast((value) => value.index <= index)?.value;
  }

  timeAt(index: number): number {
    return this.#states[index]?.timeMs ?? 0;
  }

  indexOf(transactionId: string): number | undefined {
    return this.#places.get(transactionId);
  }

  /** Records that a transaction was reported as refused, and asserts that it was not applied. */
  refused(transactionId: string): void {
    const index = this.#places.get(transactionId);
    insist(
      '20 a refused write has no effect',
      index === undefined,
      () => `${transactionId} was refused, but is at ${index}`,
    );
    this.#refused.add(transactionId);
  }

  #grow(entry: Entry): void {
    const applied = applyTo(this.#state, entry);
    for (const { transaction, isRepeat } of applied) {
      const { id, key } = transaction;
      insist(
        '20 a write is appended once',
        !this.#places.has(id),
        () => `${id} is at ${this.#places.get(id)} and at ${entry.index}`,
      );
      insist(
        '20 a refused write has no effect',
        !this.#refused.has(id),
        () => `${id} was refused, but is at ${entry.index}`,
      );
      this.#places.set(id, entry.index);
      if (isRepeat) continue;
      this.#tookEffect(transaction.client, transaction.request, entry.index);
      const value = this.#state.values.get(key);
      const values = this.#values.get(key) ?? [];
      if (value !== undefined && value !== values.at(-1)?.value) values.push({ index: entry.index, value });
      this.#values.set(key, values);
    }
    const { hash, timeMs } = this.#state;
    this.#states.push({ hash, contents: contentsHash(this.#state), timeMs });
  }

  #tookEffect(client: string, request: number, index: number): void {
    if (request === 0) return;
    const name = `${client} ${request}`;
    insist(
      '20 a request takes effect once',
      !this.#requests.has(name),
      () => `request ${name} took effect before, and again at ${index}`,
    );
    this.#requests.add(name);
  }

  #changes(index: number, change: Uint8Array): void {
    const before = this.#memberships.at(-1)?.voting;
    if (before === undefined) return;
    const voting = changed(before, decodeMembershipChange(change));
    this.#memberships.push({ index, voting });
    this.changeCount++;
    insist(
      '16 quorums of consecutive memberships intersect',
      quorumsMeet(before, voting),
      () => `entry ${index} changes ${votingText(before)} to ${votingText(voting)}`,
    );
  }
}
