// A team or an inviter cannot misuse the entities and host groups that she shares with others.
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { createKvTenant } from '../../../support/tenants.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { enrollHost, readCheck } from './diagnosis.fixture.ts';
import { createTeam, job, logInAsJob, manageServices, prepareNamespace } from './team.fixture.ts';

let node: TestNode;
let tenants = 0;

beforeAll(async () => {
  node = await startTestNode();
});
afterAll(() => node.close());

const path = 'sys/services/shop-orders';
const onHosts = { owner: 'shop', runs_on: { hosts: 'web' } };
const readEntityId = (session: TestClient) => session.read('auth/token/lookup-self', 'data.entity_id').then(String);

async function createShop(): Promise<{ readonly admin: TestClient; readonly team: TestClient }> {
  const admin = await createKvTenant(node.client, `tenant-${++tenants}`);
  await prepareNamespace(admin);
  return { admin, team: await createTeam(admin, 'shop', manageServices) };
}

test('the branch "Main" does not obtain the entity of the branch "main"', async () => {
  const { admin, team } = await createShop();
  const logIn = async (branch: string): Promise<TestClient> => {
    await team.write(path, { owner: 'shop', runs_on: { github: { repository: 'acme/shop', branch } } });
    const ref = `refs/heads/${branch}`;
    return await logInAsJob(admin, 'shop-orders', { repository: 'acme/shop', ref, sub: `repo:acme/shop:ref:${ref}` });
  };
  await admin.write(`identity/entity/id/${await readEntityId(await logIn('main'))}`, { policies: ['admin'] });
  await expect(logIn('Main')).rejects.toThrow('would log in as the entity');
  await logIn('main');
});

test("the hosts lose a service's SPIFFE ID also while their AppRole mount is elsewhere", async () => {
  const { admin, team } = await createShop();
  for (const one of [path, 'sys/services/shop-cart']) await team.write(one, onHosts);
  await admin.write('sys/remount', { from: 'auth/approle', to: 'auth/machines' });
  await team.write(path, { owner: 'shop', runs_on: job });
  expect(await admin.read('spiffe/role/hosts-web', 'data.allowed_workloads')).toEqual(['shop-cart']);
  expect(await admin.status('GET', 'auth/machines/role/hosts-web')).toBe(200);
});

test('a host whose entity is disabled does not count as working', async () => {
  const { admin, team } = await createShop();
  await team.write(path, onHosts);
  await admin.write(`identity/entity/id/${await readEntityId(await enrollHost(admin, 'web-1', [{}]))}`, {
    disabled: true,
  });
  expect(await admin.read('sys/hosts', 'data.hosts')).toMatchObject([{ state: 'disabled' }]);
  expect((await readCheck(team)).steps.filter(({ kind }) => kind === 'place')).toMatchObject([
    { result: 'failed', message: 'the entity is disabled: web-1' },
  ]);
});

test('a containment lists the services that its principal wrote', async () => {
  const { admin, team } = await createShop();
  const principal = await readEntityId(team);
  await team.write(path, { owner: 'shop', runs_on: job });
  await admin.write('sys/containment/contain', { principal });
  await expect
    .poll(async () => JSON.stringify(await admin.send('POST', 'sys/containment/status', { principal })))
    .toContain(path);
});

async function move(admin: TestClient, from: string, to: string): Promise<string> {
  const { data, warnings } = await admin.send('POST', 'sys/remount', { from, to });
  const status = `sys/remount/status/${Object(data).migration_id}`;
  await expect.poll(() => admin.read(status, 'data.migration_info.status')).toBe('success');
  return String(warnings);
}

test("no write deletes the hosts' login role after another mount has taken its path", async () => {
  const { admin, team } = await createShop();
  await team.write(path, onHosts);
  await admin.write('sys/remount', { from: 'auth/approle', to: 'auth/machines' });
  await admin.write('sys/auth/approle', { type: 'approle' });
  await expect(team.write(path, onHosts)).rejects.toThrow('auth/machines/role/hosts-web');
  await expect(admin.write('sys/hosts/groups/web/invite', { name: 'a' })).rejects.toThrow('move the mount back');
  await admin.send('GET', 'auth/machines/role/hosts-web');
  await admin.send('DELETE', 'sys/auth/machines');
  await admin.write(path, onHosts);
  await admin.send('GET', 'auth/approle/role/hosts-web');
});

test('moving the SPIFFE mount back repairs a group that has lost a service meanwhile', async () => {
  const { admin, team } = await createShop();
  for (const one of [path, 'sys/services/shop-cart']) await team.write(one, onHosts);
  await move(admin, 'spiffe', 'ids');
  await team.send('DELETE', 'sys/services/shop-cart');
  await admin.write('sys/remount', { from: 'ids', to: 'spiffe' });
  expect(await admin.read('spiffe/role/hosts-web', 'data.allowed_workloads')).toEqual(['shop-orders']);
  await team.write('sys/services/shop-mail', onHosts);
});
