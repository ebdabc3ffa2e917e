import { MountId } from '@lockstep/contract/ids';
import { emptyValue, type ReadableState, type WritableState } from '@lockstep/contract/state';

/** A key that an engine wants to be woken for. */
export interface Woken {
  readonly mount: string;
  readonly key: string;
}

/** One index of what is due, for all mounts, in the host's own. */
const wakePrefix = 'wake/';
const timeDigits = 15;

/** Where a key's one time stands. */
function wokenKey({ mount, key }: Woken): string {
  return `woken/${mount}/${key}`;
}

function wakeKey(atMs: number, { mount, key }: Woken): string {
  return `${wakePrefix}${String(atMs).padStart(timeDigits, '0')}/${mount}/${key}`;
}

export const deferredPrefix = 'deferred/';

/** Work that was due and failed, for as long as it does. */
export function deferredKey({ mount, key }: Woken): string {
  return `${deferredPrefix}${mount}/${key}`;
}

/** When the key falls due; undefined where it doesn't. */
export function wakesAt(host: Pick<ReadableState, 'get'>, woken: Woken): number | undefined {
  const stored = host.get(wokenKey(woken));
  return stored === undefined ? undefined : Number(Buffer.from(stored).toString());
}

/** Apply's part: the key falls due at `atMs` and at no other time, or, with undefined, not at all. */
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
  /** In the index: where a next search may go on. */
  readonly indexKey: string;
}

/** The next `limit` keys that are due at `nowMs`, the longest due first. */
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
