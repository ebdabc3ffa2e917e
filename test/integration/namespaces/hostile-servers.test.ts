// A tenant's servers cannot block a node.
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { readOwnThreadCpuMs } from '@lockstep/contract/cpu-time.fixture';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';

const node = await startTestNode();
afterAll(() => node.close());
await node.data('POST', 'sys/namespaces/t', {});
for (const type of ['aws', 'database']) await node.data('POST', `t/sys/mounts/${type}`, { type });
for (const type of ['jwt', 'ldap']) await node.data('POST', `t/sys/auth/${type}`, { type });

/** Starts the only server that the tenant may reach, and returns its address. */
async function serve(onData: (socket: Socket, data: Buffer) => void, greeting = ''): Promise<string> {
  const server = createServer((socket) => {
    socket.on('error', () => socket.destroy()).on('data', (data: Buffer) => onData(socket, data));
    socket.write(greeting, 'latin1');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  await node.data('POST', 'sys/config/namespace-access/t', { allowed_addresses: [`127.0.0.1/32:${port}`] });
  return `127.0.0.1:${port}`;
}

test('responses that arrive together are parsed in separate turns', async () => {
  const count = 16;
  const body = `<a>${'<b/>'.repeat(60_000)}</a>`;
  const sockets = new Set<Socket>();
  const cpuMs: number[] = [];
  const address = await serve((socket) => {
    if (sockets.has(socket)) return;
    socket.write(`HTTP/1.1 200 OK\r\nContent-Length: ${body.length + 1}\r\n\r\n${body}`);
    if (sockets.add(socket).size < count) return;
    cpuMs.push(readOwnThreadCpuMs());
    for (const each of sockets) each.end(' ');
  });
  const timer = setInterval(() => cpuMs.length > 0 && cpuMs.push(readOwnThreadCpuMs()), 1);
  onTestFinished(() => clearInterval(timer));
  const key = { access_key: 'a', secret_key: 'b', region: 'us-east-1' };
  await node.data('POST', 't/aws/config/root', { ...key, sts_endpoint: `http://${address}`, max_retries: 0 });
  await node.data('POST', 't/aws/roles/a', { credential_type: 'assumed_role', role_arns: 'arn:aws:iam::1:role/a' });
  await Promise.all(Array.from({ length: count }, () => node.call('GET', 't/aws/sts/a')));
  const turns = cpuMs.slice(1).map((ms, at) => ms - cpuMs[at]!);
  expect(Math.max(...turns) / turns.reduce((sum, ms) => sum + ms)).toBeLessThan(0.4);
});

const post = (path: string, body: { readonly [name: string]: string | boolean }) => node.call('POST', `t/${path}`, { body });
const verify = (kind: string, fields: Parameters<typeof post>[1]) =>
  post('database/config/a', { plugin_name: `${kind}-database-plugin`, username: 'a', password: 'b', ...fields });
const mysqlGreeting = `\x33\0\0\0\x0a8.0.0\0\x01\0\0\0saltsalt\0\0\x8a\x21\x02\0\0\0\x15${'\0'.repeat(10)}saltsaltsalt\0`;

test.for<[string, (address: string) => Promise<unknown>]>([
  ['HTTPS', (address) => post('auth/jwt/config', { jwks_url: `https://${address}` })],
  ['Redis', (address) => verify('redis', { host: '127.0.0.1', port: address.split(':')[1]!, tls: true })],
  ['MySQL', (address) => verify('mysql', { connection_url: `{{username}}:{{password}}@tcp(${address})/?tls=true` })],
  ['LDAP', (address) => post('auth/ldap/config', { url: `ldaps://${address}`, userdn: 'dc=a', tls_max_version: 'tls13' }).then(() => post('auth/ldap/login/a', { password: 'b' }))],
])('the %s client offers no key exchange in a group that the server defines', async ([name, connect]) => {
  let suites: readonly string[] = [];
  const readHello = (socket: Socket, data: Buffer): void => {
    const start = data.indexOf('160301', 'hex');
    if (start < 0) return;
    // The cipher suites follow the session ID (RFC 8446, section 4.1.2).
    const at = start + 44 + data.readUInt8(start + 43);
    suites = data.toString('hex', at + 2, at + 2 + data.readUInt16BE(at)).match(/..../g) ?? [];
    socket.destroy();
  };
  await connect(await serve(readHello, name === 'MySQL' ? mysqlGreeting : ''));
  const [tls13, ecdhe, dhe] = ['1301', 'c02f', '009e'];
  expect(suites).toEqual(expect.arrayContaining([tls13, ecdhe]));
  expect(suites).not.toContain(dhe);
});
