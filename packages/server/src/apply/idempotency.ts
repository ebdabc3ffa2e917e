import { createHmac } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import type { TimeMs } from '@lockstep/contract/ids';
import type { ReadableState } from '@lockstep/contract/state';
import { internalMountId } from '@lockstep/storage/mounts';
import type { LogEntryWriteBuffer } from '@lockstep/storage/state-db';
import { type IdempotencyRequest, idempotencyRecordCodec } from '@lockstep/contract/log.generated';
import { readTotalRewoundMs } from '@lockstep/contract/cluster-time';
import type { FactApplyResult } from './transaction.ts';

/** Lifetime of an idempotency record, measured by the timestamps of log entries. */
export const idempotencyTtlMs = 600_000;
/** Maximum length of an idempotency key. Keys are hashed, so longer ones have no benefit. */
const idempotencyKeyLengthMax = 255;

/** The stored outcome of an earlier request with the same idempotency key, token, path and body. */
export interface IdempotentOutcome {
  readonly results: readonly FactApplyResult[];
  /** The original response as JSON. Undefined if the response contained a secret, or can be rebuilt from `results`. */
  readonly reply: string | undefined;
  readonly isFromResult: boolean;
  /** The number that the client gave the applied attempt, if any. */
  readonly attemptNumber: number | undefined;
}

/**
 * Returns the storage key of an idempotency record: an HMAC of the request's idempotency key, token, path and body. A
 * plain hash could expose a password in the body, because storage keys are not encrypted.
 */
export function idempotencyRecordStorageKey(scope: {
  readonly salt: Uint8Array;
  readonly idempotencyKey: string;
  readonly tokenId: string;
  readonly path: string;
  readonly body: string;
}): string {
  const { idempotencyKey } = scope;
  if (
    idempotencyKey.length === 0 ||
    idempotencyKey.length > idempotencyKeyLengthMax ||
    !/^[\x21-\x7e]+$/.test(idempotencyKey)
  ) {
    throw new LockstepError(
      'invalid-input',
      `the idempotency key must be 1 to ${idempotencyKeyLengthMax} printable ASCII characters`,
    );
  }
  const components = [idempotencyKey, scope.tokenId, scope.path, scope.body];
  // Add a prefix so that this hash can never equal a token's hash, which uses the same salt.
  const hash = createHmac('sha256', scope.salt).update('once\0');
  for (const part of components) hash.update(`${Buffer.byteLength(part)}:`).update(part);
  return `once/${hash.digest('base64url')}`;
}

/** Returns the unexpired outcome stored under `key`, if any, and the record's version for a later compare-and-set. */
export function readIdempotencyRecord(
  state: ReadableState,
  key: string,
  now: TimeMs,
): { readonly version: number; readonly outcome: IdempotentOutcome | undefined } {
  const bytes = state.get(key);
  if (bytes === undefined) return { version: 0, outcome: undefined };
  const stored = idempotencyRecordCodec.decode(bytes);
  const version = state.version(key);
  if (stored.atMs + idempotencyTtlMs <= now + readTotalRewoundMs(state)) return { version, outcome: undefined };
  const results: FactApplyResult[] = JSON.parse(stored.results).map(
    (result: FactApplyResult | null) => result ?? undefined,
  );
  const { reply, isFromResult, attemptNumber } = stored;
  return { version, outcome: { results, reply, isFromResult, attemptNumber } };
}

/** Stores an idempotency record during apply. Returns false if another request with the same key was applied first. */
export function writeIdempotencyRecord(
  writer: LogEntryWriteBuffer,
  record: IdempotencyRequest,
  results: readonly FactApplyResult[],
  timeMs: TimeMs,
): boolean {
  if (writer.version(internalMountId, record.key) !== record.supersedesVersion) return false;
  const internal = writer.mount(internalMountId);
  const atMs = timeMs + readTotalRewoundMs(internal);
  const value = idempotencyRecordCodec.encode({
    atMs,
    results: JSON.stringify(results.map((result) => result ?? null)),
    reply: record.reply,
    isFromResult: record.isFromResult,
    attemptNumber: record.attemptNumber,
  });
  internal.put(record.key, value);
  internal.put(idempotencyExpiryStorageKey(atMs + idempotencyTtlMs, record.key), new Uint8Array(0));
  return true;
}

const expiryPrefix = 'due/';
const expiryHeadLength = expiryPrefix.length + 15 + 1;

/** Builds a storage key that sorts by expiry time. Fifteen digits suffice until the year 33658. */
export function idempotencyExpiryStorageKey(timeMs: number, key: string): string {
  return `${expiryPrefix}${String(timeMs).padStart(15, '0')}/${key}`;
}

/** Returns the expiry index keys of up to `limit` idempotency records that have expired at `nowMs`. */
export async function listExpiredIdempotencyKeys(
  state: ReadableState,
  nowMs: number,
  limit: number,
): Promise<readonly string[]> {
  const indexTimeMs = nowMs + readTotalRewoundMs(state);
  const keys = await state.keys({ prefix: expiryPrefix, limit });
  return keys.filter((key) => parseExpiryTime(key) <= indexTimeMs);
}

/**
 * Deletes the expiry index entry `key` and the idempotency record that it refers to. Keeps the record if a later
 * request has replaced it.
 */
export function deleteIdempotencyRecord(writer: LogEntryWriteBuffer, key: string): void {
  const internal = writer.mount(internalMountId);
  internal.delete(key);
  const recordKey = key.slice(expiryHeadLength);
  const stored = internal.get(recordKey);
  if (stored !== undefined && idempotencyRecordCodec.decode(stored).atMs + idempotencyTtlMs <= parseExpiryTime(key))
    internal.delete(recordKey);
}

function parseExpiryTime(key: string): number {
  return Number(key.slice(expiryPrefix.length, expiryHeadLength - 1));
}
