import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { execFileSync } from 'node:child_process';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { createTemporaryFolder } from '../../../support/temporary-folder.ts';
import type { JsonFields, TestClient } from '../../../support/test-client.ts';
import { allow, createTeam } from '../../access/access-grants/team.fixture.ts';
import { containPrincipal } from '../../access/containment/containment.fixture.ts';
import { prepareForServices } from './enrolled-host.fixture.ts';
import { enroll, listHostNames, listHosts, Platform, tryEnroll } from './self-enrollment.fixture.ts';

const platform = new Platform();
const rulePath = 'sys/enrollment-rules/web';
const rule = { auth_mount: 'cloud', role: 'web' };
const proof = (...claims: Parameters<Platform['sign']>): JsonFields => ({ jwt: platform.sign(...claims) });
let node: TestNode;
let admin: TestClient;
let namespaces = 0;

beforeAll(async () => {
  node = await startTestNode({ hasTls: true });
});
afterAll(() => node.close());
beforeEach(async () => {
  const name = `fleet${namespaces++}`;
  await node.client.write(`sys/namespaces/${name}`);
  await prepareForServices(node, `${name}/`);
  admin = node.client.with({ namespace: name });
  await platform.enable(admin, 'cloud', ['web', 'db']);
  await admin.write(rulePath, rule);
  await admin.write('sys/enrollment-rules/db', { ...rule, role: 'db' });
});

async function getError(group: string, login: JsonFields, client = admin): Promise<string> {
  const { status, text } = await tryEnroll(client, group, login);
  expect(status, text).toBeGreaterThanOrEqual(400);
  expect(status, text).toBeLessThan(500);
  return JSON.parse(text).errors.join();
}

async function createUser(policy: JsonFields): Promise<TestClient> {
  const name = crypto.randomUUID();
  await admin.write(`sys/policy/${name}`, policy);
  return await admin.createToken({ policies: [name] });
}

describe('a rule', () => {
  test('names an existing role of a method for machines', async () => {
    const write = async (body: JsonFields) => (await admin.call('POST', rulePath, { body: { ...rule, ...body } })).text;
    expect(await write({ auth_mount: 'approle' })).toContain('aws, jwt or cert');
    expect(await write({ auth_mount: 'missing' })).toContain('aws, jwt or cert');
    expect(await write({ role: 'missing' })).toContain('write auth/cloud/role/missing first');
    expect(await write({ role: 'Service-orders' })).toContain('owners of services');
    expect(await write({ remove_after: '5m' })).toContain('from 15m');
    expect(await write({ max_host: 1 })).toContain('max_host');
    expect(await admin.read(rulePath)).toEqual({ ...rule, max_hosts: 2_000, remove_after: 0 });
  });

  test('needs sudo, and the right to invite to its group', async () => {
    const withoutSudo = await createUser({ policy: 'path "sys/*" { capabilities = ["create", "update"] }' });
    const writer = await createUser(allow('sys/enrollment-rules/*', 'sys/hosts/groups/web/invite'));
    expect(await withoutSudo.status('POST', rulePath, { body: rule })).toBe(403);
    expect(await writer.status('POST', 'sys/enrollment-rules/db', { body: rule })).toBe(403);
    expect(await writer.status('POST', rulePath, { body: rule })).toBe(204);
  });

  test('cannot be written with temporary access', async () => {
    await admin.write('sys/policy/default', allow('auth/token/*', 'sys/access-requests*'));
    const team = await createTeam(admin, rulePath, 'sys/hosts/groups/web/invite');
    await team.grant();
    await team.mia.write('sys/hosts/groups/web/invite', { name: 'invited' });
    expect((await team.mia.call('POST', rulePath, { body: rule })).text).toContain('temporary access does not count');
  });

  test('follows its mount, and does not accept a new mount at the same path', async () => {
    await admin.write('sys/remount', { from: 'auth/cloud', to: 'auth/moved' });
    await expect.poll(() => admin.read(rulePath, 'data.auth_mount')).toBe('moved');
    await enroll(admin, 'web', proof('i-1'));
    await admin.send('DELETE', 'sys/auth/moved');
    await expect.poll(() => platform.enable(admin, 'moved', ['web']).then(() => true)).toBe(true);
    expect(await getError('web', proof('i-2'))).toContain('write the rule again');
    expect(await admin.read(rulePath, 'data.auth_mount')).toBe('');
  });

  test('admits nobody once it or its role is deleted, and ends no host', async () => {
    const host = await enroll(admin, 'web', proof('i-1'));
    await admin.send('DELETE', 'auth/cloud/role/web');
    expect(await getError('web', proof('i-2'))).toContain('could not be found');
    await admin.send('DELETE', rulePath);
    expect(await getError('web', proof('i-2'))).toContain('has no enrollment rule');
    expect(await host.canLogIn()).toBe(true);
  });

  test('limits concurrent enrollments, but not those of existing hosts', async () => {
    await admin.write(rulePath, { ...rule, max_hosts: 3 });
    const names = Array.from({ length: 8 }, (_, at) => `i-${at}`);
    await Promise.all(names.map((name) => tryEnroll(admin, 'web', proof(name))));
    const enrolled = await listHostNames(admin);
    expect(enrolled).toHaveLength(3);
    expect(await getError('web', proof('i-9'))).toContain('max_hosts of 3');
    await enroll(admin, 'web', proof(enrolled[0] ?? ''));
  });

  test('appears in the access report of a secret, with the writers of its role', async () => {
    await admin.write('secret/data/shop/api', { data: { key: 'a' } });
    await admin.write('sys/services/orders', {
      owner: 'shop',
      runs_on: { hosts: 'web' },
      env: { A: 'secret/shop/api' },
    });
    await admin.write('sys/policy/roles', allow('auth/cloud/role/web'));
    await admin.write('identity/group', { name: 'role-writers', policies: ['roles'] });
    const grants = await admin.read<readonly { principal: { path: string }; step: { path: string } }[]>(
      'sys/access/path?path=secret/data/shop/api',
      'data.indirect.items',
    );
    const steps = grants.map(({ principal, step }) => `${principal.path} ${step.path}`);
    expect(steps).toContain('auth/cloud/role/web sys/hosts/groups/web/enroll');
    expect(steps).toContainEqual(expect.stringMatching(/^identity\/group\/.* auth\/cloud\/role\/web$/));
    expect(steps.join()).not.toContain('role/db');
  });

  test('makes the deletion of its role an impact on the host group', async () => {
    await enroll(admin, 'web', proof('i-1'));
    const changes = [{ operation: 'delete', path: 'auth/cloud/role/web' }];
    expect(await admin.write('sys/access/impact', { changes }, 'data.dependents.items')).toMatchObject([
      { kind: 'host-group', name: 'web', needs: 'auth/cloud/role/web', is_certain: true },
    ]);
  });
});

