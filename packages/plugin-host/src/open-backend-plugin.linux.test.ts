import { createHash } from 'node:crypto';
import { mkdtempSync, readdirSync, readlinkSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client, credentials } from '@grpc/grpc-js';
import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Backend, BackendOptions, BackendPlugin, PluginRequest, PluginResult, SystemView } from './backend.ts';
import { generateClientIdentity } from './go-plugin/client-identity.ts';
import { concurrentStorageCallsMax, storageValueBytesMax } from './limits.ts';
import { concurrentBackendCallsMax } from './backend-session.ts';
import { createMemoryStorage } from './memory-storage.ts';
import { openBackendPlugin } from './open-backend-plugin.ts';
import {
  type ScriptedPlugin,
  type ScriptedPluginOptions,
  type ScriptReply,
  type ScriptStep,
  writeScriptedPlugin,
} from './scripted-plugin.fixture.ts';
import { getMethod } from './wire/host-messages.ts';

const folder = mkdtempSync(join(tmpdir(), 'lockstep-backend-'));
const plugins: BackendPlugin[] = [];
const deadline = (): AbortSignal => AbortSignal.timeout(50_000);
const mount = { path: 'people/', type: 'scripted', accessor: 'scripted_1' };
const group = { id: 'g1', name: 'ops', namespaceId: 'root', metadata: { floor: '3' } };
const system: SystemView = {
  getLeaseTtls: () => ({ defaultSeconds: 3_600, maxSeconds: 315_360_000 }),
  getCluster: () => ({ id: 'id', name: 'name' }),
  findEntity: async (id) => (id === 'e1' ? { ...group, id, name: 'ann', isDisabled: false, aliases: [] } : undefined),
  listGroups: async () => [group],
  generatePassword: async (name) => {
    throw name === 'bug' ? new Error('a detail') : new LockstepError('not-found', `policy "${name}" does not exist`);
  },
};

function start(name: string, options?: ScriptedPluginOptions): ScriptedPlugin & { readonly plugin: BackendPlugin } {
  const scripted = writeScriptedPlugin(join(folder, name), join(folder, `${name}.state`), options);
  const plugin = openBackendPlugin({ ...scripted.file, env: ['API_KEY=the-configured-key'] });
  plugins.push(plugin);
  return { ...scripted, plugin };
}

const open = (plugin: BackendPlugin, options: Partial<BackendOptions> = {}): Promise<Backend> =>
  plugin.openBackend({ backendUuid: 'u', config: {}, storage: createMemoryStorage(), system, ...options }, deadline());

const send = (backend: Backend, request: Partial<PluginRequest>, signal = deadline()): Promise<PluginResult> =>
  backend.handleRequest({ id: '1', operation: 'update', path: 'script', data: {}, mount, ...request }, signal);

async function readData(backend: Backend, request: Partial<PluginRequest>): Promise<JsonObject> {
  const result = await send(backend, request);
  if (result.kind !== 'response') throw new Error(JSON.stringify(result));
  return result.data ?? {};
}

const run = async (backend: Backend, ...steps: readonly ScriptStep[]): Promise<unknown> =>
  (await readData(backend, { data: { steps } }))['results'];
const reply = (value: ScriptReply): Promise<PluginResult> => send(backend, { data: { reply: { ...value } } });
const readPid = async (of: Backend): Promise<unknown> => (await readData(of, { path: 'echo' }))['pid'];

let shared: ReturnType<typeof start>;
let backend: Backend;
beforeAll(async () => {
  shared = start('shared', { version: 'v1.2.3' });
  backend = await open(shared.plugin);
});
afterAll(async () => {
  await Promise.all(plugins.map((plugin) => plugin.close()));
  rmSync(folder, { recursive: true });
});

