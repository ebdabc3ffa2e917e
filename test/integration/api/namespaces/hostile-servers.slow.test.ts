// A tenant's servers cannot block a node.
import { constants, generateKeyPairSync, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { createSecureContext, type SecureContext, type SecureVersion, TLSSocket } from 'node:tls';
import { readOwnThreadCpuMs } from '@lockstep/contract/cpu-time.fixture';
import * as der from '@lockstep/x509/der';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';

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

/** Measures the share of the longest event loop turn in the CPU time since `start`. */
function measureTurns() {
  const cpuMs: number[] = [];
  const sample = (): void => void cpuMs.push(readOwnThreadCpuMs());
  const timer = setInterval(() => cpuMs.length > 0 && sample(), 1);
  onTestFinished(() => clearInterval(timer));
  const getLargestShare = (): number => {
    sample();
    const turns = cpuMs.slice(1).map((ms, at) => ms - cpuMs[at]!);
    return Math.max(...turns) / turns.reduce((sum, ms) => sum + ms);
  };
  return { start: sample, getLargestShare };
}

test('responses that arrive together are parsed in separate turns', async () => {
  const count = 16;
  const body = `<a>${'<b/>'.repeat(60_000)}</a>`;
  const sockets = new Set<Socket>();
  const turns = measureTurns();
  const address = await serve((socket) => {
    if (sockets.has(socket)) return;
    socket.write(`HTTP/1.1 200 OK\r\nContent-Length: ${body.length + 1}\r\n\r\n${body}`);
    if (sockets.add(socket).size < count) return;
    turns.start();
    for (const each of sockets) each.end(' ');
  });
  const key = { access_key: 'a', secret_key: 'b', region: 'us-east-1' };
  await node.data('POST', 't/aws/config/root', { ...key, sts_endpoint: `http://${address}`, max_retries: 0 });
  await node.data('POST', 't/aws/roles/a', { credential_type: 'assumed_role', role_arns: 'arn:aws:iam::1:role/a' });
  await Promise.all(Array.from({ length: count }, () => node.call('GET', 't/aws/sts/a')));
  expect(turns.getLargestShare()).toBeLessThan(0.4);
});

const post = (path: string, body: { readonly [name: string]: string | boolean }) =>
  node.call('POST', `t/${path}`, { body });
const verify = (kind: string, fields: Parameters<typeof post>[1]) =>
  post('database/config/a', { plugin_name: `${kind}-database-plugin`, username: 'a', password: 'b', ...fields });
const mysqlGreeting = `\x33\0\0\0\x0a8.0.0\0\x01\0\0\0saltsalt\0\0\x8a\x21\x02\0\0\0\x15${'\0'.repeat(10)}saltsaltsalt\0`;

const clients: [string, (address: string) => Promise<unknown>][] = [
  ['HTTPS', (address) => post('auth/jwt/config', { jwks_url: `https://${address}` })],
  ['Redis', (address) => verify('redis', { host: '127.0.0.1', port: address.split(':')[1]!, tls: true })],
  ['MySQL', (address) => verify('mysql', { connection_url: `{{username}}:{{password}}@tcp(${address})/?tls=true` })],
  [
    'LDAP',
    (address) =>
      post('auth/ldap/config', { url: `ldaps://${address}`, userdn: 'dc=a', tls_max_version: 'tls13' }).then(() =>
        post('auth/ldap/login/a', { password: 'b' }),
      ),
  ],
];

test.for(clients)(
  'the %s client offers no key exchange in a group that the server defines',
  async ([name, connect]) => {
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
    const tls13 = '1301';
    const ecdhe = 'c02f';
    const dhe = '009e';
    expect(suites).toEqual(expect.arrayContaining([tls13, ecdhe]));
    expect(suites).not.toContain(dhe);
  },
);

/** Each issuer has an RSA exponent of 3,000 bits. Node.js verifies every signature, even in an untrusted chain. */
function createExpensiveContext(certificates = 6, maxVersion: SecureVersion = 'TLSv1.3'): SecureContext {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const { sequence, bitString } = der;
  const identify = (arc: number) => sequence(der.oid(`1.2.840.113549.1.1.${arc}`), der.derNull);
  const name = (at: number) =>
    sequence(der.buildSingleElementSet(sequence(der.oid('2.5.4.3'), der.utf8String(`${at}`))));
  const numbers = [384, 383].map((length) => der.integerFromBytes(Buffer.alloc(length, 0x7f)));
  const issuerKey = sequence(identify(1), bitString(der.encode(sequence(...numbers))));
  const validity = sequence(der.encodeTime(0), der.encodeTime(2 ** 42));
  const chain = Array.from({ length: certificates }, (_, at) => {
    const key = at === 0 ? publicKey.export({ type: 'spki', format: 'der' }) : issuerKey;
    const body = sequence(der.integer(1), identify(11), name(at + 1), validity, name(at), key);
    return new X509Certificate(der.encode(sequence(body, identify(11), bitString(Buffer.alloc(384, 1))))).toString();
  });
  return createSecureContext({
    maxVersion,
    secureOptions: constants.SSL_OP_NO_SESSION_RESUMPTION_ON_RENEGOTIATION,
    cert: chain.join(''),
    key: privateKey.export({ type: 'pkcs8', format: 'pem' }),
  });
}

test.for(clients)('the %s client verifies expensive certificate chains in separate turns', async ([name, connect]) => {
  const count = 8;
  const secureContext = createExpensiveContext();
  const turns = measureTurns();
  const flights = new Map<Socket, Buffer>();
  const respond = (socket: Socket, data: Buffer): void => {
    const start = data.indexOf('160301', 'hex');
    if (start < 0 || flights.has(socket)) return;
    const parts: Buffer[] = [];
    const write = (part: Buffer, _encoding: string, done: () => void): void => {
      parts.push(part);
      done();
      const flight = Buffer.concat(parts);
      // OpenSSL writes the start of the flight separately.
      if (flight.length < 6_500 || flights.has(socket) || flights.set(socket, flight).size < count) return;
      turns.start();
      for (const [each, bytes] of flights) each.end(bytes);
    };
    const stream = new Duplex({ read: () => undefined, write });
    const server = new TLSSocket(stream, { isServer: true, secureContext }).on('error', () => undefined);
    socket.once('close', () => server.destroy());
    stream.push(data.subarray(start));
  };
  const address = await serve(respond, name === 'MySQL' ? mysqlGreeting : '');
  await Promise.all(Array.from({ length: count }, () => connect(address)));
  expect(turns.getLargestShare()).toBeLessThan(0.45);
});

/** Like `serve`, but passes the server's side of each TLS connection to `onSecure` after its first handshake. */
function serveTls(secureContext: SecureContext, onSecure: (server: TLSSocket) => void, greeting = ''): Promise<string> {
  return serve((socket, data) => {
    const start = data.indexOf('160301', 'hex');
    if (start < 0) return;
    socket.removeAllListeners('data').pause().unshift(data.subarray(start));
    const server = new TLSSocket(socket, { isServer: true, secureContext });
    server.on('error', () => server.destroy()).once('secure', () => onSecure(server));
  }, greeting);
}

test.for(clients)('the %s client does not verify a chain of 50 KB', async ([name, connect]) => {
  // In TLS 1.2, the server completes the handshake before Node.js rejects its chain.
  const onSecure = vi.fn();
  await connect(await serveTls(createExpensiveContext(40, 'TLSv1.2'), onSecure, name === 'MySQL' ? mysqlGreeting : ''));
  expect(onSecure.mock.calls.length).toBe(0);
});

const verifyInsecureRedis = (address: string) =>
  verify('redis', { host: '127.0.0.1', port: address.split(':')[1]!, tls: true, insecure_tls: true });

test('the encrypted records of a TLS 1.3 handshake count toward its limit', async () => {
  const address = await serveTls(createExpensiveContext(40), (server) => server.end());
  expect((await verifyInsecureRedis(address)).text).toContain('TLS handshake exceeds');
});

test('a renegotiation counts toward the limit of the handshake', async () => {
  const onRenegotiated = vi.fn((server: TLSSocket) => server.end());
  const address = await serveTls(createExpensiveContext(15, 'TLSv1.2'), (server) =>
    server.once('data', () => server.renegotiate({}, () => onRenegotiated(server))),
  );
  await verifyInsecureRedis(address);
  expect(onRenegotiated.mock.calls.length).toBe(0);
});

test.for(['TLSv1.2', 'TLSv1.3'] as const)('data does not count toward the limit of a %s handshake', async (version) => {
  const address = await serveTls(createExpensiveContext(15, version), (server) =>
    server.once('data', () => server.end(`*2\r\n$100000\r\n${'a'.repeat(100_000)}\r\n-ERR last value\r\n`)),
  );
  expect((await verifyInsecureRedis(address)).text).toContain('last value');
});

test("the error of an HTTP request names the tenant's exhausted budget", async () => {
  const response = `HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n${'1\r\na\r\n'.repeat(300_000)}0\r\n\r\n`;
  const address = await serve((socket) => socket.end(response));
  await node.data('POST', 't/sys/auth/cert', { type: 'cert' });
  expect((await post('auth/cert/crls/a', { url: `http://${address}` })).text).toContain('too much data');
});
