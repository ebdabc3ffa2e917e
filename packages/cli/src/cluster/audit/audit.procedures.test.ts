import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../../program/program.ts';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { TestCluster } from '@lockstep/test/support/cluster/test-cluster';
import type { TestNode } from '@lockstep/test/support/cluster/test-node';

// The tests run in order: node-3 stops, and then rejoins with a new data directory and its old audit file.
const cluster = await TestCluster.create({ nodes: 0 });
let first: TestNode;
let second: TestNode;
let third: TestNode;

beforeAll(async () => {
  first = await cluster.bootstrap('node-1');
  second = await cluster.createNode('node-2');
  third = await cluster.createNode('node-3');
  await second.joinThrough(first);
  await third.joinThrough(first);
});
afterAll(() => cluster.close());

/** Runs an `audit` command against node-2, which is not the leader. */
async function audit(...args: readonly string[]) {
  const result = { out: '', err: '' };
  const { http, caFile } = second;
  const code = await run(['audit', ...args], {
    print: (text) => (result.out += text),
    printError: (text) => (result.err += text),
    readStdin: async () => '',
    promptHidden: undefined,
    environment: { LOCKSTEP_ADDR: http, LOCKSTEP_CACERT: caFile, LOCKSTEP_TOKEN: cluster.rootToken },
    homeDirectory: cluster.directory,
  });
  return { code, ...result };
}

test('searches every node, in pages ordered by time', async () => {
  const sent = [first, third, third, second, first, second, third].map((node, n) => {
    return { node, path: `sys/policies/acl/p${n}` };
  });
  for (const { node, path } of sent) {
    await node.call('GET', path);
    // Audit timestamps have a resolution of one millisecond.
    const doneMs = Date.now();
    await expect.poll(() => Date.now(), { interval: 1 }).toBeGreaterThan(doneMs);
  }
  const query = 'sys/audit-query?path=sys/policies/acl/p*&limit=2';
  await expect.poll(() => second.data('GET', query)).toMatchObject({ failed_nodes: [] });
  const found: unknown[] = [];
  let after = '';
  do {
    // Send the first page's request to one node and the rest to another, because any node can continue a search.
    const { requests, next } = await (after === '' ? second : first).data('GET', `${query}&after=${after}`);
    found.push(...(requests as unknown[]));
    after = String(next);
  } while (after !== '');
  expect(found).toMatchObject(sent.map(({ node, path }) => ({ node: node.name, path })).toReversed());
  const { code, out } = await audit('query', '--path', 'sys/policies/acl/p*', '--node', 'node-3');
  expect([code, out.match(/ node-\d /g)]).toEqual([0, [' node-3 ', ' node-3 ', ' node-3 ']]);
});

test('names a node that is down, and returns the results of the others', async () => {
  await third.process.stop();
  const { code, out, err } = await audit('query', '--path', 'sys/policies/acl/p*');
  expect([code, out.match(/acl\/p\d/g)]).toEqual([2, ['acl/p0', 'acl/p3', 'acl/p4', 'acl/p5']]);
  expect(err).toMatch(/^WARNING! node-3 was not searched: the node (is unreachable|did not respond)\n$/);
});

test('verifies a log that spans a replaced data disk, and still detects tampering', async () => {
  const node = third;
  const readLines = ({ folder }: TestNode): string[] =>
    readFileSync(join(folder, 'audit.log'), 'utf8').split(/(?<=\n)/);
  const before = readLines(node);
  rmSync(join(node.folder, 'data'), { recursive: true });
  await first.data('POST', 'sys/cluster/remove', { node: 'node-3' });
  await node.joinThrough(first);
  await node.process.stop();
  const after = readLines(node).slice(before.length);
  const verify = async (lines: readonly string[]): Promise<string> => {
    const file = join(cluster.directory, 'copy.log');
    writeFileSync(file, lines.join(''));
    const { code, out } = await audit('verify', file);
    return `${code} ${out}`;
  };
  expect(await verify([...before, ...after])).toMatch(/^0 \d+ lines, 2 runs of device file of node \d+, 0 problems/);
  // Verify only the newer audit lines, as if the node's audit volume had been replaced along with its data directory.
  expect(await verify(after)).toMatch(/^0 lines before \S+ are not in these files/);
  for (const truncated of [before, [...before.slice(0, -1), ...after], [...before, ...after.slice(0, -1)]])
    expect(await verify(truncated)).toMatch(/^2 .*more were written/);
  const modified = before.with(-1, before.at(-1)?.replace('"path":"', '"path":"x') ?? '');
  expect(await verify([...modified, ...after])).toMatch(/^2 .*does not match the hash recorded by the cluster/);
  expect(await verify([...before, ...after, ...readLines(second)])).toMatch(/^2 .*verify one device at a time/);
});

test('warns of a removed node, unless the period begins after the removal', async () => {
  const warning = /WARNING! the requests to the removed node \d+ may be missing/;
  expect((await audit('query', '--since', '1h')).err).toMatch(warning);
  expect((await audit('query', '--node', 'node-1')).err).toMatch(warning);
  const later = await audit('query', '--node', 'node-1', '--since', new Date().toISOString());
  expect([later.code, later.err]).toEqual([0, expect.not.stringContaining('WARNING')]);
});
