import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Secret } from '@lockstep/contract/secret';
import { createEmptyMemoryLogImage, type MemoryLogImage } from '@lockstep/core/log/memory-log.fixture';
import { createStaticSeal } from '@lockstep/seal/static/static-seal';
import { afterEach, expect, test } from 'vitest';
import { type ClusterInitialization, prepareClusterInitialization } from '@lockstep/server/node/initialize-cluster';
import {
  openRecordReplayNode,
  type RecordReplayNode,
  recordReplayNodeId,
} from '../../support/recorded-node.fixture.ts';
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
