import { expect, test } from 'vitest';
import { groupCodec, membershipsCodec } from './facts.generated.ts';
import { groupMembershipsStorageKey, groupStorageKey } from './keys.ts';
import { resolveDescendantGroups } from './read-identity.ts';

test.each([
  [300, false],
  [400, true],
])('bounds the search of %i groups of which each is in all later ones', (length, isTruncated) => {
  const ids = Array.from({ length }, (_, index) => String(index));
  const state = new Map<string, Uint8Array>();
  for (const [index, id] of ids.entries()) {
    state.set(groupStorageKey(id), groupCodec.encode({ ...groupCodec.initial, id }));
    state.set(groupMembershipsStorageKey(id), membershipsCodec.encode({ groupIds: ids.slice(index + 1) }));
  }
  expect(resolveDescendantGroups(state, ['0']).isTruncated).toBe(isTruncated);
});
