import type { ReadableState } from '@lockstep/contract/state';
import { expect, test } from 'vitest';
import { type MountRecord, mountRecordCodec, storedMountsCodec } from './facts.generated.ts';
import { mountsMax, tenantMountTableBytesMax } from './limits.ts';
import { expectMountUnchanged, isMountEntryUnchanged } from './mount-expectation.ts';

function createState(mounts: readonly Partial<MountRecord>[]): ReadableState {
  const table = storedMountsCodec.encode({
    mounts: mounts.map((mount) => ({ ...mountRecordCodec.initial, ...mount })),
  });
  return { get: () => table, version: () => 1, rewoundMs: () => 0, keys: async () => [] };
}

const own = { id: '1', path: 'my team/kv/' };

test.each<[string, Partial<MountRecord>[], Partial<MountRecord>[], boolean]>([
  ['another mount beside a free path', [], [{ path: 'my team/pki/' }], true],
  ['another mount beside a used path', [own], [own, { path: 'pki/' }], true],
  ['a mount at the path', [], [own], false],
  ['a mount above it in another case', [], [{ path: 'My Team/' }], false],
  ['a closing mount below it', [], [{ path: 'my team/kv/a/', isClosing: true }], false],
  ['tuning', [own], [{ ...own, maxLeaseTtlSeconds: 1 }], false],
  ['closing', [own], [{ ...own, isClosing: true }], false],
  ['a move', [own], [{ ...own, path: 'kv/' }], false],
  ['a replacement', [own], [{ ...own, id: '2' }], false],
  ['the last allowed mount', [], Array.from({ length: mountsMax }, (_, at) => ({ path: `${at}/` })), false],
  ['the last allowed byte', [], [{ path: 'a/', description: 'a'.repeat(tenantMountTableBytesMax) }], false],
])('checks a path after %s', (_name, before, after, isMet) => {
  const { mountEntry = '' } = expectMountUnchanged({ state: createState(before) }, own.path);
  expect(isMountEntryUnchanged(createState(after), mountEntry)).toBe(isMet);
});
