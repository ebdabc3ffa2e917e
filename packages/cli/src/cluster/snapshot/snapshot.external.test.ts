import { randomBytes } from 'node:crypto';
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { dirname, join, basename } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { startTestNode } from '@lockstep/test/support/cluster/test-cluster';
import type { TestNode } from '@lockstep/test/support/cluster/test-node';
import { oldestRecording } from '@lockstep/test/support/recording.fixture';
import { s3Servers, startS3 } from './stores/s3-server.fixture.ts';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import { run } from '../../program/program.ts';

const recorded = oldestRecording;
const sample = readFileSync(join(recorded, readdirSync(recorded).find((name) => name.endsWith('.saved')) ?? ''));
const route = '/v1/sys/storage/raft/snapshot';

let folder: string;
let file: string;
const servers: Server[] = [];
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'lockstep-cli-snapshot-'));
  file = join(folder, 'a.snapshot');
});
afterEach(() => {
  for (const server of servers.splice(0)) {
    server.closeAllConnections();
    server.close();
  }
  rmSync(folder, { recursive: true });
});

type Handler = (request: IncomingMessage, response: ServerResponse) => void;

async function startStubNode(handler: Handler): Promise<string> {
  const server = createServer(handler);
  server.on('checkContinue', handler);
  servers.push(server);
  await new Promise<void>((resolve) => {
    server.listen(0, '127.0.0.1', resolve);
  });
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('the node has no port');
  return `http://127.0.0.1:${address.port}`;
}

async function lockstep(
  args: readonly string[],
  target: string | { readonly [name: string]: string } = 'http://127.0.0.1:1',
): Promise<{ readonly code: number; readonly out: string; readonly err: string }> {
  let out = '';
  let err = '';
  const code = await run(args, {
    print: (text) => (out += text),
    printError: (text) => (err += text),
    readStdin: async () => '',
    promptHidden: undefined,
    environment: typeof target === 'string' ? { LOCKSTEP_ADDR: target, LOCKSTEP_TOKEN: 'token' } : target,
    homeDirectory: folder,
  });
  return { code, out, err };
}

function sendJson(response: ServerResponse, status: number, body: object): void {
  response.writeHead(status, { 'Content-Type': 'application/json', 'X-Lockstep-Epoch': 'c:0' });
  response.end(JSON.stringify(body));
}

const serveBytes = (data: Uint8Array, declared = data.length): Handler => {
  return (_request, response) => {
    response.writeHead(200, { 'Content-Type': 'application/octet-stream', 'Content-Length': declared });
    response.write(data, () => (data.length === declared ? response.end() : response.destroy()));
  };
};

function createOldFiles(names: readonly string[]): void {
  for (const name of names) {
    writeFileSync(join(folder, name), '');
    utimesSync(join(folder, name), 0, 0);
  }
}

