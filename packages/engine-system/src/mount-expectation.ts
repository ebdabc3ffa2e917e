// Lets a transaction depend on one path of the mount table, so that changes of different mounts do not conflict.
import { hash } from 'node:crypto';
import type { Call, Expectation } from '@lockstep/contract/engine';
import type { ReadableState } from '@lockstep/contract/state';
import { type MountRecord, mountRecordCodec } from './facts.generated.ts';
import { mountsKey } from './keys.ts';
import { mountsMax, tenantMountTableBytesMax } from './limits.ts';
import { findOverlappingMount } from './mount-path.ts';
import { type MountTable, readMountTable } from './mount-table.ts';

/** Returns the expectation that the mount at `path` is unchanged, or that no mount overlaps a `path` that is free. */
export function expectMountUnchanged(
  { state }: Pick<Call, 'state'>,
  path: string,
): Expectation & { readonly kind: 'unchanged' } {
  const expect = { kind: 'unchanged', key: mountsKey, version: state.version(mountsKey) } as const;
  return { ...expect, mountEntry: describeEntry(readMountTable(state), path) };
}

/**
 * Checks `Expectation.mountEntry` against a table that has changed.
 * If the table is full, the handler must check its limits again.
 */
export function isMountEntryUnchanged(state: Pick<ReadableState, 'get'>, entry: string): boolean {
  const table = readMountTable(state);
  const hasRoom = table.all.length < mountsMax && (state.get(mountsKey)?.length ?? 0) < tenantMountTableBytesMax;
  return hasRoom && describeEntry(table, entry.slice(entry.indexOf(' ') + 1)) === entry;
}

const digests = new WeakMap<MountRecord, string>();

/** Returns the digest of the mount that overlaps `path`, if any, followed by a space and the path. */
function describeEntry(table: MountTable, path: string): string {
  const mount = table.byPath.get(path) ?? findOverlappingMount(table, path);
  if (mount === undefined) return ` ${path}`;
  if (!digests.has(mount)) digests.set(mount, hash('sha256', mountRecordCodec.encode(mount), 'base64url').slice(0, 22));
  return `${digests.get(mount)} ${path}`;
}
