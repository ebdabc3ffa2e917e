import { TestCertificate } from '@lockstep/auth/cert/test-certificate.fixture';
import type { SeededRandom } from '../../simulator/random.ts';
import { createPerson } from '../approle.ts';
import { createJwtIssuer } from '../jwt.ts';
import { Register } from '../register.ts';
import { enterNamespace, inRoot, requireOk, type World } from '../world.ts';
import { writeRoles } from './administration.ts';
import { drawTerms, grantToken, logIn } from './issue-tokens.ts';
import { Model } from './model.ts';
import { writeSecret } from './secrets.ts';
import { changingPolicies, fixedPolicies, formatPolicy, type Login, type Tenant } from './state.ts';

export const readerRole = 'auth/reader/role/reader';
export const enterTenant = ({ world }: Model, { path }: Tenant): World =>
  enterNamespace(world, path.slice(0, -1) || undefined);

const modelsByCluster = new WeakMap<World['cluster'], Model>();

/** Returns the world's model. The first call creates the namespaces, each with an administrator and a random token. */
export async function openModel(world: World, random: SeededRandom): Promise<Model> {
  const opened = modelsByCluster.get(world.cluster);
  if (opened !== undefined) return opened;
  const model = new Model(world);
  modelsByCluster.set(world.cluster, model);
  for (const { path, isShared } of model.tenants)
    if (!isShared) await world.write(path.replace(/([^/]+)\/$/, 'sys/namespaces/$1'), {}, inRoot);
  const requests = model.tenants.flatMap((tenant) => [
    ...Object.entries(fixedPolicies).map(([name, policy]) =>
      world.write(`${tenant.path}sys/policies/acl/${name}`, formatPolicy(policy), inRoot),
    ),
    grantToken(model, tenant, { policies: ['model-admin'], ttl: 1e6 }),
    grantToken(model, tenant, { ...drawTerms(random), policies: ['model-user', 'model-x'] }),
  ]);
  await Promise.all(requests);
  return model;
}

/**
 * Returns a world whose requests to secrets engines come from drawn callers, unless they have options. The model judges
 * only their authorization. The root token repeats a denied request, so the workload's own oracle needs no change.
 *
 * @param place - `other` draws an ancestor, descendant or sibling of the world's namespace.
 *   It may be locked or deleted later.
 */
export async function withDrawnCallers(shared: World, random: SeededRandom, place?: 'other'): Promise<World> {
  const model = await openModel(shared, random);
  const own = model.tenants.findLast(({ isShared }) => isShared) ?? model.root.tenant;
  const tenant = place === 'other' ? random.pick(model.tenants.filter((one) => one !== own)) : own;
  const world = enterTenant(model, tenant);
  const call: World['call'] = async <Data>(...request: Parameters<World['call']>) => {
    const [operation, path, data = {}, options] = request;
    if (options !== undefined || unmodeledPaths.test(path)) return await world.call<Data>(...request);
    const response = await model.send<Data>('engine', { tenant, operation, path, data, hasOwnOracle: true });
    return response.status === 403 ? await world.call<Data>(...request) : response;
  };
  const write: World['write'] = async (...request) => requireOk(await call('write', ...request), request[0]);
  return Object.assign(Object.create(world), { call, write });
}

/** These paths are public, or need more than the capability for their operation. */
const unmodeledPaths = /^sys\/|\/(cert\/|root$|sign-self-issued|import\/|rollback\/|copy\/|move\/)/;

/** Gives a namespace an auth method of a random type, two entities, two groups, a secret and a database. */
export async function addMounts(model: Model, random: SeededRandom, tenant: Tenant): Promise<void> {
  const write = (path: string, data: object) => model.world.write<{ id: string }>(tenant.path + path, data, inRoot);
  const [login, config] = await drawLogin(model.world, random);
  tenant.login = login;
  await write('sys/auth/model', { type: login.type });
  if (config !== undefined) await write('auth/model/config', config);
  await write('sys/mounts/model-kv', { type: 'kv-v2' });
  await write('sys/mounts/model-db', { type: 'database' });
  await write('model-db/config/pg', model.database.connection);
  await write('sys/auth/reader', { type: 'approle' });
  tenant.ids.reader = (await createPerson(enterTenant(model, tenant), readerRole, changingPolicies.join())).entityId;
  const track = () => new Register<readonly string[]>(model.world, []);
  for (const name of ['model-a', 'model-b']) {
    const { id } = (await write('identity/group', { name })).data;
    tenant.groups.push({ id, tenant, policies: track(), member_entity_ids: track(), member_group_ids: track() });
  }
  await writeRoles(model, tenant, () => drawTerms(random));
  await Promise.all([writeSecret(model, tenant, -1, model.root), logIn(model, tenant)]);
}

async function drawLogin(world: World, random: SeededRandom): Promise<readonly [Login, config?: object]> {
  // A password hash costs as much CPU time as dozens of requests.
  const type = random.chance(0.04) ? 'userpass' : random.pick(['approle', 'jwt', 'cert']);
  const password = { password: 'a' };
  if (type === 'userpass') return [{ type, role: ['users/web', password], request: ['login/web', password] }];
  if (type === 'approle') {
    const role = { role_id: 'web', bind_secret_id: false, secret_id_bound_cidrs: '127.0.0.0/8' };
    return [{ type, role: ['role/web', role], request: ['login', { role_id: 'web' }] }];
  }
  if (type === 'jwt') {
    const { config, role, sign } = createJwtIssuer(world);
    return [
      { type, role: ['role/web', role], request: ['login', { role: 'web', jwt: sign('web', { exp: 1e10 }) }] },
      config,
    ];
  }
  const ca = await TestCertificate.root('ca', world.cluster.wallMs);
  const { der } = await ca.issue({ commonName: 'web' });
  const request = ['login', { name: 'web' }, { clientCertificate: () => der }] as const;
  return [{ type, role: ['certs/web', { certificate: ca.pem }], request }, { disable_binding: true }];
}