describe('backup', () => {
  let node: TestNode;
  let clusterId: string;
  beforeAll(async () => {
    node = await startTestNode();
    clusterId = String(await node.client.read('sys/seal-status', 'cluster_id'));
  });
  afterAll(() => node.close());

  const backUp = (last: number): ReturnType<typeof lockstep> =>
    lockstep(['snapshot', 'backup', `--last=${last}`, folder], {
      LOCKSTEP_ADDR: node.http,
      LOCKSTEP_TOKEN: node.rootToken,
    });

  test('saves to a directory, prunes old snapshots and leaves other files', async () => {
    const old = ['01', '02'].map((day) => `lockstep-202501${day}T000000Z-${clusterId}.snapshot`);
    createOldFiles([...old, `lockstep-20250103T000000Z-${clusterId}.snapshot.part`, 'mine.snapshot']);
    const { code, out } = await backUp(2);
    expect([code, out]).toEqual([0, expect.stringContaining(`removed ${join(folder, old[0] ?? '')}`)]);
    expect(readdirSync(folder)).toEqual([
      old[1],
      expect.stringMatching(String.raw`^lockstep-20\d{6}T\d{6}Z-${clusterId}\.snapshot$`),
      'mine.snapshot',
    ]);
  });

  test('deletes no file of another cluster, of an unknown one, or of another kind', async () => {
    const others = [
      `lockstep-20250101T000000Z-${'f'.repeat(32)}.snapshot`,
      `lockstep-20250101T000000Z-${'f'.repeat(32)}.snapshot.proven`,
      `lockstep-20250102T000000Z-${'f'.repeat(32)}.snapshot.part`,
      'lockstep-20250103T000000Z.snapshot',
      'lockstep-20250104T000000Z.snapshot.part',
      `lockstep-20250105T000000Z-${clusterId}.recent.snapshot`,
    ];
    createOldFiles(others);
    const { code, out } = await backUp(1);
    expect(readdirSync(folder)).toEqual([...others, expect.stringContaining(clusterId)]);
    expect([code, out]).toEqual([0, expect.stringContaining('kept 1 snapshot without a cluster ID')]);
    const listed: unknown = JSON.parse((await lockstep(['snapshot', 'list', '--format=json', folder])).out);
    expect(listed).toMatchObject(['f'.repeat(32), null, clusterId, clusterId].map((id) => ({ cluster_id: id })));
  });

  test('changes nothing if the snapshot comes from another cluster than the ID', async () => {
    const old = `lockstep-20250101T000000Z-${'f'.repeat(32)}.snapshot`;
    createOldFiles([old]);
    const address = await startStubNode((request, response) =>
      request.url === route
        ? serveBytes(sample)(request, response)
        : sendJson(response, 200, { cluster_id: 'f'.repeat(32) }),
    );
    const result = await lockstep(['snapshot', 'backup', '--last=1', folder], address);
    expect(result).toMatchObject({ code: 2, err: expect.stringContaining('leads to two clusters') });
    expect(readdirSync(folder)).toEqual([old]);
  });

  test('preserves the new snapshot despite future-dated ones, and unrelated partial files', async () => {
    const others = [`lockstep-29990101T000000Z-${clusterId}.snapshot`, 'lockstep-linux.tar.gz.part'];
    createOldFiles(others);
    expect((await backUp(1)).code).toBe(0);
    expect(readdirSync(folder)).toEqual([expect.stringMatching(/^lockstep-20.*snapshot$/), ...others]);
  });
});

/** Saves, restore-tests, lists and inspects a snapshot in a bucket. Does nothing if no S3 server is available. */
async function checkBucketBackup(settings: { readonly [name: string]: string }, config: string): Promise<void> {
  const server = await startS3(...s3Servers[0]);
  if (server === undefined) return;
  // The AWS SDK reads its credentials from the environment.
  for (const [name, value] of Object.entries(server.environment)) vi.stubEnv(name, value);
  try {
    const bucket = `s3://${server.bucket}/nightly`;
    const stored = await lockstep(['snapshot', 'backup', '--path-style', `--test-restore=${config}`, bucket], settings);
    expect(stored).toMatchObject({ code: 0, out: expect.stringMatching(/^saved s3:.*\nverified: /), err: '' });
    const environment = { AWS_ENDPOINT_URL: server.options.endpoint };
    const listed = await lockstep(['snapshot', 'list', '-path-style', '-format=json', bucket], environment);
    const [item] = JSON.parse(listed.out);
    expect(item).toMatchObject({ verified: true });
    const inspected = await lockstep(['snapshot', 'inspect', '-path-style', `${bucket}/${item.name}`], environment);
    expect(inspected.out).toMatch(/checksums +all valid/);
  } finally {
    vi.unstubAllEnvs();
    await server.close();
  }
}

