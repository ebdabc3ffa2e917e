// The API proxy, with curl and OpenBao's CLI as clients. The tests need root, to act as other users.
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import type { JsonObject } from '@lockstep/client';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { reservePorts } from '../../../support/cluster/ports.ts';
import { Machine, startAgentCluster } from './agent.fixture.ts';
import type { SecretsCluster } from './secrets-cluster.fixture.ts';

/** Debian's user `daemon`, which has a group of its own. */
const owner = { uid: 1, gid: 1 };
const otherUser = { uid: 61_002, gid: 61_002 };
const spiffe = 'spiffe/role/hosts';
const secretPath = '/v1/secret/data/shared/app';
const run = promisify(execFile);
const isRoot = process.getuid?.() === 0;

let cluster: SecretsCluster;
let machine: Machine;
let port: number;
let rootPort: number;

beforeEach((context) => context.skip(!isRoot, 'acting as another user requires root'));

beforeAll(async () => {
  if (!isRoot) return;
  cluster = await startAgentCluster();
  await cluster.write('secret/data/shared/app', { data: { key: 'hunter2' } });
  await cluster.write('sys/policies/acl/proxied', {
    policy: 'path "secret/+/own/*" { capabilities = ["create", "read", "update", "patch", "delete", "list"] }',
  });
  await cluster.write('auth/spiffe/role/all', { token_policies: 'workloads,proxied' });
  ({ http: port, grpc: rootPort } = await reservePorts());
  machine = await Machine.create(cluster, 'proxy');
  // Only a request of the tests can find that a token has ended.
  machine.refreshIntervalMs = 600_000;
  // The first address is down, so the proxy must fail over.
  machine.settings = { ...machine.settings, address: ['https://127.0.0.1:1', cluster.node.http] };
  await machine.start({
    orders: { spiffe, user: 'daemon', api_proxy: { port } },
    billing: { spiffe, token: false, api_proxy: { port: rootPort, force_token: true } },
  });
  await machine.waitUntilReady('orders', 'billing');
});

afterAll(async () => {
  if (!isRoot) return;
  await machine.stop();
  await cluster.close();
});

/** Calls the port of `orders`, or its socket, and returns the status and the body. */
async function curl(path: string, args: readonly string[] = [], user = owner): Promise<readonly [number, string]> {
  const common = ['-s', '--noproxy', '*', '--path-as-is', '-w', '%{http_code}'];
  const { stdout } = await run('curl', ['-q', ...common, ...args, `http://127.0.0.1:${port}${path}`], {
    ...user,
    cwd: '/',
  });
  return [Number(stdout.slice(-3)), stdout.slice(0, -3)];
}

const viaSocket = (workload = 'orders'): readonly string[] => [
  '--unix-socket',
  machine.getPath(`${workload}/api.sock`),
];
const root = { uid: 0, gid: 0 };
const hasSecret = [200, expect.stringContaining('hunter2')];

async function bao(...args: readonly string[]): Promise<string> {
  const env = {
    PATH: process.env['PATH'],
    HOME: machine.folder,
    VAULT_ADDR: `unix://${machine.getPath('orders/api.sock')}`,
  };
  return (await run('bao', args, { env })).stdout.trim();
}

async function open(): Promise<Socket> {
  const socket = connect(machine.getPath('billing/api.sock')).on('error', () => undefined);
  onTestFinished(() => void socket.destroy());
  await once(socket, 'connect');
  return socket;
}

const waitForClose = (socket: Socket): Promise<unknown> =>
  new Promise((resolve) => socket.resume().once('close', resolve));

