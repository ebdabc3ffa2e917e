import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { inspect } from 'node:util';
import { TimeMs } from '@lockstep/contract/ids';
import { tryEngine } from '@lockstep/contract/try-engine';
import { expect, onTestFinished, test } from 'vitest';
import { database } from './engine.ts';
import { leasedUserCodec } from './facts.generated.ts';

const password = 'Tangerine&Walrus/Obelisk?Zeppelin=1';
const fragments = /tangerine|walrus|obelisk|zeppelin/i;

function mount() {
  const engine = tryEngine(database, { random: randomBytes });
  onTestFinished(engine.close);
  return engine;
}

test.each<[string, string, object?]>([
  ['postgresql', 'postgresql://127.0.0.1:1/a?sslmode={{password}}'],
  ['postgresql', 'postgresql://127.0.0.1:1/a?sslmode={{ password }}', { disable_escaping: true }],
  ['postgresql', 'postgresql://127.0.0.1:1/a?{{password}}=1'],
  ['postgresql', 'postgresql://127.0.0.1:1/{{password}}'],
  ['postgresql', 'postgresql://{{password}}@127.0.0.1:1/a'],
  ['postgresql', 'postgresql://127.0.0.1:1/a?application_name=:{{password}}@'],
  ['postgresql', 'host=/{{password}}'],
  ['postgresql', 'host=127.0.0.1 sslmode={{username}}', { username: '{{password}}' }],
  ['mysql', '{{password}}:a@tcp(127.0.0.1:1)/a'],
  ['mysql', '{{username}}:a@tcp(127.0.0.1:1)/a', { username: '{{password}}' }],
])('%s rejects the misplaced password in %s', async (kind, connection_url, more = {}) => {
  const config = { plugin_name: `${kind}-database-plugin`, username: 'a', password, verify_connection: false };
  const error = await mount()
    .request('write', 'config/a', { ...config, connection_url, ...more })
    .catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ field: 'connection_url' });
  expect(inspect(error)).not.toMatch(fragments);
});

test('a password that the server echoes is redacted from responses and background errors', async () => {
  const server = createServer((socket) => {
    socket.on('error', () => socket.destroy());
    socket.once('data', () => socket.end(`-ERR echo ${password.toUpperCase()} ${encodeURIComponent(password)}\r\n`));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  const engine = mount();
  const config = { plugin_name: 'redis-database-plugin', host: '127.0.0.1', port, username: 'a', password };
  await engine.request('write', 'config/a', { ...config, allowed_roles: '*', verify_connection: false });
  await engine.request('write', 'roles/a', { db_name: 'a', creation_statements: ['["+@read"]'] });
  // A request that cannot log in leaves no lease, so revoke one that was issued earlier.
  const user = { connection: 'a', username: 'v-a', role: 'a', revocationStatements: [], hosts: [] };
  const lease = {
    id: 'a',
    payload: leasedUserCodec.encode(user),
    isRenewable: true,
    issuedMs: TimeMs(0),
    expiresMs: 1,
  };
  for (const operation of [
    () => engine.request('write', 'config/a', {}),
    () => engine.request('write', 'try/a/a'),
    () => engine.request('read', 'creds/a'),
    () => engine.revoke(lease),
    () => engine.request('write', 'rotate-root/a'),
  ]) {
    const output = inspect(await operation().catch((thrown: unknown) => thrown), { depth: 9 });
    expect(output).toContain('echo [secret] [secret]');
    expect(output).not.toMatch(fragments);
  }
});

test('a truncated error does not end with a part of the password', async () => {
  const server = createServer((socket) => {
    socket.on('error', () => socket.destroy());
    socket.once('data', () => socket.end(`-ERR ${'.'.repeat(965)}${password.repeat(2)}\r\n`));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  const config = { plugin_name: 'redis-database-plugin', host: '127.0.0.1', port, username: 'a', password };
  const output = await mount().request('write', 'config/a', config).catch(inspect);
  expect(output).toContain('ERR ...');
  expect(output).not.toMatch(fragments);
});
