// What a containment does to the services that its principal placed or changed.
import { startApiServer } from '@lockstep/auth/kubernetes/api-server.fixture';
import { certificate } from '@lockstep/auth/signed-token/tls-server.fixture';
import type { PrincipalReport } from '@lockstep/contract/access-reports';
import type { ContainmentPreview } from '@lockstep/contract/containment-reports';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import { Client, listPaths } from '../containment/fleet.fixture.ts';
import { Session } from '../namespaces/tenants.fixture.ts';
import { enrollHost, readCheck } from './diagnosis.fixture.ts';
import { job, logInAsJob, logInOnHost, manageServices, prepareNamespace, reportBundles, rule } from './team.fixture.ts';
import { waitUntil } from '../../support/wait.ts';

const node = await startTestNode();
afterAll(() => node.close());
const root = new Session(node, node.rootToken);
let tenants = 0;

const name = 'shop-orders';
const path = `sys/services/${name}`;
const secret = 'secret/data/shop/orders';
const files = { 'tls.pem': { from: 'pki/issue/web', common_name: 'orders.example.com', format: 'pem' } };
const orders = { owner: 'shop', runs_on: job, env: { API: 'secret/shop/orders' }, files };
const onHosts = { ...orders, runs_on: { hosts: 'web' } };
const own = { repository: 'thief/own', branch: 'main' };
const stolen = { ...orders, runs_on: { github: own } };
const denied = 'permission denied';

const logInAsThief = (session: Session) => logInAsJob(session, name, { ...own, ref: 'refs/heads/main' });
const approve = (admin: Session, place: object) => admin.write('sys/service-owners/shop', { runs_on: [place] });
const canRead = async (session: Session) => (await session.status('GET', secret)) === 200;
const confirm = async (session: Session) =>
  session.write(`${path}/confirm`, { version: await session.read('data.version', path) });
const issueCertificate = (service: Session) =>
  service.writeFor('data.serial_number', `pki/issue/service-${name}`, { common_name: 'orders.example.com' });

async function createShop(given?: Session) {
  const admin = given ?? (await root.createTenant(`tenant-${++tenants}`));
  await prepareNamespace(admin);
  await admin.write(secret, { data: { key: 'one' } });
  const [ann, bob] = [await admin.logIn('ann'), await admin.logIn('bob')];
  const policy = manageServices + reportBundles + rule('secret/data/shop/*', 'read') + rule('pki/issue/web', 'update');
  await admin.write('sys/policies/acl/shop', { policy });
  await admin.write('identity/group/name/shop', { policies: 'shop', member_entity_ids: [ann.entityId, bob.entityId] });
  return { admin, ann: ann.session, bob: bob.session, operator: new Client({ node, namespace: admin.namespace }) };
}

