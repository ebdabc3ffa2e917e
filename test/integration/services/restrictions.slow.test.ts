// A team's write never lifts what an administrator has put on a derived object.
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { Session } from '../namespaces/tenants.fixture.ts';
import { readCheck } from './diagnosis.fixture.ts';
import { createShopTenant, job, jobClaims, logInAsJob, manageServices, rule } from './team.fixture.ts';

let node: TestNode;
let tenants = 0;

beforeAll(async () => {
  node = await startTestNode();
});
afterAll(() => node.close());

const path = 'sys/services/shop-orders';
const inJob = { owner: 'shop', runs_on: job };
const onHosts = { owner: 'shop', runs_on: { hosts: 'web' } };
const createShop = () => createShopTenant(new Session(node, node.rootToken), `tenant-${++tenants}`);
const loginRole = 'auth/jwt/role/service-shop-orders';
const policyPath = 'sys/policies/acl/service/shop-orders';
const files = { tls: { from: 'pki/issue/web', common_name: 'a.example.com', format: 'pem' } };
const tokenLimits = { token_bound_cidrs: ['127.0.0.0/8'], token_ttl: 60, token_max_ttl: 600, token_num_uses: 9 };

test.each([
  [loginRole, inJob, { ...tokenLimits, bound_subject: 'job', bound_claims: { ...jobClaims, environment: 'prod' } }],
  ['spiffe/role/service-shop-orders', inJob, { ttl: 120, jwt_ttl: 60, use_jti_claim: true }],
  ['pki/roles/service-shop-orders', inJob, { ttl: 60, max_ttl: 600, client_flag: false }],
  ['spiffe/role/hosts-web', onHosts, { ttl: 120 }],
  ['auth/approle/role/hosts-web', onHosts, { secret_id_bound_cidrs: ['127.0.0.0/8'], token_period: 60 }],
])('%s keeps its restrictions through a write, a change and a deletion', async (object, bare, restrictions) => {
  const { admin, team } = await createShop();
  await team.write(path, { ...bare, files });
  await admin.send(object.startsWith('pki/') ? 'PATCH' : 'POST', object, restrictions);
  for (const change of [() => undefined, () => team.write(path, bare), () => team.send('DELETE', path)]) {
    await change();
    await team.write(path, { ...bare, files });
    expect(await admin.read('data', object)).toMatchObject(restrictions);
  }
  expect((await readCheck(team)).steps.filter(({ kind }) => kind === 'derived')).toMatchObject([{ result: 'ok' }]);
  await admin.send('DELETE', path);
  await team.write(path, { ...bare, files });
  expect(await admin.read('data', object)).not.toMatchObject(restrictions);
});

test('the restrictions of a login role move with the service, or prevent the move', async () => {
  const { admin, team } = await createShop();
  await team.write(path, inJob);
  await admin.write(loginRole, tokenLimits);
  for (const [mount, place] of Object.entries({
    kubernetes: { kubernetes: 'a/b' },
    spiffe: { hosts: 'web' },
    jwt: job,
  })) {
    await team.write(path, { owner: 'shop', runs_on: place });
    expect(await admin.read('data', `auth/${mount}/role/service-shop-orders`)).toMatchObject(tokenLimits);
  }
  await admin.write(loginRole, { bound_claims: { ...jobClaims, environment: 'prod' } });
  await team.write(path, { owner: 'shop', runs_on: { github: { repository: 'acme/shop', branch: 'next' } } });
  expect(await admin.read('data.bound_claims', loginRole)).toEqual({
    ...jobClaims,
    ref: 'refs/heads/next',
    environment: 'prod',
  });
  expect((await team.call('POST', path, onHosts)).text).toContain('an administrator has edited in bound_claims');
  await admin.write(path, onHosts);
  expect(await admin.read('data', 'auth/spiffe/role/service-shop-orders')).toMatchObject(tokenLimits);
});

test.each([policyPath, 'sys/policies/acl/hosts-web'])('%s keeps an appended deny rule', async (object) => {
  const { admin, team } = await createShop();
  const denial = rule('flat/shop/a', 'deny');
  await team.write(path, onHosts);
  await admin.write(object, { policy: String(await admin.read('data.policy', object)) + denial });
  await team.write(path, { ...onHosts, env: { A: 'flat/shop/a', B: 'flat/shop/b' } });
  for (const text of [denial, 'flat/shop/b']) expect(await admin.read('data.policy', object)).toContain(text);
});

test('only sudo undoes another edit, or takes it to another place', async () => {
  const { admin, team } = await createShop();
  const policy = rule('flat/other', 'read');
  await team.write(path, onHosts);
  await admin.write(policyPath, { policy });
  await team.write(path, onHosts);
  expect(await admin.read('data.policy', policyPath)).toBe(policy);
  for (const change of [{ env: { A: 'flat/shop/a' } }, { runs_on: { hosts: 'other' } }])
    expect((await team.call('POST', path, { ...onHosts, ...change })).text).toContain('has edited in policy');
  await team.send('DELETE', path);
  expect((await team.call('POST', path, onHosts)).text).toContain('has edited in policy');
  await admin.write(path, onHosts);
  await team.write(path, inJob);
});

test("a service leaves a group's edited SPIFFE role, and cannot return to it", async () => {
  const { admin, team } = await createShop();
  for (const name of ['orders', 'cart', 'web']) await team.write(`sys/services/shop-${name}`, onHosts);
  await admin.write('spiffe/role/hosts-web', { allowed_workloads: ['shop-cart', 'shop-web'] });
  await team.send('DELETE', path);
  await team.call('POST', path, onHosts);
  await team.send('DELETE', 'sys/services/shop-web');
  expect(await admin.read('data.allowed_workloads', 'spiffe/role/hosts-web')).toEqual(['shop-cart']);
  await team.send('DELETE', 'sys/services/shop-cart');
  expect((await admin.call('GET', 'spiffe/role/hosts-web')).text).not.toContain('shop-');
});

