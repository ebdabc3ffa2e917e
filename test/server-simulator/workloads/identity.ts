// Invariant: access follows each change, move, merge and deletion of entities, groups and aliases.
// The model of credentials covers policies and memberships of objects that stay.
import type { SeededRandom } from '../../simulator/random.ts';
import { startSequence } from '../model/oracle.ts';
import { createJwtLogin, type JwtLogin } from '../jwt.ts';
import type { Workload } from '../workload.ts';
import { allow, requireOk, type World } from '../world.ts';

type Directory = JwtLogin & { readonly world: World };

export const workload: Workload = {
  setUp: async (world) => {
    const directory = { ...(await createJwtLogin(world, 'folders')), world };
    await world.write('sys/mounts/homes', { type: 'kv' });
    await world.write('sys/policies/acl/folders-fixed', allow('sys/mounts/homes/tune'));
    return {
      operations: {
        changeAttribute: (random, id) => changeAttribute(directory, random, `folders-${id}`),
        moveAlias: (random, id) => moveAlias(directory, random, `folders-${id}`),
        moveAccess: (random, id) => moveAccess(directory, random, `folders-${id}`),
        changeClaims: (random, id) => changeClaims(directory, random, `folders-${id}`),
      },
    };
  },
};

async function createObject({ write }: World, kind: string, body: object): Promise<string> {
  return (await write<{ id: string }>(`identity/${kind}`, body)).data.id;
}

/** The latest login decides whether all of an entity's tokens are in an external group, and in the groups above it. */
async function changeClaims({ world, logIn, accessor }: Directory, random: SeededRandom, name: string): Promise<void> {
  const expect = startSequence(world, 86_400);
  let id = await createObject(world, 'group', { name, type: 'external' });
  await createObject(world, 'group-alias', { name, canonical_id: id, mount_accessor: accessor });
  for (let depth = random.below(4); depth > 0; depth--)
    id = await createObject(world, 'group', { member_group_ids: id });
  await world.write(`identity/group/id/${id}`, { policies: 'folders-fixed' });
  const token = requireOk(await logIn(name)).auth.client_token;
  for (const groups of [[name], [], [name]]) {
    requireOk(await logIn(name, { groups }));
    await expect('external-group', groups.length > 0, world.call('read', 'sys/mounts/homes/tune', {}, { token }));
  }
}

/**
 * Uses a templated policy before and after a change of the attribute that it names, on one node and so with one cache.
 */
async function changeAttribute(
  { world, logIn, accessor }: Directory,
  random: SeededRandom,
  name: string,
): Promise<void> {
  const { call, write, cluster } = world;
  const expect = startSequence(world, 86_400);
  const id = await createObject(world, 'entity', { name, policies: name });
  const alias = await createObject(world, 'entity-alias', { name, canonical_id: id, mount_accessor: accessor });
  const group = await createObject(world, 'group', { name, member_entity_ids: id });
  const [path, object, metadata] = random.pick([
    [`entity/id/${id}`, 'entity', 'metadata'],
    [`entity-alias/id/${alias}`, `entity.aliases.${accessor}`, 'custom_metadata'],
    [`group/id/${group}`, `groups.ids.${group}`, 'metadata'],
  ] as const);
  const field = random.pick(['name', `${metadata}.a`]);
  const values = [`${name}a`, `${name}b`];
  await write(`sys/policies/acl/${name}`, allow(`homes/{{identity.${object}.${field}}}`));
  const options = { token: requireOk(await logIn(name)).auth.client_token, machine: random.pick(cluster.machines) };
  for (const value of values) {
    await write(`identity/${path}`, field === 'name' ? { name: value } : { [metadata]: { a: value } });
    for (const one of values)
      await expect('template', one === value, call('write', `homes/${one}`, { value }, options));
  }
}

/** Gives an alias to another entity or group, which must keep it when the former owner is deleted. */
async function moveAlias({ world, logIn, accessor }: Directory, random: SeededRandom, name: string): Promise<void> {
  const { call, write, remove } = world;
  const expect = startSequence(world, 86_400);
  const kind = random.pick(['entity', 'entity', 'group']);
  const from = await createObject(world, kind, { name, type: 'external' });
  const to = await createObject(world, kind, { name: `${name}b`, type: 'external', policies: 'folders-fixed' });
  const alias = await createObject(world, `${kind}-alias`, { name, canonical_id: from, mount_accessor: accessor });
  await (kind === 'entity' && random.chance(0.3)
    ? write('identity/entity/merge', { from_entity_ids: from, to_entity_id: to })
    : write(`identity/${kind}-alias/id/${alias}`, { name, canonical_id: to, mount_accessor: accessor }));
  await remove(`identity/${kind}/id/${from}`);
  const token = requireOk(await logIn(name, { groups: [name] })).auth.client_token;
  await expect('moved-alias', true, call('read', 'sys/mounts/homes/tune', {}, { token }));
}

/** Gives a new entity access through nested groups, and then merges or deletes one of the objects in between. */
async function moveAccess({ world, logIn, accessor }: Directory, random: SeededRandom, name: string): Promise<void> {
  const { call, write, remove } = world;
  const expect = startSequence(world, 86_400);
  const [id, other] = await Promise.all([name, `${name}b`].map((one) => createObject(world, 'entity', { name: one })));
  const aliases = random.pick(['alias', 'entity-alias']);
  const alias = await createObject(world, aliases, { name, canonical_id: id, mount_accessor: accessor });
  const group = await createObject(world, 'group', { name, member_entity_ids: id });
  await createObject(world, 'group', { name: `${name}b`, policies: 'folders-fixed', member_group_ids: group });
  const getToken = async () => requireOk(await logIn(name)).auth.client_token;
  const use = (token: string) => call('read', 'sys/mounts/homes/tune', {}, { token });
  const merge = () => call('write', 'identity/entity/merge', { from_entity_ids: id, to_entity_id: other });
  const token = await getToken();
  await expect('group-member', true, use(token));
  const changes: readonly (readonly [name: string, change: () => Promise<unknown>])[] = [
    ['merged-entity', () => expect('merge', true, merge())],
    ['disabled-entity', () => write(`identity/entity/name/${name}`, { disabled: true })],
    ['deleted-entity', () => remove(`identity/entity/id/${id}`)],
    ['deleted-entity', () => write('identity/entity/batch-delete', { entity_ids: id })],
    ['deleted-group', () => remove(`identity/group/id/${group}`)],
    ['former-member', () => write(`identity/group/name/${name}`, { member_entity_ids: other })],
    ['deleted-alias', () => remove(`identity/${aliases}/id/${alias}`)],
    [
      'moved-alias',
      () => write(`identity/${aliases}/id/${alias}`, random.pick([{ canonical_id: other }, { name: id }])),
    ],
  ];
  const [kind, change] = random.pick(changes);
  await change();
  await expect(`${kind}/old-token`, kind.endsWith('alias'), use(token));
  if (kind === 'disabled-entity') await expect('disabled-entity/merge', false, merge());
  else await expect(`${kind}/new-token`, kind === 'merged-entity', use(await getToken()));
}
