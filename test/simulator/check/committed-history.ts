import { decodeMembershipChange } from '@lockstep/core/raft/membership-codec';
import type { Entry, Membership } from '@lockstep/core/raft/types';
import { hashBytes } from '../hashing.ts';
import {
  applyEntry,
  hashKeyValueState,
  createKeyValueState,
  type KeyValueState,
  type VersionedValue,
} from '../key-value.ts';
import { assertInvariant } from '../violation.ts';
import { applyConfigChange, type VotingConfig, formatVotingConfig } from './membership-model.ts';
import { quorumsIntersect } from './quorums.ts';

/** Identifies the entry committed at one index. */
interface CommitRecord {
  readonly term: number;
  readonly hash: number;
  /** Term of the node that first committed the entry. */
  readonly commitTerm: number;
}

/** Reference history against which all nodes are checked: the committed entry, membership and state at each index. */
export class CommittedHistory {
  readonly #records: CommitRecord[] = [];
  readonly #state: KeyValueState = createKeyValueState();
  readonly #states: { readonly hash: number; readonly contents: number; readonly timeMs: number }[] = [
    { hash: 0, contents: hashKeyValueState(this.#state), timeMs: 0 },
  ];
  /** History of each key's values, with the index of each write. */
  readonly #values = new Map<string, { readonly index: number; readonly value: VersionedValue }[]>();
  readonly #transactionIndexes = new Map<string, number>();
  /** Requests that took effect, keyed by client name and request number. */
  readonly #requests = new Set<string>();
  /** IDs of refused transactions, which must never be committed. */
  readonly #refused = new Set<string>();
  readonly #memberships: { readonly index: number; readonly voting: VotingConfig }[] = [];
  changeCount = 0;

  /** Records the initial membership. */
  bootstrap(membership: Membership): void {
    this.#memberships.push({ index: 0, voting: membership });
  }

  /** The last index known to be committed. */
  get lastIndex(): number {
    return this.#records.length;
  }

  /** The last index applied to the reference state. */
  get lastApplied(): number {
    return this.#state.index;
  }

  termAt(index: number): number | undefined {
    return this.#records[index - 1]?.term;
  }

  /**
   * Returns the last index that was committed during a term before `term`. Every leader of `term` or later must have
   * that entry (Raft §5.4.3).
   *
   * An entry can be committed in a later term than the one in which it was created. This function uses the term of the
   * commit.
   */
  lastIndexBeforeTerm(term: number): number {
    return this.#records.findLastIndex((record) => record.commitTerm < term) + 1;
  }

  /** Returns the committed membership as of log index `index`. */
  votingAt(index: number): VotingConfig | undefined {
    return this.#memberships.findLast((existing) => existing.index <= index)?.voting;
  }

  /**
   * Records that a node committed `index`. Returns true if no node had committed that index before.
   *
   * @param change - The entry's payload, if the entry is a membership change.
   */
  recordCommit(index: number, record: CommitRecord, change: Uint8Array | undefined): boolean {
    const existing = this.#records[index - 1];
    if (existing === undefined) {
      assertInvariant(
        'committed entries are contiguous',
        index === this.#records.length + 1,
        () => `index ${index} was committed after ${this.#records.length}`,
      );
      this.#records.push(record);
      if (change !== undefined) this.#applyMembershipChange(index, change);
      return true;
    }
    assertInvariant(
      '7 committed entries never change',
      existing.term === record.term && existing.hash === record.hash,
      () => `index ${index} was committed with term ${existing.term}, and now with term ${record.term}`,
    );
    return false;
  }

  /** Asserts that an applied entry is the committed one, and advances the reference state. */
  recordApply(entry: Entry): void {
    const record = this.#records[entry.index - 1];
    assertInvariant(
      '6 only committed entries are applied',
      record !== undefined,
      () => `entry ${entry.index} was applied before it was committed`,
    );
    assertInvariant(
      '6 all nodes apply the same entry',
      record?.term === entry.term && record.hash === hashBytes(entry.data),
      () => `entry ${entry.index} was applied with term ${entry.term}, committed with term ${record?.term}`,
    );
    if (entry.index === this.#state.index + 1) this.#applyEntry(entry);
  }

  /** Returns true if `state` matches the reference state at `index`. */
  matchesState(index: number, state: KeyValueState): boolean {
    const existing = this.#states[index];
    return existing?.hash === state.hash && existing.contents === hashKeyValueState(state);
  }

  valueAt(key: string, index: number): VersionedValue | undefined {
    return this.#values.get(key)?.findLast((value) => value.index <= index)?.value;
  }

  timeAt(index: number): number {
    return this.#states[index]?.timeMs ?? 0;
  }

  indexOf(transactionId: string): number | undefined {
    return this.#transactionIndexes.get(transactionId);
  }

  /** Records that a transaction was reported as refused, and asserts that it was not applied. */
  recordRefusal(transactionId: string): void {
    const index = this.#transactionIndexes.get(transactionId);
    assertInvariant(
      '20 a refused write has no effect',
      index === undefined,
      () => `${transactionId} was refused, but is at ${index}`,
    );
    this.#refused.add(transactionId);
  }

  #applyEntry(entry: Entry): void {
    const applied = applyEntry(this.#state, entry);
    for (const { transaction, isRepeat } of applied) {
      const { id, key } = transaction;
      assertInvariant(
        '20 a write is appended once',
        !this.#transactionIndexes.has(id),
        () => `${id} is at ${this.#transactionIndexes.get(id)} and at ${entry.index}`,
      );
      assertInvariant(
        '20 a refused write has no effect',
        !this.#refused.has(id),
        () => `${id} was refused, but is at ${entry.index}`,
      );
      this.#transactionIndexes.set(id, entry.index);
      if (isRepeat) continue;
      this.#recordRequest(transaction.client, transaction.request, entry.index);
      const value = this.#state.values.get(key);
      const values = this.#values.get(key) ?? [];
      if (value !== undefined && value !== values.at(-1)?.value) values.push({ index: entry.index, value });
      this.#values.set(key, values);
    }
    const { hash, timeMs } = this.#state;
    this.#states.push({ hash, contents: hashKeyValueState(this.#state), timeMs });
  }

  #recordRequest(client: string, request: number, index: number): void {
    if (request === 0) return;
    const name = `${client} ${request}`;
    assertInvariant(
      '20 a request takes effect once',
      !this.#requests.has(name),
      () => `request ${name} took effect before, and again at ${index}`,
    );
    this.#requests.add(name);
  }

  #applyMembershipChange(index: number, change: Uint8Array): void {
    const before = this.#memberships.at(-1)?.voting;
    if (before === undefined) return;
    const voting = applyConfigChange(before, decodeMembershipChange(change));
    this.#memberships.push({ index, voting });
    this.changeCount++;
    assertInvariant(
      '16 quorums of consecutive memberships intersect',
      quorumsIntersect(before, voting),
      () => `entry ${index} changes ${formatVotingConfig(before)} to ${formatVotingConfig(voting)}`,
    );
  }
}