describe('a machine', () => {
  test("becomes a host under its signed name, and leaves nothing at the login's mount", async () => {
    const host = await enroll(admin, 'web', { ...proof('I-0ABC'), name: 'chosen', host: 'chosen' });
    expect(await host.client.read('sys/hosts/self')).toMatchObject({ name: 'i-0abc', group: 'web' });
    expect(await listHosts(admin)).toMatchObject([{ name: 'i-0abc', state: 'enrolled', self_enrolled: true }]);
    expect((await admin.send('LIST', 'identity/entity/name'))['data']).toEqual({ keys: ['host-i-0abc'] });
    expect(await admin.status('LIST', 'sys/leases/lookup/auth/cloud/login')).toBe(404);
  });

  test('leaves neither its proof nor its secret ID in the audit log', async () => {
    const jwt = platform.sign('i-audited');
    const { data } = JSON.parse((await tryEnroll(admin, 'web', { jwt })).text);
    expect(node.audited).toContain('"name":"i-audited"');
    for (const secret of [jwt, data.secret_id]) expect(node.audited + node.logged).not.toContain(secret);
  });

  test('cannot choose another group, role, issuer or namespace', async () => {
    expect(await getError('db', proof('i-1', 'web'))).toContain('pool');
    expect(await getError('db', { ...proof('i-1', 'web'), role: 'web' })).toContain('pool');
    expect(await getError('web', { jwt: new Platform().sign('i-1') })).toContain('signature');
    expect(await getError('web', proof('i-1'), node.client)).toContain('has no enrollment rule');
    expect(await listHostNames(admin)).toEqual([]);
  });

  test("cannot use a token of the rule's role, or of an administrator, in place of its proof", async () => {
    const client = await admin.obtainToken('auth/cloud/login', { role: 'web', ...proof('i-1') });
    for (const one of [client, admin]) expect(await one.status('POST', 'sys/hosts/groups/web/enroll')).toBe(400);
  });

  test.each(['a_b', 'a/b', '-a', '\u212Aelvin', 'a'.repeat(129)])('is refused with the name %s', async (name) => {
    expect(await getError('web', proof(name))).toContain("the JWT's user_claim, which must be");
  });

  test('cannot take the name of an invited host, or of another machine or group', async () => {
    await admin.write('sys/hosts/groups/web/invite', { name: 'invited' });
    const host = await enroll(admin, 'web', proof('i-a'));
    for (const [group, login] of [
      ['web', proof('invited')],
      ['web', proof('I-A')],
      ['web', proof('i-a', 'web', { sub: 'another account' })],
      ['db', proof('i-a', 'db')],
    ] as const)
      expect(await getError(group, login)).toContain('belongs to a host of another');
    expect(await admin.status('POST', 'sys/hosts/groups/web/invite', { body: { name: 'i-a' } })).toBe(400);
    expect(await host.canLogIn()).toBe(true);
  });

  test("is held to its role's addresses, its login's entity and the quotas of the login", async () => {
    await admin.write('auth/cloud/role/db', { role_type: 'jwt', token_bound_cidrs: '127.9.0.0/16' });
    expect(await getError('db', proof('i-1', 'db'))).toBe('permission denied');
    const login = await admin
      .with({ token: '' })
      .write('auth/cloud/login', { role: 'web', ...proof('i-2') }, 'auth.entity_id');
    await admin.write(`identity/entity/id/${login}`, { disabled: true });
    expect(await getError('web', proof('i-2'))).toBe('permission denied');
    await node.client.write('sys/quotas/rate-limit/logins', {
      path: `${admin.namespace}/auth/cloud/`,
      rate: 1,
      interval: '1h',
    });
    await enroll(admin, 'web', proof('i-3'));
    expect((await tryEnroll(admin, 'web', proof('i-4'))).status).toBe(429);
  });

  test('keeps its entity when it enrolls again, which ends its earlier login', async () => {
    const first = await enroll(admin, 'web', proof('i-1'));
    const [before] = await listHosts(admin);
    const second = await enroll(admin, 'web', proof('i-1'));
    expect(await first.canLogIn()).toBe(false);
    expect(await first.client.status('GET', 'sys/hosts/self')).toBe(403);
    await second.report();
    expect(await listHosts(admin)).toMatchObject([{ entity_id: before?.entity_id, state: 'enrolled' }]);
  });

  test('may enroll only ten times at once', async () => {
    for (let count = 0; count < 10; count++) expect((await tryEnroll(admin, 'web', proof('i-1'))).status).toBe(200);
    expect(await getError('web', proof('i-1'))).toContain('has enrolled too often');
    await enroll(admin, 'web', proof('i-2'));
  });

  test('enrolls again after the AppRole mount was replaced', async () => {
    await enroll(admin, 'web', proof('i-1'));
    await admin.send('DELETE', 'sys/auth/approle');
    await expect.poll(() => admin.status('POST', 'sys/auth/approle', { body: { type: 'approle' } })).toBe(204);
    await (await enroll(admin, 'web', proof('i-1'))).report();
  });

  test('enrolls with the common name of a certificate from OpenSSL', async () => {
    const folder = createTemporaryFolder('lockstep-machines-').path;
    const create = (name: string, ...options: readonly string[]) => {
      const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', `${name}.key`];
      const args = ['req', '-x509', ...key, '-subj', `/CN=${name}`, '-out', `${name}.pem`, ...options];
      execFileSync('openssl', args, { cwd: folder, stdio: 'pipe' });
      const [cert, privateKey] = ['pem', 'key'].map((type) => readFileSync(join(folder, `${name}.${type}`), 'utf8'));
      return { cert, key: privateKey };
    };
    const issue = (name: string) =>
      admin.with(create(name, '-CA', 'ca.pem', '-CAkey', 'ca.key', '-addext', 'basicConstraints=CA:FALSE'));
    const certificate = create('ca').cert;
    await admin.write('sys/auth/cert', { type: 'cert' });
    await admin.write('auth/cert/certs/web', { certificate, allowed_common_names: '*.web.example.com' });
    await admin.write('auth/cert/certs/any', { certificate });
    await admin.write(rulePath, { auth_mount: 'cert', role: 'web' });
    expect(await getError('web', {})).toContain('client certificate must be supplied');
    expect(await getError('web', { name: 'any' }, issue('a.db.example.com'))).toContain('invalid certificate');
    expect(await getError('web', {}, admin.with(create('b.web.example.com')))).toContain('invalid certificate');
    expect((await enroll(issue('a.web.example.com'), 'web')).name).toBe('a.web.example.com');
  });

  test('is blocked with whoever obtained its certificate from the cluster', async () => {
    await admin.write('sys/mounts/pki', { type: 'pki' });
    const ca = await admin.write('pki/root/generate/internal', { common_name: 'CA', key_type: 'ec', ttl: '100h' });
    await admin.write('pki/roles/machines', { allow_any_name: true, key_type: 'ec', ttl: '1h' });
    await admin.write('sys/auth/cert', { type: 'cert' });
    await admin.write('auth/cert/certs/web', { certificate: ca['certificate'] });
    await admin.write(rulePath, { auth_mount: 'cert', role: 'web' });
    const thief = await createUser(allow('pki/issue/machines'));
    const issued = await thief.write('pki/issue/machines', { common_name: 'rogue' });
    const machine = admin.with({ cert: String(issued['certificate']), key: String(issued['private_key']) });
    const host = await enroll(machine, 'web');
    await containPrincipal(admin, thief.token);
    expect(await host.canLogIn()).toBe(false);
    // The containment also revokes the certificate.
    expect(await getError('web', {}, machine)).toMatch(/^(permission denied|invalid certificate)/);
  });
});

