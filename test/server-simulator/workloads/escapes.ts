// A thief separates its access from the stolen credential. An operator contains it, and each entity that its status
// lists. Invariants: the promises of ../suspect.ts. Nothing of the thief's works, and its reads, SVIDs and changes are
// listed.
import type { HostList } from '@lockstep/reports/service-reports';
import type { SeededRandom } from '../../simulator/random.ts';
import { issueSecretId } from '../approle.ts';
import { createJwtLogin, type JwtLogin } from '../jwt.ts';
import { hasGoneBack } from '../model/oracle.ts';
import { sleep } from '../platform/virtual-time.ts';
import { enableServiceMounts, joinGroup, type Login, mintSvid } from '../service-client.ts';
import { Suspect } from '../suspect.ts';
import type { Workload } from '../workload.ts';
import { allow, expectSuccess, ignoreFailure, requireOk, type World } from '../world.ts';

interface Theft {
  readonly world: World;
  readonly logins: readonly [JwtLogin, JwtLogin];
  readonly name: string;
  readonly sentMs: number;
  readonly credentials: Login[];
  readonly suspect: Suspect;
  /** The thief's other entities, which the operator contains too. */
  readonly others: (readonly [Theft, principal: string])[];
}

/** Returns the name that the operator knows. */
type Escape = (theft: Theft, random: SeededRandom) => Promise<string>;

const group = 'escape';
const jwtMounts = ['escape-first', 'escape-second'] as const;
const policies = [group, ...jwtMounts];

export const workload: Workload = {
  setUp: async (world, choices) => {
    const { write } = world;
    await enableServiceMounts(world);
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
      const name = `escape-${++count}`;
      const sentMs = performance.now();
      const theft = { world, logins, name, sentMs, suspect: new Suspect(world), credentials: [], others: [] };
      thefts.push([theft, await run(theft, random)]);
    };
    return {
      operations: { escape: (random) => thefts.length < 4 && steal(random.pick(escapes), random) },
      check: async () => {
        // Most rounds leave a gap, so these thefts are the ones whose uses are certainly recorded.
        for (const run of escapes.filter(() => choices.chance(0.5))) await steal(run, choices).catch(ignoreFailure);
        await Promise.all(thefts.splice(0).map((one) => respond(...one)));
      },
    };
  },
};

/** Keeps a token, and reads a new secret with it. */
async function readSecret(theft: Theft, token: string, suffix = ''): Promise<void> {
  const { world, name, credentials } = theft;
  const path = `escape-kv/data/${name}${suffix}`;
  credentials.push(() => world.lookUp(token));
  await world.write(path, { data: { value: 'stolen' } });
  await world.read(path, {}, { token });
  theft.suspect.recordUse(path, [theft.name]);
}

const endToken: Escape = async (theft, random) => {
  const { write } = theft.world;
  const { name } = theft;
  const expires = random.chance(0.3);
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
  const { write } = theft.world;
  const role_id = theft.name;
  const path = `auth/escape/role/${role_id}`;
  await write(path, { role_id, token_policies: group, token_type: 'batch', secret_id_num_uses: 1 });
  const { data, use } = await issueSecretId(theft.world, path);
  await readSecret(theft, requireOk(await use()).auth.client_token);
  return `secret-id:escape/${data.secret_id_accessor}`;
};

const changeRoleId: Escape = async (theft) => {
  const { write } = theft.world;
  const path = `auth/escape/role/${theft.name}`;
  await write(path, { token_policies: group, token_type: 'batch' });
  const { data, use } = await issueSecretId(theft.world, path);
  for (const suffix of ['-before', '-after']) {
    const role_id = theft.name + suffix;
    await write(`${path}/role-id`, { role_id });
    await readSecret(theft, requireOk(await use(role_id)).auth.client_token, suffix);
  }
  return `secret-id:escape/${data.secret_id_accessor}`;
};

