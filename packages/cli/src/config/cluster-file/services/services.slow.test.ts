import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { formatValue } from '../../../program/output.ts';
import { type ClusterFileHarness, openClusterFileHarness } from '../cluster-file.fixture.ts';

const example = `mounts:
  secret: { type: kv-v2 }
  spiffe: { type: spiffe }
auth:
  approle: { type: approle }
  spiffe: { type: spiffe }
objects:
  spiffe/config: { trust_domain: example.org }
  auth/spiffe/config: { trust_domain: example.org, profile: local, mount: spiffe, audience: lockstep }
policies:
  shop: |
    path "secret/data/shop/*"  { capabilities = ["create", "read", "update"] }
    path "sys/services/shop-*" { capabilities = ["create", "read", "update", "delete"] }
identity:
  groups/shop: { policies: [shop] }
secrets:
  secret/shop/orders: { key: { generate: 32 } }
services:
  shop-orders:
    owner: shop
    runs_on: { hosts: web }
    env: { API: secret/shop/orders }
`;
const orders = parse(example).services['shop-orders'];
const policyPath = 'sys/policies/acl/service/shop-orders';
const unchanged = { code: 0, out: 'Nothing differs.\n', err: '' };

let harness: ClusterFileHarness;
let namespaceCount = 0;

beforeAll(async () => {
  harness = await openClusterFileHarness();
});
afterAll(() => harness?.close());

/** Creates a namespace, applies `file` in it, and returns functions that act there. */
async function openNamespace(file?: object | string) {
  const name = `test-${++namespaceCount}`;
  await harness.write(`sys/namespaces/${name}`);
  const lockstep: ClusterFileHarness['lockstep'] = (line, ...rest) =>
    harness.lockstep(`${line} -namespace=${name}`, ...rest);
  const succeed: ClusterFileHarness['lockstep'] = async (...all) => {
    const result = await lockstep(...all);
    expect(result.code, result.out + result.err).toBe(0);
    return result;
  };
  const write: ClusterFileHarness['write'] = (path, body) => harness.write(`${name}/${path}`, body);
  const exists = async (path: string, token?: string) =>
    (await harness.node.call('GET', `${name}/${path}`, { token })).status === 200;
  /** Returns the token of a member of `shop`, who has no other policy. */
  const logInMember = async () => {
    await write('sys/auth/userpass', { type: 'userpass' });
    await write('auth/userpass/users/mia', { password: 'password' });
    const { client_token: token, entity_id: id } = await write('auth/userpass/login/mia', { password: 'password' });
    await write('identity/group/name/shop', { member_entity_ids: [id ?? ''] });
    await write('sys/service-owners/shop', { runs_on: [{ hosts: '*' }] });
    return formatValue(token);
  };
  if (file !== undefined) await succeed('apply', file);
  return { lockstep, succeed, write, exists, logInMember };
}

/** The example, with a CA and a service that has a certificate. */
function withCertificate(role: object = {}, commonName = 'shop.example.com') {
  const file = parse(example);
  file.mounts.pki = { type: 'pki' };
  file.pki = { pki: { common_name: 'Root', key_type: 'ec' } };
  file.objects['pki/roles/web'] = { allowed_domains: ['example.com'], allow_subdomains: true, key_type: 'ec', ...role };
  file.policies.shop += 'path "pki/issue/web" { capabilities = ["update"] }\n';
  const certificate = { from: 'pki/issue/web', common_name: commonName, format: 'pem' };
  file.services['shop-web'] = { owner: 'shop', runs_on: { hosts: 'web' }, files: { 'tls.pem': certificate } };
  return file;
}