test.each([
  [loginRole, inJob],
  [policyPath, inJob],
  ['sys/policies/acl/hosts-web', onHosts],
  ['spiffe/role/hosts-web', onHosts],
])('only sudo creates %s again after an administrator has deleted it', async (object, definition) => {
  const { admin, team } = await createShop();
  for (const one of [path, 'sys/services/shop-cart']) await team.write(one, definition);
  await admin.send('DELETE', object);
  await team.write(path, definition);
  expect(await admin.status('GET', object)).toBe(404);
  for (const one of [path, 'sys/services/shop-cart']) await team.send('DELETE', one);
  expect((await team.call('POST', path, definition)).text).toContain('an administrator has deleted');
  await admin.write(path, definition);
  expect(await admin.status('GET', object)).toBe(200);
});

test('a new need does not override an appended deny rule with a wildcard', async () => {
  const { admin, team } = await createShop();
  await team.write(path, inJob);
  const policy = String(await admin.read('data.policy', policyPath)) + rule('flat/shop/private/*', 'deny');
  await admin.write(policyPath, { policy });
  await team.write(path, { ...inJob, env: { A: 'flat/shop/a' } });
  for (const change of [() => undefined, () => team.send('DELETE', path)]) {
    await change();
    const { text } = await team.call('POST', path, { ...inJob, env: { A: 'flat/shop/private/a' } });
    expect(text).toContain('an administrator has denied');
  }
});

test.each([
  [policyPath, 'flat/shop/{{identity.entity.metadata.hidden}}/*'],
  [policyPath, 'flat/shop/Private/*'],
  ['sys/policies/acl/hosts-web', 'flat/shop/private/*'],
])('a new need does not override the rule of %s that denies %s', async (object, pattern) => {
  const { admin, team } = await createShop();
  for (const one of [path, 'sys/services/shop-cart']) await team.write(one, onHosts);
  await admin.write(object, { policy: String(await admin.read('data.policy', object)) + rule(pattern, 'deny') });
  const { text } = await team.call('POST', path, { ...onHosts, env: { A: 'flat/shop/private/a' } });
  expect(text).toContain('an administrator has denied');
  await team.write(path, { ...onHosts, files });
  await team.send('DELETE', path);
});

test.each(['login role', 'group'])("a new need does not override a deny rule of the service's %s", async (holder) => {
  const { admin, team } = await createShop();
  await team.write(path, inJob);
  const id = await (await logInAsJob(admin, 'shop-orders')).read('data.entity_id', 'auth/token/lookup-self');
  await admin.write('sys/policies/acl/limit', { policy: rule('flat/shop/private/*', 'deny') });
  await (holder === 'group'
    ? admin.write('identity/group/name/jobs', { policies: ['limit'], member_entity_ids: [id] })
    : admin.write(loginRole, { token_policies: ['service/shop-orders', 'limit'] }));
  const env = { A: 'flat/shop/private/a' };
  expect((await team.call('POST', path, { ...inJob, env })).text).toContain('an administrator has denied');
  await admin.write(path, { ...inJob, env });
  await team.write(path, { ...inJob, env: { ...env, B: 'flat/shop/b' } });
});

test('a PKI role keeps its restrictions while the service names a stricter role', async () => {
  const { admin, team } = await createShop();
  const [object, restrictions] = ['pki/roles/service-shop-orders', { ttl: 600, max_ttl: 900, client_flag: false }];
  await admin.write('pki/roles/strict', { allow_any_name: true, key_type: 'ec', ...restrictions, ttl: 60 });
  await admin.write('sys/policies/acl/shop', { policy: manageServices + rule('pki/issue/*', 'update') });
  const use = (role: string) =>
    team.write(path, { ...inJob, files: { tls: { ...files.tls, from: `pki/issue/${role}` } } });
  await use('web');
  await admin.send('PATCH', object, restrictions);
  for (const change of [() => use('strict'), () => team.write(path, inJob), () => team.send('DELETE', path)]) {
    await use('strict');
    await change();
    await use('web');
    expect(await admin.read('data', object)).toMatchObject(restrictions);
  }
  await admin.send('PATCH', object, { client_flag: true });
  await use('web');
  expect(await admin.read('data.client_flag', object)).toBe(true);
  await use('strict');
  await admin.send('DELETE', path);
  await use('web');
  expect(await admin.read('data.ttl', object)).toBe(3600);
});

test.each(['POST', 'DELETE'])("a move to hosts does not evade a %s of the service's SPIFFE role", async (method) => {
  const { admin, team } = await createShop();
  await team.write(path, inJob);
  await admin.send(method, 'spiffe/role/service-shop-orders', method === 'POST' ? { ttl: 120 } : undefined);
  for (const change of [() => undefined, () => team.send('DELETE', path)]) {
    await change();
    expect((await team.call('POST', path, onHosts)).text).toContain('an administrator has');
  }
  await admin.write(path, onHosts);
  await team.write(path, { ...onHosts, files });
});

test.each([policyPath, 'spiffe/role/hosts-web'])('a write warns that it does not repair %s', async (object) => {
  const { admin, team } = await createShop();
  await team.write(path, onHosts);
  await admin.send('DELETE', object);
  for (const isDryRun of [true, false])
    expect(await team.write(path, { ...onHosts, dry_run: isDryRun })).toMatchObject({
      warnings: [expect.stringContaining(object)],
    });
});
