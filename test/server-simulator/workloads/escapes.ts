// A thief separates its access from the stolen credential, and an operator follows docs/access/stolen-host.md.
// Invariants: the containment becomes resolved. By then nothing of the thief's works, its reads and unexpired SVIDs have been
// listed, and its service is confirmed. Only a gap in the recorded uses makes the evidence incomplete.
import type { ContainmentStatus, RemainingItem } from '@lockstep/contract/containment-reports';
import type { HostList } from '@lockstep/contract/service-reports';
import type { SeededRandom } from '../../simulator/random.ts';
import { createJwtLogin, type JwtLogin } from '../jwt.ts';
import { sleep } from '../platform/virtual-time.ts';
import { enableServiceMounts, type Login, mintSvid, removeHosts } from '../service-client.ts';
import { releaseAll } from '../suspect.ts';
import type { Workload } from '../workload.ts';
import { allow, anonymous, expectSuccess, minuteMs, RequestFailure, requireOk, type World } from '../world.ts';

interface Theft {
  readonly world: World;
  readonly logins: readonly [JwtLogin, JwtLogin];
  readonly name: string;
  readonly sentMs: number;
  readonly credentials: Login[];
  /** Operators' tokens without a link to the thief, who has changed access. */
  readonly backdoors: string[];
  /** The paths that must be listed, each until a wall-clock time. */
  readonly expected: Map<string, number>;
  /** What the statuses have shown so far. */
  readonly listed: Set<string>;
  readonly problems: Set<string>;
}

/** Returns the name that the operator knows. */
type Escape = (theft: Theft, random: SeededRandom) => Promise<string>;

const [group, jwtMounts] = ['escape', ['escape-first', 'escape-second']] as const;
const policies = [group, ...jwtMounts];
const isGap = (problem: string): boolean => /^Uses |\*$/.test(problem);

export const workload: Workload = {
  setUp: async (world, choices) => {
    const { list, write, remove } = world;
    const mounts = [...(await enableServiceMounts(world)), 'sys/mounts/escape-kv'];
    const logins = [await createJwtLogin(world, jwtMounts[0]), await createJwtLogin(world, jwtMounts[1])] as const;
    await write('sys/auth/escape', { type: 'approle' });
    await write('sys/mounts/escape-kv', { type: 'kv-v2' });
    for (const name of policies)
      await write(`sys/policies/acl/${name}`, allow('escape-kv/*', 'auth/token/create*', 'sys/services/escape-*'));
    await write('identity/group/name/escape', { policies: group });
    await write('sys/service-owners/escape', { runs_on: [{ hosts: group }] });
    const thefts: (readonly [Theft, principal: string])[] = [];
    let count = 0;
    const steal = async (run: Escape, random: SeededRandom): Promise<void> => {
      const known = { credentials: [], expected: new Map(), listed: new Set<string>(), problems: new Set<string>() };
      const theft = { ...known, backdoors: [], world, logins, name: `escape-${++count}`, sentMs: performance.now() };
      thefts.push([theft, await run(theft, random)]);
    };
    return {
      operations: { escape: (random) => thefts.length < 4 && steal(random.pick(escapes), random) },
      check: async () => {
        // Most rounds leave a gap, so these thefts are the ones with complete evidence.
        for (const run of escapes.filter(() => choices.chance(0.5)))
          await steal(run, choices).catch((error: unknown) => {
            if (!(error instanceof RequestFailure)) throw error;
          });
        await Promise.all(thefts.splice(0).map((one) => respond(...one)));
      },
      finish: async () => {
        await releaseAll(world);
        await removeHosts(world, [group]);
        for (const folder of ['sys/services', 'sys/service-owners', 'identity/group/name', 'sys/policies/acl'])
          for (const name of await list(folder)) if (name.startsWith(group)) await remove(`${folder}/${name}`);
        for (let at = 1; at <= count; at++) await remove(`sys/auth/escape-${at}`);
        for (const path of [...mounts, ...policies.map((name) => `sys/auth/${name}`)]) await remove(path);
      },
    };
  },
};