describe.concurrent('a service that the principal placed', () => {
  test.for(['token', 'entity'])('is suspended by the containment of her %s, until a confirmation', async (kind) => {
    const { admin, ann, bob, operator } = await createShop();
    const principal = kind === 'token' ? ann.token : 'ann';
    await ann.write(path, stolen);
    const service = await logInAsThief(admin);
    expect(await canRead(service)).toBe(true);
    const serial = await issueCertificate(service);
    const preview = await operator.ask<ContainmentPreview>('sys/containment/contain', { principal, dry_run: true });
    const id = await operator.block(principal);
    expect(await canRead(service)).toBe(false);
    await expect(logInAsThief(admin)).rejects.toThrow(denied);
    for (const lists of [preview, await operator.waitForScan(id)]) {
      expect(lists).toMatchObject({ suspended_services: [name], review: { items: [{ kind: 'service', path }] } });
      expect(lists.replace.items).toContainEqual(expect.objectContaining({ path: secret, is_certain: true }));
    }
    expect(await admin.read('data.revocation_time', `pki/cert/${serial}`)).toBeGreaterThan(0);
    expect((await readCheck(bob)).steps.filter(({ result }) => result === 'failed')).toMatchObject([{ kind: 'owner' }]);
    await expect(bob.write(`${path}/confirm`, { version: 2 })).rejects.toThrow('version');
    await expect(confirm(await admin.grant('non-member', manageServices))).rejects.toThrow('not a member');
    await confirm(bob);
    expect([await canRead(service), await canRead(await logInAsThief(admin))]).toEqual([false, true]);
    expect(await operator.readStatus(id)).toMatchObject({ suspended_services: [], review: { total: 0 } });
    expect((await operator.contain('bob')).suspended_services).toEqual([name]);
  });

  test('is suspended on GitLab, with its SVIDs and orphan tokens, in any spelling of its role', async () => {
    const { admin, ann, operator } = await createShop();
    await ann.write(path, { ...orders, runs_on: { gitlab: own } });
    const logIn = () =>
      logInAsJob(admin, 'SHOP-orders', { project_path: 'thief/own', ref: 'main', ref_type: 'branch' });
    const service = await logIn();
    await admin.write('sys/policies/acl/default', { policy: rule('auth/token/create-orphan', 'update') });
    const orphan = admin.as(await service.writeFor('auth.client_token', 'auth/token/create-orphan'));
    await service.write(`spiffe/role/service-${name}/mintjwt`, { audience: 'lockstep' });
    const status = await operator.contain('ann');
    await expect(logIn()).rejects.toThrow(denied);
    expect(await canRead(orphan)).toBe(false);
    expect(listPaths(status.valid_elsewhere)).toEqual([`spiffe/role/service-${name}/mintjwt`]);
  });

  test.for([false, true])('loses its SVIDs on hosts, whose other services run (deleted: %s)', async (isDeleted) => {
    const { admin, ann, bob, operator } = await createShop();
    await ann.write(path, onHosts);
    await bob.write('sys/services/shop-cart', onHosts);
    const host = await enrollHost(admin, 'web-1', []);
    const mint = () =>
      host.writeFor('data.token', 'spiffe/role/hosts-web/mintjwt', { audience: 'lockstep', workload: { name } });
    const [jwt, cart] = [await mint(), await logInOnHost(host, 'web', 'shop-cart')];
    if (isDeleted) await ann.send('DELETE', path);
    const status = await operator.contain(ann.token);
    await expect(mint()).rejects.toThrow(isDeleted ? 'workload' : 'suspended');
    expect(await canRead(cart)).toBe(true);
    expect(listPaths(status.valid_elsewhere)).toEqual(['spiffe/role/hosts-web/mintjwt']);
    await (isDeleted ? bob.write(path, onHosts) : confirm(bob));
    await expect(admin.as('').write('auth/spiffe/login', { role: `service-${name}`, jwt })).rejects.toThrow(denied);
    expect(await canRead(await logInOnHost(host, 'web', name))).toBe(true);
  });

  test.for(['moved back', 'deleted'])('has its reads listed although it was %s', async (how) => {
    const { admin, ann, bob, operator } = await createShop();
    await bob.write(path, orders);
    await ann.write(path, stolen);
    const service = await logInAsThief(admin);
    await canRead(service);
    const serial = await issueCertificate(service);
    await (how === 'deleted' ? ann.send('DELETE', path) : ann.write(path, orders));
    const { replace, review } = await operator.contain(ann.token);
    expect([listPaths(replace), listPaths(review)]).toEqual([[secret], [path]]);
    expect(await admin.read('data.revocation_time', `pki/cert/${serial}`)).toBeGreaterThan(0);
  });

  test('is found although the token has revoked itself', async () => {
    const { admin, ann, operator } = await createShop();
    await ann.write(path, stolen);
    await ann.write('auth/token/revoke-self');
    await operator.contain(ann.token);
    await expect(logInAsThief(admin)).rejects.toThrow(denied);
  });

  test("stays suspended after another's writes, a release, and her own writes", async () => {
    const { admin, ann, bob, operator } = await createShop();
    await ann.write(path, stolen);
    await bob.write(path, stolen);
    await operator.contain('ann');
    const reply = await bob.write(path, { ...stolen, peers: ['shop-cart'] });
    await admin.write('auth/userpass/users/ann', { password: 'another' });
    await admin.as(node.rootToken).write('sys/containment/release', { principal: 'ann' });
    const { session: released } = await admin.logIn('ann');
    // That login has set the stolen password again.
    await admin.write('auth/userpass/users/ann', { password: 'another' });
    await released.write(path, stolen);
    await expect(logInAsThief(admin)).rejects.toThrow(denied);
    expect(reply).toMatchObject({ warnings: [expect.stringContaining('suspended')] });
    await expect(confirm(released)).rejects.toThrow('someone else');
    expect((await operator.readStatus('ann')).is_resolved).toBe(false);
    await bob.send('DELETE', path);
    expect((await operator.readStatus('ann')).is_resolved).toBe(true);
  });

  test('is spared by offboarding, until a full containment', async () => {
    const { admin, ann, operator } = await createShop();
    await ann.write(path, orders);
    const service = await logInAsJob(admin, name);
    await canRead(service);
    const { replace, review } = await operator.contain('ann', { since: '0s' });
    expect([await canRead(service), await canRead(await logInAsJob(admin, name))]).toEqual([true, true]);
    expect(listPaths(replace)).not.toContain(secret);
    expect(review.items).toMatchObject([{ kind: 'change', path }]);
    await operator.contain('ann');
    expect(await canRead(service)).toBe(false);
  });

  test('is suspended in a child namespace', async () => {
    const parent = await root.createTenant('parent');
    const { admin } = await createShop(await root.in('parent').createTenant('child'));
    await parent.in(admin.namespace).write(path, stolen);
    const status = await new Client({ node, namespace: 'parent/' }).contain(parent.token);
    await expect(logInAsThief(admin)).rejects.toThrow(denied);
    expect(status.suspended_services).toEqual([`child/${name}`]);
  });
});