test('snapshot test restores a snapshot into a temporary node', async () => {
  const real = await startTestNode();
  const { body } = await real.call('GET', 'sys/seal-status');
  expect(body['sealed']).toBe(false);
  const settings = { LOCKSTEP_ADDR: real.http, LOCKSTEP_TOKEN: real.rootToken };
  expect(await lockstep(['snapshot', 'save', file], settings)).toMatchObject({ code: 0 });
  const config = real.configFile;
  const verified = await lockstep(['snapshot', 'test', `--config=${config}`, file]);
  expect(verified).toEqual({ code: 0, out: `${file} was restored, opened, and served\n`, err: '' });
  await checkBucketBackup(settings, config);
  // Configure a different auto-unseal key from the one that protects the snapshot.
  const other = join(folder, 'other', 'node.json');
  mkdirSync(dirname(other));
  copyFileSync(config, other);
  writeFileSync(join(folder, 'seal.key'), randomBytes(32), { mode: 0o600 });
  const refused = await lockstep(['snapshot', 'test', `--config=${other}`, file]);
  expect([refused.code, refused.err]).toEqual([2, expect.stringMatching(/seals that this node can't open/)]);
  await real.close();
});

test("restore --path restores only the given paths, with the caller's permissions", async () => {
  const real = await startTestNode();
  const put = async (path: string, body: object): Promise<void> => {
    const { status, text } = await real.call('POST', path, { body: { ...body } });
    if (status >= 300) throw new Error(`${path}: ${text}`);
  };
  const config = `--config=${real.configFile}`;
  // The first node is lost.
  const settings = { LOCKSTEP_ADDR: `http://127.0.0.1:1,${real.http}`, LOCKSTEP_TOKEN: real.rootToken };
  await put('sys/mounts/two', { type: 'kv', options: { version: '2' } });
  await put('sys/mounts/one', { type: 'kv' });
  await put('sys/auth/approle', { type: 'approle' });
  await put('sys/namespaces/shop', {});
  await put('shop/sys/mounts/one', { type: 'kv' });
  const write = async (password: string): Promise<void> => {
    await put('shop/one/app', { shop: password });
    for (const name of ['db', 'deep/er'])
      await put(`two/data/app/${name}`, { data: { password: `canary-${password}` } });
    await put('one/app', { password: `canary-${password}` });
    await put('sys/policies/acl/web', { policy: `path "${password}" { capabilities = ["read"] }` });
    await put('auth/approle/role/web', { token_policies: [password] });
  };
  await write('first');
  expect(await lockstep(['snapshot', 'save', file], settings)).toMatchObject({ code: 0 });
  await write('second');
  await put('two/data/other', { data: { made: 'later' } });
  const paths = ['two/app/', 'one/app', 'sys/policies/acl/web', 'auth/approle/role/web'].map(
    (path) => `--path=${path}`,
  );
  const restore = async (more: readonly string[], token = real.rootToken): ReturnType<typeof lockstep> =>
    await lockstep(['snapshot', 'restore', config, ...more, file], { ...settings, LOCKSTEP_TOKEN: token });
  const read = async (path: string): Promise<string> => JSON.stringify((await real.call('GET', path)).body['data']);

  const dry = await restore(['--dry-run', ...paths]);
  expect(dry).toMatchObject({ code: 2, out: expect.stringMatching(/two\/app\/db, as version 3 +1/) });
  expect(dry.out).toMatch(/differs +one\/app/);
  expect(await read('two/data/app/db')).toContain('canary-second');

  await put('sys/policies/acl/narrow', {
    policy:
      'path "two/data/app/db" { capabilities = ["read", "update"] }\npath "two/metadata/*" { capabilities = ["read"] }',
  });
  const { body } = await real.call('POST', 'auth/token/create', { body: { policies: ['narrow'] } });
  const narrow = await restore(['--path=two/app/'], String(Object(body['auth']).client_token));
  expect(narrow).toMatchObject({
    code: 2,
    out: expect.stringMatching(/failed +two\/app\/deep\/er +the token may not read it/),
  });
  expect(await read('two/data/app/db')).toContain('canary-first');
  expect(await read('two/data/app/deep/er')).toContain('canary-second');

  const all = await restore(['--overwrite', '--path=two/none', ...paths]);
  expect(all.out).toMatch(/cannot-move +two\/none/);
  for (const path of [
    'two/data/app/db',
    'two/data/app/deep/er',
    'one/app',
    'sys/policies/acl/web',
    'auth/approle/role/web',
  ])
    expect(await read(path), path).toContain('first');
  expect(await read('two/data/other')).toContain('later');
  expect(await restore(paths)).toMatchObject({ code: 0 });
  expect(await restore(['--namespace=shop', '--overwrite', '--path=one/app'])).toMatchObject({ code: 0 });
  expect(await read('shop/one/app')).toBe('{"shop":"first"}');
  expect(await restore(['--namespace=gone', '--path=one/app'])).toMatchObject({
    code: 2,
    err: expect.stringContaining('the cluster has no namespace gone'),
  });
  expect(dry.out + narrow.out + all.out).not.toContain('canary');
  expect(await restore(['--path=sys/mounts'])).toMatchObject({
    code: 1,
    err: expect.stringContaining("can't be restored by itself"),
  });
  await real.close();
});

describe('save', () => {
  test('does not overwrite an existing file', async () => {
    writeFileSync(file, 'a backup');
    const { code, err } = await lockstep(['snapshot', 'save', file]);
    expect([code, err]).toEqual([1, expect.stringContaining(`${file} already exists`)]);
    expect(readFileSync(file, 'utf8')).toBe('a backup');
  });

  test.each<[string, Handler, RegExp]>([
    [
      'is denied',
      (_request, response) => sendJson(response, 403, { errors: ['permission denied'] }),
      /permission denied/,
    ],
    ['is interrupted', serveBytes(sample.subarray(0, 1000), sample.length), /response interrupted/],
    ['is truncated', serveBytes(sample.subarray(0, 1000)), /truncated/],
    [
      'is modified in transit',
      serveBytes(Buffer.from(sample.toString('latin1').replace('recorded', 'recordet'), 'latin1')),
      /hash differs/,
    ],
    ['is not a snapshot', serveBytes(Buffer.from('<html>')), /not a saved snapshot/],
    ['is a JSON response', (_request, response) => sendJson(response, 200, { a: 1 }), /did not return a file/],
  ])('leaves no file if the download %s', async (_what, handler, message) => {
    const { code, err } = await lockstep(['snapshot', 'save', file], await startStubNode(handler));
    expect([code, err]).toEqual([2, expect.stringMatching(message)]);
    expect(readdirSync(folder)).toEqual([]);
  });

  test('does not touch the partial file of a concurrent save', async () => {
    writeFileSync(`${file}.part`, 'half');
    const { code, err } = await lockstep(['snapshot', 'save', file], await startStubNode(serveBytes(sample)));
    expect([code, err]).toEqual([1, expect.stringContaining('EEXIST')]);
    expect(readFileSync(`${file}.part`, 'utf8')).toBe('half');
  });

  test('writes an owner-only file and prints its metadata', async () => {
    let token: unknown;
    const address = await startStubNode((request, response) => {
      token = request.headers['x-vault-token'];
      serveBytes(sample)(request, response);
    });
    const { code, out } = await lockstep(['snapshot', 'save', file], address);
    expect([code, token]).toEqual([0, 'token']);
    expect(readFileSync(file).equals(sample)).toBe(true);
    expect(statSync(file).mode & 0o777).toBe(0o600);
    expect(out).toMatch(/cluster_id +recorded-v\d+\n/);
    expect(out).toMatch(/checksums +all valid\n/);
  });
});

describe('inspect', () => {
  test.each<[string, Uint8Array | undefined, RegExp]>([
    ['does not exist', undefined, /ENOENT/],
    ['is truncated', sample.subarray(0, -1), /truncated/],
    ['has trailing data', Buffer.concat([sample, sample]), /after its end/],
  ])('rejects a file that %s', async (_what, data, message) => {
    if (data !== undefined) writeFileSync(file, data);
    const { code, err } = await lockstep(['snapshot', 'inspect', file]);
    expect([code, err]).toEqual([1, expect.stringMatching(message)]);
  });

  test('is also available under operator raft snapshot', async () => {
    writeFileSync(file, sample);
    const { code, out } = await lockstep(['operator', 'raft', 'snapshot', 'inspect', file]);
    expect([code, out]).toEqual([0, expect.stringMatching(/checksums +all valid/)]);
  });

  test('needs no node, no key and no token', async () => {
    writeFileSync(file, sample);
    const { code, out } = await lockstep(['snapshot', 'inspect', '-format=json', file]);
    expect(code).toBe(0);
    expect(JSON.parse(out)).toMatchObject({
      file_bytes: sample.length,
      file_sha256: sample.subarray(-32).toString('hex'),
      cluster_id: `recorded-${basename(recorded)}`,
      term: 1,
      fact_version: Number(basename(recorded).slice(1)),
      seal_type: 'static',
    });
  });
});

describe('restore', () => {
  const leaderResponse = (address?: string): object =>
    address === undefined ? { is_self: true, leader_address: '' } : { is_self: false, leader_address: address };

  test('does not upload an invalid snapshot', async () => {
    writeFileSync(file, sample.subarray(0, 500));
    const { code, err } = await lockstep(['snapshot', 'restore', file]);
    expect([code, err]).toEqual([1, expect.stringMatching(/truncated/)]);
  });

  test('sends no data if the node rejects the request', async () => {
    writeFileSync(file, sample);
    let bytes = 0;
    const address = await startStubNode((request, response) => {
      if (request.url === '/v1/sys/leader') return sendJson(response, 200, leaderResponse());
      request.on('data', (data: Buffer) => (bytes += data.length));
      sendJson(response, 403, { errors: ['permission denied'] });
    });
    const { code, err } = await lockstep(['snapshot', 'restore', file], address);
    expect([code, bytes, err]).toEqual([2, 0, expect.stringContaining('permission denied')]);
  });

  test('does not open the file again for a rejected upload', async () => {
    writeFileSync(file, sample);
    const address = await startStubNode((request, response) => {
      if (request.url !== '/v1/sys/leader') return sendJson(response, 403, { errors: ['permission denied'] });
      // Opening the deleted file would raise an unhandled error, which fails the test run.
      rmSync(file, { force: true });
      sendJson(response, 200, leaderResponse());
    });
    const { code, err } = await lockstep(['snapshot', 'restore', file], address);
    expect([code, err]).toEqual([2, expect.stringContaining('permission denied')]);
  });

  test('uploads to the leader, uses the force endpoint for -force, and prompts to unseal', async () => {
    writeFileSync(file, sample);
    const uploads: { readonly url: string | undefined; readonly isWhole: boolean }[] = [];
    const sealStatus = { cluster_id: 'ours' };
    const leader = await startStubNode((request, response) => {
      if (request.url === '/v1/sys/leader') return sendJson(response, 200, leaderResponse());
      if (request.url === '/v1/sys/seal-status') return sendJson(response, 200, sealStatus);
      response.writeContinue();
      void buffer(request).then((body) => {
        uploads.push({ url: request.url, isWhole: body.equals(sample) });
        const sealed = request.url !== route;
        sendJson(response, 200, { request_id: 'r', data: { index: 9, snapshot_index: 4, sealed } });
      });
    });
    const follower = await startStubNode((request, response) =>
      sendJson(response, 200, request.url === '/v1/sys/seal-status' ? sealStatus : leaderResponse(leader)),
    );
    const plain = await lockstep(['snapshot', 'restore', file], follower);
    expect([plain.code, plain.out]).toEqual([0, expect.stringMatching(/^sealed +false$/m)]);
    const forced = await lockstep(['snapshot', 'restore', '-force', file], follower);
    expect([forced.code, forced.out]).toEqual([0, expect.stringContaining('Every node is sealed now.')]);
    expect(uploads).toEqual([
      { url: route, isWhole: true },
      { url: `${route}-force`, isWhole: true },
    ]);
  });

  test('reports an unknown outcome if the response is lost', async () => {
    writeFileSync(file, sample);
    const address = await startStubNode((request, response) => {
      if (request.url === '/v1/sys/leader') return sendJson(response, 200, leaderResponse());
      response.writeContinue();
      request.resume().on('end', () => response.destroy());
    });
    const { code, err } = await lockstep(['snapshot', 'restore', file], address);
    expect([code, err]).toEqual([2, expect.stringContaining('The request may or may not have been applied')]);
  });
});
