// Gives a few roles random rights to become each other, a host or a service, in a namespace of their own.
// Invariants: the report of a secret lists each role that can get to read it, each chain without a condition can be followed,
// and the service works after all advice of `unused` and `tighten` is followed.
import type { PathReport, TightenReport, UnusedReport } from '@lockstep/contract/access-reports';
import type { SeededRandom } from '../../simulator/random.ts';
import type { Response } from '../client.ts';
import { allowTeam, enableServiceMounts, enrollHost, mintSvid } from '../service-client.ts';
import type { Workload } from '../workload.ts';
import { anonymous, RequestFailure, requireOk, type World } from '../world.ts';

const [secret, servicePath, invitePath] = ['kv/prize', 'sys/services/app', 'sys/hosts/groups/web/invite'];
const definition = { owner: 'team', runs_on: { hosts: 'web' }, env: { API: secret } };
const roles = ['a', 'b', 'c'];
const hostMintPath = 'spiffe/role/hosts-web/mintjwt';
/** Its tokens have their creator's policies, but no entity, and so lose the entity's denial. */
const orphanPath = 'auth/token/create/orphan';
const requests = [
  // A policy may spell a role's name in another case.
  ...['a', 'B', 'C'].map((name) => `auth/approle/role/${name}/secret-id`),
  'auth/token/create/minted',
  orphanPath,
  'spiffe/role/minted/mintjwt',
  hostMintPath,
  invitePath,
];

export const workload: Workload = {
  setUp: async (outer, random) => {
    let count = 0;
    const check = async (): Promise<void> => {
      const name = `chains-${++count}`;
      await outer.write(`sys/namespaces/${name}`);
      const world = enterNamespace(outer, [outer.namespace ?? [], name].flat().join('/'));
      const member = await declareService(world);
      await (count % 3 === 2
        ? checkAdvice(world, member, random)
        : checkChains(world, await createRoles(world, random)));
      if (count % 3 === 1) await checkFirstLogin(world, random);
    };
    return {
      check,
      finish: async () => {
        for (const name of await outer.list('sys/namespaces'))
          if (name.startsWith('chains-')) await outer.remove(`sys/namespaces/${name.slice(0, -1)}`);
      },
    };
  },
};

function enterNamespace(world: World, namespace: string): World {
  const call: World['call'] = (operation, path, data, options) =>
    world.call(operation, path, data, { ...options, namespace });
  const bind =
    (send: World['read']): World['read'] =>
    (path, data, options) =>
      send(path, data, { ...options, namespace });
  return Object.assign(Object.create(world), {
    call,
    read: bind(world.read),
    write: bind(world.write),
    remove: bind(world.remove),
  });
}

/** Returns the token of a member of the service's owner. */
async function declareService(world: World): Promise<string> {
  const { write } = world;
  await enableServiceMounts(world);
  await write('sys/mounts/kv', { type: 'kv' });
  for (const path of [secret, 'kv/idle']) await write(path, { value: path });
  await write('auth/approle/role/member', { role_id: 'member' });
  const { auth } = await logIn(world, 'member');
  await write('sys/policies/acl/team', allowTeam('kv/*', 'sys/services/*'));
  await write('identity/group/name/team', { policies: 'team', member_entity_ids: [auth.entity_id] });
  await write(servicePath, definition);
  return auth.client_token;
}

async function logIn({ write }: World, role: string, issuer: { readonly token?: string } = {}): Promise<Response> {
  const { secret_id } = (await write<{ secret_id: string }>(`auth/approle/role/${role}/secret-id`, {}, issuer)).data;
  return await write('auth/approle/login', { role_id: role.toLowerCase(), secret_id }, anonymous);
}

/** Returns a token of each role, by its entity's ID. An entity may add a grant or a denial. */
async function createRoles(world: World, random: SeededRandom): Promise<ReadonlyMap<string, string>> {
  const { write } = world;
  const draw = (): string => random.pick([...requests, secret, secret]);
  for (const name of [...roles, 'minted', 'added'])
    await write(`sys/policies/acl/${name}`, {
      policy: `${allowTeam(draw(), draw(), random.pick([orphanPath, 'kv/idle'])).policy}\npath "auth/approle/role/+/role-id" { capabilities = ["read"] }`,
    });
  await write('sys/policies/acl/denied', {
    policy: `path "${random.pick([secret, draw()])}" { capabilities = ["deny"] }`,
  });
  await write('auth/token/roles/minted', { allowed_policies: 'minted', orphan: random.chance(0.5) });
  await write('auth/token/roles/orphan', { orphan: true });
  await write('spiffe/role/minted', { template: '/minted' });
  await write('auth/spiffe/role/minted', {
    workload_id_patterns: random.pick(['minted', '*', 'other']),
    token_policies: 'minted',
  });
  const tokens = new Map<string, string>();
  for (const name of roles) {
    await write(`auth/approle/role/${name}`, { role_id: name, token_policies: name });
    const { auth } = await logIn(world, name);
    await write(`identity/entity/id/${auth.entity_id}`, { policies: random.pick([[], ['added'], ['denied']]) });
    tokens.set(auth.entity_id, auth.client_token);
  }
  return tokens;
}