test.each<[string, ScriptReply, RegExp]>([
  ['is cut short', { hex: 'ff' }, /cut short/],
  ['is too large', { data: 'x', repeat: 5e6 }, /larger than max/],
  ['has data that is not JSON', { data: '{"the-secret' }, /data is not JSON$/],
  ['has data that is not an object', { data: '[1]' }, /not a JSON object/],
  ['nests too deeply', { data: '[', repeat: 100 }, /nests deeper than 64/],
  ['has too many values', { data: '1,', repeat: 200_000 }, /more than 128000 values/],
  ['has too much internal data', { secret: { a: 'x'.repeat(70_000) } }, /internal data has more than/],
  ['has too many policies', { policies: Array.from({ length: 3_000 }, String) }, /policies has more than/],
  ['has a huge login', { policies: Array.from({ length: 100 }, () => 'x'.repeat(4_000)) }, /apart from its data/],
  ['splits a header', { headers: { 'X-A': 'a\r\nSet-Cookie: b' } }, /header has an invalid/],
  ['has an impossible status', { data: '{"http_status_code":101}' }, /from 200 to 599/],
])('rejects a response that %s, and serves the next request', async (_name, scripted, message) => {
  await expect(reply(scripted)).rejects.toMatchObject({
    code: 'outcome-unknown',
    message: expect.stringMatching(message),
  });
  expect(await run(backend)).toEqual([]);
});

// The statuses are those of Vault's `RespondErrorCommon`.
test.each<[ScriptReply, number, string, string]>([
  [{ error: { type: 0, text: 'broken' } }, 500, 'broken', 'other'],
  [{ data: '{"error":"no such role"}' }, 400, 'no such role', 'other'],
  [{ data: '{"error":"not you"}', error: { type: 8, text: 'permission denied' } }, 403, 'not you', 'other'],
  [{ data: '{"error":"no"}', error: { type: 0, text: 'invalid credentials' } }, 400, 'no', 'invalid-credentials'],
  [{ error: { type: 3, text: 'taken', status: 409 } }, 409, 'taken', 'other'],
  [{ error: { type: 3, text: 'fine', status: 200 } }, 500, 'fine', 'other'],
  [{ error: { type: 5, text: 'unsupported operation' } }, 405, 'unsupported operation', 'unsupported'],
  [{ error: { type: 6, text: 'unsupported path' } }, 404, 'unsupported path', 'unsupported'],
  [{ error: { type: 10, text: 'unrecoverable error' } }, 500, 'unrecoverable error', 'unrecoverable'],
])('maps the error %j to status %i', async (scripted, status, message, reason) => {
  expect(await reply(scripted)).toEqual({ kind: 'error', status, message, reason });
});

test('passes data that has an error field among others, and keeps large numbers exact', async () => {
  const data = '{"error":"last run failed","serial":9007199254740993}';
  expect(JSON.stringify(await readData(backend, { data: { reply: { data } } }))).toBe(data);
});

test('decodes a raw response', async () => {
  const data = '{"http_status_code":200,"http_content_type":"text/plain","http_raw_body":"aGk="}';
  const raw = { status: 200, contentType: 'text/plain', body: Buffer.from('hi') };
  expect(await reply({ data })).toMatchObject({ data: undefined, raw });
});

test('describes the backend', () => {
  const specialPaths = { root: ['sudo'], unauthenticated: ['login/*'] };
  expect(backend).toMatchObject({ type: 'secret', version: 'v1.2.3', specialPaths });
});

test('issues, renews and revokes a secret whose TTL in nanoseconds exceeds 2^53', async () => {
  const ttlSeconds = 315_360_000;
  const issued = await send(backend, { operation: 'read', path: 'creds/web', data: { ttl: ttlSeconds } });
  if (issued.kind !== 'response' || issued.secret === undefined) throw new Error('no secret');
  const secret = { ...issued.secret, leaseId: 'l', issuedMs: 1_700_000_000_123, incrementSeconds: 60 };
  expect(await send(backend, { operation: 'renew', secret })).toMatchObject({ secret: { ttlSeconds } });
  expect(shared.listUsers()).toEqual([issued.data?.['username']]);
  expect(await send(backend, { operation: 'revoke', secret })).toEqual({ kind: 'empty' });
  expect(shared.listUsers()).toEqual([]);
});

