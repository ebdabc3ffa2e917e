import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pluginRestartDelayMsMax, pluginStartTimeoutMs } from '@lockstep/plugin-host/limits';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import type { Database } from './database.ts';
import { openPlugin } from './open-plugin.ts';
import { buildFakePluginSource, writePluginExecutable } from './vault/fake-plugin.fixture.ts';

// The plugins are real processes, and the node's timers are virtual.
const noDeadline = new AbortController().signal;
const user = { username: 'v_1', statements: [] };
let server: Server;
let failures: string[];
/** Source of a promise with which a plugin sends its process id, and waits until the test closes the connection. */
let waitForTest: string;

beforeEach(async () => {
  failures = [];
  server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  waitForTest = `new Promise((resolve) =>
    require('node:net').connect(${port}, '127.0.0.1').on('close', resolve).resume().write(String(process.pid)))`;
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
});
afterEach(() => {
  vi.useRealTimers();
  server.close();
});

function open(name: string, source: string, sha256?: string): Database {
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-slow-start-'));
  const file = writePluginExecutable(join(folder, name), source);
  const kind = openPlugin({ ...file, sha256: sha256 ?? file.sha256 }, { onFailure: (reason) => failures.push(reason) });
  onTestFinished(() => kind.close().then(() => rmSync(folder, { recursive: true })));
  return kind.open({ fields: {}, password: undefined });
}

/** Pauses the plugin at `waitForTest`, and returns a function that resumes it. A second process would fail to start. */
async function pausePlugin(): Promise<() => void> {
  const socket: Socket = (await once(server, 'connection'))[0];
  const pid = Number(String(await once(socket, 'data')));
  server.close();
  process.kill(pid, 'SIGSTOP');
  return () => {
    process.kill(pid, 'SIGCONT');
    socket.end();
  };
}

async function openSlowExecutable(): Promise<Database> {
  const source = await buildFakePluginSource('{ DeleteUser: (_request, reply) => reply(Buffer.alloc(0)) }');
  return open('slow', `${source.replace('\n', `\n${waitForTest}.then(() => {`)}});`);
}

const openSlowScript = async (): Promise<Database> =>
  open('slow.js', `await ${waitForTest}; export const plugin = { dropUser() {} };`);
const openLazyScript = async (): Promise<Database> =>
  open('lazy.js', `let driver; export const plugin = { dropUser: () => (driver ??= ${waitForTest}) };`);

test.each([
  ['a script', openSlowScript, 'dropUser'],
  ['a script that loads its driver in the first call', openLazyScript, 'dropUser'],
  ['an executable', openSlowExecutable, 'dropUser'],
  ['an executable for a login test', openSlowExecutable, 'verify'],
])('completes the start of %s after the caller has given up', async (_name, openDatabase, method) => {
  const database = await openDatabase();
  const call = (signal: AbortSignal): Promise<void> =>
    method === 'verify' ? database.verify(signal) : database.dropUser(user, signal);
  const request = new AbortController();
  const abandoned = call(request.signal);
  const resume = await pausePlugin();
  request.abort();
  await expect(abandoned).rejects.toThrow(/did not answer in time/);
  vi.advanceTimersByTime(12_000);
  resume();
  await call(noDeadline);
  expect(failures).toEqual([]);
});

test.each([
  ['a script', openSlowScript],
  ['an executable', openSlowExecutable],
])('ends and reports %s that exceeds the start timeout', async (_name, openDatabase) => {
  const dropped = (await openDatabase()).dropUser(user, noDeadline);
  await pausePlugin();
  vi.advanceTimersByTime(pluginStartTimeoutMs);
  await expect(dropped).rejects.toThrow(/within 20 s/);
  expect(failures).toEqual([expect.stringMatching(/within 20 s/)]);
});

test('does not extend the restart delay for the calls that it refuses meanwhile', async () => {
  const database = open('dying', '#!/bin/sh\nexit 1\n');
  for (let crash = 0; crash < 4; crash++) {
    vi.advanceTimersByTime(pluginRestartDelayMsMax);
    await expect(database.verify(noDeadline)).rejects.toThrow(/exit code 1/);
  }
  for (let call = 0; call < 3; call++) await expect(database.verify(noDeadline)).rejects.toThrow(/exited 4 times/);
  vi.advanceTimersByTime(8_000);
  await expect(database.verify(noDeadline)).rejects.toThrow(/exit code 1/);
});

test.each([
  ['crash.js', async () => 'export const plugin = { verify: () => process.exit(3) };', /exit code 3/],
  ['broken.js', async () => 'throw new Error("hunter2");', /failed to load/],
  ['exiting', async () => '#!/bin/sh\necho "invalid -password hunter2" >&2\nexit 3\n', /exit code 3/],
  [
    'crash',
    () => buildFakePluginSource('{ Initialize: () => { console.error("panic: hunter2"); process.exit(3); } }'),
    /exit code 3/,
  ],
])('reports the failure of the plugin %s without its output', async (name, buildSource, reason) => {
  await expect(open(name, await buildSource()).verify(noDeadline)).rejects.toThrow(/exit code 3|hunter2/);
  expect(failures).toEqual([expect.stringMatching(reason)]);
  expect(failures[0]).not.toContain('hunter2');
});

test.each(['changed.js', 'changed'])('reports the wrong hash of the file %s once a minute', async (name) => {
  const database = open(name, 'changed', '0'.repeat(64));
  for (let call = 0; call < 3; call++) {
    await expect(database.verify(noDeadline)).rejects.toThrow(/has the SHA-256/);
    vi.advanceTimersByTime(30_000);
  }
  expect(failures).toHaveLength(2);
});
