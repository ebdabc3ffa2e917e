// What a containment does to the services that its principal placed or changed.
import type { PrincipalReport } from '@lockstep/reports/access-reports';
import type { ContainmentPreview } from '@lockstep/reports/containment-reports';
import { afterAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { createKvTenant, logInNewUser } from '../../../support/tenants.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { containPrincipal, listPaths, readContainmentStatus } from '../../access/containment/containment.fixture.ts';
import { enrollHost } from './diagnosis.fixture.ts';
import { job, logInAsJob, logInOnHost, manageServices, prepareNamespace, reportBundles, rule } from './team.fixture.ts';

const node = await startTestNode();
afterAll(() => node.close());
const root = node.client;
let tenants = 0;

const name = 'shop-orders';
const path = `sys/services/${name}`;
const secret = 'secret/data/shop/orders';
const files = { 'tls.pem': { from: 'pki/issue/web', common_name: 'orders.example.com', format: 'pem' } };
const orders = { owner: 'shop', runs_on: job, env: { API: 'secret/shop/orders' }, files };
const onHosts = { ...orders, runs_on: { hosts: 'web' } };

const approve = (admin: TestClient, place: object) =>
  admin.send('POST', 'sys/service-owners/shop', { runs_on: [place] });
const canRead = async (session: TestClient) => (await session.status('GET', secret)) === 200;
const issueCertificate = (service: TestClient) =>
  service.write(`pki/issue/service-${name}`, { common_name: 'orders.example.com' }, 'data.serial_number');

async function createShop() {
  const admin = await createKvTenant(root, `tenant-${++tenants}`);
  await prepareNamespace(admin);
  await admin.write(secret, { data: { key: 'one' } });
  const ann = await logInNewUser(admin, 'ann');
  const bob = await logInNewUser(admin, 'bob');
  const policy = manageServices + reportBundles + rule('secret/data/shop/*', 'read') + rule('pki/issue/web', 'update');
  await admin.write('sys/policies/acl/shop', { policy });
  await admin.write('identity/group/name/shop', { policies: 'shop', member_entity_ids: [ann.entityId, bob.entityId] });
  await admin.write('sys/service-owners/shop', { runs_on: [job, onHosts.runs_on] });
  return { admin, ann: ann.session, bob: bob.session, operator: node.client.with({ pathPrefix: admin.namespace }) };
}

test.for(['token', 'entity'])(
  "a containment of the author's %s lists a service, which runs until it is deleted",
  async (kind) => {
    const { admin, ann, bob, operator } = await createShop();
    const principal = kind === 'token' ? ann.token : 'ann';
    await ann.write(path, orders);
    const service = await logInAsJob(admin, name);
    const serial = await issueCertificate(service);
    const preview = await operator.write<ContainmentPreview>('sys/containment/contain', { principal, dry_run: true });
    const status = await containPrincipal(operator, principal);
    for (const { review } of [preview, status])
      expect(review.items).toMatchObject([
        {
          kind: 'service',
          path,
          place: expect.stringContaining('acme/shop'),
          action: expect.stringContaining('keeps running'),
        },
      ]);
    expect([await canRead(service), await canRead(await logInAsJob(admin, name))]).toEqual([true, true]);
    expect(await admin.read(`pki/cert/${serial}`, 'data.revocation_time')).toBe(0);
    await bob.send('DELETE', path);
    expect(await canRead(service)).toBe(false);
    expect((await readContainmentStatus(operator, status.containment.id)).review.items).toMatchObject([
      { path, place: '' },
    ]);
  },
);

test("lists an administrator's owner record and service in a child namespace", async () => {
  const parent = await createKvTenant(root, 'parent');
  const child = await createKvTenant(root.with({ namespace: 'parent' }), 'child');
  await prepareNamespace(child);
  await child.write('identity/group/name/shop', {});
  await approve(parent.with({ namespace: child.namespace }), job);
  await parent.with({ namespace: child.namespace }).write(path, { owner: 'shop', runs_on: job });
  const { review } = await containPrincipal(node.client.with({ pathPrefix: 'parent/' }), parent.token);
  for (const item of [
    { kind: 'owner-record', path: 'sys/service-owners/shop' },
    { kind: 'service', path },
  ])
    expect(review.items).toContainEqual(expect.objectContaining({ ...item, namespace: 'child/' }));
});

test('stops a service on the host that the principal invited, and lists its reads', async () => {
  const { admin, bob, operator } = await createShop();
  const { session: eve } = await logInNewUser(admin, 'eve', ['admin']);
  await bob.write(path, onHosts);
  const stolen = await logInOnHost(await enrollHost(eve, 'web-1', []), 'web', name);
  const other = await logInOnHost(await enrollHost(admin, 'web-2', []), 'web', name);
  expect(await canRead(stolen)).toBe(true);
  expect(listPaths((await containPrincipal(operator, 'eve')).replace)).toContain(secret);
  expect([await canRead(stolen), await canRead(other)]).toEqual([false, true]);
});

test.for(['entity', 'login'])(
  'a deleted service can be contained by its %s, which lists what it read',
  async (kind) => {
    const { admin, ann, operator } = await createShop();
    await ann.write(path, orders);
    const service = await logInAsJob(admin, name);
    const entityId = await service.read('auth/token/lookup-self', 'data.entity_id');
    const principal = kind === 'entity' ? String(entityId) : `jwt/lockstep-service:${name}`;
    expect(await canRead(service)).toBe(true);
    // A dry run stores the pending uses.
    await operator.write('sys/containment/contain', { principal, dry_run: true });
    await service.write('auth/token/revoke-self', {});
    await ann.send('DELETE', path);
    const { did } = await operator.write<PrincipalReport>('sys/access/principal', { name: principal });
    expect(did.items).toContainEqual(expect.objectContaining({ path: secret }));
    expect((await containPrincipal(operator, principal)).replace.items).toMatchObject([{ path: secret }]);
  },
);