test('checks existence', async () => {
  const check = async (path: string): Promise<string> =>
    (await backend.checkExistence({ id: '1', operation: 'update', path, data: {}, mount }, deadline())).kind;
  await send(backend, { path: 'data/a' });
  expect([await check('data/a'), await check('data/b'), await check('echo')]).toEqual([
    'exists',
    'absent',
    'unchecked',
  ]);
});

test('serves the system view, and hides unexpected errors from the plugin', async () => {
  expect(
    await run(
      backend,
      { do: 'ttls' },
      { do: 'entity', key: 'e1' },
      { do: 'entity', key: 'e2' },
      { do: 'groups', key: 'e1' },
      { do: 'password', key: 'p' },
      { do: 'password', key: 'bug' },
    ),
  ).toMatchObject([
    [3_600, 315_360_000],
    { name: 'ann' },
    null,
    [{ name: 'ops', metadata: [{ key: 'floor', value: '3' }] }],
    { error: 'policy "p" does not exist' },
    { error: 'internal error' },
  ]);
});

test('refuses invalid storage keys and values', async () => {
  const entries = new Map<string, Uint8Array>();
  const results = await run(
    await open(shared.plugin, { storage: createMemoryStorage(entries) }),
    { do: 'put', key: '', value: 'a' },
    { do: 'put', key: 'a/../b', value: 'a' },
    { do: 'put', key: 'k'.repeat(1_025), value: 'a' },
    { do: 'put', key: 'a', value: 'a', repeat: storageValueBytesMax + 1 },
    { do: 'put', key: 'a', value: 'a', repeat: 4 * storageValueBytesMax },
  );
  const errors = [/key is required/, /"\.\."/, /at most 1024 bytes/, /value may have at most/, /larger than max/];
  expect(results).toEqual(errors.map((error) => ({ error: expect.stringMatching(error) })));
  expect(entries.size).toBe(0);
});

test('keeps the storage of two backends in one process apart', async () => {
  const other = await open(shared.plugin);
  await run(backend, { do: 'put', key: 'own', value: 'a' });
  expect(await run(other, { do: 'get', key: 'own' })).toEqual([null]);
  expect(await readPid(other)).toBe(await readPid(backend));
});

test('limits concurrent storage calls during a flood, and starts none after the backend is closed', async () => {
  const gate = Promise.withResolvers<void>();
  let started = 0;
  const put = async (): Promise<void> => {
    started += 1;
    await gate.promise;
  };
  const flooder = await open(shared.plugin, { storage: { ...createMemoryStorage(), put } });
  const flood = run(flooder, { do: 'flood', count: 300, bytes: 10 });
  await expect.poll(() => started).toBe(concurrentStorageCallsMax);
  expect(await run(backend, { do: 'get', key: 'none' })).toEqual([null]);
  const closing = flooder.close();
  gate.resolve();
  await Promise.all([closing, flood]);
  expect(started).toBe(concurrentStorageCallsMax);
  await expect(send(flooder, {})).rejects.toMatchObject({ code: 'unavailable' });
});

test('limits the calls of a backend that hangs, and serves the others', async () => {
  const hanging = await open(shared.plugin);
  const giveUp = new AbortController();
  const calls = Array.from({ length: concurrentBackendCallsMax }, () =>
    send(hanging, { data: { steps: [{ do: 'hang' }] } }, giveUp.signal).catch((error: LockstepError) => error.code),
  );
  await expect(send(hanging, {})).rejects.toMatchObject({ code: 'unavailable' });
  expect(await run(backend)).toEqual([]);
  giveUp.abort();
  expect(new Set(await Promise.all(calls))).toEqual(new Set(['outcome-unknown']));
  expect(await run(hanging)).toEqual([]);
});