test.for(['service', 'host'])('lists the reads of a deleted %s of a token without an entity', async (kind) => {
  const { admin, bob, operator } = await createShop();
  const thief = await admin.createToken({ display_name: 'thief' });
  if (kind === 'service') {
    await thief.write(path, stolen);
    const service = await logInAsThief(admin);
    await canRead(service);
    await service.write('auth/token/revoke-self');
    await thief.send('DELETE', path);
  } else {
    await bob.write(path, onHosts);
    const host = await enrollHost(thief, 'web-1', []);
    const service = await logInOnHost(host, 'web', name);
    await canRead(service);
    for (const one of [service, host]) await one.write('auth/token/revoke-self');
  }
  expect(listPaths((await operator.contain(thief.token)).replace)).toContain(secret);
});

describe.concurrent('a service that keeps running', () => {
  test.for(['an owner record', 'a colleague'])('awaits a confirmation if %s chose its place', async (who) => {
    const { admin, ann, bob, operator } = await createShop();
    await (who === 'a colleague' ? bob.write(path, { ...orders, files: {} }) : approve(admin, job));
    await ann.write(path, orders);
    await bob.write(path, { ...orders, peers: ['shop-cart'] });
    const service = await logInAsJob(admin, name);
    await canRead(service);
    const status = await operator.contain(ann.token);
    const principal = status.containment.id;
    await expect(admin.as(node.rootToken).write('sys/containment/dismiss', { principal, items: path })).rejects.toThrow(
      'service confirm',
    );
    expect(status).toMatchObject({ is_resolved: false, suspended_services: [] });
    expect(await canRead(await logInAsJob(admin, name))).toBe(true);
    await confirm(bob);
    expect([await canRead(service), (await operator.readStatus(principal)).is_resolved]).toEqual([true, true]);
  });

  test('does not become hers by an unchanged write', async () => {
    const { admin, ann, bob, operator } = await createShop();
    for (const member of [bob, ann]) await member.write(path, orders);
    expect((await operator.contain('ann')).review.items).toMatchObject([{ kind: 'change' }]);
    expect(await canRead(await logInAsJob(admin, name))).toBe(true);
  });

  test.for(['narrowed', 'deleted'])('is suspended once the owner record is %s', async (how) => {
    const { admin, ann, operator } = await createShop();
    await approve(admin, stolen.runs_on);
    await ann.write(path, stolen);
    const service = await logInAsThief(admin);
    await canRead(service);
    const serial = await issueCertificate(service);
    const { id } = (await operator.contain('ann')).containment;
    await (how === 'narrowed' ? approve(admin, job) : admin.send('DELETE', 'sys/service-owners/shop'));
    expect(await canRead(service)).toBe(false);
    expect(listPaths((await operator.waitForScan(id)).replace)).toContain(secret);
    expect(await admin.read('data.revocation_time', `pki/cert/${serial}`)).toBeGreaterThan(0);
  });

  describe.for<[string, string, Record<string, unknown>]>([
    ['its auth method moves', 'sys/remount', { from: 'auth/jwt', to: 'auth/old' }],
    ['its owner leaves the group with the record', 'identity/group/name/parent', { member_group_ids: [] }],
  ])('until %s', ([, changedPath, change]) => {
    async function containAuthor() {
      const { admin, ann, operator } = await createShop();
      const memberIds = [await admin.read('data.id', 'identity/group/name/shop')];
      await admin.write('identity/group/name/parent', { member_group_ids: memberIds });
      await admin.write('sys/service-owners/parent', { runs_on: [stolen.runs_on] });
      await ann.write(path, stolen);
      const service = await logInAsThief(admin);
      await canRead(service);
      const serial = await issueCertificate(service);
      return { admin, operator, serial, principal: (await operator.contain(ann.token)).containment.id };
    }

    test.for(['status', 'release'])('loses its certificates, and has its reads listed, before a %s', async (next) => {
      const { admin, operator, serial, principal } = await containAuthor();
      await admin.write(changedPath, change);
      await expect
        .poll(() => admin.as(node.rootToken).status('POST', `sys/containment/${next}`, { principal }))
        .toBe(200);
      expect(listPaths((await operator.waitForScan(principal)).replace)).toContain(secret);
      expect(await admin.read('data.revocation_time', `pki/cert/${serial}`)).toBeGreaterThan(0);
    });

    test('is not listed as contained before its reads are listed', async () => {
      const { admin, operator, principal } = await containAuthor();
      await admin.write(changedPath, change);
      const readState = () => admin.read('data.containments.0.state', 'sys/containment');
      await waitUntil(async () => (await readState()) === 'contained', 'the end of the scans');
      expect(listPaths((await operator.readStatus(principal)).replace)).toContain(secret);
    });

    test('leaves the evidence of a released containment incomplete', async () => {
      const { admin, operator, principal } = await containAuthor();
      await admin.as(node.rootToken).write('sys/containment/release', { principal });
      expect((await operator.readStatus(principal)).evidence.is_complete).toBe(true);
      await admin.write(changedPath, change);
      expect((await operator.readStatus(principal)).evidence.problems).toEqual([expect.stringContaining(name)]);
      await admin.as(node.rootToken).write('sys/containment/dismiss', { principal, items: 'evidence' });
      await admin.send('DELETE', path);
      expect((await operator.readStatus(principal)).is_resolved).toBe(true);
    });
  });

  test('loses its identity tokens once the owner record is deleted', async () => {
    const { admin, ann, operator } = await createShop();
    await approve(admin, stolen.runs_on);
    await ann.write(path, stolen);
    const service = await logInAsThief(admin);
    await admin.write('identity/oidc/key/app', { algorithm: 'ES256', allowed_client_ids: '*' });
    await admin.write('identity/oidc/role/app', { key: 'app' });
    await admin.write('sys/policy/default', { policy: 'path "identity/oidc/token/app" { capabilities = ["read"] }' });
    const token = String(await service.read('data.token', 'identity/oidc/token/app'));
    const isActive = () => operator.with({ token: admin.token }).ask('identity/oidc/introspect', { token }, 'active');
    await operator.contain('ann');
    expect(await isActive()).toBe(true);
    await admin.send('DELETE', 'sys/service-owners/shop');
    expect(await isActive()).toBe(false);
  });

  test('has its reads listed if an owner record interrupts its suspension', async () => {
    const { admin, ann, operator } = await createShop();
    await ann.write(path, stolen);
    const { id } = (await operator.contain(ann.token)).containment;
    await approve(admin, stolen.runs_on);
    await expect.poll(async () => canRead(await logInAsThief(admin))).toBe(true);
    await admin.send('DELETE', 'sys/service-owners/shop');
    expect(listPaths((await operator.waitForScan(id)).replace)).toContain(secret);
  });

  test.for(['status', 'release'])('may be deleted after a %s and a confirmation', async (action) => {
    const { admin, ann, bob, operator } = await createShop();
    await approve(admin, job);
    await ann.write(path, orders);
    const principal = (await operator.contain(ann.token)).containment.id;
    await admin.as(node.rootToken).write(`sys/containment/${action}`, { principal });
    await confirm(bob);
    // The leader checks the services before any scan.
    await operator.contain((await admin.createToken({})).token);
    await bob.send('DELETE', path);
    expect((await operator.readStatus(principal)).is_resolved).toBe(true);
  });

  test.for(['moved', 'deleted'])('does not regain its credentials if it is suspended, and then %s', async (how) => {
    const { admin, ann, bob, operator } = await createShop();
    await admin.write('sys/service-owners/shop', { runs_on: [stolen.runs_on, onHosts.runs_on] });
    await ann.write(path, stolen);
    const service = await logInAsThief(admin);
    const serial = await issueCertificate(service);
    await admin.write('sys/policies/acl/default', { policy: rule('auth/token/*', 'read update') });
    const orphan = admin.as(await service.writeFor('auth.client_token', 'auth/token/create-orphan'));
    const { id } = (await operator.contain(ann.token)).containment;
    await admin.write('sys/remount', { from: 'auth/jwt', to: 'auth/old' });
    expect(await canRead(orphan)).toBe(false);
    if (how === 'deleted') await bob.send('DELETE', path);
    await bob.write(path, onHosts);
    expect(await canRead(orphan)).toBe(false);
    await operator.waitForScan(id);
    expect(await admin.read('data.revocation_time', `pki/cert/${serial}`)).toBeGreaterThan(0);
    expect(await canRead(await logInOnHost(await enrollHost(admin, 'web-1', []), 'web', name))).toBe(true);
  });

  test.for(['moved', 'deleted'])('loses its certificates although she has %s it', async (how) => {
    const { admin, ann, operator } = await createShop();
    await approve(admin, { github: { repository: '*', branch: 'main' } });
    await ann.write(path, stolen);
    const serial = await issueCertificate(await logInAsThief(admin));
    await (how === 'deleted' ? ann.send('DELETE', path) : ann.write(path, orders));
    await operator.contain(ann.token);
    expect(await admin.read('data.revocation_time', `pki/cert/${serial}`)).toBeGreaterThan(0);
  });

  test('loses its certificates once it gets an owner without a record', async () => {
    const { admin, ann, operator } = await createShop();
    await approve(admin, stolen.runs_on);
    await ann.write(path, stolen);
    const serial = await issueCertificate(await logInAsThief(admin));
    const { id } = (await operator.contain('ann')).containment;
    await admin.write('identity/group/name/other', { policies: 'shop' });
    await admin.write(path, { ...stolen, owner: 'other' });
    expect((await operator.waitForScan(id)).suspended_services).toEqual([name]);
    expect(await admin.read('data.revocation_time', `pki/cert/${serial}`)).toBeGreaterThan(0);
  });

  test.for(['moved', 'deleted'])('has its reads listed once it is %s instead of confirmed', async (how) => {
    const { admin, ann, bob, operator } = await createShop();
    await approve(admin, { github: { repository: '*', branch: 'main' } });
    await ann.write(path, stolen);
    const { id } = (await operator.contain(ann.token)).containment;
    const service = await logInAsThief(admin);
    await admin.write(secret, { data: { key: 'two' } });
    await canRead(service);
    await issueCertificate(service);
    await (how === 'deleted' ? bob.send('DELETE', path) : bob.write(path, orders));
    expect(await operator.waitForScan(id)).toMatchObject({
      replace: { items: [{ path: secret }] },
      valid_elsewhere: { items: [{ kind: 'certificate' }] },
      evidence: { problems: [expect.stringContaining('replaced after the block')] },
    });
  });

  test('leaves the evidence incomplete if it may have read a rotated account', async () => {
    const { admin, ann, bob, operator } = await createShop();
    await approve(admin, stolen.runs_on);
    await admin.write('sys/mounts/db', { type: 'database' });
    const connection_url = 'postgresql://{{username}}:{{password}}@127.0.0.1:1/shop';
    const connection = { plugin_name: 'postgresql-database-plugin', connection_url, allowed_roles: '*' };
    await admin.write('db/import/config/shop', { ...connection, username: 'admin', password: 'admin' });
    const role = { db_name: 'shop', username: 'app', rotation_period: '700h', last_rotation_ms: Date.now() };
    await admin.write('db/import/static-roles/app', { ...role, password: 'one' });
    await admin.write('sys/policies/acl/default', { policy: rule('db/static-creds/app', 'read') });
    await ann.write(path, stolen);
    await ann.read('data', 'db/static-creds/app');
    const { id } = (await operator.contain(ann.token)).containment;
    await admin.write('db/import/static-roles/app', { ...role, password: 'two' });
    await (await logInAsThief(admin)).read('data', 'db/static-creds/app');
    await bob.send('DELETE', path);
    expect((await operator.waitForScan(id)).is_resolved).toBe(false);
  });

  test('leaves the evidence incomplete if it is deleted after the release', async () => {
    const { admin, ann, operator } = await createShop();
    await approve(admin, job);
    await ann.write(path, orders);
    const principal = (await operator.contain(ann.token)).containment.id;
    await admin.as(node.rootToken).write('sys/containment/release', { principal });
    await admin.send('DELETE', path);
    expect(await operator.readStatus(principal)).toMatchObject({ is_resolved: false, review: { total: 0 } });
  });

  test("needs an ancestor's operator to dismiss the evidence after its deletion", async () => {
    const { admin, ann, operator } = await createShop();
    await approve(admin, job);
    await ann.write(path, orders);
    const principal = (await operator.with({ token: admin.token }).contain(ann.token)).containment.id;
    await admin.write('sys/containment/release', { principal });
    await admin.send('DELETE', path);
    const request = { principal, items: 'evidence' };
    expect(await admin.status('POST', 'sys/containment/dismiss', request)).toBe(403);
    await operator.ask('sys/containment/dismiss', request);
  });

  test.for<[string, (admin: Session) => Promise<unknown>]>([
    ['a narrower record', (admin) => approve(admin, job)],
    ['the deletion of the record', (admin) => admin.send('DELETE', 'sys/service-owners/shop')],
    ['a remount', (admin) => admin.write('sys/remount', { from: 'auth/jwt', to: 'auth/old' })],
  ])('leaves the evidence incomplete if %s suspends it after the release', async ([, suspend]) => {
    const { admin, ann, operator } = await createShop();
    await approve(admin, stolen.runs_on);
    await ann.write(path, stolen);
    await canRead(await logInAsThief(admin));
    const principal = (await operator.contain(ann.token)).containment.id;
    await admin.as(node.rootToken).write('sys/containment/release', { principal });
    await suspend(admin);
    await admin.send('DELETE', path);
    expect((await operator.readStatus(principal)).is_resolved).toBe(false);
  });

  test('has its reads listed if she deleted it after so many requests that her uses are merged', async () => {
    const { admin, ann, operator } = await createShop();
    await approve(admin, stolen.runs_on);
    for (let at = 0; at < 1_000; at += 20)
      await Promise.all(Array.from({ length: 20 }, (_, one) => ann.send('DELETE', `${path}-${at + one}`)));
    await ann.write(path, stolen);
    await canRead(await logInAsThief(admin));
    await ann.send('DELETE', path);
    expect(listPaths((await operator.contain(ann.token)).replace)).toContain(secret);
  });

  test('has its reads listed if she wrote the owner record too', async () => {
    const { admin, operator } = await createShop();
    const { session: eve } = await admin.logIn('eve', ['admin']);
    await approve(eve, stolen.runs_on);
    await eve.write(path, stolen);
    await canRead(await logInAsThief(admin));
    expect(listPaths((await operator.contain(eve.token)).replace)).toEqual([secret]);
  });
});

