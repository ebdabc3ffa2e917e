// Invariants: a tenant's own containment and releases do not end an operator's containment of the same principal. If a login of
// the root namespace has trusted a key that the principal used, only a root token dismisses its items.
import type { ContainmentStatus } from '@lockstep/contract/containment-reports';
import type { SeededRandom } from '../../simulator/random.ts';
import { sleep } from '../platform/virtual-time.ts';
import { isDurable } from '../script.ts';
import type { Operation, Workload } from '../workload.ts';
import { allow, anonymous, inRoot, RequestFailure, type World } from '../world.ts';
import { deleteNamespace } from './namespaces.ts';

const namespace = 'suspects';

export const workload: Workload = {
  setUp: async (world) => {
    const { call, write } = world;
    await write(`sys/namespaces/${namespace}`, {}, inRoot);
    await write('sys/policies/acl/admin', allow('sys/containment/*'), { namespace });
    const release: Operation = async (random, id) => {
      const { auth } = await write('auth/token/create', { policies: ['admin'] }, { namespace });
      const tenant = { namespace, token: auth.client_token };
      const body = { principal: `spiffe-id:spiffe://example.org/${id}` };
      const contain = async (options: object): Promise<string> =>
        (await write<ContainmentStatus>('sys/containment/contain', body, options)).data.containment.id;
      const own = random.chance(0.5) ? await contain(tenant) : undefined;
      const principal = await contain({ namespace });
      await sleep(2_500);
      if (own !== undefined) await write('sys/containment/release', { principal: own }, tenant);
      if ((await call('write', 'sys/containment/release', { principal }, tenant)).ok)
        world.fail('containment/released-by-tenant', principal);
    };
    await write(`sys/policies/acl/${namespace}`, allow('sys/containment/*', '+/sys/containment/*'), inRoot);
    const names: string[] = [];
    const logInOutside: Operation = (random, id) => {
      names.push(`${namespace}-${id}`);
      return dismissFromOutside(world, random, `${namespace}-${id}`);
    };
    return {
      operations: { release, logInOutside },
      finish: async () => {
        for (const name of names) await world.remove(`sys/auth/${name}`, {}, inRoot);
        await world.remove(`sys/policies/acl/${namespace}`, {}, inRoot);
        for (const path of await world.list('sys/namespaces', inRoot))
          if (path.startsWith(namespace)) await deleteNamespace(world, path.slice(0, -1));
      },
    };
  },
};

const encode = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');

/** Logs in to the root namespace with a JWT that the token of a new tenant has signed. Returns that token. */
async function logInWithTransit({ read, write, cluster }: World, name: string): Promise<string> {
  await write(`sys/namespaces/${name}`, {}, inRoot);
  await write('sys/mounts/transit', { type: 'transit' }, { namespace: name });
  await write('sys/policies/acl/signer', allow('transit/sign/*'), { namespace: name });
  await write(`transit/keys/${name}`, { type: 'ecdsa-p256' }, { namespace: name });
  const { data } = await read<{ keys: { 1: { public_key: string } } }>(`transit/keys/${name}`, {}, { namespace: name });
  const role = { role_type: 'jwt', user_claim: 'sub', bound_audiences: 'api' };
  await write(`sys/auth/${name}`, { type: 'jwt' }, inRoot);
  const keys = { jwt_validation_pubkeys: [data.keys[1].public_key], jwt_supported_algs: 'ES256' };
  await write(`auth/${name}/config`, keys, inRoot);
  await write(`auth/${name}/role/any`, role, inRoot);
  const token = (await write('auth/token/create', { policies: 'signer' }, { namespace: name })).auth.client_token;
  const iat = Math.floor(cluster.wallMs / 1_000) - 600;
  const signed = `${encode({ alg: 'ES256' })}.${encode({ sub: name, aud: 'api', iat, exp: iat + 1e6 })}`;
  const input = { input: btoa(signed), marshaling_algorithm: 'jws' };
  const { signature } = (await write<{ signature: string }>(`transit/sign/${name}`, input, { namespace: name, token }))
    .data;
  const jwt = `${signed}.${signature.split(':').at(-1)}`;
  await write(`auth/${name}/login`, { role: 'any', jwt }, { ...inRoot, ...anonymous });
  return token;
}

async function dismissFromOutside(world: World, random: SeededRandom, name: string): Promise<void> {
  const [{ call, write, remove }, sentMs] = [world, performance.now()];
  const principal = `token:${await logInWithTransit(world, name)}`;
  const removed = random.pick(['', `sys/auth/${name}`, `auth/${name}/role/any`]);
  if (random.chance(0.3)) await remove('sys/mounts/transit', {}, { namespace: name });
  if (removed !== '') await remove(removed, {}, inRoot);
  const token = (await write('auth/token/create', { policies: namespace }, inRoot)).auth.client_token;
  await write('sys/containment/contain', { principal }, { namespace: name, token });
  await sleep(2_500);
  const { data } = await write<ContainmentStatus>('sys/containment/status', { principal }, { namespace: name, token });
  // A gap can hide the signature or the login.
  if (data.scan_time === null || data.evidence.problems.some((problem) => problem.startsWith('Uses ')))
    throw new RequestFailure('the uses are unknown');
  const request = { principal, items: ['evidence'] };
  const response = await call('write', 'sys/containment/dismiss', request, { namespace: name, token });
  if (response.ok && isDurable(world, { ...response, sentMs }) && world.rewindsMs.every((ms) => ms < sentMs))
    world.fail('containment/dismissed-from-outside', `${name} ${removed}`);
  await write('sys/containment/dismiss', request, { namespace: name });
}
