import { afterAll, beforeAll, expect, test } from 'vitest';
import { FakeExternalSystem, getExternalSystemPlugin } from '../leases/interrupted/external-system.fixture.ts';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { type ReceivedEvent, subscribeToEvents } from '../../../support/subscriber.fixture.ts';

const externalSystem = new FakeExternalSystem();
let node: TestNode;
beforeAll(async () => {
  node = await startTestNode({ change: (config) => ({ ...config, databasePlugins: [getExternalSystemPlugin()] }) });
  await node.client.write('sys/mounts/database', { type: 'database' });
  const connection = { plugin_name: 'outside', address: await externalSystem.start(), allowed_roles: '*' };
  await node.client.write('database/config/shop', { ...connection, username: 'a', password: 'b' });
});
afterAll(() => node.close());

const summarize = ({ data }: ReceivedEvent): string => `${data.event_type} ${data.event.metadata['data_path']}`;

test('rotating database credentials emits events', async () => {
  await node.client.write('database/static-roles/app', { db_name: 'shop', username: 'app', rotation_period: '1h' });
  const listener = await subscribeToEvents(node, 'database/*');
  await node.client.write('database/rotate-role/app');
  await node.client.write('database/rotate-root/shop');
  expect([await listener.next(), await listener.next()].map(summarize)).toEqual([
    'database/rotate database/static-creds/app',
    'database/rotate-root database/config/shop',
  ]);
  listener.close();
});

test('a certificate is reported when it expires soon, and when its lease revokes it', async () => {
  await node.client.write('sys/mounts/pki', { type: 'pki' });
  await node.client.write('pki/root/generate/internal', { common_name: 'root', key_type: 'ec', ttl: '100h' });
  await node.client.write('pki/roles/web', { allow_any_name: true, key_type: 'ec', generate_lease: true, ttl: '1h' });
  const { lease_id, data } = await node.client.send('POST', 'pki/issue/web', { common_name: 'a.example.com' });
  const path = `pki/cert/${(data as { serial_number: string }).serial_number}`;
  const listener = await subscribeToEvents(node, 'pki/*');
  await node.client.write('pki/config/expiry-events', { certificate_notice: '2h' });
  const expiring = { operation: 'certificate-expiring', path, name: 'a.example.com', modified: 'false' };
  expect((await listener.next()).data.event.metadata).toMatchObject(expiring);
  await node.client.write('sys/leases/revoke', { lease_id });
  expect(summarize(await listener.next())).toBe(`pki/revoke ${path}`);
  listener.close();
});

test('a lease that cannot be revoked is reported', async () => {
  await node.client.write('database/roles/reader', { db_name: 'shop', creation_statements: 'any' });
  const id = String((await node.call('GET', 'database/creds/reader')).body['lease_id']);
  const listener = await subscribeToEvents(node, 'lease/*');
  await externalSystem.stop();
  await node.client.write('sys/leases/revoke', { lease_id: id, sync: false });
  expect(summarize(await listener.next())).toBe(`lease/stuck sys/leases/lookup/${id}`);
  listener.close();
});
