import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
import { waitUntil } from '../../support/wait.ts';

// Runs a node process that writes a Node.js diagnostic report and then crashes with an uncaught error.
const directory = mkdtempSync(join(tmpdir(), 'lockstep-crash-'));
const reports = join(directory, 'reports');
/** An environment variable in which operators commonly put a secret. */
const variable = 'AWS_SECRET_ACCESS_KEY';
/** Script that throws an error containing the secret, as a parser or driver might. */
const crash = `process.once('SIGUSR2', () => {
  process.report.writeReport();
  const secret = process.env.${variable};
  throw new Error(secret, { cause: new Error(secret, { cause: secret }) });
})`;
let cluster: TestCluster;

beforeAll(async () => {
  mkdirSync(reports);
  process.env[variable] = 'canary-environment';
  const nodeArguments = [
    `--import=data:text/javascript,${encodeURIComponent(crash)}`,
    `--report-directory=${reports}`,
    '--report-uncaught-exception',
  ];
  cluster = await TestCluster.start({ directory: join(directory, 'cluster'), nodeArguments });
});

afterAll(async () => {
  delete process.env[variable];
  await cluster?.close();
  rmSync(directory, { recursive: true, force: true });
});

test('SIGUSR1 opens no debugger', async () => {
  const [node] = cluster.nodes;
  if (node === undefined) return expect.unreachable();
  process.kill(node.process.pid ?? 0, 'SIGUSR1');
  const logged = await waitUntil(() => /signal-ignored|Debugger listening/.exec(readFileSync(node.logFile, 'utf8')));
  expect(logged[0]).toBe('signal-ignored');
});

test('a crash leaks no secret to the log, the diagnostic report or any other file', async () => {
  const [node] = cluster.nodes;
  if (node === undefined) return expect.unreachable();
  await node.call('PUT', 'sys/mounts/kept', { body: { type: 'kv' } });
  expect((await node.call('PUT', 'kept/a', { body: { a: 'canary-value' } })).status).toBe(204);
  const ended = new Promise((resolve) => node.process.onUnexpectedExit(resolve));
  process.kill(node.process.pid ?? 0, 'SIGUSR2');
  expect(await ended).toBe(74);
  expect(readFileSync(node.logFile, 'utf8')).toMatch(/"event":"fatal","error":"Error","stack":" {4}at /);
  expect(readdirSync(reports)).toHaveLength(1);
  const files = readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name));
  expect([...files, node.logFile].filter((file) => readFileSync(file, 'latin1').includes('canary'))).toEqual([]);
});
