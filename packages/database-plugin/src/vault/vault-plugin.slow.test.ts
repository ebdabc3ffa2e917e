import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { PluginFile } from '@lockstep/contract/plugin-file';
import { Secret } from '@lockstep/contract/secret';
import { afterAll, afterEach, expect, test } from 'vitest';
import type { Database } from '../database.ts';
import { openPlugin, type PluginDatabaseKind } from '../open-plugin.ts';
import { buildFakePluginSource, writePluginExecutable } from './fake-plugin.fixture.ts';

const folder = mkdtempSync(join(tmpdir(), 'lockstep-odd-'));
const opened: PluginDatabaseKind[] = [];
afterEach(async () => {
  await Promise.all(opened.splice(0).map((kind) => kind.close()));
});
afterAll(() => rmSync(folder, { recursive: true }));

const deadline = (): AbortSignal => AbortSignal.timeout(50_000);

function open(file: PluginFile): Database {
  const kind = openPlugin(file);
  opened.push(kind);
  return kind.open({ fields: { username: 'admin' }, password: Secret.fromText('the-admin-password') });
}

function create(database: Database, signal = deadline()): Promise<string | void> {
  const credential = { type: 'password', password: Secret.fromText('the-password') } as const;
  const user = { username: 'v_1', credential, expiresMs: 4e12, statements: [], rollbackStatements: [] };
  return database.createUser(user, signal);
}

/** Returns whether a process is running. An unreaped zombie counts as dead. */
function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return !readFileSync(`/proc/${pid}/stat`, 'utf8').includes(') Z ');
  } catch (error) {
    // On systems without /proc, the process counts as alive if `process.kill(pid, 0)` succeeded.
    return error instanceof Error && 'code' in error && error.code === 'ENOENT' && !existsSync('/proc');
  }
}

test.each([
  ['prints an invalid handshake', 'echo hello', /must be 1\|5\|unix/],
  ['uses an older protocol', "echo '1|4|unix|/tmp/x|netrpc|'", /uses version "4"/],
  ['provides no certificate', "echo '1|5|unix|/tmp/x|grpc|'", /provided no certificate/],
  ['listens on the network', "echo '1|5|tcp|10.0.0.1:80|grpc|MIIB'", /must listen on loopback/],
  ['exits with an error message', "echo 'no such option' >&2; exit 3", /exited \(exit code 3\): no such option/],
  ['prints a secret environment variable', 'echo "panic: $SETTING" >&2; exit 2', /panic: \[secret\]$/],
  ['prints an endless line', 'exec tr "\\0" a < /dev/zero', /must be 1\|5\|unix/],
])('rejects an executable that %s', async (_name, script, expectedError) => {
  const file = writePluginExecutable(join(folder, 'script'), `#!/bin/sh\n${script}\n`);
  const verified = open({ ...file, env: ['SETTING=the-setting'] }).verify(deadline());
  await expect(verified).rejects.toMatchObject({ code: 'unavailable', message: expect.stringMatching(expectedError) });
});

test('times out if the executable never prints a handshake', async () => {
  const database = open(writePluginExecutable(join(folder, 'silent'), '#!/bin/sh\nexec sleep 1000\n'));
  await expect(database.verify(AbortSignal.timeout(300))).rejects.toThrow(/did not answer in time/);
});

test('backs off if the plugin crashes on every start', async () => {
  const database = open(writePluginExecutable(join(folder, 'dying'), '#!/bin/sh\nexit 1\n'));
  for (const _ of [1, 2, 3]) await expect(database.verify(deadline())).rejects.toThrow(/exited \(exit code 1\)/);
  await expect(database.verify(deadline())).rejects.toThrow(/exited 3 times in a row, and restarts in \d s/);
});

