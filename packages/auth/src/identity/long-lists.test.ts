import { randomBytes } from 'node:crypto';
import { tryEngine } from '@lockstep/contract/try-engine';
import { expect, it } from 'vitest';
import { identity } from './engine.ts';
import { identityFacts } from './facts.generated.ts';

const createHarness = () => tryEngine(identity, { random: randomBytes, mountPath: 'identity/' });

it('reads all members of a group with more than 10,000', async () => {
  const tried = createHarness();
  const { data: { id: groupId } = {} } = await tried.request('write', 'group/name/staff');
  const added = Array.from({ length: 10_001 }, (_, index) => `${index}`);
  const common = {
    metadata: [],
    mergedIds: [],
    accessGrantIds: [],
    teamOrigin: undefined,
    aliasIds: [],
    policies: [],
    isDisabled: false,
  };
  const facts = [
    ...added.map((id) =>
      identityFacts.encode({ type: 'entityStored', id, name: id, createdMs: 1, updatedMs: 1, ...common }),
    ),
    identityFacts.encode({ type: 'membersChanged', groupId: groupId as string, added, removed: [] }),
  ];
  tried.record({ facts, reply: {} });
  const { data } = await tried.request('read', 'group/name/staff');
  expect(data?.['member_entity_ids']).toEqual(added.toSorted());
});

it('lists more than 1,000 OIDC roles, and knows that the last one uses its key', async () => {
  const tried = createHarness();
  for (const key of ['common', 'rare']) await tried.request('write', `oidc/key/${key}`, { algorithm: 'ES256' });
  for (let index = 0; index < 1_000; index++) await tried.request('write', `oidc/role/${index}`, { key: 'common' });
  await tried.request('write', 'oidc/role/last', { key: 'rare' });
  expect((await tried.request('list', 'oidc/role')).data?.['keys']).toHaveLength(1_001);
  await expect(tried.request('delete', 'oidc/key/rare')).rejects.toThrow('last');
});
