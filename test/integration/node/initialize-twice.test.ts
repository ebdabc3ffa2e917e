import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { Secret } from '@lockstep/contract/secret';
import { createEmptyMemoryLogImage, type MemoryLogImage } from '@lockstep/core/log/memory-log.fixture';
import { createStaticSeal } from '@lockstep/seal/static/static-seal';
import { afterEach, expect, test } from 'vitest';
import { encodeControlEntry } from '@lockstep/server/apply/control-entry';
import {
  type ClusterInitialization,
  prepareClusterInitialization,
} from '@lockstep/server/node/routes/initialize-cluster';
import {
  openRecordReplayNode,
  type RecordReplayNode,
  recordReplayNodeId,
} from '../../support/recorded-node.fixture.ts';
import { saveSnapshotToBuffer } from '../../support/save-to-memory.fixture.ts';
import { waitUntil } from '../../support/wait.ts';

const directory = mkdtempSync(join(tmpdir(), 'lockstep-init-'));
const nodeOptions = {
  directory,
  clusterId: 'initialised-twice',
  staticKey: randomBytes(32),
  startMs: 1_790_000_000_000,
};
let node: RecordReplayNode | undefined;

afterEach(async () => {
  await node?.close();
  rmSync(directory, { recursive: true, force: true });
});

async function open(image: MemoryLogImage): Promise<RecordReplayNode> {
  node = await openRecordReplayNode({ ...nodeOptions, image });
  return node;
}

async function prepareInitialization(): Promise<ClusterInitialization> {
  const seal = createStaticSeal({ key: new Secret(Buffer.from(nodeOptions.staticKey)), random: randomBytes });
  return await prepareClusterInitialization({
    clusterId: nodeOptions.clusterId,
    seals: [{ kind: 'auto', seal }],
    nowMs: nodeOptions.startMs,
    random: randomBytes,
    signal: new AbortController().signal,
  });
}

// Simulates two nodes that handle `sys/init` concurrently.
test('only the first of two initializations takes effect, even after a restart', async () => {
  const first = await prepareInitialization();
  const second = await prepareInitialization();
  const voters = { voters: [recordReplayNodeId], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
  const before = await open(createEmptyMemoryLogImage(voters));
  for (const { controlEntry } of [first, second]) before.consensus.proposeControl(controlEntry, () => undefined);
  await waitUntil(() => !before.sealController.isSealed && before.state.appliedIndex >= 3, 'both are applied');
  const lookup = { operation: 'read', path: 'auth/token/lookup-self', token: first.rootToken.revealText() } as const;
  expect((await before.send(lookup)).data).toMatchObject({ display_name: 'root' });
  await expect(before.send({ ...lookup, token: second.rootToken.revealText() })).rejects.toThrow('permission denied');
  expect([
    before.sealController.hasAdopted(first.configuration),
    before.sealController.hasAdopted(second.configuration),
  ]).toEqual([true, false]);
  const image = before.image();
  await before.close();

  const after = await open(image);
  expect((await after.send(lookup)).data).toMatchObject({ display_name: 'root' });
  expect(after.failures).toEqual([]);
});

test.each([1, 2])('an empty node replays %i initializations, a restore and a key rotation', async (count) => {
  mkdirSync(directory, { recursive: true });
  const voters = { voters: [recordReplayNodeId], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
  const before = await open(createEmptyMemoryLogImage(voters));
  const propose = (entry: Uint8Array): void => before.consensus.proposeControl(entry, () => undefined);
  const initializations = await Promise.all(Array.from({ length: count }, prepareInitialization));
  for (const { controlEntry } of initializations) propose(controlEntry);
  await waitUntil(() => !before.sealController.isSealed && before.state.appliedIndex > count, 'the initialization');

  const file = await saveSnapshotToBuffer(before);
  await before.folder.write(Readable.from([file]));
  const restore = {
    savedId: file.subarray(-32).toString('hex'),
    timeMs: before.clock.wallMs(),
    timeOffsetMs: 0,
    versionOffset: 0,
    containments: undefined,
    recoveries: undefined,
  };
  propose(encodeControlEntry({ seal: undefined, bootstrap: new Uint8Array(0), restore }));
  await waitUntil(() => before.state.restored !== undefined && before.restores.pending === undefined, 'the restore');
  const restoreIndex = before.state.restored?.index ?? expect.unreachable();
  const seal = before.sealController.barrier.prepareRotation({ nowMs: before.clock.wallMs(), lastIndex: 0 });
  propose(encodeControlEntry({ seal, bootstrap: new Uint8Array(0), restore: undefined }));
  await waitUntil(() => before.state.appliedIndex > restoreIndex, 'the rotation');
  // The log stores its commit index with the next entry.
  const token = initializations[0]?.rootToken.revealText() ?? expect.unreachable();
  await before.send({ operation: 'write', path: 'cubbyhole/a', data: { a: 'b' }, token });
  const image = before.image();
  await before.close();

  // The node has the log, but neither a state nor the restore's file, like a node that has just joined.
  rmSync(directory, { recursive: true });
  mkdirSync(directory);
  const fatalErrors: unknown[] = [];
  const after = await openRecordReplayNode({ ...nodeOptions, image, onFatal: (error) => fatalErrors.push(error) });
  node = after;
  await waitUntil(() => !after.sealController.isSealed && after.restores.pending !== undefined, 'the pending restore');
  await after.folder.write(Readable.from([file]));
  await waitUntil(() => fatalErrors.length > 0 || after.state.appliedIndex > restoreIndex, 'the end of the replay');

  expect(fatalErrors.map(String)).toEqual([]);
});
