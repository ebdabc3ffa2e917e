import { hashBytes, hashNumbers, hashText } from './hashing.ts';
import { decodeStateMachineEntry, decodeBackupRestoreEntry, type Transaction } from './machine-entry.ts';

/** A key's latest value and its version, which counts the writes. */
export interface VersionedValue {
  readonly version: number;
  readonly value: string;
}

/** Result of a write: the new version, or a check-and-set mismatch. */
export type WriteOutcome = { readonly kind: 'written'; readonly version: number } | { readonly kind: 'mismatch' };

/** A client's last applied request and its result, for deduplication. */
interface Session {
  readonly request: number;
  readonly outcome: WriteOutcome;
}

/** Replicated state of a simulated cluster: values, client sessions and a running hash of all applied entries. */
export interface KeyValueState {
  values: Map<string, VersionedValue>;
  sessions: Map<string, Session>;
  index: number;
  timeMs: number;
  hash: number;
}

export function createKeyValueState(): KeyValueState {
  return { values: new Map(), sessions: new Map(), index: 0, timeMs: 0, hash: 0 };
}

export function cloneKeyValueState(state: KeyValueState): KeyValueState {
  return { ...state, values: new Map(state.values), sessions: new Map(state.sessions) };
}

export interface LogEntryInput {
  readonly index: number;
  readonly term: number;
  readonly type: string;
  readonly data: Uint8Array;
}

export interface AppliedTransaction {
  readonly transaction: Transaction;
  /** The result, or undefined if a newer request from the same client has already been applied. */
  readonly outcome: WriteOutcome | undefined;
  readonly isRepeat: boolean;
}

/** Applies one entry deterministically and returns the results of its transactions. */
export function applyEntry(state: KeyValueState, entry: LogEntryInput): readonly AppliedTransaction[] {
  if (entry.index !== state.index + 1) throw new Error(`entry ${entry.index} applied to a state at ${state.index}`);
  state.index = entry.index;
  state.hash = hashNumbers(state.hash, entry.index, entry.term, hashBytes(entry.data));
  // Apply a backup restore as ordinary writes. This preserves the client sessions that deduplicate retries.
  if (entry.type === 'control')
    return decodeBackupRestoreEntry(entry.data).map((write) => applyTransaction(state, write));
  if (entry.type !== 'transactions') return [];
  const { index, term, timeMs, transactions } = decodeStateMachineEntry(entry.data);
  if (index !== entry.index || term !== entry.term) {
    throw new Error(`entry ${entry.term}/${entry.index} was sealed for ${term}/${index}`);
  }
  if (timeMs < state.timeMs) throw new Error(`log time went back from ${state.timeMs} to ${timeMs} at entry ${index}`);
  state.timeMs = timeMs;
  return transactions.map((transaction) => applyTransaction(state, transaction));
}

function applyTransaction(state: KeyValueState, transaction: Transaction): AppliedTransaction {
  const { client, request } = transaction;
  if (request === 0) return { transaction, outcome: writeValue(state, transaction), isRepeat: false };
  const last = state.sessions.get(client);
  if (last !== undefined && request <= last.request) {
    return { transaction, outcome: request === last.request ? last.outcome : undefined, isRepeat: true };
  }
  const outcome = writeValue(state, transaction);
  state.sessions.set(client, { request, outcome });
  return { transaction, outcome, isRepeat: false };
}

function writeValue(state: KeyValueState, { key, expected, value }: Transaction): WriteOutcome {
  const version = (state.values.get(key)?.version ?? 0) + 1;
  if (expected !== undefined && expected !== version - 1) return { kind: 'mismatch' };
  state.values.set(key, { version, value });
  return { kind: 'written', version };
}

/** Hashes the values and sessions, independently of insertion order. */
export function hashKeyValueState({ values, sessions }: KeyValueState): number {
  let hash = 0;
  for (const [key, { version, value }] of values) hash ^= hashNumbers(hashText(key), version, hashText(value));
  for (const [client, { request, outcome }] of sessions)
    hash ^= hashNumbers(hashText(client), request, outcome.kind === 'written' ? outcome.version : -1);
  return hash;
}

export function encodeKeyValueState(state: KeyValueState): Uint8Array {
  const values = [...state.values];
  const sessions = [...state.sessions];
  return Buffer.from(JSON.stringify({ ...state, values, sessions }));
}

/** Decodes a snapshot. Returns undefined if it is truncated. */
export function decodeKeyValueState(bytes: Uint8Array): KeyValueState | undefined {
  const text = Buffer.from(bytes).toString();
  if (!text.endsWith('}')) return undefined;
  const { values, sessions, ...rest } = JSON.parse(text) as Omit<KeyValueState, 'values' | 'sessions'> & {
    values: [string, VersionedValue][];
    sessions: [string, Session][];
  };
  return { ...rest, values: new Map(values), sessions: new Map(sessions) };
}
