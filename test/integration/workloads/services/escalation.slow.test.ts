// A team cannot use a service to gain access. Every answer here comes from a real request.
import { X509Certificate } from 'node:crypto';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { getAt } from '../../../support/get-at.ts';
import { createKvTenant, grantPolicy, logInNewUser } from '../../../support/tenants.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { readCheck } from './diagnosis.fixture.ts';
import { createTeam, job, logInAsJob, manageServices, prepareNamespace, rule } from './team.fixture.ts';

let node: TestNode;
let root: TestClient;
let team: TestClient;

const secrets = [
  'secret/shop/a',
  'secret/shop/A',
  'secret/shop/b',
  'secret/member-of-shop/a',
  'flat/shop',
  'flat/shop/a',
];
const toApiPath = (path: string): string => path.replace('secret/', 'secret/data/');
const path = 'sys/services/shop-orders';
const orders = { owner: 'shop', runs_on: job, env: { A: 'secret/shop/a' } };
const readsShop = rule('secret/data/shop/*', 'read');
const setPolicy = (name: string, policy: string): Promise<unknown> =>
  root.send('POST', `sys/policies/acl/${name}`, { policy: `${policy}\n# end` });

beforeAll(async () => {
  node = await startTestNode();
  root = node.client;
  await prepareNamespace(root);
  team = await createTeam(root, 'shop', manageServices);
  const memberIds = [await root.read('identity/group/name/shop', 'data.id')];
  await root.write('identity/group/name/parent', { policies: ['parent'], member_group_ids: memberIds });
  await root.write(`identity/entity/id/${String(await team.read('auth/token/lookup-self', 'data.entity_id'))}`, {
    name: 'member-of-shop',
    policies: ['own'],
  });
  for (const secret of secrets) await root.write(toApiPath(secret), { data: { key: 'value' } });
});
afterAll(() => node.close());

test.each([
  ['only the caller has it', { own: readsShop }, 'which the owner \\"shop\\" does not have'],
  [
    'the caller is denied it',
    { shop: readsShop, own: rule('secret/data/shop/a', 'deny') },
    'which your token does not have',
  ],
  ['a parent group denies it', { shop: readsShop, parent: rule('secret/data/shop/A', 'deny') }, 'does not have'],
  [
    'the rule needs wrapping',
    { shop: rule('secret/data/shop/*', 'read', 'min_wrapping_ttl = "1s"') },
    'only with constraints',
  ],
  [
    'a member may be denied it',
    { shop: readsShop + rule('secret/data/shop/{{identity.entity.name}}', 'deny') },
    'does not have',
  ],
  ['a parent group has it', { parent: readsShop }, '"version"'],
  [
    "a template of the group's name has it",
    { shop: rule('secret/data/{{identity.groups.names.shop.name}}/*', 'read') },
    '"version"',
  ],
])('decides on a secret if %s', async (_, policies: { own?: string; shop?: string; parent?: string }, expected) => {
  await setPolicy('shop', manageServices + (policies.shop ?? ''));
  await setPolicy('parent', policies.parent ?? '');
  await setPolicy('own', policies.own ?? '');
  const { text } = await team.call('POST', path, { body: orders });
  expect(text).toContain(expected);
  await root.send('DELETE', path);
});

test('only a member of its owner, or a token with sudo, changes a service', async () => {
  await setPolicy('shop', manageServices + readsShop);
  const other = await createTeam(root, 'other', manageServices + readsShop);
  const refusal = { status: 403, text: expect.stringContaining('you are not a member') };
  await team.write(path, orders);
  expect(await other.call('POST', path, { body: { ...orders, owner: 'other' } })).toMatchObject(refusal);
  expect(await other.call('DELETE', path)).toMatchObject(refusal);
  expect(await other.call('POST', 'sys/services/shop-new', { body: orders })).toMatchObject(refusal);
  await expect(team.write(path, { ...orders, owner: 'other' })).rejects.toThrow('changing it needs sudo');
  const sudo = await grantPolicy(root, 'sudo', rule('sys/services/*', 'create update delete sudo'));
  expect((await sudo.call('POST', path, { body: { ...orders, owner: 'other' } })).text).toContain(
    'your token does not have',
  );
  expect((await root.call('POST', path, { body: { ...orders, owner: 'none' } })).text).toContain(
    'which does not exist',
  );
  expect((await root.call('POST', path, { body: { ...orders, env: { A: 'flat/shop' } } })).text).toContain(
    'does not have',
  );
  await sudo.send('DELETE', path);
});