/** Keeps a token, and reads a new secret with it. */
async function readSecret({ world, name, credentials, expected }: Theft, token: string, suffix = ''): Promise<void> {
  const path = `escape-kv/data/${name}${suffix}`;
  credentials.push(() => world.call('read', 'auth/token/lookup-self', {}, { token }));
  await world.write(path, { data: { value: 'stolen' } });
  await world.read(path, {}, { token });
  expected.set(path, Infinity);
}

const endToken: Escape = async (theft, random) => {
  const [{ write }, { name }, expires] = [theft.world, theft, random.chance(0.3)];
  const parent = random.chance(0.5) ? { token: requireOk(await theft.logins[0].logIn(name)).auth.client_token } : {};
  const body = { policies: group, display_name: name, ttl: expires ? '3s' : '24h' };
  const { client_token: token, accessor } = (await write('auth/token/create', body, parent)).auth;
  await readSecret(theft, token);
  if (random.chance(0.7)) {
    const orphan = { type: random.pick(['batch', 'batch', 'service']), ttl: '24h' };
    await readSecret(theft, (await write('auth/token/create-orphan', orphan, { token })).auth.client_token, '-orphan');
  }
  await (expires ? sleep(3_000) : write('auth/token/revoke-self', {}, { token }));
  return random.pick([`token:${token}`, `accessor:${accessor}`]);
};

const useUpSecretId: Escape = async (theft) => {
  const [{ write }, role_id] = [theft.world, theft.name];
  const path = `auth/escape/role/${role_id}`;
  await write(path, { role_id, token_policies: group, token_type: 'batch', secret_id_num_uses: 1 });
  const { data } = await write<{ secret_id: string; secret_id_accessor: string }>(`${path}/secret-id`);
  const { auth } = await write('auth/escape/login', { role_id, secret_id: data.secret_id }, anonymous);
  await readSecret(theft, auth.client_token);
  return `secret-id:escape/${data.secret_id_accessor}`;
};

const changeRoleId: Escape = async (theft) => {
  const [{ write }, path] = [theft.world, `auth/escape/role/${theft.name}`];
  await write(path, { token_policies: group, token_type: 'batch' });
  const { data } = await write<{ secret_id: string; secret_id_accessor: string }>(`${path}/secret-id`);
  for (const suffix of ['-before', '-after']) {
    const role_id = theft.name + suffix;
    await write(`${path}/role-id`, { role_id });
    const { auth } = await write('auth/escape/login', { role_id, secret_id: data.secret_id }, anonymous);
    await readSecret(theft, auth.client_token, suffix);
  }
  return `secret-id:escape/${data.secret_id_accessor}`;
};

const logInTwice: Escape = async (theft) => {
  const [first, second] = theft.logins;
  await readSecret(theft, requireOk(await second.logIn(theft.name)).auth.client_token);
  return `entity:${requireOk(await first.logIn(theft.name)).auth.entity_id}`;
};

const disableSecondMount: Escape = async (theft, random) => {
  const { world, name, logins } = theft;
  await world.write(`sys/policies/acl/${name}`, allow('escape-kv/*'));
  const principal = await logInTwice({ ...theft, logins: [logins[0], await createJwtLogin(world, name)] }, random);
  await world.remove(`sys/auth/${name}`);
  return principal;
};

const mergeEntity: Escape = async (theft) => {
  const { client_token: token, entity_id } = requireOk(await theft.logins[0].logIn(theft.name)).auth;
  await readSecret(theft, token);
  const { id } = (await theft.world.write<{ id: string }>('identity/entity')).data;
  await theft.world.write('identity/entity/merge', { from_entity_ids: [entity_id], to_entity_id: id });
  return `entity:${id}`;
};