test("accepts only the plugin's certificate on a storage socket, in a private directory", async (context) => {
  if (process.platform !== 'linux') context.skip('needs /proc');
  const directory = readlinkSync(`/proc/${Number(await readPid(backend))}/cwd`);
  expect(statSync(directory).mode & 0o077).toBe(0);
  expect(readdirSync(directory)).toContain('host1');
  const { key, certificate } = await generateClientIdentity();
  const untrusted = credentials.createSsl(null, Buffer.from(key), Buffer.from(certificate), {
    rejectUnauthorized: false,
  });
  const client = new Client(`unix:${directory}/host1`, untrusted, { 'grpc.ssl_target_name_override': 'localhost' });
  const { path, request, reply: codec } = getMethod;
  const error = await new Promise((resolve) => {
    client.makeUnaryRequest(path, request.encode, codec.decode, { key: 'own' }, resolve);
  });
  client.close();
  expect(error).toMatchObject({ code: 14 });
});

test('reports failures of setup and initialization', async () => {
  const allowSetup = shared.failAt('setup');
  await expect(open(shared.plugin)).rejects.toMatchObject({
    code: 'failed-precondition',
    message: 'the plugin "shared" refused the mount',
    hint: expect.stringContaining('failed at setup'),
  });
  allowSetup();
  shared.failAt('initialize');
  await expect(backend.initialize(deadline())).rejects.toThrow(/failed to initialize: .*failed at initialize/);
});

test('ends the backend on a crash without quoting its output, and starts a new process', async () => {
  const { plugin } = start('crashing');
  const first = await open(plugin);
  await expect(run(first, { do: 'crash', key: 'bad password hunter2' })).rejects.toMatchObject({
    code: 'outcome-unknown',
    message: 'the plugin "crashing" exited (exit code 2)',
  });
  expect(await first.ended).toBe('exited (exit code 2)');
  const second = await open(plugin);
  await expect(run(second, { do: 'crash', key: 'runtime error: the-configured-key' })).rejects.toThrow();
  expect(await second.ended).toBe('exited (exit code 2): panic: runtime error: [secret]');
});

test('gives each backend of a plugin without multiplexing its own process', async () => {
  const { plugin } = start('single', { isMultiplexed: false, type: 'auth' });
  const [one, other] = await Promise.all([open(plugin), open(plugin)]);
  const pid = Number(await readPid(one));
  await one.close();
  expect(() => process.kill(pid, 0)).toThrow(/ESRCH/);
  const data = { password: 'correct', policies: ['web'], groups: ['ops'] };
  expect(await send(other, { path: 'login/ann', data })).toMatchObject({
    auth: { policies: ['web'], alias: { name: 'ann' }, groupAliases: [{ name: 'ops' }], metadata: { username: 'ann' } },
  });
});

test('fails a storage listing whose names are too large in total', async () => {
  const entries = new Map(Array.from({ length: 9_000 }, (_, at) => [String(at).padEnd(1_000, 'x'), Buffer.alloc(0)]));
  const large = await open(shared.plugin, { storage: createMemoryStorage(entries) });
  expect(await run(large, { do: 'list', key: '' })).toEqual([{ error: expect.stringContaining('storage listing') }]);
  await large.close();
});

test('reports the output of a failed start only in the hint, which is not logged', async () => {
  const path = join(folder, 'exiting');
  const script = '#!/bin/sh\necho "invalid -password: hunter2" >&2\nexit 3\n';
  writeFileSync(path, script, { mode: 0o700 });
  const plugin = openBackendPlugin({
    name: 'exiting',
    path,
    sha256: createHash('sha256').update(script).digest('hex'),
  });
  plugins.push(plugin);
  await expect(open(plugin)).rejects.toMatchObject({
    message: 'the plugin "exiting" exited (exit code 3)',
    hint: 'invalid -password: hunter2',
  });
});