describe('the API proxy', () => {
  it("serves OpenBao's CLI without a token", async () => {
    await bao('kv', 'put', 'secret/own/a', 'key=one');
    await bao('kv', 'patch', 'secret/own/a', 'other=two');
    expect(await bao('kv', 'get', '-field=other', 'secret/own/a')).toBe('two');
    expect(JSON.parse(await bao('kv', 'list', '-format=json', 'secret/own'))).toEqual(['a']);
    const wrapping = await bao('read', '-wrap-ttl=1m', '-field=wrapping_token', 'secret/data/own/a');
    expect(await bao('unwrap', '-format=json', wrapping)).toContain('"two"');
    await bao('kv', 'delete', 'secret/own/a');
    await expect(bao('kv', 'get', 'secret/other')).rejects.toThrow('permission denied');
    expect(await curl('/v1/secret/metadata/own', ['-X', 'LIST'])).toEqual([200, expect.stringContaining('["a"]')]);
  });

  it("uses each workload's token, and never the host's", async () => {
    for (const name of ['orders', 'billing']) {
      const [, body] = await curl('/v1/auth/token/lookup-self', viaSocket(name), root);
      expect(JSON.parse(body).data).toMatchObject({
        id: '',
        meta: { spiffe_id: `spiffe://example.org/host/proxy/${name}` },
      });
    }
    const mint = JSON.stringify({ audience: 'lockstep', workload: { name: 'billing' } });
    expect(await curl(`/v1/${spiffe}/mintjwt`, ['-d', mint])).toContain(403);
  });

  it("keeps a client's own token, unless force_token is set", async () => {
    for (const header of ['X-Vault-Token: wrong', 'Authorization: Bearer wrong']) {
      expect(await curl(secretPath, ['-H', header])).toContain(403);
      expect(await curl(secretPath, ['-H', header, ...viaSocket('billing')], root)).toEqual(hasSecret);
      expect(
        await curl('/v1/auth/token/revoke-self', ['-XPUT', '-H', header, ...viaSocket('billing')], root),
      ).toContain(403);
    }
    const token = await cluster.createToken({ policies: ['default'] });
    expect(await curl('/v1/auth/token/revoke-self', ['-XPUT', '-H', `X-Vault-Token: ${token}`])).toContain(204);
  });

  it('serves its port only to the user of the workload, also from an IPv6 socket', async () => {
    expect(await curl(secretPath)).toEqual(hasSecret);
    expect(await curl(secretPath, ['--connect-to', '::[::ffff:127.0.0.1]:'])).toEqual(hasSecret);
    for (const user of [otherUser, root, { ...otherUser, gid: owner.gid }])
      expect(await curl(secretPath, [], user)).toEqual([403, expect.stringContaining('Unix user')]);
    await expect(curl(secretPath, viaSocket(), otherUser)).rejects.toMatchObject({ code: 7 });
  });

  it("does not take another user's closed connection for root's", async () => {
    const request = `PUT /v1/secret/data/own/closed HTTP/1.1\\r\\nHost: 127.0.0.1:${rootPort}\\r\\nContent-Length: 11\\r\\n\\r\\n{"data":{}}`;
    const script = `for i in {1..50}; do printf '${request}' > /dev/tcp/127.0.0.1/${rootPort}; done`;
    await run('bash', ['-c', script], { ...otherUser, cwd: '/' });
    expect((await fetch(`http://localhost:${rootPort}/v1/secret/data/own/closed`)).status).toBe(404);
    expect(
      cluster.node.audited
        .split('\n')
        .filter((line) => /"request".*own\/closed/.test(line) && !line.includes('"read"')),
    ).toEqual([]);
  });

  it.each([
    [403, secretPath, '-H', 'Host: rebound.example'],
    [403, secretPath, '-H', 'Host: localhost.example'],
    [403, secretPath, '-H', 'Host: 127.0.0.1:1'],
    [403, secretPath, '-0', '-HHost:'],
    [403, secretPath, '-H', 'Origin: null'],
    [403, secretPath, '-H', 'Referer: http://localhost/'],
    [403, secretPath, '-H', 'Sec-Fetch-Site: none'],
    [403, secretPath, '-A', 'Mozilla/5.0'],
    [405, secretPath, '-X', 'OPTIONS'],
    [405, secretPath, '-HUpgrade: websocket', '-HConnection: upgrade'],
    [404, '/ui/', '-X', 'GET'],
    [404, '/', '--request-target', `http://127.0.0.1:1${secretPath}`],
    [400, '/v1/../ui/', '-X', 'GET'],
    [400, '/v1/%2e%2e%2fui/', '-X', 'GET'],
    [400, '/v1/%252e%252e/ui/', '-X', 'GET'],
    [400, '/v1/..;/ui/', '-X', 'GET'],
    [400, '/v1/a%5cb', '-X', 'GET'],
    [400, '/v1/%ff', '-X', 'GET'],
  ])('answers %i to %s with %s %s', async (status, path, ...args) => {
    expect(await curl(path, args)).toEqual([status, expect.stringMatching(/the agent|Host header|relative segment/)]);
  });

  it('neither reveals, shortens nor revokes the token', async () => {
    await cluster.write('sys/namespaces/shop');
    const token = machine.read('orders/token');
    const actions = ['lookup-self', 'lookup', 'renew-self', 'renew', 'revoke-self', 'revoke'];
    const attempts = actions.flatMap((action) => [
      ...[
        'auth/token/',
        '/auth//token/',
        'auth%2Ftoken%2f',
        'auth/%74oken/',
        'root/auth/token/',
        'shop/auth/token/',
      ].map((prefix) => [prefix + action]),
      [`auth/token/${action}`, '-HX-Vault-Namespace: shop'],
      [`token/${action}`, '-HX-Vault-Namespace: auth'],
      [`auth/token/${action}`, '-HX-Vault-Token;'],
      [`auth/token/${action}`, '-HX-Vault-Wrap-TTL: 1m'],
    ]);
    const consoleHeaders = ['-HX-Lockstep-Console: session', '-XDELETE'];
    attempts.push(
      ['sys/console/session', ...consoleHeaders],
      ['root/sys/console/session', ...consoleHeaders],
      ['sys/wrapping/unwrap'],
      ['sys/wrapping/rewrap'],
    );
    for (const [path, ...args] of attempts) {
      const [, body] = await curl(`/v1/${path}`, [
        '-d',
        path?.includes('renew') === true ? '{"increment":1}' : '{}',
        ...args,
      ]);
      expect(body, path).not.toMatch(/hv[sb]\.|wrap_info":\{/);
    }
    expect((await cluster.write('auth/token/lookup', { token }))['ttl']).toBeGreaterThan(3_000);
  });

  it("passes on a request's namespace, in which the token has only its own policies", async () => {
    await cluster.write('sys/namespaces/other');
    await cluster.write('other/sys/mounts/secret', { type: 'kv-v2' });
    await cluster.write('other/secret/data/shared/app', { data: { key: 'other' } });
    expect(await curl(secretPath, ['-HX-Vault-Namespace: other'])).toContain(403);
  });

  it('logs in again if the token is revoked, and repeats the request', async () => {
    await cluster.write('auth/token/revoke', { token: machine.read('orders/token') });
    expect(await curl(secretPath)).toEqual(hasSecret);
  });

  it('refuses a large body, with or without a length', async () => {
    const file = join(machine.folder, 'large');
    writeFileSync(file, Buffer.alloc(1.5 * 1024 * 1024 + 1, ' '), { mode: 0o644 });
    for (const args of [[], ['-HTransfer-Encoding: chunked']])
      expect(await curl('/v1/secret/data/own/large', ['--data-binary', `@${file}`, ...args])).toEqual([
        413,
        expect.stringContaining('chunks'),
      ]);
  });

  it('closes a connection that pipelines requests', async () => {
    const socket = await open();
    socket.write(`GET ${secretPath} HTTP/1.1\r\nHost: a\r\n\r\n`.repeat(1_000));
    expect(await text(socket).catch(() => '')).toBe('');
  });

  it("limits a workload's connections, serves the others meanwhile, and recovers", async () => {
    const sockets: Socket[] = [];
    let closedCount = 0;
    for (let count = 0; count < 140; count++) {
      const socket = await open();
      void waitForClose(socket).then(() => closedCount++);
      socket.write('PUT /v1/secret/data/own/slow HTTP/1.1\r\nHost: a\r\nContent-Length: 100\r\n\r\n{');
      sockets.push(socket);
    }
    await expect.poll(() => closedCount).toBeGreaterThanOrEqual(12);
    expect(await curl(secretPath)).toEqual(hasSecret);
    for (const socket of sockets) socket.destroy();
    await expect.poll(() => curl(secretPath, viaSocket('billing'), root).catch(() => [])).toEqual(hasSecret);
  });

  it('is not ready while its port is taken or its socket is deleted, and then opens them', async () => {
    const other = await Machine.create(cluster, 'occupied');
    onTestFinished(() => other.stop());
    const { http: taken } = await reservePorts();
    const occupant = createServer().listen(taken, '127.0.0.1');
    await once(occupant, 'listening');
    const workloads: JsonObject = { orders: { spiffe, api_proxy: { port: taken } } };
    await other.start(workloads);
    await other.waitFor(
      () => other.has('orders/token') && other.findItem('orders', 'api_proxy')?.error?.includes('EADDRINUSE') === true,
    );
    const isReady = (): boolean | undefined => other.agent?.status().workloads[0]?.isReady;
    expect(isReady()).toBe(false);
    occupant.close();
    await other.waitUntilReady('orders');
    rmSync(other.getPath('orders/api.sock'));
    expect(isReady()).toBe(false);
    await other.waitUntilReady('orders');
    await other.reload({});
    await other.waitFor(() => !other.has('orders'));
    await expect(fetch(`http://127.0.0.1:${taken}/v1/sys/health`)).rejects.toThrow('fetch failed');
  });
});