const logInTwice: Escape = async (theft) => {
  const [first, second] = theft.logins;
  const principal = `entity:${requireOk(await first.logIn(theft.name)).auth.entity_id}`;
  const { client_token: token, entity_id } = requireOk(await second.logIn(theft.name)).auth;
  theft.suspect.recordUse(`identity/entity/id/${entity_id}`, [theft.name], 'review');
  const other = { ...theft, credentials: [], suspect: new Suspect(theft.world), others: [] };
  await readSecret(other, token);
  theft.others.push([other, `entity:${entity_id}`]);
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
  const { write } = theft.world;
  const role_id = theft.name;
  const { client_token: token, entity_id } = requireOk(await theft.logins[0].logIn(role_id)).auth;
  const path = `auth/escape/role/${role_id}`;
  await write(`sys/policies/acl/${role_id}`, allow(path));
  await write(`identity/entity/id/${entity_id}`, { policies: role_id });
  await write(path, { role_id, token_policies: group }, { token });
  theft.suspect.recordUse(path, [theft.name], 'review');
  return `entity:${entity_id}`;
};

const defineService = (name: string): object => ({
  owner: group,
  runs_on: { hosts: group },
  env: { API: `escape-kv/${name}` },
});

const interceptInvitation: Escape = async (theft) => {
  const { world, name } = theft;
  const { read, write } = theft.world;
  await write(`sys/services/${name}`, defineService(name));
  const { token } = await joinGroup(world, group, name);
  const [host] = (await read<HostList>('sys/hosts', { name })).data.hosts;
  if (host?.state !== 'unreported' && isIntact(theft)) world.fail('escape/hidden-host', `${name} ${host?.state}`);
  const { logIn } = await mintSvid(world, { token, role: 'hosts-escape', service: name });
  theft.credentials.push(() => logIn());
  theft.suspect.recordUse('spiffe/role/hosts-escape/mintjwt', [theft.name], 'valid_elsewhere');
  await readSecret(theft, requireOk(await logIn()).auth.client_token);
  return `host:${name}`;
};

const declareService: Escape = async (theft) => {
  const { world, logins, name } = theft;
  const { client_token: token } = requireOk(await logins[0].logIn(name)).auth;
  await world.write(`sys/services/${name}`, defineService(name), { token });
  theft.suspect.recordUse(`sys/services/${name}`, [theft.name], 'review');
  await world.write('auth/token/revoke-self', {}, { token });
  return `token:${token}`;
};

const copySecret: Escape = async ({ world: { write }, name, suspect }) => {
  await write(`escape-kv/data/${name}`, { data: { value: 'stolen' } });
  const { client_token: token, accessor } = (await write('auth/token/create', { policies: group })).auth;
  await write(`escape-kv/copy/${name}`, { to: `${name}-copy` }, { token });
  suspect.recordUse(`escape-kv/data/${name}`, [name]);
  return accessor;
};

const escapes = [
  copySecret,
  endToken,
  endToken,
  useUpSecretId,
  changeRoleId,
  logInTwice,
  mergeEntity,
  createRole,
  interceptInvitation,
  declareService,
];

const isIntact = ({ world, sentMs }: Theft): boolean => !hasGoneBack(world, sentMs);

async function respond(theft: Theft, principal: string): Promise<void> {
  const { world, name, suspect } = theft;
  // A rollback can lose an entity or a host.
  if (/^(entity|host):/.test(principal) && !isIntact(theft)) return;
  // A rollback can also lose a token, and `force` accepts an unknown accessor only with its prefix.
  const prefix = principal.includes(':') || isIntact(theft) ? '' : 'accessor:';
  const contain = () => suspect.contain('escape', name, { principal: prefix + principal, force: true });
  await expectSuccess(world, 'containment-block/refused', contain);
  for (const use of theft.credentials) if ((await use()).ok) world.fail('containment-block/escape', name);
  await suspect.checkStatus();
  for (const other of theft.others) await respond(...other);
}
