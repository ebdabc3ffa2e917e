// Invariants: requests agree with a model of the acknowledged policies and memberships, and access reports with requests.
import type { PathReport } from '@lockstep/contract/access-reports';
import type { SeededRandom } from '../../simulator/random.ts';
import { startSequence } from '../model/oracle.ts';
import { Validity } from '../model/validity.ts';
import type { Response } from '../client.ts';
import { createJwtLogin, type JwtLogin } from '../jwt.ts';
import { Register } from '../register.ts';
import type { Operations, Workload } from '../workload.ts';
import { allow, RequestFailure, requireOk, type World } from '../world.ts';

/** Each key, such as `ID policies`, names a list that one write replaces. */
type Model = (key: string) => Register<readonly string[]>;
type Person = { readonly name: string; readonly id: string; session?: { token: string; model: Validity } };
type Directory = JwtLogin & { model: Model; people: readonly Person[]; groups: readonly string[]; external: string };

/** The last policy is also that of every token. */
const policies = ['folders-x', 'folders-y', 'folders-z', 'folders'];
const paths = ['ann/a', 'bob/a', 'bob/b'];
/** In the order of priority of docs/auth/policies.md. */
const patterns = ['bob/b', 'ann/*', 'bob/*', 'b*', '+/a', '*'];
const template = '{{identity.entity.metadata.folder}}';

export const workload: Workload = {
  setUp: async (world, random) => {
    const { call, write, remove, list } = world;
    const directory = await createDirectory(world);
    const { model, people } = directory;
    const logIn = async (person: Person, groups: readonly string[]): Promise<void> => {
      const send = () => model(`${person.id} claims`).write(groups, () => directory.logIn(person.name, { groups }));
      const login = await Validity.issue(world, 'policy', { ttlSeconds: 86_400 }, send);
      if (
        !model(`${person.id} disabled`)
          .listPossible(login)
          .some(({ length }) => length === 0)
      )
        world.fail('wrongly-allowed/disabled-entity');
      person.session = { token: login.auth.client_token, model: login.model };
    };
    const request = (person: Person, path: string, capability: string) => {
      if (person.session === undefined) throw new RequestFailure('nobody has logged in');
      const { token } = person.session;
      return person.session.model.use(
        () => call(capability === 'read' ? 'read' : 'write', `folders/${path}`, { value: 1 }, { token }),
        (view) =>
          !listCapabilities(directory, (key) => view.get(model(key)), person.id, path).includes(capability) &&
          'forbidden',
      );
    };
    for (const person of people) await logIn(person, []);
    for (const name of policies) await writePolicy(world, model, random, name);
    const changes = changeDirectory(world, directory);
    await Promise.allSettled([1, 2, 3].flatMap((id) => Object.values(changes).map((change) => change(random, id))));
    return {
      operations: {
        ...changes,
        logIn: (random) => logIn(random.pick(people), random.pick([[], ['staff']])),
        request: (random) =>
          Promise.all(paths.map((path) => request(random.pick(people), path, random.pick(['read', 'update'])))),
        changeAttribute: (random, id) => changeAttribute(world, directory, random, `folders-${id}`),
        moveAlias: (random, id) => moveAlias(world, directory, random, `folders-${id}`),
        moveAccess: (random, id) => moveAccess(world, directory, random, `folders-${id}`),
      },
      check: async () => {
        for (const person of people) {
          for (const path of paths) await request(person, path, 'update');
          await model(`${person.id} disabled`).write([], () =>
            write(`identity/entity/id/${person.id}`, { disabled: false }),
          );
          await logIn(person, random.pick([[], ['staff']]));
        }
        await checkReports(world, people, (person, path) => request(person, path, 'read'));
      },
      finish: async () => {
        for (const path of ['identity/entity/name', 'identity/group/name', 'sys/policies/acl'])
          for (const name of await list(path)) if (name.startsWith('folders')) await remove(`${path}/${name}`);
        for (const path of ['auth/folders', 'mounts/folders', 'mounts/homes']) await remove(`sys/${path}`);
      },
    };
  },
};

type Read = (person: Person, path: string) => Promise<Response>;