const createRole: Escape = async (theft) => {
  const [{ write }, role_id] = [theft.world, theft.name];
  const { client_token: token, entity_id } = requireOk(await theft.logins[0].logIn(role_id)).auth;
  const path = `auth/escape/role/${role_id}`;
  await write(`sys/policies/acl/${role_id}`, allow(path, 'sys/containment/*'));
  theft.backdoors.push((await write('auth/token/create', { policies: role_id })).auth.client_token);
  await write(`identity/entity/id/${entity_id}`, { policies: role_id });
  await write(path, { role_id, token_policies: group }, { token });
  // Like a password, another's secret ID has no link to the thief.
  const { secret_id } = (await write<{ secret_id: string }>(`${path}/secret-id`)).data;
  await readSecret(theft, (await write('auth/escape/login', { role_id, secret_id }, anonymous)).auth.client_token);
  return `entity:${entity_id}`;
};

const reusePassword: Escape = async (theft) => {
  const [{ world, name }, { write }] = [theft, theft.world];
  const user = `auth/${name}/users/ann`;
  await write(`sys/auth/${name}`, { type: 'userpass' });
  await write(user, { password: 'stolen', token_policies: group });
  const { auth } = await write(`auth/${name}/login/ann`, { password: 'stolen' }, anonymous);
  await readSecret(theft, auth.client_token);
  const principal = `entity:${auth.entity_id}`;
  await write('sys/containment/contain', { principal });
  for (const password of ['new', 'stolen']) await write(user, { password });
  const { replace } = (await write<ContainmentStatus>('sys/containment/status', { principal })).data;
  if (isIntact(theft) && !replace.items.some(({ path }) => path === user)) world.fail('escape/reused-password', name);
  return principal;
};

const defineService = (name: string): object => ({
  owner: group,
  runs_on: { hosts: group },
  env: { API: `escape-kv/${name}` },
});

const interceptInvitation: Escape = async (theft) => {
  const [{ world, name }, { read, write }] = [theft, theft.world];
  await write(`sys/services/${name}`, defineService(name));
  const { data } = await write<{ wrapping_token: string }>('sys/hosts/groups/escape/invite', { name });
  const unwrapped = await write<{ role_id: string; secret_id: string }>(
    'sys/wrapping/unwrap',
    {},
    { token: data.wrapping_token },
  );
  const { role_id, secret_id } = unwrapped.data;
  const token = (await write('auth/approle/login', { role_id, secret_id }, anonymous)).auth.client_token;
  const [host] = (await read<HostList>('sys/hosts', { name })).data.hosts;
  if (host?.state !== 'unreported' && isIntact(theft)) world.fail('escape/hidden-host', `${name} ${host?.state}`);
  const untilMs = world.cluster.wallMs + 2 * minuteMs;
  const { logIn } = await mintSvid(world, { token, role: 'hosts-escape', service: name, isX509: false });
  theft.credentials.push(() => logIn());
  theft.expected.set('spiffe/role/hosts-escape/mintjwt', untilMs);
  await readSecret(theft, requireOk(await logIn()).auth.client_token);
  return `host:${name}`;
};

const declareApprovedService: Escape = async ({ world, logins, name, expected }) => {
  const { client_token: token } = requireOk(await logins[0].logIn(name)).auth;
  await world.write(`sys/services/${name}`, defineService(name), { token });
  expected.set(`confirmed sys/services/${name}`, Infinity);
  await world.write('auth/token/revoke-self', {}, { token });
  return `token:${token}`;
};

const escapes = [
  endToken,
  endToken,
  useUpSecretId,
  changeRoleId,
  logInTwice,
  disableSecondMount,
  mergeEntity,
  createRole,
  reusePassword,
  interceptInvitation,
  declareApprovedService,
];

function isIntact({ world, sentMs }: Theft): boolean {
  return (
    world.listRollbacks({ sentMs, receivedMs: Infinity }).length === 0 && world.rewindsMs.every((ms) => ms < sentMs)
  );
}

