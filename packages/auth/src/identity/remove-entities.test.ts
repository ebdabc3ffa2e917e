import { expect, test } from 'vitest';
import { entityCodec, membershipsCodec } from './facts.generated.ts';
import { entityPrefix } from './keys.ts';
import { buildEntityRemovals } from './remove-entities.ts';

test('removes 16 entities of 1,024 groups at once, and refuses 17', () => {
  const listIds = (length: number): string[] => Array.from({ length }, (_, at) => String(at));
  const entity = entityCodec.encode({ ...entityCodec.initial, name: 'a' });
  const memberships = membershipsCodec.encode({ groupIds: listIds(1_024) });
  const state = { get: (key: string) => (key.startsWith(entityPrefix) ? entity : memberships) };
  expect(buildEntityRemovals(state, 'entity_ids', listIds(16))).toHaveLength(16);
  expect(() => buildEntityRemovals(state, 'entity_ids', listIds(17))).toThrow('at most 16384 memberships');
});
