// A node on the recorded log of 0.1.0-rc.2. test/faults/upgrade runs the programs of that release.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NodeId } from '@lockstep/contract/ids';
import type { NodeStatus } from '@lockstep/core/port';
import type { WriteOutcome } from '@lockstep/server/apply/pending-writes';
import { encodeTransaction } from '@lockstep/server/apply/transaction';
import { withFactVersionRaise } from '@lockstep/server/request/replication/raise-fact-version';
import { expect, onTestFinished, test } from 'vitest';
import { playRecording } from '../../../support/play-recording.fixture.ts';
import type { RecordReplayNode } from '../../../support/recorded-node.fixture.ts';
import { readRecording, recordingsFolder } from '../../../support/recording.fixture.ts';

const folder = join(recordingsFolder, 'v13');
const { rootToken: token } = readRecording(folder);
const peer = NodeId(99);

async function play(): Promise<RecordReplayNode> {
  const directory = mkdtempSync(join(tmpdir(), 'lockstep-raise-'));
  const node = await playRecording(folder, { directory, from: 'the first entry' });
  onTestFinished(async () => {
    await node.close();
    rmSync(directory, { recursive: true });
  });
  return node;
}

/** Returns the node's status with a second member, which reports 0.1.0-rc.2 unless it is down. */
function addOldMember(node: RecordReplayNode, role: 'voters' | 'learners', isDown: boolean): NodeStatus {
  const status = node.consensus.status();
  const own = status.reports.get(status.id) ?? expect.unreachable();
  const report = { ...own, build: { supportedVersion: 13, program: '0.1.0-rc.2' } };
  return {
    ...status,
    membership: { ...status.membership, [role]: [...status.membership[role], peer] },
    reports: new Map(isDown ? [] : [[peer, report]]),
  };
}

function writeWithStatus(node: RecordReplayNode, status: NodeStatus): Promise<WriteOutcome> {
  const { runtime, machine } = node;
  const record = withFactVersionRaise(runtime.record.bind(runtime), { status: () => status }, machine);
  return record(encodeEmptyTransaction(node), performance.now() + 10_000, { allowedWhenDiskFull: false });
}

function encodeEmptyTransaction({ runtime: { restoredIndex } }: RecordReplayNode): Uint8Array {
  return encodeTransaction({ facts: [], expects: [], idempotency: undefined, restoredIndex });
}

test('refuses a write while a voter runs 0.1.0-rc.2, and changes nothing', async () => {
  const node = await play();
  const { lastIndex } = node.consensus.status().raft;
  const writing = writeWithStatus(node, addOldMember(node, 'voters', false));
  await expect(writing).rejects.toMatchObject({ code: 'unavailable', message: expect.stringContaining('0.1.0-rc.2') });
  expect(node.consensus.status().raft.lastIndex).toBe(lastIndex);
});

test('refuses a write if the outcome of the raise is unknown', async () => {
  const node = await play();
  const lose = async (): Promise<WriteOutcome> => ({ kind: 'unknown', reason: 'the leader was lost' });
  const record = withFactVersionRaise(lose, node.consensus, node.machine);
  await expect(record(encodeEmptyTransaction(node), 0, {})).rejects.toMatchObject({ code: 'unavailable' });
});

test.each([
  ['a voter that is down', 'voters', true],
  ['a learner that runs 0.1.0-rc.2', 'learners', false],
] as const)('does not wait for %s', async (_, role, isDown) => {
  const node = await play();
  expect(await writeWithStatus(node, addOldMember(node, role, isDown))).toMatchObject({ kind: 'applied' });
  expect(node.runtime.factVersion).toBe(14);
});

test('concurrent first writes succeed, and raise the fact version only to 14', async () => {
  const node = await play();
  expect(node.runtime.factVersion).toBe(13);
  const paths = ['a', 'b', 'c'].map((name) => `sys/policies/acl/${name}`);
  await Promise.all(paths.map((path) => node.send({ operation: 'write', path, data: { policy: '# empty' }, token })));
  expect(node.runtime.factVersion).toBe(14);
  for (const path of paths)
    expect((await node.send({ operation: 'read', path, token })).data).toMatchObject({ policy: '# empty' });
});