test('an owner record is applied between its group and its services, and is exported', async () => {
  const file = parse(example);
  const path = 'sys/service-owners/shop';
  const record = { runs_on: [{ hosts: 'web' }, { github: { branch: 'main', repository: 'acme/shop' } }] };
  file.objects[path] = record;
  const { lockstep, succeed } = await openNamespace(file);
  expect(await lockstep('plan', file)).toMatchObject(unchanged);
  expect(parse((await succeed('export')).out).objects[path]).toEqual(record);
  const unsupported = await lockstep('apply', { objects: { [path]: { ...record, policy: ['shop'] } } });
  expect(unsupported).toMatchObject({ code: 1, err: expect.stringContaining('policy') });
  file.services['shop-orders'].runs_on = { hosts: 'db' };
  const refused = await lockstep('apply', file);
  expect(refused.out + refused.err).toContain('is not among the places');
  record.runs_on.push({ hosts: 'db' });
  await succeed('apply', file);
  const closed = { objects: { [path]: { runs_on: [] } } };
  expect((await lockstep('plan', closed)).out).toContain(
    `fails: service "shop-orders" runs outside the places of ${path}`,
  );
  await succeed('apply --yes', closed);
  expect(parse((await succeed('export')).out).objects[path]).toEqual({ runs_on: [] });
});

test("one file can declare an owner record's policies and a service that needs them", async () => {
  const file = parse(example);
  const path = 'sys/service-owners/shop';
  file.objects[path] = {
    runs_on: [{ hosts: 'web' }],
    policies: ['production'],
    token_bound_cidrs: ['127.0.0.0/8'],
    token_max_ttl: '10m',
  };
  file.policies.production = 'path "secret/data/prod/*" { capabilities = ["read"] }';
  file.services = { 'shop-orders': { owner: 'shop', runs_on: { hosts: 'web' }, env: { A: 'secret/prod/a' } } };
  const { lockstep, succeed } = await openNamespace(file);
  expect(await lockstep('plan', file)).toMatchObject(unchanged);
  expect(parse((await succeed('export')).out).objects[path]).toEqual({ ...file.objects[path], token_max_ttl: 600 });
});