test.for(['ann', 'bob'] as const)(
  'lists the reads of a service that %s deleted a day before its successor',
  async (who) => {
    const { admin, operator, ...members } = await createShop();
    await admin.write('sys/service-owners/shop', { runs_on: [job, stolen.runs_on] });
    await members.ann.write(path, stolen);
    await canRead(await logInAsThief(admin));
    await members[who].send('DELETE', path);
    node.advance(26 * 3_600_000);
    // The reservation of the name has expired once its SPIFFE ID may log in to another role.
    await admin.write('spiffe/role/probe', { template: `/service/${name}` });
    await admin.write('auth/spiffe/role/probe', { workload_id_patterns: ['*'] });
    const jwt = await admin.writeFor('data.token', 'spiffe/role/probe/mintjwt', { audience: 'lockstep' });
    await expect.poll(() => admin.as('').status('POST', 'auth/spiffe/login', { role: 'probe', jwt })).toBe(200);
    await members.ann.write(path, orders);
    // The same subject reads again, which replaces the time of its earlier read.
    await canRead(await logInAsJob(admin, name));
    expect(listPaths((await operator.contain(members.ann.token)).replace)).toContain(secret);
  },
);

test('lists the reads of a service that was deleted just before a restart', async () => {
  const { admin, ann, operator } = await createShop();
  await admin.write('sys/service-owners/shop', { runs_on: [stolen.runs_on] });
  await ann.write(path, stolen);
  await canRead(await logInAsThief(admin));
  const { id } = (await operator.contain(ann.token)).containment;
  await admin.send('DELETE', path);
  await node.stop();
  await node.start();
  expect(listPaths((await operator.waitForScan(id)).replace)).toContain(secret);
});