test.each([
  ['crashes during the call', '{ NewUser: () => process.exit(7) }', /exited \(exit code 7\)/],
  ['sends an oversized response', '{ NewUser: (_request, reply) => reply(Buffer.alloc(2e6)) }', /larger than max/],
  ['sends a malformed response', '{ NewUser: (_request, reply) => reply(Buffer.from([255])) }', /cut short/],
  ['returns no username', '{ NewUser: (_request, reply) => reply(Buffer.alloc(0)) }', /returned no username/],
  [
    'floods its output',
    '{ NewUser: () => require("child_process").spawnSync("yes", { stdio: "inherit" }) }',
    /exited \(SIGKILL\)/,
  ],
  [
    'echoes passwords',
    '{ NewUser: (request, _reply, done) => done({ code: 13, details: String(request) + "the-admin-password" }) }',
    /^(?!.*(the-password|the-admin)).*failed: .*\[secret\]/s,
  ],
])('fails the call and recovers if the plugin %s', async (_name, methods, expectedError) => {
  const file = writePluginExecutable(join(folder, 'odd'), await buildFakePluginSource(methods));
  const database = open(file);
  await expect(create(database)).rejects.toThrow(expectedError);
  await database.verify(deadline());
});

test('times out a call without a response and serves later calls', async () => {
  const methods = '{ NewUser: () => {}, DeleteUser: (_request, reply) => reply(Buffer.alloc(0)) }';
  const database = open(writePluginExecutable(join(folder, 'mute'), await buildFakePluginSource(methods)));
  await database.dropUser({ username: 'v_1', statements: [] }, deadline());
  await expect(create(database, AbortSignal.timeout(300))).rejects.toThrow(/did not answer in time/);
  await database.dropUser({ username: 'v_1', statements: [] }, deadline());
});

test('kills and restarts a hung plugin', async () => {
  const methods = '{ NewUser: () => { for (;;); }, DeleteUser: (_request, reply) => reply(Buffer.alloc(0)) }';
  const database = open(writePluginExecutable(join(folder, 'stuck'), await buildFakePluginSource(methods)));
  await database.verify(deadline());
  await expect(create(database, AbortSignal.timeout(500))).rejects.toThrow(/did not answer in time/);
  await database.dropUser({ username: 'v_1', statements: [] }, deadline());
});

test('runs only a regular file that matches the pinned hash and is writable only by its owner', async () => {
  const file = writePluginExecutable(join(folder, 'pinned'), '#!/bin/sh\nexit 1\n');
  const expectRejected = async (changed: PluginFile, expectedError: RegExp): Promise<void> =>
    await expect(open(changed).verify(deadline())).rejects.toThrow(expectedError);
  await expectRejected(
    { ...file, sha256: '0'.repeat(64) },
    /has the SHA-256 [0-9a-f]{64} on this node, and 0{64} is pinned/,
  );
  symlinkSync(file.path, join(folder, 'link'));
  await expectRejected({ ...file, path: join(folder, 'link') }, /is a symbolic link/);
  await expectRejected({ ...file, path: folder }, /is not a regular file/);
  await expectRejected({ ...file, path: join(folder, 'missing') }, /can't be read/);
  chmodSync(file.path, 0o722);
  await expectRejected(file, /writable by group or others/);
});

test('kills the plugin when the node is killed', async () => {
  const path = join(folder, 'orphan');
  const file = writePluginExecutable(path, '#!/bin/sh\necho $$ > "$PIDS"\nexec sleep 1000\n');
  const pids = join(folder, 'pids');
  const node = `import { openPlugin } from ${JSON.stringify(new URL('../open-plugin.ts', import.meta.url).href)};
    const kind = openPlugin(${JSON.stringify({ ...file, env: [`PIDS=${pids}`] })});
    await kind.open({ fields: {}, password: undefined }).verify(new AbortController().signal);`;
  writeFileSync(join(folder, 'node.mjs'), node);
  const child = spawn(process.execPath, [join(folder, 'node.mjs')], { stdio: 'ignore' });
  const readPid = (): number => (existsSync(pids) ? Number(readFileSync(pids, 'utf8')) : 0);
  await expect.poll(readPid).toBeGreaterThan(0);
  const pid = readPid();
  child.kill('SIGKILL');
  await once(child, 'exit');
  await expect.poll(() => isAlive(pid)).toBe(false);
});