describe('plan and apply', () => {
  test('shows the derived objects on an empty cluster, applies once, and then changes nothing', async () => {
    const planned = await harness.lockstep('plan -format=json', example);
    const { out } = await harness.lockstep('plan --verbose', example);
    expect(out).toContain(`    derives ${policyPath}\n`);
    expect(out).toContain('      path "secret/data/shop/orders" {\n');
    expect(out).toContain('    derives auth/spiffe/role/service-shop-orders\n');
    expect(out).toContain('auth/approle/role/hosts-web');
    expect(await harness.lockstep('apply', example)).toMatchObject({ code: 0 });
    const { policy } = await harness.node.data('GET', policyPath);
    expect(JSON.parse(planned.out).at(-1).derived[0]).toEqual({ path: policyPath, data: { policy } });
    expect(await harness.lockstep('apply', example)).toEqual(unchanged);
    expect(await harness.lockstep('drift --prune', example)).toEqual(unchanged);
  });

  test('shows only the changed fields of a service, and its policy if a value is hidden', async () => {
    const { succeed } = await openNamespace(example);
    const addVariable = (name: string) => ({
      services: { 'shop-orders': { ...orders, env: { ...orders.env, [name]: 'secret/shop/pay' } } },
    });
    expect((await succeed('plan', addVariable('PAY'))).out).toMatch(
      /^~ sys\/services\/shop-orders\n {4}env.PAY: n\/a → secret\/shop\/pay\n--verbose .*\n\nImpact: .*\n\nPlan: .*\n$/,
    );
    expect((await succeed('plan', addVariable('pay_key'))).out).toContain('path "secret/data/shop/pay"');
  });

  test('warns about a secret or field that an applied service lacks', async () => {
    const { succeed } = await openNamespace();
    expect((await succeed('apply', example)).err).not.toContain('Warning');
    const env = { API: 'secret/shop/order', TOKEN: 'secret/shop/orders#token' };
    const { err } = await succeed('apply', { services: { 'shop-orders': { ...orders, env } } });
    expect(err).toMatch(/Warning: service "shop-orders" cannot get secret\/shop\/order: .*kv put/);
    expect(err).toMatch(/Warning: service "shop-orders" cannot get secret\/shop\/orders: .*token/);
  });

  test('keeps the SVID of a service with an empty list of peers, and warns when a service loses its SVID', async () => {
    const { succeed } = await openNamespace(example);
    const apply = (more: object) => succeed('apply', { services: { 'shop-orders': { ...orders, ...more } } });
    await apply({ peers: ['shop-orders'] });
    expect((await apply({ peers: [] })).err).not.toContain('no longer receives');
    expect(await apply({ peers: [] })).toEqual(unchanged);
    expect((await apply({})).err).toContain('sys/services/shop-orders: the service no longer receives its svid');
  });

  test('predicts what the server derives for pods and CI jobs, and for a PKI mount without a CA', async () => {
    const { lockstep, succeed } = await openNamespace();
    const { pki: _, ...file } = withCertificate();
    const repository = { repository: 'acme/shop', branch: 'main' };
    file.auth = { ...file.auth, kubernetes: { type: 'kubernetes' }, ci: { type: 'jwt' } };
    file.services['shop-pod'] = { ...orders, runs_on: { kubernetes: 'shop/orders' }, peers: ['shop-web'] };
    file.services['shop-job'] = { ...orders, runs_on: { github: repository, mount: 'ci' } };
    const listDerived = ({ out }: { out: string }) =>
      JSON.parse(out)
        .flatMap(({ derived = [] }) => derived)
        .filter(({ path }: { path: string }) => !path.startsWith('pki/'));
    const predicted = listDerived(await succeed('apply -format=json', file));
    expect(await lockstep('drift --prune', file)).toEqual(unchanged);
    for (const name of Object.keys(file.services)) await succeed(`delete sys/services/${name}`);
    expect(predicted).toHaveLength(10);
    expect(listDerived(await succeed('plan -format=json', file))).toEqual(predicted);
  });

  test('creates a child namespace with its services', async () => {
    const { succeed, exists } = await openNamespace();
    const file = { namespaces: { staging: withCertificate() } };
    expect((await succeed('apply --verbose', file)).out).toContain('derives pki/roles/service-shop-web');
    expect(await exists('staging/pki/roles/service-shop-web')).toBe(true);
    expect(await succeed('apply', file)).toEqual(unchanged);
  });

  test.each([
    ['env: { PORT: 8080 }', ':23: service "shop-orders": env.PORT must name one secret'],
    ['env: { API: secret/shop/* }', ':23: service "shop-orders": env.API must name one secret'],
    ['env: { API: secret/bank/key }', /:23: .*"shop-orders": env.API needs "read" on "secret\/data\/bank\/key"/],
    ['env: { API: vault/shop/key }', /:23: .*"shop-orders": env.API .* no secrets engine is mounted/],
    ['policies: [root]', /:2[23]: service "shop-orders": .*policies/],
  ])('names the line and the rule of %s, and creates not even a mount', async (line, expected) => {
    const { lockstep, exists } = await openNamespace();
    const file = example.replace('env: { API: secret/shop/orders }', line.replace(': {', ':\n      {'));
    expect(await lockstep('apply', file)).toMatchObject({ code: 1, err: expect.stringMatching(expected) });
    expect(await exists('sys/mounts/secret')).toBe(false);
  });

  test('refuses a missing owner or auth method before the first write', async () => {
    const { lockstep, exists } = await openNamespace();
    const err = async (from: string, to: string) => (await lockstep('apply', example.replace(from, to))).err;
    expect(await err('owner: shop', 'owner: shpo')).toMatch(/:20: .*owner is the group "shpo", which does not exist/);
    expect(await err('{ hosts: web }', '{ kubernetes: a/b }')).toMatch(/:21: .*runs_on needs an auth method/);
    expect(await err('  approle: { type: approle }\n', '')).toMatch(/:20: .*needs an auth method of type approle/);
    expect(await exists('sys/mounts/secret')).toBe(false);
  });

  test('accepts a need that the owner has through a parent group', async () => {
    const file = parse(example);
    file.identity = { 'groups/shop': {}, 'groups/all': { policies: ['shop'], member_groups: ['shop'] } };
    const { succeed } = await openNamespace(file);
    file.policies.other = 'path "a" { capabilities = ["read"] }';
    file.services['shop-cart'] = orders;
    expect(await succeed('apply', file)).toMatchObject({
      out: expect.stringContaining('+ sys/services/shop-cart'),
      err: expect.stringContaining('Applied: 2 created'),
    });
  });

  test('writes no service if the server refuses one after the other steps', async () => {
    const { lockstep, exists } = await openNamespace();
    const { code, err } = await lockstep('apply', withCertificate({}, 'shop.example.net'));
    expect({ code, err }).toEqual({ code: 1, err: expect.stringMatching(/"shop-web": files.tls.pem .*example.net/) });
    expect(err).toContain('no service of this namespace was changed');
    expect(await exists('sys/services/shop-orders')).toBe(false);
  });

  test('refuses more services than a host group can have, and prints one line for most', async () => {
    const { lockstep, exists } = await openNamespace(example);
    const services = Object.fromEntries(Array.from({ length: 256 }, (_, at) => [`shop-${at}`, orders]));
    const { code, out, err } = await lockstep('apply', { ...parse(example), policies: { new: '# empty' }, services });
    expect(code).toBe(1);
    expect(err).toContain('service "shop-255": there can be at most 256 services in the host group "web"');
    expect(out.split('\n').length).toBeLessThan(600);
    expect(await exists('sys/services/shop-0')).toBe(false);
  });

  test('refuses to declare a derived object, but not one with a similar name', async () => {
    const { lockstep, succeed } = await openNamespace(example);
    const text = '# empty';
    const inFile = await harness.lockstep('config validate', { ...parse(example), policies: { 'Hosts-Web': text } });
    expect(inFile).toMatchObject({ code: 1, err: expect.stringContaining('derived from the service "shop-orders"') });
    const stored = await lockstep('apply', { policies: { 'service/shop-orders': text } });
    expect(stored).toMatchObject({ code: 1, err: expect.stringContaining('derived from the service "shop-orders"') });
    const setting = await lockstep('apply', { objects: { 'auth/approle/role/hosts-web/period': { period: 1 } } });
    expect(setting.err).toContain('derived from the host group "web"');
    await succeed('apply', { policies: { 'service/other': text, 'hosts-other': text } });
  });

  test('validates the example without a cluster', async () => {
    expect(await harness.lockstep('config validate', example)).toMatchObject({ code: 0, err: '' });
    const misspelled = await harness.lockstep('config validate', example.replace('{ hosts:', '{ host:'));
    expect(misspelled).toMatchObject({ code: 1, err: expect.stringContaining(':21: service "shop-orders": runs_on') });
  });
});

