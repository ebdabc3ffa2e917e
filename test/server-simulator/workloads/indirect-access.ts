// Gives a few roles random rights to become each other, a host or a service, in a namespace of their own.
// Invariants: the report of a secret lists each role that can read it after one step, each listed step is allowed, a
// host is outdated while it reports an earlier version, and the service works after all advice of `unused` and
// `tighten` is followed.
import type { PathGrant, PathReport, TightenReport, UnusedReport } from '@lockstep/reports/access-reports';
import type { SeededRandom } from '../../simulator/random.ts';
import { createPerson, logInToRole } from '../approle.ts';
import { allowTeam, enableServiceMounts, enrollHost, mintSvid } from '../service-client.ts';
import type { Workload } from '../workload.ts';
import { enterNamespace, ignoreFailure, requireOk, type World } from '../world.ts';

const secret = 'kv/prize';
const servicePath = 'sys/services/app';
const invitePath = 'sys/hosts/groups/web/invite';
const definition = { owner: 'team', runs_on: { hosts: 'web' }, env: { API: secret } };
const roles = ['a', 'b', 'c'];
const hostMintPath = 'spiffe/role/hosts-web/mintjwt';
const requests = [
  // A policy may spell a role's name in another case.
  ...['a', 'B', 'C'].map((name) => `auth/approle/role/${name}/secret-id`),
  'auth/token/create/minted',
  invitePath,
];

export const workload: Workload = {
  setUp: async (outer, random) => {
    let count = 0;
    const check = async (): Promise<void> => {
      const name = `steps-${++count}`;
      await outer.write(`sys/namespaces/${name}`);
      const world = enterNamespace(outer, [outer.namespace ?? [], name].flat().join('/'));
      const member = await declareService(world);
      await (count % 3 === 2
        ? checkAdvice(world, member, random)
        : checkSteps(world, await createRoles(world, random)));
      if (count % 3 === 1) {
        await checkFirstLogin(world, random);
        await checkOutdated(world, random);
      }
    };
    return { check };
  },
};

/** Returns the token of a member of the service's owner. */
async function declareService(world: World): Promise<string> {
  const { write } = world;
  await enableServiceMounts(world);
  await write('sys/mounts/kv', { type: 'kv' });
  for (const path of [secret, 'kv/idle']) await write(path, { value: path });
  const { token, entityId } = await createPerson(world, 'auth/approle/role/member');
  await write('sys/policies/acl/team', allowTeam('kv/*', 'sys/services/*'));
  await write('identity/group/name/team', { policies: 'team', member_entity_ids: [entityId] });
  await write('sys/service-owners/team', { runs_on: [definition.runs_on] });
  await write(servicePath, definition);
  return token;
}

/** Returns a token of each role, by its entity's ID. An entity may add a grant or a denial. */
async function createRoles(world: World, random: SeededRandom): Promise<ReadonlyMap<string, string>> {
  const { write } = world;
  const draw = (): string => random.pick([...requests, secret, secret]);
  for (const name of [...roles, 'minted', 'added']) await write(`sys/policies/acl/${name}`, allowTeam(draw(), draw()));
  await write('sys/policies/acl/denied', {
    policy: `path "${random.pick([secret, draw()])}" { capabilities = ["deny"] }`,
  });
  await write('auth/token/roles/minted', { allowed_policies: 'minted', orphan: random.chance(0.5) });
  const tokens = new Map<string, string>();
  for (const name of roles) {
    const { token, entityId } = await createPerson(world, `auth/approle/role/${name}`, name);
    await write(`identity/entity/id/${entityId}`, { policies: random.pick([[], ['added'], ['denied']]) });
    tokens.set(entityId, token);
  }
  return tokens;
}

async function checkSteps(world: World, tokens: ReadonlyMap<string, string>): Promise<void> {
  const { can, indirect } = (await world.read<PathReport>('sys/access/path', { path: secret })).data;
  for (const [id, token] of tokens) {
    const isOwn = ({ principal }: Pick<PathGrant, 'principal'>): boolean => principal.path.endsWith(id);
    const isListed = [...can.items, ...indirect.items].some((row) => isOwn(row) && row.capabilities.includes('read'));
    if (!isListed && (await canObtain(world, token))) world.fail('who-can/missing', id);
    for (const { step } of indirect.items.filter(isOwn))
      if ((await follow(world, token, step.path)) === undefined) world.fail('who-can/false-step', step.path);
  }
}

/**
 * The entity exists before its first login, and a template of its own or of its role has a value of the entity or that
 * login.
 */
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
  if (!isListed && (await canRead(world, (await logInToRole(world, 'auth/approle/role/prize')).token)))
    world.fail('who-can/missing', id);
}

/** The host reads the second version of a secret, and reports that its program has either one. */
async function checkOutdated(world: World, random: SeededRandom): Promise<void> {
  const { read, write } = world;
  const path = 'versioned/key';
  const apiPath = 'versioned/data/key';
  await write('sys/mounts/versioned', { type: 'kv-v2' });
  const entries: string[] = [];
  for (const value of ['old', 'new']) {
    const { data } = await write<{ version: number; created_time: string }>(apiPath, { data: { value } });
    entries.push(`${data.version}:${Date.parse(data.created_time)}:${path}`);
  }
  await write('sys/policies/acl/team', allowTeam(apiPath));
  await write(servicePath, { ...definition, env: { API: path } });
  const { token } = await enrollHost(world, 'web', 'reporter');
  await read(apiPath, {}, { token: (await follow(world, token, hostMintPath)) ?? '' });
  const entry = random.pick(entries);
  const services = [{ name: 'app', ready: true, retained: [entry] }];
  await write('sys/hosts/self', { agent_version: '1.0.0', services }, { token });
  const { current_version: current, did } = (await read<PathReport>('sys/access/path', { path })).data;
  // The read may lie in a gap of the record.
  const isOutdated = entry === entries[0] && did.items.some(({ capability }) => capability === 'read');
  if (current?.not_read_by.total !== Number(isOutdated)) world.fail('outdated/reported-version', entry);
}

const canRead = async ({ call }: World, token: string): Promise<boolean> =>
  (await call('read', secret, {}, { token })).ok;

/** Tries the token itself, and the token to which each request leads. */
async function canObtain(world: World, token: string): Promise<boolean> {
  if (await canRead(world, token)) return true;
  for (const path of requests) {
    const next = await follow(world, token, path);
    if (next !== undefined && (await canRead(world, next))) return true;
  }
  return false;
}

/** Returns the token to which a request leads, or undefined if a step is refused. */
async function follow(world: World, token: string, path: string): Promise<string | undefined> {
  const role = path.split('/').at(-2) ?? '';
  try {
    if (path === invitePath) {
      const host = await enrollHost(world, 'web', `web-${world.secrets.size}`, { token });
      return await follow(world, host.token, hostMintPath);
    }
    if (path.endsWith('secret-id')) return (await logInToRole(world, `auth/approle/role/${role}`, { token })).token;
    if (path.startsWith('auth/token/')) return (await world.write(path, {}, { token })).auth.client_token;
    const svid = await mintSvid(world, { token, role, service: 'app' });
    return requireOk(await svid.logIn()).auth.client_token;
  } catch (error) {
    return ignoreFailure(error);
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