async function checkReports(world: World, people: readonly Person[], read: Read): Promise<void> {
  for (const path of paths) {
    const { items } = (await world.read<PathReport>('sys/access/path', { path: `folders/${path}` })).data.can;
    for (const person of people) {
      const grants = items.filter(({ principal }) => principal.path.endsWith(person.id));
      // A grant for the login's role replaces the grant for the entity alone.
      const grant = grants.find(({ conditions }) => conditions.includes('login')) ?? grants[0];
      const isListed = grant?.capabilities.includes('read') === true;
      if ((await read(person, path)).status === (isListed ? 403 : 200))
        world.fail(`access-report/${isListed ? 'adds' : 'omits'}`, `${person.name} ${path} ${JSON.stringify(grants)}`);
    }
  }
}

async function createObject({ write }: World, kind: string, body: object): Promise<string> {
  return (await write<{ id: string }>(`identity/${kind}`, body)).data.id;
}

async function createDirectory(world: World): Promise<Directory> {
  const login = await createJwtLogin(world, 'folders');
  for (const mount of ['folders', 'homes']) await world.write(`sys/mounts/${mount}`, { type: 'kv' });
  for (const path of paths) await world.write(`folders/${path}`, { value: 1 });
  await world.write('sys/policies/acl/folders-fixed', allow('sys/mounts/folders/tune'));
  const createAliased = async (kind: string, name: string, body = {}): Promise<Person> => {
    const id = await createObject(world, kind, { name: `folders-${name}`, ...body });
    await createObject(world, `${kind}-alias`, { name, canonical_id: id, mount_accessor: login.accessor });
    return { name, id };
  };
  const people = [await createAliased('entity', 'ann'), await createAliased('entity', 'bob')];
  const external = (await createAliased('group', 'staff', { type: 'external' })).id;
  const groups = await Promise.all(
    ['a', 'b', 'c'].map((name) => createObject(world, 'group', { name: `folders-${name}` })),
  );
  const registers = new Map<string, ReturnType<Model>>();
  const model: Model = (key) => {
    const register = registers.get(key) ?? new Register<readonly string[]>(world, []);
    registers.set(key, register);
    return register;
  };
  return { ...login, model, people, groups, external };
}

function writePolicy({ call }: World, model: Model, random: SeededRandom, name: string): Promise<unknown> {
  const chosen = [...patterns, `${template}/*`].filter(() => random.chance(0.25));
  const rules = chosen.map((pattern) => `${pattern} ${random.pick(['read', 'read', 'update', 'update', 'deny'])}`);
  const policy = rules.map((rule) => `path "folders/${rule.replace(' ', '" { capabilities = ["')}"] }`).join('\n');
  const path = `sys/${random.pick(['policy', 'policies/acl'])}/${name}`;
  return model(name).write(rules, () => call(rules.length === 0 ? 'delete' : 'write', path, { policy }));
}

function changeDirectory(world: World, { model, people, groups, external }: Directory): Operations {
  const entities = people.map(({ id }) => id);
  const set = (id: string, field: string, list: readonly string[], value: unknown = list) => {
    const path = `identity/${entities.includes(id) ? 'entity' : 'group'}/id/${id}`;
    return model(`${id} ${field}`).write(list, () => world.call('write', path, { [field]: value }));
  };
  const some = (random: SeededRandom, items: readonly string[]) => items.filter(() => random.chance(0.35));
  return {
    writePolicy: (random) => writePolicy(world, model, random, random.pick(policies)),
    assignPolicies: (random) =>
      set(random.pick([...entities, ...groups, external]), 'policies', some(random, policies)),
    setMembers: (random) => set(random.pick(groups), 'member_entity_ids', some(random, entities)),
    setSubgroups: (random) => set(random.pick(groups), 'member_group_ids', some(random, [...groups, external])),
    changeEntity: (random) => {
      const [id, folder, isDisabled] = [random.pick(entities), random.pick(['ann', 'bob', '+']), random.chance(0.4)];
      if (random.chance(0.6)) return set(id, 'metadata', [folder], { folder });
      return set(id, 'disabled', isDisabled ? ['true'] : [], isDisabled);
    },
  };
}

type Get = (key: string) => readonly string[];