test('the schema describes services, also in a child namespace', async () => {
  const { properties, definitions } = JSON.parse((await harness.lockstep('schema')).out);
  const keys = Object.keys(properties.services.additionalProperties.properties);
  expect(keys).toEqual([
    'owner',
    'runs_on',
    'env_from',
    'env',
    'require',
    'allow',
    'rollout',
    'files',
    'peers',
    'identity',
    'environments',
  ]);
  expect(definitions.namespace.properties.services).toEqual(properties.services);
});

describe('a team member', () => {
  const cart = { ...orders, env: { API: 'secret/shop/cart' } };
  const secrets = { 'secret/shop/cart': { key: { generate: 32 } } };

  test('plans, applies, changes and prunes her services', async () => {
    const { succeed, exists, logInMember } = await openNamespace(example);
    const token = await logInMember();
    const file = { secrets, services: { 'shop-cart': cart, 'shop-orders': orders } };
    expect((await succeed('plan --verbose', file, token)).out).toContain('path "secret/data/shop/cart"');
    await succeed('apply', file, token);
    expect(await succeed('drift --prune', file, token)).toEqual(unchanged);
    const { out } = await succeed('apply --prune --yes', { services: { 'shop-cart': orders } }, token);
    expect(out).toContain('env.API: secret/shop/cart → secret/shop/orders');
    expect(await exists('sys/services/shop-orders')).toBe(false);
  });

  test.each([
    ['shop-bank', { ...orders, env: { API: 'secret/bank/key' } }, 'env.API needs "read" on "secret/data/bank/key"'],
    ['shop-bank', { ...orders, owner: 'bank' }, 'you are not a member'],
    ['shop-orders', { ...orders, owner: 'bank' }, 'changing it needs sudo'],
    ['bank', orders, 'do not allow this request on sys/services/bank'],
  ])('changes nothing if %s is refused', async (name, definition, reason) => {
    const { lockstep, exists, logInMember } = await openNamespace(example);
    const file = { secrets, services: { 'shop-cart': cart, [name]: definition } };
    expect((await lockstep('apply', file, await logInMember())).err).toContain(reason);
    expect([await exists('secret/data/shop/cart'), await exists('sys/services/shop-cart')]).toEqual([false, false]);
  });

  test('can plan, but not apply, with a token that only reads', async () => {
    const { lockstep, succeed, write } = await openNamespace(example);
    await write('sys/policies/acl/reader', { policy: 'path "*" { capabilities = ["read"] }' });
    const token = formatValue((await write('auth/token/create', { policies: ['reader'] }))['client_token']);
    const file = { services: { 'shop-cart': cart } };
    expect((await succeed('plan --verbose', file, token)).out).toContain('path "secret/data/shop/cart"');
    expect((await lockstep('apply', file, token)).err).toContain('needs create and update on sys/services/shop-cart');
  });
});

