import { afterAll, beforeAll, expect, it } from 'vitest';
import { getAt } from '../../support/login-mfa.fixture.ts';
import { openRealNode, type RealNode } from '../../support/real-node.fixture.ts';
import { Session } from './tenants.fixture.ts';

let node: RealNode;
let root: Session;
let tenantCount = 0;
beforeAll(async () => {
  node = await openRealNode();
  root = new Session(node, node.rootToken);
});
afterAll(() => node.close());

const createTenant = (): Promise<Session> => root.createTenant(`team-${++tenantCount}`);
const setQuota = (tenant: Session, quota: { readonly [name: string]: number }) =>
  root.write(`sys/quotas/namespace/${tenant.namespace}`, quota);

/** Sends 16 concurrent requests, and expects the rate quota to refuse some of them. */
async function flood(send: (index: number) => ReturnType<Session['call']>): Promise<void> {
  expect(await Promise.all(Array.from({ length: 16 }, (_, index) => send(index)))).toContainEqual(
    expect.objectContaining({ status: 429, text: expect.stringContaining('max_requests_per_second') }),
  );
}

const outsiders: { readonly [name: string]: (tenant: Session) => Promise<string> | string } = {
  'no token': () => '',
  'an invalid token': () => 'not-a-token',
  "another tenant's token": async () => (await createTenant()).token,
  "an ancestor's token without access": async () => (await root.createToken({ policies: ['default'] })).token,
  'a wrapping token': async (tenant) => {
    const { body } = await tenant.call('POST', 'sys/wrapping/wrap', { a: 1 }, { 'x-vault-wrap-ttl': '1m' });
    return String(getAt(body, 'wrap_info.token'));
  },
  'a token that is bound to another address': async (tenant) => {
    await tenant.write('auth/token/roles/bound', { token_bound_cidrs: '127.0.0.9/32' });
    return await tenant.writeFor('auth.client_token', 'auth/token/create/bound');
  },
  'the token of a disabled entity': async (tenant) => {
    await tenant.write('sys/auth/userpass', { type: 'userpass' });
    const { session, entityId } = await tenant.logIn('ann');
    await tenant.write(`identity/entity/id/${entityId}`, { disabled: true });
    return session.token;
  },
};

it.each(Object.entries(outsiders))("serves a tenant's clients during a flood with %s", async (_, createToken) => {
  const tenant = await createTenant();
  const outsider = tenant.as(await createToken(tenant));
  await setQuota(tenant, { max_requests_per_second: 1 });
  // An engine's route, which a request worker may run, a public route, and a node-local route.
  const paths = ['kv/secret', 'sys/internal/ui/mounts', 'sys/login-failures'];
  await flood((index) => outsider.call('GET', paths[index % paths.length] ?? ''));
  expect(await tenant.status('GET', 'kv/secret')).toBe(200);
});

it("counts a tenant's requests to a node-local route as authenticated", async () => {
  const tenant = await createTenant();
  await setQuota(tenant, { max_requests_per_second: 1 });
  await flood(() => tenant.as('').call('GET', 'sys/login-failures'));
  expect(await tenant.status('GET', 'sys/login-failures')).toBe(200);
  await flood(() => tenant.call('GET', 'sys/login-failures'));
});

it('serves logins from other addresses during a flood of failed logins in a child namespace', async () => {
  const tenant = await createTenant();
  const child = await tenant.createTenant('dev');
  await child.write('sys/auth/userpass', { type: 'userpass' });
  await child.logIn('ann');
  await setQuota(tenant, { max_requests_per_second: 1 });
  const logIn = (user: string, localAddress: string) =>
    node.call('POST', `${child.namespace}auth/userpass/login/${user}`, {
      token: '',
      body: { password: 'correct horse' },
      localAddress,
    });
  await flood(() => logIn('nobody', '127.0.0.2'));
  expect((await logIn('ann', '127.0.0.3')).status).toBe(200);
});

it('bounds the unauthenticated requests of all addresses together', async () => {
  const tenant = await createTenant();
  await setQuota(tenant, { max_requests_per_second: 1 });
  const path = `${tenant.namespace}kv/secret`;
  await flood((index) => node.call('GET', path, { token: '', localAddress: `127.0.1.${index + 1}` }));
  expect(await tenant.status('GET', 'kv/secret')).toBe(200);
});

it("lets an ancestor revoke the token of a client that uses up the tenant's rate", async () => {
  const tenant = await createTenant();
  await setQuota(tenant, { max_requests_per_second: 1 });
  await flood(() => tenant.call('GET', 'kv/secret'));
  expect((await root.call('POST', 'auth/token/revoke', { token: tenant.token })).status).toBe(204);
});
