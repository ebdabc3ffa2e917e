import type { Expectation } from '@lockstep/contract/engine';
import type { ReadableState } from '@lockstep/contract/state';
import { tokenFacts } from './facts.generated.ts';
import { expiryIndexPrefix, parseExpiryFromIndexKey, tokenStorageKey, tokenPrefix } from './keys.ts';
import { lookupToken, mayTokenUseCountBeRolledBack, readTokenRecord } from './lookup.ts';
import { readTotalRewoundMs } from '@lockstep/contract/cluster-time';

/** Facts that delete one batch of invalid tokens, and the cursor for the next batch. */
export interface TokenSweepBatch {
  readonly facts: readonly Buffer[];
  /** Preconditions that the tokens have not changed since the scan, one for each fact. */
  readonly expects: readonly Expectation[];
  /** Key at which the next scan resumes. */
  readonly next: string;
}

interface SweepRange {
  readonly nowMs: number;
  /** Start key: '' or the previous batch's `next`. */
  readonly from: string;
  readonly limit: number;
  /** Tokens that were created before this time are skipped. */
  readonly createdFromMs?: number;
}

/**
 * Finds up to `limit` expired tokens and returns facts that revoke them. This only frees storage: authentication
 * already rejects expired tokens and their descendants. `lagMs` is the time since the oldest of them expired.
 * `isFull` says that more may follow, even if all of these were skipped.
 */
export async function findExpiredTokens(
  state: ReadableState,
  { nowMs, from, limit, createdFromMs }: SweepRange,
): Promise<TokenSweepBatch & { readonly ids: readonly string[]; readonly lagMs: number; readonly isFull: boolean }> {
  const indexTimeMs = nowMs + readTotalRewoundMs(state);
  const keys = await state.keys({ prefix: expiryIndexPrefix, limit, ...(from === '' ? {} : { from }) });
  const due = keys.filter((key) => parseExpiryFromIndexKey(key) <= indexTimeMs);
  const parseId = (key: string): string => key.slice(key.lastIndexOf('/') + 1);
  const removable = due.filter((key) => isCreatedFrom(state, parseId(key), createdFromMs));
  const ids = removable.map(parseId);
  const lagMs = removable[0] === undefined ? 0 : indexTimeMs - parseExpiryFromIndexKey(removable[0]);
  return { ...buildRevocations(state, ids), next: due.at(-1) ?? from, ids, lagMs, isFull: due.length === limit };
}

/**
 * Scans up to `limit` tokens and returns facts that revoke those with:
 * - an invalid ancestor,
 * - no remaining uses,
 * - an expiry that `expiryCursor`, the cursor of `findExpiredTokens`, had passed before the token was committed, or
 * - a use count that the snapshot restore at `rollbackMs` may have reset, even if they predate `createdFromMs`.
 *
 * The returned `next` cursor is '' when the scan is complete.
 */
export async function findInvalidatedTokens(
  state: ReadableState,
  range: SweepRange & { readonly rollbackMs?: number; readonly expiryCursor?: string },
): Promise<TokenSweepBatch> {
  const { nowMs, from, limit, createdFromMs, rollbackMs = 0, expiryCursor = '' } = range;
  const sweptMs = expiryCursor === '' ? 0 : parseExpiryFromIndexKey(expiryCursor) - readTotalRewoundMs(state);
  const keys = await state.keys({ prefix: tokenPrefix, limit, ...(from === '' ? {} : { from }) });
  const dead = keys
    .map((key) => key.slice(tokenPrefix.length))
    .filter((id) => {
      if (!isCreatedFrom(state, id, createdFromMs)) {
        const token = readTokenRecord(state, id);
        return token !== undefined && mayTokenUseCountBeRolledBack(token, rollbackMs);
      }
      const found = lookupToken(state, id, nowMs);
      if (found.kind === 'alive') return mayTokenUseCountBeRolledBack(found.token, rollbackMs);
      if (found.reason === 'expired') {
        const earlier = lookupToken(state, id, sweptMs);
        return earlier.kind !== 'alive' && earlier.reason === 'expired';
      }
      return found.reason === 'ancestor' || found.reason === 'used-up';
    });
  const last = keys.at(-1);
  return { ...buildRevocations(state, dead), next: last === undefined || keys.length < limit ? '' : `${last}\0` };
}

function isCreatedFrom(state: ReadableState, id: string, fromMs = 0): boolean {
  return fromMs === 0 || (readTokenRecord(state, id)?.createdMs ?? fromMs) >= fromMs;
}

function buildRevocations(state: ReadableState, ids: readonly string[]): Pick<TokenSweepBatch, 'facts' | 'expects'> {
  return {
    facts: ids.map((id) => tokenFacts.encode({ type: 'tokenRevoked', id, orphansChildren: false })),
    expects: ids.map(tokenStorageKey).map((key) => ({ kind: 'unchanged', key, version: state.version(key) })),
  };
}