describe('drift', () => {
  test('reports the derived objects that were lost with their mount, and apply creates them', async () => {
    const { lockstep, succeed, write } = await openNamespace(example);
    expect(await lockstep(`delete ${policyPath}`)).toMatchObject({
      code: 2,
      err: expect.stringContaining('is derived from the service "shop-orders"'),
    });
    await succeed('auth disable approle');
    await write('sys/auth/approle', { type: 'approle' });
    const { code, out } = await lockstep('drift', example);
    expect(code).toBe(2);
    expect(out).toContain('    auth/approle/role/hosts-web: it is missing');
    await succeed('apply', example);
    expect(await lockstep('drift', example)).toEqual(unchanged);
  });

  test('reports an owner that has lost a need, which does not stop apply', async () => {
    const { lockstep, succeed, write } = await openNamespace(example);
    await write('identity/group/name/shop', { policies: [] });
    const file = { services: { 'shop-orders': orders } };
    expect(await lockstep('drift', file)).toMatchObject({ code: 2, out: expect.stringContaining('does not have') });
    expect((await succeed('apply', file)).err).toBe('');
  });

  test('updates the copy of a PKI role together with the role, and reports a name that it no longer allows', async () => {
    const { lockstep, succeed, write } = await openNamespace(withCertificate());
    const file = withCertificate({ max_ttl: '1h' });
    await succeed('apply', file);
    expect((await succeed('read -field=max_ttl pki/roles/service-shop-web')).out).toMatch(/^(3600|1h)/);
    expect(await lockstep('drift', file)).toEqual(unchanged);
    await write('pki/roles/web', { allowed_domains: ['example.net'], key_type: 'ec' });
    const team = { services: file.services };
    expect(await lockstep('drift', team)).toMatchObject({ code: 2, out: expect.stringContaining('shop.example.com') });
    expect(await succeed('apply', team)).toMatchObject({ out: expect.stringContaining('1 warning'), err: '' });
  });

  test('shows the values that a service would copy from a PKI role that changed outside the file', async () => {
    const file = withCertificate();
    const { succeed } = await openNamespace(file);
    await succeed('patch pki/roles/web organization=system:masters');
    expect((await succeed('plan', { services: file.services })).out).toContain('system:masters');
  });
});

