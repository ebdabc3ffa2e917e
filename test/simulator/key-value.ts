import { hashBytes, hashNumbers, hashText } from './hashing.ts';
import { decodeMachineEntry, decodeRestore, type Transaction } from './machine-entry.ts';

/** A key's latest value and its version, which counts the writes. */
export interface Value {
  readonly version: number;
  readonly value: string;
}

/** Result of a write: the new version, or a check-and-set mismatch. */
export type Outcome = { readonly kind: 'written'; readonly version: number } | { readonly kind: 'mismatch' };

/** A client's last applied request and its result, for deduplication. */
interface Session {
  readonly request: number;
  readonly outcome: Outcome;
}

/** Replicated state of a simulated cluster: values, client sessions and a running hash of all applied entries. */
export interface KeyValue {
  values: Map<string, Value>;
  sessions: Map<string, Session>;
  index: number;
  timeMs: number;
  hash: number;
}

export function emptyKeyValue(): KeyValue {
  return { values: new Map(), sessions: new Map(), index: 0, timeMs: 0, hash: 0 };
}

export function copyOf(state: KeyValue): KeyValue {
  return { ...state, values: new Map(state.values), sessions: new Map(state.sessions) };
}

export interface Applicable {
  readonly index: number;
  readonly term: number;
  readonly type: string;
  readonly data: Uint8Array;
}

export interface Applied {
  readonly transaction: Transaction;
  /** The result, or undefined if a newer request from the same client has already been applied. */
  readonly outcome: Outcome | undefined;
  readonly isRepeat: boolean;
}

/** Applies one entry deterministically and returns the results of its transactions. */
export function applyTo(state: KeyValue, entry: Applicable): readonly Applied[] {
  if (entry.index !== state.index + 1) throw new Error(`entry ${entry.index} applied to a state at ${state.index}`);
  state.index = entry.index;
  state.hash = hashNumbers(state.hash, entry.index, entry.term, hashBytes(entry.data));
  // A restore increments versions and keeps sessions, so that retries are still deduplicated.
  if (entry.type === 'control') return decodeRestore(entry.data).map((write) => run(state, write));
  if (entry.type !== 'transactions') return [];
  const { index, term, timeMs, transactions } = decodeMachineEntry(entry.data);
  if (index !== entry.index || term !== entry.term) {
    throw new Error(`entry ${entry.term}/${entry.index} was sealed for ${term}/${index}`);
  }
  if (timeMs < state.timeMs) throw new Error(`log time went back from ${state.timeMs} to ${timeMs} at entry ${index}`);
  state.timeMs = timeMs;
  return transactions.map((transaction) => run(state, transaction));
}

function run(state: KeyValue, transaction: Transaction): Applied {
  const { client, request } = transaction;
  if (request === 0) return { transaction, outcome: take(state, transaction), isRepeat: false };
  const last = state.sessions.get(client);
  if (last !== undefined && request <= last.request) {
    return { transaction, outcome: request === last.request ? last.outcome : undefined, isRepeat: true };
  }
  const outcome = take(state, transaction);
  state.sessions.set(client, { request, outcome });
  return { transaction, outcome, isRepeat: false };
}

function take(state: KeyValue, { key, expected, value }: Transaction): Outcome {
  const version = (state.values.get(key)?.version ?? 0) + 1;
  if (expected !== undefined && expected !== version - 1) return { kind: 'mismatch' };
  state.values.set(key, { version, value });
  return { kind: 'written', version };
}

/** Hashes the values and sessions, independently of insertion order. */
export function contentsHash({ values, sessions }: KeyValue): number {
  let hash = 0;
  for (const [key, { version, value }] of values) hash ^= hashNumbers(hashText(key), version, hashText(value));
  for (const [client, { request, outcome }] of sessions)
    hash ^= hashNumbers(hashText(client), request, outcome.kind === 'written' ? outcome.version : -1);
  return hash;
}

export function encodeKeyValue(state: KeyValue): Uint8Array {
  const values = [...state.values];
  const sessions = [...state.sessions];
  return Buffer.from(JSON.stringify({ ...state, values, sessions }));
}

/** Decodes a snapshot. Returns undefined if it is truncated. */
export function decodeKeyValue(bytes: Uint8Array): KeyValue | undefined {
  const text = Buffer.from(bytes).toString();
  if (!text.endsWith('}')) return undefined;
  const { values, sessions, ...rest } = JSON.parse(text) as Omit<KeyValue, 'values' | 'sessions'> & {
    values: [string, Value][];
    sessions: [string, Session][];
  };
  return { ...rest, values: new Map(values), sessions: new Map(sessions) };
}
