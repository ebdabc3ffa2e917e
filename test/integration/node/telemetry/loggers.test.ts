import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { TestCluster, startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';

let node: TestNode;
beforeAll(async () => {
  node = await startTestNode();
});
afterAll(() => node.close());

const readLevels = async (path = 'sys/loggers'): Promise<unknown> => (await node.call('GET', path)).body['data'];

test('rejects an unknown level or logger, and a token without the capability', async () => {
  const { auth } = (await node.call('POST', 'auth/token/create', { body: { policies: ['default'] } })).body;
  const token = Object(auth).client_token;
  const body = { level: 'debug' };
  expect((await node.call('POST', 'sys/loggers', { body: { level: 'loud' } })).status).toBe(400);
  expect((await node.call('POST', 'sys/loggers', { body: {} })).status).toBe(400);
  expect((await node.call('POST', 'sys/loggers/nope', { body })).status).toBe(400);
  expect((await node.call('POST', 'sys/loggers', { body, token })).status).toBe(403);
  expect((await node.call('DELETE', 'sys/loggers/core', { token })).status).toBe(403);
  expect((await node.call('GET', 'sys/loggers', { token })).status).toBe(403);
  expect(new Set(Object.values(Object(await readLevels())))).toEqual(new Set(['info']));
});

test('changes the level of one logger, and reverts it', async () => {
  expect(node.logged).not.toContain('request-completed');
  expect((await node.call('POST', 'sys/loggers/request', { body: { level: 'DEBUG' } })).status).toBe(204);
  expect(await readLevels()).toMatchObject({ request: 'debug', core: 'info' });
  await node.call('GET', 'auth/token/lookup/canary-in-path');
  expect(node.logged).toMatch(/"level":"debug".*"logger":"request","event":"request-completed"/);
  expect(node.logged).not.toContain('canary-in-path');

  expect((await node.call('DELETE', 'sys/loggers')).status).toBe(204);
  const before = node.logged;
  expect(await readLevels('sys/loggers/request')).toEqual({ request: 'info' });
  expect(node.logged.slice(before.length)).not.toContain('request-completed');
});

test('SIGHUP reloads log_level, and an invalid level changes nothing', async () => {
  const cluster = await TestCluster.create({ nodes: 0 });
  onTestFinished(() => cluster.close());
  const member = await cluster.bootstrap('node-1');
  const reload = async (level: string, event: string): Promise<void> => {
    member.configure({ log_level: level });
    process.kill(member.process.pid ?? expect.unreachable(), 'SIGHUP');
    await member.until(event, () => Promise.resolve(member.logged.includes(`"event":"${event}"`)));
  };
  await reload('debug', 'log-level-reloaded');
  await reload('loud', 'log-level-reload-failed');
  expect(await member.data('GET', 'sys/loggers/core')).toEqual({ core: 'debug' });

  await member.process.stop();
  const before = member.logged.length;
  member.configure({ log_level: 'info', log_format: 'standard' });
  await member.open();
  await member.waitUntilServing();
  await member.process.stop();
  expect(member.logged.slice(before)).toMatch(/^\S+Z \[INFO\] {2}seal: unsealed: node=node-1$/m);
  expect(member.logged.slice(before)).not.toContain('[ERROR]');
});
