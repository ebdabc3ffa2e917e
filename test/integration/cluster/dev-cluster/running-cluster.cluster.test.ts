import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { connect as connectPlain } from 'node:net';
import { dirname, join } from 'node:path';
import { connect as connectTls, type ConnectionOptions } from 'node:tls';
import { Client, credentials, type ServiceError } from '@grpc/grpc-js';
import { passThroughBuffer, receiveMethodPath } from '@lockstep/core/peers/peer-method';
import vault from 'node-vault';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { requestBodyBytesMax } from '@lockstep/server/listeners/limits';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { createDevCa } from '@lockstep/dev-cluster/node-certificates';
import { recordFigure } from '../../../support/figures.ts';

// All tests share one three-node cluster. Order matters, because the last test kills the leader.
let cluster: TestCluster;
let pids: ReadonlyMap<string, number | undefined>;
let isLeaderKilled = false;

beforeAll(async () => {
  cluster = await TestCluster.start({ nodes: 3, hasTls: true, hasKv: true });
  pids = new Map(cluster.nodes.map((node) => [node.name, node.process.pid]));
});

afterAll(() => cluster.close());

// After each test, check that no node has restarted or stopped serving.
afterEach(async () => {
  for (const node of cluster.nodes) {
    if (isLeaderKilled) return;
    expect(node.process.pid).toBe(pids.get(node.name));
    const read = await node.call('GET', 'sys/mounts');
    expect([node.name, read.status]).toEqual([node.name, 200]);
    recordFigure('memory of a node under hostile requests (MiB)', residentBytes(node.process.pid ?? 0) / 2 ** 20);
  }
  const written = await anyNode().call('POST', 'secret/data/after', { body: { data: { all: 'well' } } });
  expect(written.status).toBe(200);
});

function anyNode(): TestNode {
  return cluster.nodes[0] ?? expect.unreachable();
}

/** Returns the resident set size of a process, or 0 on platforms other than Linux. */
function residentBytes(pid: number): number {
  if (process.platform !== 'linux') return 0;
  return Number(/^VmRSS:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) * 1024;
}

function port(address: string): number {
  return Number(address.slice(address.lastIndexOf(':') + 1));
}

function hasCommand(name: string, versionFlag: string): boolean {
  return spawnSync(name, [versionFlag]).status === 0;
}

