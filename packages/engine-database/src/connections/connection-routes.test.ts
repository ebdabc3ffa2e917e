import { randomBytes } from 'node:crypto';
import { tryEngine } from '@lockstep/contract/try-engine';
import { expect, test } from 'vitest';
import { database } from '../engine.ts';

test('reading a connection omits its secret settings', async () => {
  const engine = tryEngine(database, { random: randomBytes });
  const visible = { host: 'localhost', keyspace: 'shop', public_key: 'id', password_authentication: 'password' };
  const secretNames = ['token', 'secret_key', 'API_KEY', 'proxy_password', 'pem_json', 'service_account_json'];
  await engine.request('write', 'config/db', {
    plugin_name: 'redis-database-plugin',
    verify_connection: false,
    ...visible,
    ...Object.fromEntries(secretNames.map((name) => [name, 'confidential'])),
  });
  const { data } = await engine.request('read', 'config/db');
  expect(data?.['connection_details']).toEqual(visible);
});