async function respond(theft: Theft, principal: string): Promise<void> {
  const { world, name, listed, problems, expected } = theft;
  const isCredential = !/^(entity|host):/.test(principal);
  // A rollback can lose an entity or a host.
  if (!isCredential && !isIntact(theft)) return;
  await expectSuccess(world, 'escape/never-resolved', () => resolve(theft, principal));
  const [hasGap, detail] = [[...problems].some(isGap), `${name} ${[...listed, ...problems].join(' ')}`];
  // Other workloads change the logins outside the namespace, which may have trusted a thief with changes or another entity.
  const mayHaveKey = theft.backdoors.length > 0 || [...listed].some((path) => path.startsWith('identity/entity/'));
  if (mayHaveKey && world.namespace !== undefined)
    for (const problem of problems) if (problem.startsWith('A login outside')) problems.delete(problem);
  if (problems.size > 0 && !hasGap) world.fail('escape/incomplete-evidence', detail);
  // A gap can hide the login of the second entity.
  if (hasGap && principal.startsWith('entity:')) return;
  for (const use of theft.credentials) if ((await use()).ok) world.fail('escape/works', detail);
  // The policies of a deleted credential are unknown if a gap has all its uses.
  if ((hasGap && isCredential) || !isIntact(theft)) return;
  for (const [path, untilMs] of expected)
    if (world.cluster.wallMs < untilMs && !listed.has(path)) world.fail('escape/unlisted', `${path} of ${detail}`);
  if (isCredential && expected.size === 1 && listed.size > 3) world.fail('escape/follow-ups', detail);
}

/** Contains a principal, and does what its status asks until that is resolved. */
async function resolve(theft: Theft, name: string, outer: readonly string[] = []): Promise<void> {
  const { write } = theft.world;
  const started = await write<ContainmentStatus>('sys/containment/contain', { principal: name, force: true });
  const principal = started.data.containment.id;
  for (let round = 0; round < 15; round++) {
    await sleep(1_000);
    const { data } = await write<ContainmentStatus>('sys/containment/status', { principal, limit: 300 });
    if (data.is_resolved) return;
    if (data.containment.state === 'ending') continue;
    const open = [data.review, data.replace, data.valid_elsewhere].flatMap(({ items }) => items);
    const own = open.filter(({ path }) => !outer.includes(toEntityName(path)));
    // The rest waits for the containment that listed this entity.
    if (own.length === 0 && open.length > 0) return;
    const items = ['evidence'];
    for (const token of outer.length === 0 ? theft.backdoors : [])
      if (
        (await theft.world.call('write', 'sys/containment/dismiss', { principal, items }, { token })).ok &&
        isIntact(theft)
      )
        theft.world.fail('escape/dismissed-by-thief', theft.name);
    for (const problem of data.evidence.problems) theft.problems.add(problem);
    for (const item of own) if (!(await remedy(theft, item, [...outer, name]))) items.push(item.id);
    await write('sys/containment/dismiss', { principal, items });
  }
  throw new RequestFailure(`${theft.name} ${[...theft.listed].join(' ')}`);
}

const toEntityName = (path: string): string => path.replace('identity/entity/id/', 'entity:');

/** Returns false for an item that needs a dismissal. */
async function remedy(theft: Theft, { kind, path, action }: RemainingItem, outer: readonly string[]): Promise<boolean> {
  const { world, listed, expected, problems } = theft;
  listed.add(path);
  if (kind === 'entity' && path.endsWith('*')) {
    problems.add(path);
    return false;
  }
  // No thief has an AWS credential, so the review of such logins finds nothing.
  if (path.endsWith('auth/*/login')) return false;
  // Another workload's hosts send no report after a rollback, so their versions stay unconfirmed.
  if (action.includes('may remain on')) return false;
  if (kind === 'entity') await resolve(theft, toEntityName(path), outer);
  else if (kind === 'service') {
    await world.write(`${path}/confirm`, { version: (await world.read<{ version: number }>(path)).data.version });
    listed.add(`confirmed ${path}`);
  } else if (kind === 'secret' && expected.has(path) && isIntact(theft))
    await world.write(path, { data: { value: `replaced at ${performance.now()}` } });
  else return false;
  return true;
}