test("an ancestor's group is not the owner of the same name, and its constraints count", async () => {
  const admin = await createKvTenant(root, 'tenant');
  await prepareNamespace(admin);
  await createTeam(admin, 'shop', manageServices + rule('secret/data/shop/*', 'list'));
  await admin.write('identity/group/name/shop', { policies: ['shop', 'reader'] });
  await admin.write('sys/policies/acl/reader', { policy: readsShop });
  await setPolicy('shop', rule('tenant/sys/services/*', 'create') + rule('tenant/secret/data/*', 'read'));
  const write = async (): Promise<string> =>
    (await team.with({ namespace: 'tenant' }).call('POST', path, { body: { ...orders, dry_run: true } })).text;
  expect(await write()).toContain('you are not a member');
  await admin.write('identity/group/name/shop', {
    member_group_ids: [await root.read('identity/group/name/shop', 'data.id')],
  });
  expect(await write()).toContain('"derived"');
  await admin.write('sys/policies/acl/narrow', {
    policy: rule('secret/data/shop/a', 'read', 'denied_parameters = { "version" = [] }'),
  });
  const entityId = await team.read('auth/token/lookup-self', 'data.entity_id');
  await admin.write('identity/group/name/narrow', { policies: ['narrow'], member_entity_ids: [entityId] });
  await setPolicy('shop', rule('tenant/sys/services/*', 'create') + rule('tenant/secret/data/*', 'list'));
  expect(await write()).toContain('your token has only with constraints');
});

test("a service cannot name another service's PKI role", async () => {
  await setPolicy('shop', manageServices + rule('pki/issue/*', 'update'));
  const define = (role: string): { readonly [key: string]: unknown } => ({
    ...orders,
    env: undefined,
    files: { tls: { from: `pki/issue/${role}`, common_name: 'a.example.com', format: 'pem' } },
  });
  await team.write(path, define('web'));
  expect((await team.call('POST', 'sys/services/shop-b', { body: define('service-shop-orders') })).text).toContain(
    'derives from a service',
  );
  await team.send('DELETE', path);
});

/** Returns the probes that succeed. Each is a method, a path and a body. */
async function listAllowed(
  session: TestClient,
  probes: readonly (readonly [string, string, { readonly [name: string]: unknown }?])[],
): Promise<readonly number[]> {
  const statuses = await Promise.all(probes.map(([method, path, body]) => session.status(method, path, { body })));
  return statuses.flatMap((status, at) => (status === 200 ? at : []));
}

