import { MountId } from '@lockstep/contract/ids';
import { emptyValue, type ReadableState, type WritableState } from '@lockstep/contract/state';

/** Identifies a scheduled job by its mount and key. */
export interface Woken {
  readonly mount: string;
  readonly key: string;
}

/** Prefix of the time-ordered index of all mounts' scheduled jobs. The index is in the host mount. */
const wakePrefix = 'wake/';
const timeDigits = 15;

/** Returns the state key that stores a job's due time. */
function wokenKey({ mount, key }: Woken): string {
  return `woken/${mount}/${key}`;
}

function wakeKey(atMs: number, { mount, key }: Woken): string {
  return `${wakePrefix}${String(atMs).padStart(timeDigits, '0')}/${mount}/${key}`;
}

export const deferredPrefix = 'deferred/';

/** Returns the state key of a failed job's retry record. */
export function deferredKey({ mount, key }: Woken): string {
  return `${deferredPrefix}${mount}/${key}`;
}

/** Returns the job's due time in epoch milliseconds, or undefined if it is not scheduled. */
export function wakesAt(host: Pick<ReadableState, 'get'>, woken: Woken): number | undefined {
  const stored = host.get(wokenKey(woken));
  return stored === undefined ? undefined : Number(Buffer.from(stored).toString());
}

/** Sets or replaces the job's due time during apply. An undefined `atMs` cancels the job. */
export function setWake(host: WritableState, woken: Woken, atMs: number | undefined): void {
  const before = wakesAt(host, woken);
  if (before !== undefined) host.delete(wakeKey(before, woken));
  if (atMs !== undefined) {
    host.put(wokenKey(woken), Buffer.from(String(atMs)));
    host.put(wakeKey(atMs, woken), emptyValue);
  } else if (before !== undefined) host.delete(wokenKey(woken));
}

export interface DueKey extends Woken {
  readonly mount: MountId;
  readonly atMs: number;
  /** Key in the schedule index, from which a scan can resume. */
  readonly indexKey: string;
}

/** Returns up to `limit` jobs that are due at `nowMs`, oldest first. */
export async function dueKeys(
  host: Pick<ReadableState, 'keys'>,
  { nowMs, from, limit }: { readonly nowMs: number; readonly from: string; readonly limit: number },
): Promise<readonly DueKey[]> {
  const keys = await host.keys({ prefix: wakePrefix, limit, ...(from === '' ? {} : { from }) });
  return keys.map(parseWakeKey).filter(({ atMs }) => atMs <= nowMs);
}

function parseWakeKey(indexKey: string): DueKey {
  const mountAt = wakePrefix.length + timeDigits + 1;
  const keyAt = indexKey.indexOf('/', mountAt) + 1;
  return {
    atMs: Number(indexKey.slice(wakePrefix.length, mountAt - 1)),
    mount: MountId(indexKey.slice(mountAt, keyAt - 1)),
    key: indexKey.slice(keyAt),
    indexKey,
  };
}
