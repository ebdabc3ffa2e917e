import { randomBytes } from 'node:crypto';
import { tryEngine } from '@lockstep/contract/try-engine';
import { expect, test } from 'vitest';
import { identity } from './engine.ts';
import { lowercaseAliasIndexKey } from './keys.ts';
import { findAliasByName } from './read-identity.ts';

async function createAlias(name: string) {
  const harness = tryEngine(identity, { random: randomBytes });
  await harness.request('write', 'entity-alias', { name, mount_accessor: 'm' });
  const find = (wanted: string) =>
    findAliasByName(harness.state.readable, { name: wanted, mountAccessor: 'm', isGroupAlias: false });
  return { trial: harness, find };
}

test.each(['käte', 'Käte'])('finds the alias %s in any case, but not by a look-alike', async (name) => {
  const { find } = await createAlias(name);
  expect(['käte', 'KÄTE', '\u212aäte'].map((wanted) => find(wanted)?.name)).toEqual([name, name, undefined]);
});

test('indexes an unindexed alias when its entity is next written', async () => {
  const { trial: harness, find } = await createAlias('Ann');
  const key = lowercaseAliasIndexKey({ name: 'Ann', mountAccessor: 'm', isGroupAlias: false });
  harness.state.transact(1, (state) => state.delete(key));
  expect(find('ann')).toBeUndefined();
  await harness.request('write', 'entity', { id: find('Ann')?.ownerId, disabled: true });
  expect(find('ann')?.name).toBe('Ann');
});