test('for random policies, a service reads its secrets and nothing that its owner cannot', async () => {
  const pattern = fc.constantFrom(
    '*',
    'secret/*',
    'secret/data/shop/*',
    'secret/data/+/a',
    'flat/*',
    'flat/shop*',
    'secret/data/{{identity.entity.name}}/*',
    ...secrets.map(toApiPath),
  );
  const body = fc.constantFrom<readonly [string, string?]>(
    ['read'],
    ['read'],
    ['read'],
    ['read list'],
    ['deny'],
    ['list'],
    ['read', 'denied_parameters = { "version" = [] }'],
    ['read', 'max_wrapping_ttl = "1h"'],
  );
  const policy = fc
    .uniqueArray(fc.tuple(pattern, body), { maxLength: 3, selector: ([one]) => one })
    .map((rules) => rules.map(([one, rest]) => rule(one, ...rest)).join(''));
  const probes = secrets.flatMap((secret) => [
    ['GET', toApiPath(secret)] as const,
    ['GET', `${toApiPath(secret)}?version=1`] as const,
    ['LIST', toApiPath(secret)] as const,
  ]);
  // Another member has the group's policies, and neither the caller's own nor her name.
  const { session: colleague, entityId } = await logInNewUser(root, 'colleague');
  const members = await root.read('identity/group/name/shop', 'data.member_entity_ids');
  await root.write('identity/group/name/shop', { member_entity_ids: [members, entityId].flat() });
  let accepted = 0;
  const property = fc.property(
    policy,
    policy,
    policy,
    fc.subarray(secrets, { minLength: 1, maxLength: 2 }),
    async (shop, parent, own, named) => {
      await Promise.all([setPolicy('shop', manageServices + shop), setPolicy('parent', parent), setPolicy('own', own)]);
      const { status } = await team.call('POST', path, {
        body: {
          ...orders,
          env: Object.fromEntries(named.map((one, at) => [`A${at}`, one])),
        },
      });
      expect(status).toBeOneOf([200, 403]);
      if (status !== 200) return;
      accepted++;
      const obtained = await listAllowed(await logInAsJob(root, 'shop-orders'), probes);
      expect(obtained).toEqual(named.flatMap((one) => [0, 1].map((probe) => 3 * secrets.indexOf(one) + probe)));
      for (const member of [team, colleague])
        expect(await listAllowed(member, probes)).toEqual(expect.arrayContaining([...obtained]));
    },
  );
  await fc.assert(property, { numRuns: 50, examples: [[rule('flat/*', 'read'), '', '', ['flat/shop']]] });
  expect(accepted).toBeGreaterThan(0);
});

test('for random PKI roles, a service obtains its names and no name that its owner cannot', async () => {
  await Promise.all([
    setPolicy('shop', manageServices + rule('pki/issue/random', 'update')),
    setPolicy('parent', ''),
    setPolicy('own', ''),
  ]);
  const hosts = ['a.example.com', 'b.a.example.com', '*.example.com', 'example.com', 'localhost'];
  const role = fc.record({
    allowed_domains: fc.subarray(
      ['example.com', 'a.example.com', 'a*.com', '*.example.com', '{{identity.entity.name}}.com'],
      { minLength: 1 },
    ),
    allowed_uri_sans: fc.subarray(['urn:a*']),
    allowed_ip_sans_cidr: fc.subarray(['127.0.0.0/31']),
    ...Object.fromEntries(
      'bare_domains subdomains glob_domains localhost wildcard_certificates ip_sans'
        .split(' ')
        .map((name) => [`allow_${name}`, fc.boolean()]),
    ),
    allowed_domains_template: fc.boolean(),
    cn_validations: fc.constantFrom('hostname', 'hostname,email', 'hostname,email', 'disabled'),
  });
  const request = fc.record({
    common_name: fc.constantFrom(...hosts),
    ip_sans: fc.constantFrom(undefined, undefined, '127.0.0.1'),
    uri_sans: fc.constantFrom(undefined, undefined, 'urn:a'),
  });
  let accepted = 0;
  const property = fc.property(role, request, async (settings, names) => {
    await root.write('pki/roles/random', { ...settings, key_type: 'ec', ttl: '1h', no_store: true });
    const files = { tls: { from: 'pki/issue/random', format: 'pem', ...names } };
    const { status } = await team.call('POST', path, { body: { owner: 'shop', runs_on: job, files } });
    expect(status).toBeOneOf([200, 400]);
    if (status !== 200) return;
    accepted++;
    const email = `root@${names.common_name}`;
    const changes = [
      {},
      ...[...hosts, email].flatMap((name) => [{ common_name: name }, { alt_names: name }]),
      { alt_names: [names.common_name, email] },
      ...['127.0.0.1', '127.0.0.2'].map((ip) => ({ ip_sans: ip })),
      ...['urn:a', 'urn:ab'].map((uri) => ({ uri_sans: uri })),
    ];
    const issue = (session: TestClient, name: string): Promise<readonly number[]> =>
      listAllowed(
        session,
        changes.map((change) => ['POST', `pki/issue/${name}`, { ...names, ...change }]),
      );
    const obtained = await issue(await logInAsJob(root, 'shop-orders'), 'service-shop-orders');
    const isDeclared = (change: object): boolean =>
      Object.values(change)
        .flat()
        .every((name) => Object.values(names).includes(name));
    expect(obtained).toEqual(changes.flatMap((change, at) => (isDeclared(change) ? at : [])));
    expect(await issue(team, 'random')).toEqual(expect.arrayContaining([...obtained]));
  });
  const glob = {
    allowed_domains: ['a*.com'],
    allow_glob_domains: true,
    allowed_uri_sans: [],
    allowed_ip_sans_cidr: [],
    allowed_domains_template: false,
    cn_validations: 'hostname,email' as const,
  };
  await fc.assert(property, {
    numRuns: 25,
    examples: [[glob, { common_name: 'a.example.com', ip_sans: undefined, uri_sans: undefined }]],
  });
  expect(accepted).toBeGreaterThan(0);
});