async function checkChains(world: World, tokens: ReadonlyMap<string, string>): Promise<void> {
  const { can, indirect } = (await world.read<PathReport>('sys/access/path', { path: secret })).data;
  for (const [id, token] of tokens) {
    const rows = [...can.items.map((grant) => ({ ...grant, steps: [] })), ...indirect.items].filter(
      ({ principal, capabilities }) => principal.path.endsWith(id) && capabilities.includes('read'),
    );
    if (rows.length === 0 && (await canObtain(world, token))) world.fail('who-can/missing', id);
    for (const { steps } of rows.filter((row) => row.steps.every(({ conditions }) => conditions.length === 0))) {
      let held: string | undefined = token;
      for (const { path } of steps) if (path !== '') held &&= await follow(world, held, path);
      if (held === undefined || !(await canRead(world, held)))
        world.fail('who-can/false-chain', steps.map(({ path }) => path).join(' > '));
    }
  }
}

/** The entity exists before its first login, and a template of its own or of its role has a value of the entity or that login. */
async function checkFirstLogin(world: World, random: SeededRandom): Promise<void> {
  const { read, write } = world;
  const { accessor } = (await read<{ accessor: string }>('sys/auth/approle')).data;
  const [owner, attribute] = random.pick([
    ['entity', `aliases.${accessor}.metadata.role_name`],
    ['role', 'metadata.team'],
  ] as const);
  await write('sys/policies/acl/early', allowTeam(`kv/{{identity.entity.${attribute}}}`));
  await write('auth/approle/role/prize', { role_id: 'prize', token_policies: owner === 'role' ? ['early'] : [] });
  await write('identity/entity/name/early', {
    metadata: { team: 'prize' },
    policies: owner === 'role' ? [] : ['early'],
  });
  const { id } = (await read<{ id: string }>('identity/entity/name/early')).data;
  await write('identity/entity-alias', { name: 'prize', canonical_id: id, mount_accessor: accessor });
  const { can } = (await read<PathReport>('sys/access/path', { path: secret })).data;
  const isListed = can.items.some(({ principal }) => principal.path.endsWith(id));
  if (!isListed && (await canRead(world, (await logIn(world, 'prize')).auth.client_token)))
    world.fail('who-can/missing', id);
}

const canRead = async ({ call }: World, token: string): Promise<boolean> =>
  (await call('read', secret, {}, { token })).ok;

/** Tries each request with each token that it obtains. */
async function canObtain(world: World, first: string): Promise<boolean> {
  const tokens = new Map([['', first]]);
  for (const token of tokens.values()) {
    if (await canRead(world, token)) return true;
    for (const path of requests.filter((one) => !tokens.has(one))) {
      const next = await follow(world, token, path);
      if (next !== undefined) tokens.set(path, next);
    }
  }
  return false;
}

/** Returns the token to which a request leads, or undefined if a step is refused. */
async function follow(world: World, token: string, path: string): Promise<string | undefined> {
  const role = path.split('/').at(-2) ?? '';
  try {
    if (path === invitePath) return (await enrollHost(world, 'web', `web-${world.secrets.size}`, { token })).token;
    if (path.endsWith('secret-id')) return (await logIn(world, role, { token })).auth.client_token;
    if (path.startsWith('auth/token/')) return (await world.write(path, {}, { token })).auth.client_token;
    const svid = await mintSvid(world, { token, role, service: 'app', isX509: path.endsWith('x509') });
    return requireOk(await svid.logIn(role === 'minted' ? role : undefined)).auth.client_token;
  } catch (error) {
    if (error instanceof RequestFailure) return undefined;
    throw error;
  }
}

async function checkAdvice(world: World, member: string, random: SeededRandom): Promise<void> {
  const { call, read, write, remove } = world;
  const host = await enrollHost(world, 'web', 'web');
  if (random.chance(0.5)) await follow(world, host.token, hostMintPath);
  const requireWorking = async (advice: string): Promise<void> => {
    const token = await follow(world, host.token, hostMintPath);
    const works =
      token !== undefined &&
      (await canRead(world, token)) &&
      (await call('write', 'auth/token/renew-self', {}, { token })).ok;
    if (!works || !(await call('write', servicePath, definition, { token: member })).ok)
      world.fail(`advice-breaks-service/${advice}`);
  };
  const proposals = [];
  for (const policy of ['team', 'default', 'service/app', 'hosts-web'])
    proposals.push(await call<TightenReport>('read', 'sys/access/tighten', { policy }));
  const { unused } = (await read<UnusedReport>('sys/access/unused')).data;
  for (const { kind, name, path } of Object.values(unused).flatMap(({ items }) => items))
    await (kind === 'secret-id'
      ? write(`${path}/secret-id-accessor/destroy`, { secret_id_accessor: name })
      : remove(path));
  await requireWorking('unused');
  for (const { ok, data } of proposals) if (ok) await write(`sys/policies/acl/${data.name}`, { policy: data.policy });
  await requireWorking('tighten');
}
