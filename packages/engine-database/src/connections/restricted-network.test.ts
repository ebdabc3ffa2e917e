import { randomBytes } from 'node:crypto';
import { tryEngine } from '@lockstep/contract/try-engine';
import { createTestNetwork } from '@lockstep/net/restricted-network.fixture';
import { expect, it } from 'vitest';
import { database } from '../engine.ts';

const write = (type: string, fields: object) =>
  tryEngine(database, { random: randomBytes, isTenant: true, network: createTestNetwork('0.0.0.0/0', '::/0') }).request(
    'write',
    'config/db',
    { plugin_name: `${type}-database-plugin`, username: 'admin', password: 'secret-password', ...fields },
  );

it.each([
  ['postgresql', 'postgresql://127.0.0.1/db', '127.0.0.1:5432'],
  ['postgresql', 'postgresql://127.0.0.2:1,127.0.0.3:2/db', '127.0.0.3:2'],
  ['postgresql', 'postgresql:///db?host=127.0.0.2', '127.0.0.2:5432'],
  ['postgresql', 'host=db.invalid hostaddr=127.0.0.2', '127.0.0.2:5432'],
  ['postgresql', 'dbname=db', 'localhost:5432'],
  ['postgresql', 'host=/run/postgresql', 'a Unix socket'],
  ['postgresql', 'postgresql://%2Frun%2Fpostgresql/db', 'a Unix socket'],
  ['mysql', '/db', '127.0.0.1:3306'],
  ['mysql', 'tcp(127.0.0.2:1,127.0.0.3:2)/db', '127.0.0.3:2'],
  ['mysql', 'unix/db', 'a Unix socket'],
  ['redis', 'redis://localhost', 'localhost:6379'],
])('%s does not connect to %s for a tenant', async (type, connection_url, target) => {
  await expect(write(type, { connection_url })).rejects.toMatchObject({
    code: 'failed-precondition',
    message: expect.stringContaining(`this namespace may not connect to ${target};`),
  });
});

it.each([
  ...['sslrootcert', 'sslcert', 'sslkey', 'sslcrl', 'passfile', 'service', 'servicefile'].map((name) => [
    'postgresql',
    `host=127.0.0.1 ${name}=/etc/passwd`,
  ]),
  ['mysql', '/db?allowAllFiles=true'],
])('%s does not read a file for %s', async (type, connection_url) => {
  await expect(write(type, { connection_url })).rejects.toMatchObject({ code: 'invalid-input' });
});