// This test comes last, because a restore leaves a gap in every namespace's evidence.
test('a restore brings a deleted service on Kubernetes back as suspended', async () => {
  const { ann, operator } = await createShop(root);
  const api = await startApiServer(Date.now);
  onTestFinished(() => api.close());
  await root.write('auth/kubernetes/config', {
    kubernetes_host: api.url,
    kubernetes_ca_cert: certificate,
    token_reviewer_jwt: await api.accounts.token('kube-system/reviewer'),
  });
  await ann.write(path, { ...orders, runs_on: { kubernetes: 'shop/web' } });
  const login = { role: `service-${name}`, jwt: await api.accounts.token('shop/web', { audience: 'lockstep' }) };
  const pod = await operator.obtain('auth/kubernetes/login', login);
  const { bytes } = await operator.send('sys/storage/raft/snapshot');
  await root.send('DELETE', path);
  const { id } = (await operator.contain('ann')).containment;
  await operator.ask('sys/storage/raft/snapshot', bytes);
  expect(await pod.works()).toBe(false);
  await expect(operator.obtain('auth/kubernetes/login', login)).rejects.toThrow(denied);
  expect((await operator.waitForScan(id)).suspended_services).toEqual([name]);
});

test.for(['entity', 'login'])(
  'a deleted service can be contained by its %s, which lists what it read',
  async (kind) => {
    const { admin, ann, operator } = await createShop();
    await ann.write(path, orders);
    const service = await logInAsJob(admin, name);
    const entityId = await service.read('data.entity_id', 'auth/token/lookup-self');
    const principal = kind === 'entity' ? String(entityId) : `jwt/lockstep-service:${name}`;
    expect(await canRead(service)).toBe(true);
    // A dry run stores the pending uses.
    await operator.ask('sys/containment/contain', { principal, dry_run: true });
    await service.write('auth/token/revoke-self', {});
    await ann.send('DELETE', path);
    const { did } = await operator.ask<PrincipalReport>('sys/access/principal', { name: principal });
    expect(did.items).toContainEqual(expect.objectContaining({ path: secret }));
    expect((await operator.contain(principal)).replace.items).toMatchObject([{ path: secret, is_certain: true }]);
  },
);