/** Returns the reasons for rejected peer connections in a node's log, starting at offset `after`. */
function readPeerRejections(node: TestNode, after: number): readonly string[] {
  const lines = readFileSync(node.logFile, 'utf8').slice(after).split('\n');
  return lines.flatMap((line) => (line.includes('peer-refused') ? [/"reason":"([^"]*)"/.exec(line)?.[1] ?? line] : []));
}

/** Writes to a socket and waits for it to close. Returns the received text and any error message. */
function sendAndReadUntilClose(socket: ReturnType<typeof connectPlain>, bytes: Buffer | string): Promise<string> {
  return new Promise((resolve) => {
    let text = '';
    socket.on('data', (chunk: Buffer) => (text += chunk.toString('latin1')));
    socket.on('error', (error) => (text += error.message));
    socket.on('close', () => resolve(text));
    socket.write(bytes);
  });
}

/** Builds TLS options for connecting to a node's peer port. */
function peerTlsOptions(options: ConnectionOptions): ConnectionOptions {
  return {
    host: '127.0.0.1',
    servername: 'localhost',
    port: port(anyNode().peer),
    ca: readFileSync(cluster.caFile),
    ALPNProtocols: ['h2'],
    checkServerIdentity: () => undefined,
    ...options,
  };
}

function readPeerCredentials(node: TestNode): { readonly cert: Buffer; readonly key: Buffer } {
  const folder = dirname(node.configFile);
  return { cert: readFileSync(join(folder, 'peer.pem')), key: readFileSync(join(folder, 'peer.key')) };
}

describe('peer port', () => {
  const garbage = Buffer.from('\u0000\u0016garbage, and not a frame\r\n\r\n'.repeat(200), 'latin1');
  const logLength = (): number => readFileSync(anyNode().logFile, 'utf8').length;

  test('rejects non-TLS data and logs the reason', async () => {
    const before = logLength();
    await sendAndReadUntilClose(connectPlain(port(anyNode().peer), '127.0.0.1'), garbage);
    await expect.poll(() => readPeerRejections(anyNode(), before)).toEqual([expect.stringMatching(/^TLS: /)]);
  });

  test('rejects a peer without a certificate', async () => {
    const before = logLength();
    await sendAndReadUntilClose(connectTls(peerTlsOptions({})), garbage);
    await expect.poll(() => readPeerRejections(anyNode(), before)).toEqual(['no certificate was presented']);
  });

  test('rejects a certificate from another CA, even with a member name', async () => {
    const foreign = await (await createDevCa({ nowMs: Date.now() })).issue({ name: 'node-2', host: '127.0.0.1' });
    const before = logLength();
    await sendAndReadUntilClose(
      connectTls(peerTlsOptions({ cert: foreign.certificatePem, key: foreign.privateKeyPem })),
      garbage,
    );
    await expect
      .poll(() => readPeerRejections(anyNode(), before))
      .toEqual(['the certificate holds the key of no known node']);
  });

  test('rejects a certificate from the cluster CA whose key belongs to no member', async () => {
    const folder = dirname(anyNode().configFile);
    const listenerCredentials = {
      cert: readFileSync(join(folder, 'listener.pem')),
      key: readFileSync(join(folder, 'listener.key')),
    };
    const before = logLength();
    await sendAndReadUntilClose(connectTls(peerTlsOptions(listenerCredentials)), garbage);
    await expect
      .poll(() => readPeerRejections(anyNode(), before))
      .toEqual(['the certificate holds the key of no known node']);
  });

  test('closes only the affected connection when a member sends invalid HTTP/2', async () => {
    const member = readPeerCredentials(cluster.nodes[1] ?? expect.unreachable());
    await sendAndReadUntilClose(connectTls(peerTlsOptions(member)), garbage);
  });

  test('rejects a malformed frame from a member with a descriptive error', async () => {
    const before = logLength();
    const { cert, key } = readPeerCredentials(cluster.nodes[1] ?? expect.unreachable());
    const channel = credentials.createSsl(readFileSync(cluster.caFile), key, cert, {
      checkServerIdentity: () => undefined,
    });
    const client = new Client(anyNode().peer, channel, { 'grpc.ssl_target_name_override': 'localhost' });
    const error = await new Promise<ServiceError>((resolve) => {
      const call = client.makeBidiStreamRequest<Buffer, Buffer>(
        receiveMethodPath,
        passThroughBuffer,
        passThroughBuffer,
      );
      call.on('error', (fault: ServiceError) => resolve(fault));
      call.on('data', () => undefined);
      call.write(Buffer.from('garbage'));
    });
    client.close();
    expect(error.message).toBe('3 INVALID_ARGUMENT: peer frame: is not a hello');
    await expect.poll(() => readPeerRejections(anyNode(), before)).toEqual(['peer frame: is not a hello']);
  });
});

describe('HTTP listener', () => {
  /** Sends a raw HTTP request on a new connection. */
  const sendRaw = async (head: string, body = ''): Promise<string> => {
    const socket = connectTls({
      host: '127.0.0.1',
      servername: 'localhost',
      port: port(anyNode().http),
      ca: readFileSync(cluster.caFile),
    });
    const headers = `Host: localhost\r\nX-Vault-Token: ${cluster.rootToken}\r\nConnection: close\r\nContent-Length: ${body.length}\r\n`;
    return await sendAndReadUntilClose(socket, `${head} HTTP/1.1\r\n${headers}\r\n${body}`);
  };
  const inData = (body: string): string => `{"data":${body}}`;

  test.each([
    ['deep', inData('['.repeat(requestBodyBytesMax - 9)), 400, 'request body nests deeper than 64 levels'],
    ['wide', inData(`[${'{},'.repeat(349_000)}{}]`), 400, 'request body holds more than 32768 values'],
    [
      'one byte too long',
      ' '.repeat(requestBodyBytesMax + 1),
      413,
      `request body is larger than ${requestBodyBytesMax} bytes`,
    ],
  ])('rejects a maximum-size JSON bomb: %s', async (_name, body, status, message) => {
    const response = await sendRaw('POST /v1/secret/data/bomb', body);
    expect(response.split('\r\n')[0]).toContain(` ${status} `);
    expect(response).toContain(message);
  });

  test('replicates a 1 MiB secret to all nodes', async () => {
    const data = { value: 'x'.repeat(2 ** 20 - JSON.stringify({ value: '' }).length) };
    expect((await anyNode().call('POST', 'secret/data/large', { body: { data } })).status).toBe(200);
    for (const node of cluster.nodes) {
      const read = await node.call('GET', 'secret/data/large');
      expect(read.body['data']).toMatchObject({ data });
    }
  });

  test.each([
    '/v1/secret/%2e%2e/sys/mounts',
    '/v1/secret/data/%2E%2E/%2e%2e/sys/mounts',
    '/v1/secret/../sys/mounts',
    '/v1/secret/data/%252e%252e/x',
    '/v1/secret/data/..%2f..%2fsys/mounts',
  ])('rejects dot segments in any encoding: %s', async (target) => {
    const response = await sendRaw(`GET ${target}`);
    expect(response.split('\r\n')[0]).toBe('HTTP/1.1 400 Bad Request');
    expect(response).toContain('{"errors":["path contains relative segments"]}');
  });

  test.each(['{"__proto__":{"polluted":true}}', '{"data":{"a":{"\\u005f_proto__":{"polluted":true}}}}'])(
    'rejects __proto__ as a key: %s',
    async (body) => {
      const response = await sendRaw('POST /v1/secret/data/proto', body);
      expect(response.split('\r\n')[0]).toBe('HTTP/1.1 400 Bad Request');
      expect(response).toContain('__proto__');
    },
  );
});

describe('curl', () => {
  const curl = (...args: readonly string[]): { readonly status: number; readonly body: unknown } => {
    const { stdout } = spawnSync(
      'curl',
      ['-sS', '--cacert', cluster.caFile, '-H', `X-Vault-Token: ${cluster.rootToken}`, '-w', '\n%{http_code}', ...args],
      { encoding: 'utf8' },
    );
    const end = stdout.lastIndexOf('\n');
    const text = stdout.slice(0, end);
    return { status: Number(stdout.slice(end + 1)), body: text === '' ? '' : JSON.parse(text) };
  };

  test('posts without a content type, and lists with the LIST verb, on each node', (context) => {
    if (!hasCommand('curl', '--version')) context.skip('there is no curl command');
    for (const { http, name } of cluster.nodes) {
      // `curl -d` sends application/x-www-form-urlencoded. An empty header value omits Content-Type.
      const url = `${http}/v1/secret/data/curl/${name}`;
      expect(curl('-d', '{"data":{"from":"curl"}}', url)).toMatchObject({
        status: 200,
        body: { data: { version: 1 } },
      });
      expect(curl('-H', 'Content-Type:', '-d', '{"data":{"from":"curl"}}', url)).toMatchObject({
        status: 200,
        body: { data: { version: 2 } },
      });
      const listed = curl('-X', 'LIST', `${http}/v1/secret/metadata/curl`);
      expect(listed).toMatchObject({ status: 200, body: { data: { keys: expect.arrayContaining([name]) } } });
    }
    const missing = curl('-X', 'LIST', `${anyNode().http}/v1/secret/metadata/nowhere`);
    expect(missing).toEqual({ status: 404, body: { errors: [] } });
  });
});

test('lists members on every node in the format that `bao operator members` expects', async () => {
  for (const node of cluster.nodes) {
    const { status, body } = await node.call('GET', 'sys/ha-status');
    const nodes = Array.isArray(body['nodes']) ? body['nodes'] : [];
    const addresses = cluster.nodes.map(({ http }) => http);
    expect([status, new Set(nodes.map((member) => member.api_address))]).toEqual([200, new Set(addresses)]);
    expect(nodes.filter((member) => member.active_node)).toHaveLength(1);
  }
});

test('node-vault writes through one node and reads through the others, over TLS', async () => {
  const clients = cluster.nodes.map((node) =>
    vault({
      endpoint: node.http,
      token: cluster.rootToken,
      requestOptions: { ca: readFileSync(cluster.caFile) },
    }),
  );
  for (const [index, client] of clients.entries()) {
    await client.write(`secret/data/node-vault/${index}`, { data: { value: index } });
    for (const other of clients)
      expect((await other.read(`secret/data/node-vault/${index}`)).data.data).toEqual({ value: index });
  }
  const [first = expect.unreachable()] = clients;
  expect((await first.list('secret/metadata/node-vault')).data.keys).toEqual(['0', '1', '2']);
  expect(await first.health()).toMatchObject({ initialized: true, sealed: false });
  await first.delete('secret/metadata/node-vault/1');
  await expect(first.read('secret/data/node-vault/1')).rejects.toThrow('Status 404');
  const unauthenticated = vault({
    endpoint: anyNode().http,
    token: 'hvs.unknown',
    requestOptions: { ca: readFileSync(cluster.caFile) },
  });
  await expect(unauthenticated.read('secret/data/node-vault/0')).rejects.toThrow('permission denied');
});

test('enforces the use limit of a secret ID under concurrent logins on all nodes', async () => {
  const post = async (path: string, body: { readonly [name: string]: unknown }) =>
    (await anyNode().call('POST', path, { body })).body['data'] as { readonly [name: string]: unknown };
  await post('sys/auth/race', { type: 'approle' });
  await post('auth/race/role/web', { role_id: 'web', secret_id_num_uses: 5 });
  const { secret_id } = await post('auth/race/role/web/secret-id', {});
  const attempts = Array.from({ length: 30 }, (_, index) => {
    const node = cluster.nodes[index % cluster.nodes.length] ?? expect.unreachable();
    return node.call('POST', 'auth/race/login', { body: { role_id: 'web', secret_id } });
  });
  const statuses = (await Promise.all(attempts)).map(({ status }) => status);
  expect(statuses.filter((status) => status === 200)).toHaveLength(5);
  expect(new Set(statuses.filter((status) => status !== 200))).toEqual(new Set([400]));
});

test('openssl accepts certificates issued from each node, before and after the leader is killed', async (context) => {
  if (!hasCommand('openssl', 'version')) context.skip('there is no openssl command');
  const postOk = async (
    node: TestNode,
    path: string,
    body: { readonly [name: string]: unknown },
  ): Promise<IssuedCertificate> => {
    const response = await node.call('POST', path, { body });
    expect([path, response.status, response.body['errors']]).toEqual([
      path,
      response.text === '' ? 204 : 200,
      undefined,
    ]);
    return (response.body['data'] ?? {}) as IssuedCertificate;
  };
  await postOk(anyNode(), 'sys/mounts/pki', { type: 'pki', config: { max_lease_ttl: '87600h' } });
  const names = { common_name: 'Test root', ttl: '8760h', key_type: 'ec' };
  const root = (await postOk(anyNode(), 'pki/root/generate/internal', names)).certificate;
  for (const type of ['ec', 'rsa', 'ed25519'])
    await postOk(anyNode(), `pki/roles/${type}`, { allow_any_name: true, key_type: type, max_ttl: '72h' });
  const folder = mkdtempSync(join(cluster.directory, 'certificates-'));
  writeFileSync(join(folder, 'ca.pem'), root);
  const issueAndVerify = async (node: TestNode, type: string, when: string): Promise<void> => {
    const { certificate } = await postOk(node, `pki/issue/${type}`, { common_name: `${type}.example.com`, ttl: '1h' });
    const file = join(folder, `${node.name}-${type}-${when}.pem`);
    writeFileSync(file, certificate);
    const verified = spawnSync('openssl', ['verify', '-x509_strict', '-CAfile', join(folder, 'ca.pem'), file], {
      encoding: 'utf8',
    });
    expect(verified.stdout + verified.stderr).toBe(`${file}: OK\n`);
  };
  for (const node of cluster.nodes)
    for (const type of ['ec', 'rsa', 'ed25519']) await issueAndVerify(node, type, 'before');
  const leader = await cluster.waitForLeader();
  isLeaderKilled = true;
  await leader.process.kill();
  const next = await cluster.waitForLeader();
  expect(next.name).not.toBe(leader.name);
  await leader.open();
  await leader.waitUntilReady();
  for (const node of cluster.nodes) await issueAndVerify(node, 'ec', 'after');
});

interface IssuedCertificate {
  readonly certificate: string;
}
