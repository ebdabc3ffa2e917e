import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { readAuditLines, sortFilesOldestFirst } from '@lockstep/audit/read-trail';
import { type RecordedChainHead, verifyAuditTrail } from '@lockstep/audit/verify-trail';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import { waitUntil } from '../../../support/wait.ts';
import { LoadGenerator } from './load-generator.fixture.ts';

// Tests a node process under load, with its audit log on a small dedicated file system.
const directory = mkdtempSync(join(tmpdir(), 'lockstep-trail-'));
const disk = join(directory, 'audit');
let isMounted = false;
let cluster: TestCluster;

beforeAll(async () => {
  mkdirSync(disk);
  isMounted = spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=64m,mode=700', 'lockstep-tests', disk]).status === 0;
  const audit = [{ type: 'file', path: join(disk, 'audit.log'), rotate: { max_bytes: 1024 * 1024 } }];
  cluster = await TestCluster.start({ hasKv: true, settings: { audit } });
});

afterAll(async () => {
  await cluster?.close();
  if (isMounted) spawnSync('umount', ['--lazy', disk]);
  rmSync(directory, { recursive: true, force: true });
});

const files = (): readonly string[] =>
  readdirSync(disk)
    .filter((name) => name.startsWith('audit.log'))
    .map((name) => join(disk, name));

/** Field names are not hashed, so long names fill the audit files quickly. */
const data = Object.fromEntries(Array.from({ length: 20 }, (_, n) => [`${'x'.repeat(200)}${n}`, 'y']));

test('keeps the chain intact and both lines of every acknowledged request across rotations, a full disk and a crash', async (context) => {
  if (!isMounted) return context.skip('no file system can be mounted here');
  const [node = expect.unreachable()] = cluster.nodes;
  const load = new LoadGenerator(node, data);
  await waitUntil(() => files().length > 3);
  const fillerFile = join(disk, 'filling');
  spawnSync('dd', ['if=/dev/zero', `of=${fillerFile}`, 'bs=64k']);
  const { refused } = load;
  await waitUntil(() => load.refused > refused + 50);
  rmSync(fillerFile);
  await load.waitForWrites(200);
  await node.process.kill();
  await node.open();
  await node.waitUntilReady();
  await load.waitForWrites(200);
  await load.stop();

  const { body } = await node.call('GET', 'sys/audit-heads');
  const { heads } = body['data'] as { readonly heads: readonly RecordedChainHead[] };
  await node.process.stop();
  const trail = await sortFilesOldestFirst(files());
  const report = await verifyAuditTrail(trail, heads);
  expect(report.problems).toEqual([]);
  expect(report.runs).toHaveLength(2);
  const lines = new Map<string, number>();
  for (const file of trail)
    for await (const { text } of readAuditLines(file)) {
      const { type, request, response } = JSON.parse(text);
      // Count the audit lines per path. Skip response lines that contain no response, such as those of rejected
      // requests.
      if (type === 'request' || response !== undefined) lines.set(request.path, (lines.get(request.path) ?? 0) + 1);
    }
  expect(load.acknowledged.length).toBeGreaterThan(400);
  expect(load.acknowledged.filter((path) => lines.get(path) !== 2)).toEqual([]);
});