test('lists an SVID that an approved service obtained after the first scan until it expires', async () => {
  const { admin, ann, bob, operator } = await createShop();
  await approve(admin, onHosts.runs_on);
  for (const one of [path, `${path}-old`]) await ann.write(one, onHosts);
  await ann.send('DELETE', `${path}-old`);
  const host = await enrollHost(admin, 'web-1', []);
  const mint = () =>
    host.writeFor('data.token', 'spiffe/role/hosts-web/mintjwt', { audience: 'lockstep', workload: { name } });
  await mint();
  const { containment, valid_elsewhere: first } = await operator.contain(ann.token);
  node.advance(2_000);
  await mint();
  await bob.send('DELETE', path);
  const { valid_elsewhere: last } = await operator.waitForScan(containment.id);
  const [firstMs = 0, lastMs] = [first, last].map(({ items }) => Date.parse(items[0]?.valid_until ?? ''));
  expect(lastMs).toBeGreaterThan(firstMs);
});

test('reports a restore that lost the reads of an approved service after the block', async () => {
  const { admin, ann, bob, operator } = await createShop();
  await approve(admin, stolen.runs_on);
  await ann.write(path, stolen);
  const { id } = (await operator.contain(ann.token)).containment;
  node.advance(2_000);
  await operator.contain(id);
  const cluster = new Client({ node });
  const { bytes } = await cluster.send('sys/storage/raft/snapshot');
  expect(await canRead(await logInAsThief(admin))).toBe(true);
  await operator.contain(id);
  await cluster.ask('sys/storage/raft/snapshot', bytes);
  await bob.send('DELETE', path);
  expect((await operator.waitForScan(id)).evidence.is_complete).toBe(false);
});