test('the derived role ignores the names in a CSR', async () => {
  await setPolicy('shop', manageServices + rule('pki/issue/web', 'update'));
  await team.write(path, {
    owner: 'shop',
    runs_on: job,
    files: { tls: { from: 'pki/issue/web', common_name: 'a.example.com', format: 'pem' } },
  });
  const names = { common_name: 'b.example.com', alt_names: 'root@a.example.com', key_type: 'ec' };
  const csr = await root.write('pki/intermediate/generate/exported', names, 'data.csr');
  const signed = await (await logInAsJob(root, 'shop-orders')).send('POST', 'pki/sign/service-shop-orders', {
    csr,
    common_name: 'a.example.com',
  });
  expect(new X509Certificate(String(getAt(signed, 'data.certificate')))).toMatchObject({
    subject: 'CN=a.example.com',
    subjectAltName: 'DNS:a.example.com',
  });
});

test.each(['pki/trust-bundle/report', 'spiffe/trust_bundle/report'])(
  'allows %s only if the owner and the caller have it',
  async (report) => {
    const admin = await createKvTenant(root, `reports-${report.split('/')[0]}`);
    await prepareNamespace(admin);
    const policy = manageServices + rule('pki/issue/web', 'update');
    const member = await createTeam(admin, 'shop', policy);
    const files = { 'tls.pem': { from: 'pki/issue/web', common_name: 'orders.example.com', format: 'pem' } };
    const definition = { owner: 'shop', runs_on: job, files, peers: ['shop-cart'] };
    const reply = await member.send('POST', path, definition);
    const service = await logInAsJob(admin, 'shop-orders');
    expect(await service.status('POST', report, { body: { sequence: 1 } })).toBe(403);
    expect(getAt(reply, 'warnings')).toContainEqual(expect.stringContaining(report));
    await admin.write('sys/policies/acl/shop', { policy: policy + rule(report, 'update delete') });
    await member.write(path, definition);
    expect(await service.status('POST', report, { body: { sequence: 1 } })).toBe(204);
    await admin.write('sys/policies/acl/default', { policy: rule(report, 'deny') });
    await expect(member.write(path, definition)).rejects.toThrow('your token does not have');
  },
);

test('reports drift if hosts keep a report that the owner has lost', async () => {
  const admin = await createKvTenant(root, 'reports-hosts');
  await prepareNamespace(admin);
  const policy = manageServices + rule('pki/issue/web', 'update');
  const member = await createTeam(admin, 'shop', policy + rule('pki/trust-bundle/report', 'update delete'));
  const files = { 'tls.pem': { from: 'pki/issue/web', common_name: 'orders.example.com', format: 'pem' } };
  const definition = { owner: 'shop', runs_on: { hosts: 'web' }, files };
  await member.write(path, definition);
  await admin.write('sys/policies/acl/shop', { policy });
  const listDrift = async () =>
    (await readCheck(admin)).steps.filter(({ kind, result }) => kind === 'derived' && result !== 'ok');
  expect(await listDrift()).toMatchObject([{ subject: path }]);
  await member.write(path, definition);
  expect(await listDrift()).toEqual([]);
});
