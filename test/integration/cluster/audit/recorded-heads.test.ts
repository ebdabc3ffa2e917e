import { readFileSync, writeFileSync } from 'node:fs';
import { type RecordedChainHead, verifyAuditTrail } from '@lockstep/audit/verify-trail';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { waitUntil } from '../../../support/wait.ts';

// Verifies a node's hash-chained audit files against the latest line hashes (chain heads) stored in the cluster.
let node: TestNode;
beforeAll(async () => {
  node = await startTestNode();
  for (let n = 0; n < 20; n++) await node.call('GET', `sys/policies/acl/p${n}`);
});
afterAll(() => node.close());

async function fetchHeads(): Promise<readonly RecordedChainHead[]> {
  const { body } = await node.call('GET', 'sys/audit-heads');
  return (body['data'] as { readonly heads: readonly RecordedChainHead[] }).heads;
}

const readLines = (): readonly string[] => node.audited.split(/(?<=\n)/);

async function waitForRecordedHeads(): Promise<{
  readonly lines: readonly string[];
  readonly known: readonly RecordedChainHead[];
}> {
  const [before = ''] = readLines().slice(-1);
  const { sequence } = JSON.parse(before).chain;
  const known = await waitUntil(async () => {
    const found = await fetchHeads();
    return (found.at(-1)?.sequence ?? 0) >= sequence ? found : undefined;
  });
  return { lines: readLines(), known };
}

test('detects a flipped bit, a removed line, reordered lines and truncation', async () => {
  const { lines, known } = await waitForRecordedHeads();
  const file = `${node.auditFile}.copy`;
  const problems = async (content: readonly string[] | Buffer): Promise<string> => {
    writeFileSync(file, Buffer.isBuffer(content) ? content : content.join(''));
    const report = await verifyAuditTrail([file], known);
    return report.problems.map(({ line, problem }) => `${line}: ${problem}`).join('\n');
  };
  expect(await problems(lines)).toBe('');
  const last = known.at(-1)?.sequence ?? 0;
  // Corrupt the last audit line. No later line contains its hash, so only the hash stored in the cluster can reveal the
  // change.
  const upToLast = lines.slice(0, last);
  const bytes = Buffer.from(upToLast.join(''));
  const at = bytes.lastIndexOf('"path":"') + 9;
  bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
  expect(await problems(bytes)).toMatch(new RegExp(`^${last}: does not match the hash recorded by the cluster`));
  expect(await problems(upToLast.toSpliced(5, 1))).toMatch(/^6: follows a gap of 1: lines 6 to 6$/);
  const [sixth = '', seventh = ''] = upToLast.slice(5, 7);
  expect(await problems(upToLast.toSpliced(5, 2, seventh, sixth))).toMatch(/^7: has sequence 6 after 7/);
  expect(await problems(upToLast.slice(0, -3))).toMatch(
    new RegExp(`^${last - 3}: is the last line, but 3 more were written by .*: lines ${last - 2} to ${last} of run`),
  );
});

test('a clean shutdown records the final chain head', async () => {
  await node.call('GET', 'sys/policies/acl/last');
  await node.stop();
  const [last = ''] = readFileSync(node.auditFile, 'utf8')
    .split(/(?<=\n)/)
    .slice(-1);
  const { run, sequence } = JSON.parse(last).chain;
  await node.start();
  expect((await fetchHeads()).find((head) => head.run === run)?.sequence).toBe(sequence);
});

test('a search reports the lines of an earlier run whose file is gone', async () => {
  await waitForRecordedHeads();
  await node.stop();
  writeFileSync(node.auditFile, '');
  await node.start();
  await expect
    .poll(async () => (await node.call('GET', 'sys/audit-query?path=none')).body['warnings'], { timeout: 5_000 })
    .toEqual([expect.stringContaining('earlier lines')]);
});
