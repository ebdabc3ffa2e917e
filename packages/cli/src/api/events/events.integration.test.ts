import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '@lockstep/test/support/cluster/test-cluster';
import type { TestNode } from '@lockstep/test/support/cluster/test-node';
import { waitUntil } from '@lockstep/test/support/wait';
import { run } from '../../program/program.ts';

let node: TestNode;
beforeAll(async () => {
  node = await startTestNode({ hasTls: true });
  await node.call('POST', 'sys/mounts/secret', { body: { type: 'kv', options: { version: '2' } } });
});
afterAll(() => node.close());

interface RunningCommand {
  printed: string;
  errors: string;
  readonly code: Promise<number>;
}

function lockstep(...args: readonly string[]): RunningCommand {
  const result = { printed: '', errors: '' };
  const code = run(args, {
    print: (text) => (result.printed += text),
    printError: (text) => (result.errors += text),
    readStdin: () => Promise.resolve(''),
    promptHidden: undefined,
    environment: { LOCKSTEP_ADDR: node.http, LOCKSTEP_SKIP_VERIFY: 'true', LOCKSTEP_TOKEN: node.rootToken },
    homeDirectory: '/nowhere',
  });
  return Object.assign(result, { code });
}

const put = async (path: string): Promise<unknown> =>
  await node.call('PUT', `secret/data/${path}`, { body: { data: { a: 'b' } } });
const paths = (printed: string): readonly string[] =>
  printed
    .trim()
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line).data.event.metadata.path);

test('streams events without missing any across a node restart', async () => {
  await put('app/a');
  // `-after=0-0` replays the event history from its beginning.
  const listening = lockstep('events', 'subscribe', 'kv*', '-path=secret/data/app', '-after=0-0', '-count=3');
  await waitUntil(() => Promise.resolve(listening.printed !== ''));
  await node.stop();
  await node.start();
  for (const name of ['other/x', 'app/b', 'app/c', 'app/d']) await put(name);
  expect(await listening.code).toBe(0);
  expect(paths(listening.printed)).toEqual(['secret/data/app/a', 'secret/data/app/b', 'secret/data/app/c']);
  expect(listening.errors).toMatch(/^disconnected from the node \(.*\); resuming after \d+-\d+\n$/);
});

test('reports why a subscription is rejected', async () => {
  const refused = lockstep('events', 'subscribe', 'kv*', '-after=x');
  expect([await refused.code, refused.errors]).toEqual([
    2,
    expect.stringContaining('after must be the id of an event'),
  ]);
  const wrong = lockstep('events', 'subscribe', 'kv*', '-count=many');
  expect([await wrong.code, wrong.errors]).toEqual([1, expect.stringContaining('--count must be a number')]);
});