describe('a machine stays out', () => {
  test('of every group after a removal by hand, until it is allowed', async () => {
    await enroll(admin, 'web', proof('i-1'));
    expect(await admin.write('sys/hosts/groups/web/remove', { name: 'i-1' })).toMatchObject({ barred: true });
    expect(await getError('web', proof('I-1'))).toContain('lockstep host allow --group web i-1');
    expect(await getError('db', proof('i-1', 'db'))).toContain('lockstep host allow --group web i-1');
    expect((await admin.send('LIST', 'sys/hosts/barred'))['data']).toMatchObject({
      key_info: { 'i-1': { group: 'web' } },
    });
    expect(await admin.status('POST', 'sys/hosts/groups/db/allow', { body: { name: 'i-1' } })).toBe(404);
    await admin.write('sys/hosts/groups/web/allow', { name: 'i-1' });
    await (await enroll(admin, 'web', proof('i-1'))).report();
    expect(await admin.status('LIST', 'sys/hosts/barred')).toBe(404);
  });

  test('if it was invited to a group with a rule, and can still be invited', async () => {
    for (const group of ['web', 'other']) {
      await admin.write(`sys/hosts/groups/${group}/invite`, { name: group });
      await admin.write(`sys/hosts/groups/${group}/remove`, { name: group });
    }
    expect((await admin.send('LIST', 'sys/hosts/barred'))['data']).toMatchObject({ keys: ['web'] });
    await admin.write('sys/hosts/groups/web/invite', { name: 'web' });
  });

  test('although another group invites, removes and allows its name', async () => {
    await enroll(admin, 'web', proof('i-1'));
    await admin.write('sys/hosts/groups/web/remove', { name: 'i-1' });
    const other = await createUser(allow('sys/hosts/groups/db/*'));
    for (const action of ['invite', 'remove', 'allow'])
      await other.write(`sys/hosts/groups/db/${action}`, { name: 'i-1' });
    expect(await getError('db', proof('i-1', 'db'))).toContain('lockstep host allow --group web i-1');
    expect(await admin.read('sys/hosts/barred?list=true', 'data.key_info')).toEqual({ 'i-1': { group: 'web' } });
  });

  test.each(['host', 'secret ID'])('while its %s is contained', async (kind) => {
    await enroll(admin, 'web', proof('i-1'));
    const accessors = await admin.send('LIST', 'auth/approle/role/hosts-web/secret-id');
    const accessor = JSON.parse(JSON.stringify(accessors)).data.keys[0];
    const principal = kind === 'host' ? 'host:i-1' : `secret-id:approle/${accessor}`;
    const { id } = (await containPrincipal(admin, principal)).containment;
    expect(await getError('web', proof('i-1'))).toContain(`lockstep contain release ${id}`);
    const refusal = kind === 'host' ? 'is contained' : 'belongs to a host of another';
    expect(await getError('db', proof('i-1', 'db'))).toContain(refusal);
    await admin.write('sys/containment/release', { principal: id });
    await (await enroll(admin, 'web', proof('i-1'))).report();
  });

  test('while its entity is disabled, even if the AppRole mount is replaced', async () => {
    await enroll(admin, 'web', proof('i-1'));
    await admin.write('identity/entity/name/host-i-1', { disabled: true });
    expect(await getError('web', proof('i-1'))).toContain('is disabled');
    await admin.send('DELETE', 'sys/auth/approle');
    await expect.poll(() => admin.status('POST', 'sys/auth/approle', { body: { type: 'approle' } })).toBe(204);
    expect(await getError('web', proof('i-1'))).toContain('is disabled');
  });
});