function listCapabilities({ groups, external }: Directory, get: Get, id: string, path: string): readonly string[] {
  if (get(`${id} disabled`).length > 0) return [];
  const principals = new Set([id, ...get(`${id} claims`).map(() => external)]);
  for (const member of principals)
    for (const group of groups)
      if (get(`${group} member_${member === id ? 'entity' : 'group'}_ids`).includes(member)) principals.add(group);
  const names = ['folders', ...[...principals].flatMap((one) => get(`${one} policies`))];
  const rules = names.flatMap(get).map((rule) => rule.replace(template, () => get(`${id} metadata`)[0] ?? 'none'));
  const best = patterns
    .filter((pattern) => new RegExp(`^${pattern.replace('+', '\\w+').replace('*', '.*')}$`).test(path))
    .map((pattern) => ['deny', 'read', 'update'].filter((capability) => rules.includes(`${pattern} ${capability}`)))
    .find(({ length }) => length > 0);
  return best === undefined || best.includes('deny') ? [] : best;
}

/** Uses a templated policy before and after a change of the attribute that it names, on one node and so with one cache. */
async function changeAttribute(
  world: World,
  { logIn, accessor }: Directory,
  random: SeededRandom,
  name: string,
): Promise<void> {
  const [{ call, write, cluster }, expect] = [world, startSequence(world, 86_400)];
  const id = await createObject(world, 'entity', { name, policies: name });
  const alias = await createObject(world, 'entity-alias', { name, canonical_id: id, mount_accessor: accessor });
  const group = await createObject(world, 'group', { name, member_entity_ids: id });
  const [path, object, metadata] = random.pick([
    [`entity/id/${id}`, 'entity', 'metadata'],
    [`entity-alias/id/${alias}`, `entity.aliases.${accessor}`, 'custom_metadata'],
    [`group/id/${group}`, `groups.ids.${group}`, 'metadata'],
  ] as const);
  const [field, values] = [random.pick(['name', `${metadata}.a`]), [`${name}a`, `${name}b`]];
  await write(`sys/policies/acl/${name}`, allow(`homes/{{identity.${object}.${field}}}`));
  const options = { token: requireOk(await logIn(name)).auth.client_token, machine: random.pick(cluster.machines) };
  for (const value of values) {
    await write(`identity/${path}`, field === 'name' ? { name: value } : { [metadata]: { a: value } });
    for (const one of values)
      await expect('template', one === value, call('write', `homes/${one}`, { value }, options));
  }
}

/** Gives an alias to another entity or group, which must keep it when the former owner is deleted. */
async function moveAlias(
  world: World,
  { logIn, accessor }: Directory,
  random: SeededRandom,
  name: string,
): Promise<void> {
  const [{ call, write, remove }, expect] = [world, startSequence(world, 86_400)];
  const kind = random.pick(['entity', 'entity', 'group']);
  const from = await createObject(world, kind, { name, type: 'external' });
  const to = await createObject(world, kind, { name: `${name}b`, type: 'external', policies: 'folders-fixed' });
  const alias = await createObject(world, `${kind}-alias`, { name, canonical_id: from, mount_accessor: accessor });
  await (kind === 'entity' && random.chance(0.3)
    ? write('identity/entity/merge', { from_entity_ids: from, to_entity_id: to })
    : write(`identity/${kind}-alias/id/${alias}`, { name, canonical_id: to, mount_accessor: accessor }));
  await remove(`identity/${kind}/id/${from}`);
  const token = requireOk(await logIn(name, { groups: [name] })).auth.client_token;
  await expect('moved-alias', true, call('read', 'sys/mounts/folders/tune', {}, { token }));
}

/** Gives a new entity access through nested groups, and then merges or deletes one of the objects in between. */
async function moveAccess(
  world: World,
  { logIn, accessor }: Directory,
  random: SeededRandom,
  name: string,
): Promise<void> {
  const [{ call, write, remove }, expect] = [world, startSequence(world, 86_400)];
  const [id, other] = await Promise.all([name, `${name}b`].map((one) => createObject(world, 'entity', { name: one })));
  const aliases = random.pick(['alias', 'entity-alias']);
  const alias = await createObject(world, aliases, { name, canonical_id: id, mount_accessor: accessor });
  const group = await createObject(world, 'group', { name, member_entity_ids: id });
  await createObject(world, 'group', { name: `${name}b`, policies: 'folders-fixed', member_group_ids: group });
  const getToken = async () => requireOk(await logIn(name)).auth.client_token;
  const use = (token: string) => call('read', 'sys/mounts/folders/tune', {}, { token });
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
