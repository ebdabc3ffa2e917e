import { startPostgresql } from '@lockstep/engine-database/test-servers/postgresql.fixture';
import { afterAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { waitUntil } from '../../../support/wait.ts';
import { createShop, grantAccess, setEnvironments } from './teams.fixture.ts';

const node = await startTestNode();
const database = await startPostgresql();
afterAll(async () => {
  await node.close();
  await database.stop();
});
const { admin, lead, member } = await createShop(node, 'databases');
const connection = {
  plugin_name: 'postgresql-database-plugin',
  connection_url: database.connectionUrl,
  allowed_roles: '*',
};
await node.client.write('sys/config/namespace-access', { allowed_addresses: '127.0.0.1' });
await admin.write('sys/mounts/database', { type: 'database' });
await admin.write('database/config/main', { ...connection, ...database.admin });
const role = { db_name: 'main', creation_statements: `CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}'` };
for (const name of ['staging', 'production']) {
  await database.query(`CREATE ROLE ${name} LOGIN ADMIN "${database.admin.username}"`);
  await admin.write(`database/roles/shop-${name}`, role);
  await admin.write(`database/static-roles/shop-${name}-app`, {
    db_name: 'main',
    username: name,
    rotation_period: '24h',
  });
}

async function useAccounts(session: TestClient, environment: string): Promise<void> {
  const lease = { lease_id: String(await session.read(`database/creds/shop-${environment}`, 'lease_id')) };
  await session.write('sys/leases/renew', lease);
  await session.write(`sys/leases/revoke/${lease.lease_id}`, { sync: true });
  expect(await admin.status('POST', 'sys/leases/lookup', { body: lease })).toBe(400);
  const readPassword = () => session.read(`database/static-creds/shop-${environment}-app`, 'data.password');
  const before = await readPassword();
  await session.write(`database/rotate-role/shop-${environment}-app`, {});
  expect(await readPassword()).not.toBe(before);
}

test('lets a member use, revoke and rotate the accounts of an open environment, also in a service', async () => {
  await useAccounts(member, 'staging');
  await member.write('sys/services/shop-staging-api', {
    env: { DYNAMIC: 'database/creds/shop-staging', STATIC: 'database/static-creds/shop-staging-app' },
  });
  expect(await member.status('POST', 'database/roles/shop-staging', { body: role })).toBe(403);
});

test('gives the accounts of a protected environment to leads, and to a member after an approval', async () => {
  await useAccounts(lead, 'production');
  const leaseId = String(await lead.read('database/creds/shop-production', 'lease_id'));
  const requests = [
    ['GET', 'database/creds/shop-production'],
    ['GET', 'database/static-creds/shop-production-app'],
    ['POST', 'database/rotate-role/shop-production-app'],
    ['POST', `sys/leases/revoke/${leaseId}`],
  ] as const;
  for (const [method, path] of requests)
    expect((await member.call(method, path)).text, path).toContain('access request');
  await member.call('POST', 'sys/leases/revoke/database/creds/shop-staging/other', {
    body: { lease_id: leaseId, sync: true },
  });
  expect(await admin.status('POST', 'sys/leases/lookup', { body: { lease_id: leaseId } })).toBe(200);
  await grantAccess({ lead, member });
  await useAccounts(member, 'production');
});

test('does not let a lead take a role by adding an environment', async () => {
  await admin.write('database/roles/shop-admin', role);
  expect(await setEnvironments(lead, { admin: {} })).toMatch(/^403.*would own database\/roles\/shop-admin/);
});

test("revokes a member's accounts when their environment is protected, and keeps a lead's", async () => {
  const [ofMember, ofLead] = await Promise.all(
    [member, lead].map((one) => one.read<string>('database/creds/shop-staging', 'lease_id')),
  );
  expect(await setEnvironments(lead, { staging: {} })).toMatch(/^200/);
  const lookUp = (lease_id: unknown) => admin.status('POST', 'sys/leases/lookup', { body: { lease_id } });
  await waitUntil(async () => (await lookUp(ofMember)) === 400, 'the revocation');
  expect(await lookUp(ofLead)).toBe(200);
});
