// The cluster-wide index of mounts that need an operator. It has one record for each such mount, and one with the
// totals.
import { MountId } from '@lockstep/contract/ids';
import type { MountCondition } from '@lockstep/contract/mount-condition';
import type { ReadableState, WritableState } from '@lockstep/contract/state';

const conditionsPrefix = 'conditions/';
const countsKey = 'condition-counts';

type Reader = Pick<ReadableState, 'get'>;

/** Sets or clears the condition at one path of a mount. Call only while applying a log entry. */
export function setMountCondition(
  host: WritableState,
  { mount, path }: { readonly mount: string; readonly path: string },
  condition: MountCondition | undefined,
): void {
  const conditions = readMap<MountCondition>(host, conditionsPrefix + mount);
  const before = conditions.get(path);
  if (before === condition) return;
  const counts = readMap<number>(host, countsKey);
  const add = (name: string, change: number): void => {
    const count = (counts.get(name) ?? 0) + change;
    if (count === 0) counts.delete(name);
    else counts.set(name, count);
  };
  if (before !== undefined) add(before, -1);
  if (condition === undefined) conditions.delete(path);
  else {
    conditions.set(path, condition);
    add(condition, 1);
  }
  writeMap(host, conditionsPrefix + mount, conditions);
  writeMap(host, countsKey, counts);
}

/** Clears the conditions of a mount that has been disabled. */
export function clearMountConditions(host: WritableState, mount: string): void {
  for (const path of readMap(host, conditionsPrefix + mount).keys())
    setMountCondition(host, { mount, path }, undefined);
}

/** Returns the number of paths in each condition, over all namespaces. It reads one key. */
export const countMountConditions = (host: Reader): ReadonlyMap<string, number> => readMap(host, countsKey);

export interface MountConditionEntry {
  readonly mount: MountId;
  readonly path: string;
  readonly condition: MountCondition;
}

/** Lists the conditions of up to `mountsMax` mounts. */
export async function listMountConditions(
  host: Pick<ReadableState, 'get' | 'keys'>,
  mountsMax: number,
): Promise<readonly MountConditionEntry[]> {
  const keys = await host.keys({ prefix: conditionsPrefix, limit: mountsMax });
  return keys.flatMap((key) => {
    const mount = MountId(key.slice(conditionsPrefix.length));
    return [...readMap<MountCondition>(host, key)].map(([path, condition]) => ({ mount, path, condition }));
  });
}

function readMap<Value>(host: Reader, key: string): Map<string, Value> {
  const stored = host.get(key);
  return new Map<string, Value>(stored === undefined ? [] : JSON.parse(Buffer.from(stored).toString()));
}

function writeMap(host: WritableState, key: string, map: ReadonlyMap<string, unknown>): void {
  if (map.size === 0) host.delete(key);
  else host.put(key, Buffer.from(JSON.stringify([...map])));
}