describe('export and --prune', () => {
  test('export has the services, and neither derived objects nor hosts', async () => {
    const file = withCertificate();
    const { succeed, write } = await openNamespace(file);
    await write('sys/hosts/groups/db/invite', { name: 'db-1' });
    await write('identity/entity/name/host-db-1', { policies: ['shop'] });
    await write('auth/approle/role/service-account', { token_policies: ['shop'] });
    const { out } = await succeed('export');
    expect(parse(out).services).toEqual(file.services);
    expect(out.match(/\S*(service[-/]|hosts?-)\S*/g)).toEqual(['auth/approle/role/service-account:']);
    expect(await succeed('apply', out)).toEqual(unchanged);
    await openNamespace(out);
  });

  test('deletes undeclared services and look-alikes, and keeps what services and hosts need', async () => {
    const { lockstep, write, exists } = await openNamespace(withCertificate());
    await write('sys/hosts/groups/db/invite', { name: 'db-1' });
    await write('sys/policies/acl/hosts-fake', { policy: '# empty' });
    const file = { ...withCertificate(), identity: { 'groups/other': {} }, services: { 'shop-orders': orders } };
    file.auth = { userpass: { type: 'userpass' } };
    const applied = await lockstep('apply --prune --yes -format=json', file);
    expect(applied).toMatchObject({ code: 2, err: expect.stringContaining('such as identity/group/name/shop') });
    const rows = JSON.parse(applied.out);
    expect(rows.slice(2).map(({ change, path }: { change: string; path: string }) => `${change} ${path}`)).toEqual([
      'keep identity/group/name/shop',
      'delete sys/services/shop-web',
      'delete sys/policies/acl/hosts-fake',
    ]);
    expect([await exists('auth/approle/role/hosts-db'), await exists('pki/roles/service-shop-web')]).toEqual([
      true,
      false,
    ]);
    const { out } = await lockstep('drift --prune', { ...file, services: {} });
    expect(out).toContain(
      '? sys/auth/approle\n    undeclared; kept because services, hosts or declared entities log in',
    );
    expect(out).toContain('? sys/services/shop-orders\n    undeclared, and can grant policies');
  });
});

describe('access reports', () => {
  test('apply asks before a caller loses a need, its place or its service', async () => {
    const { lockstep, succeed, write, exists } = await openNamespace(example);
    const { client_token: token } = await write('auth/token/create', { policies: ['service/shop-orders'] });
    expect(await exists('secret/data/shop/orders', formatValue(token))).toBe(true);
    for (const services of [
      { 'shop-orders': { ...orders, env: {} } },
      { 'shop-orders': { ...orders, runs_on: { hosts: 'db' } } },
      { 'shop-cart': orders },
    ]) {
      const { code, out } = await lockstep('apply --prune', { services });
      expect({ code, out }).toEqual({ code: 1, out: expect.stringContaining('Impact: 1 caller would be denied') });
    }
    const wider = { ...orders, env: { ...orders.env, NEW: 'secret/shop/new' } };
    expect((await succeed('apply', { services: { 'shop-orders': wider } })).out).toContain('Impact: no recorded use');
  });

  test('names an unused service instead of its objects, and refuses to tighten its policy', async () => {
    const { succeed, lockstep } = await openNamespace(example);
    const { out, err } = await succeed('access unused');
    expect(out.match(/^\s*\S*(service[-/]|hosts-)\S*/gm)).toBeNull();
    expect((out + err).match(/shop-orders has no recorded use/g)).toHaveLength(1);
    expect(await lockstep('access tighten service/shop-orders')).toMatchObject({
      code: 2,
      err: expect.stringContaining('derived from the service'),
    });
  });
});
