import { readCounter } from '@lockstep/contract/counter';
import { rootNamespace } from '@lockstep/contract/ids';
import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import {
  type StoredCaller,
  storedCallerCodec,
  type StoredRevision,
  type StoredUse,
  storedUseCodec,
  type UseCaller,
  useCallerCodec,
  type UseLimits,
} from './facts.generated.ts';
import { allTenants, callerKey, shareKey, useKey } from './keys.ts';
import { crowdedShareFraction, usePools } from './limits.ts';

/** A use or caller costs one unit, plus one for each of this many bytes of names. Apply depends on it. */
const bytesPerUnit = 256;

export type PointState = Pick<ReadableState, 'get' | 'rewoundMs'>;

/** A use with its caller, and the tenant to whose share it counts. */
export interface CallerUse {
  readonly caller: UseCaller;
  readonly tenant: string;
  readonly use: StoredUse;
}

/** The form in which a use is stored. */
export interface PlacedUse {
  readonly key: string;
  readonly use: StoredUse;
  /** The record that `key` already has. */
  readonly stored: StoredUse | undefined;
}

/**
 * Returns the most exact form of a use that is stored already, or for which the limits have room: its own path, its
 * folder or its mount. Returns undefined if there is none.
 *
 * @param unwritten - The caller's record, if the state does not have its latest counts yet.
 */
export function placeUse(
  state: PointState,
  { caller, tenant, use }: CallerUse,
  limits: UseLimits,
  unwritten?: StoredCaller,
): PlacedUse | undefined {
  for (const form of iterateForms(use)) {
    const key = useKey(caller.id, form);
    const stored = readStoredUse(state, key);
    if (stored !== undefined) return { key, use: form, stored };
    const pool = getUsePool(form);
    const counts = (unwritten ?? readStoredCaller(state, caller.id))?.counts;
    if ((counts?.[pool] ?? 0) >= (limits.poolSizes[pool] ?? 0)) continue;
    const units = countUseUnits(form) + (counts === undefined ? countCallerUnits(caller) : 0);
    if (getShareFraction(state, tenant, limits, units) <= (pool === usePools.mount ? 1 : crowdedShareFraction))
      return { key, use: form, stored };
  }
  return undefined;
}

function* iterateForms(use: StoredUse): Generator<StoredUse> {
  yield use;
  if (use.capability === 'login') yield { ...mergeUse(use, use.path), detail: '' };
  else {
    yield mergeUse(use, getFolder(use.path));
    yield mergeUse(use, getTopFolder(use));
  }
}

/** Returns a merged use: one that records only `folder`, and may represent any path below it. */
export function mergeUse(use: StoredUse, folder: string): StoredUse {
  return { ...use, path: folder, spelling: '', isMerged: true, revision: undefined, oldestWrittenMs: 0 };
}

/** Returns a path up to and including its last slash. */
function getFolder(path: string): string {
  return path.slice(0, path.lastIndexOf('/') + 1);
}

function getTopFolder({ mount, path }: StoredUse): string {
  return mount === '' ? (/^(?:auth\/)?[^/]*\//.exec(path)?.[0] ?? '') : '';
}

export function getUsePool(use: StoredUse): number {
  if (use.capability === 'login') return use.isMerged ? usePools.mount : usePools.login;
  if (use.isMerged) return use.path === getTopFolder(use) ? usePools.mount : usePools.folder;
  if (use.isMissing) return usePools.missing;
  if (use.capability === 'subscribe') return usePools.event;
  return use.mount === '' ? usePools.builtIn : usePools.mounted;
}

/**
 * Returns the fraction of its share that a tenant uses with `addedUnits` more. A tenant other than root may hold as
 * many units as the tenants still have free, so each flood leaves room for the others (Choudhury and Hahne, "Dynamic
 * queue length thresholds for shared-memory packet switches", 1998).
 */
export function getShareFraction(state: PointState, tenant: string, { shareUnits }: UseLimits, addedUnits = 0): number {
  const read = (id: string): number => readCounter(state.get(shareKey(id))) + addedUnits;
  return read(tenant) / Math.max(0, tenant === rootNamespace ? shareUnits : shareUnits - read(allTenants));
}

export function countUseUnits({ path, spelling, detail }: StoredUse): number {
  return countUnits(Buffer.byteLength(path + spelling + detail));
}

export function countCallerUnits(caller: UseCaller): number {
  return countUnits(useCallerCodec.encode(caller).length);
}

export function countUnits(bytes: number): number {
  return 1 + Math.floor(bytes / bytesPerUnit);
}

/**
 * Combines two records of one use. The result has the later time with its address, the newer revision, the oldest
 * version and the later expiry.
 */
export function combineUses(known: StoredUse, use: StoredUse): StoredUse {
  const revision = isNewerRevision(use.revision, known.revision) ? use.revision : known.revision;
  // The time of a use from before a rewind cannot be compared with a later one.
  const knownMs = known.isRewound ? 0 : known.lastMs;
  const [earlier, later] = use.lastMs >= knownMs ? [known, use] : [use, known];
  const earlierMs = Math.min(use.lastMs, knownMs);
  const elapsedMs = earlierMs === 0 ? 0 : later.lastMs - earlierMs;
  const ttlSeconds = Math.max(later.ttlSeconds, earlier.ttlSeconds - Math.floor(elapsedMs / 1000));
  return { ...later, revision, ttlSeconds, oldestWrittenMs: Math.min(known.oldestWrittenMs, use.oldestWrittenMs) };
}

/** Orders revisions by their place in the log, because version numbers restart after a deletion or a restore. */
export function isNewerRevision(revision: StoredRevision | undefined, known: StoredRevision | undefined): boolean {
  if (revision === undefined || known === undefined) return revision !== undefined;
  return (revision.stateVersion - known.stateVersion || revision.version - known.version) > 0;
}

export function readStoredUse(state: PointState, key: string): StoredUse | undefined {
  const bytes = state.get(key);
  return bytes && { ...storedUseCodec.decode(bytes), isRewound: state.rewoundMs(key) > 0 };
}

const decodeCaller = memoizeParser(storedCallerCodec.decode);

export function readStoredCaller(state: PointState, callerId: string): StoredCaller | undefined {
  const bytes = state.get(callerKey(callerId));
  return bytes && decodeCaller(bytes);
}
