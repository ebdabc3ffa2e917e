import { randomBytes } from 'node:crypto';
import { LogIndex, TimeMs } from '@lockstep/contract/ids';
import { tryEngine } from '@lockstep/contract/try-engine';
import { expect, test } from 'vitest';
import { identity } from './engine.ts';
import { findAliasByName } from './read-identity.ts';

async function createAlias(name: string, factVersion: number) {
  const harness = tryEngine(identity, { random: randomBytes, factVersion });
  const { facts = [] } = await harness.decide('write', 'entity-alias', { name, mount_accessor: 'm' });
  const at = { index: LogIndex(1), timeMs: TimeMs(1), factVersion };
  harness.state.transact(1, (state) => facts.map((fact) => identity.apply(state, fact, at)));
  const find = (wanted: string) =>
    findAliasByName(harness.state.readable, { name: wanted, mountAccessor: 'm', isGroupAlias: false });
  return { trial: harness, find };
}

test.each(['käte', 'Käte'])('finds the alias %s in any case, but not by a look-alike', async (name) => {
  const { find } = await createAlias(name, 4);
  expect(['käte', 'KÄTE', '\u212aäte'].map((wanted) => find(wanted)?.name)).toEqual([name, name, undefined]);
});

test('indexes an alias from fact version 3 when its entity is next written', async () => {
  const { trial: harness, find } = await createAlias('Ann', 3);
  expect(find('ann')).toBeUndefined();
  await harness.request('write', 'entity', { id: find('Ann')?.ownerId, disabled: true });
  expect(find('ann')?.name).toBe('Ann');
});
