import { createHash, randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LogIndex, NodeId } from '@lockstep/contract/ids';
import { Secret } from '@lockstep/contract/secret';
import { createEmptyMemoryLogImage, type MemoryLogImage } from '@lockstep/core/log/memory-log.fixture';
import { encodeMembershipChange } from '@lockstep/core/raft/membership-codec';
import { encodeMembers } from '@lockstep/core/raft/member-list-codec';
import type { Entry, Membership, MembershipChange, SnapshotMeta } from '@lockstep/core/raft/types';
import { createStaticSeal } from '@lockstep/seal/static/static-seal';
import { prepareClusterInitialization } from '@lockstep/server/node/routes/initialize-cluster';
import { writeSnapshotFile } from '../../../support/snapshot-files.fixture.ts';
import {
  openRecordReplayNode,
  type RecordReplayNode,
  recordReplayNodeId,
} from '../../../support/recorded-node.fixture.ts';
import { computeSnapshotDigest, type Recording, writeRecording } from '../../../support/recording.fixture.ts';
import { BackwardCompatibilityScenario } from './scenario.fixture.ts';
import { waitUntil } from '../../../support/wait.ts';

const membership: Membership = {
  voters: [recordReplayNodeId],
  votersOutgoing: [],
  learners: [],
  learnersNext: [],
  autoLeave: false,
};

/** Runs the scenario with the current build and writes the recording to `folder`. */
export async function createRecording(folder: string, name: string): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'lockstep-record-'));
  try {
    await recordIn(directory, { folder, name });
  } finally {
    rmSync(directory, { recursive: true });
  }
}

async function recordIn(directory: string, target: { readonly folder: string; readonly name: string }): Promise<void> {
  const clusterId = `recorded-${target.name}`;
  // Derive the static seal key from the recording's name, to make clear that it is not a secret.
  const staticKey = createHash('sha256').update(`lockstep ${clusterId}`).digest();
  const bootstrap = await prepareClusterInitialization({
    clusterId,
    seals: [{ kind: 'auto', seal: createStaticSeal({ key: new Secret(Buffer.from(staticKey)), random: randomBytes }) }],
    nowMs: Date.now(),
    random: randomBytes,
    signal: new AbortController().signal,
  });
  const rootToken = bootstrap.rootToken.revealText();
  const nodeOptions = { directory, clusterId, staticKey };
  const first = await openRecordReplayNode({
    ...nodeOptions,
    image: createEmptyMemoryLogImage(membership),
    startMs: Date.now(),
  });
  first.consensus.proposeControl(bootstrap.controlEntry, () => undefined);
  await waitUntil(() => !first.sealController.isSealed && first.state.appliedIndex > 1, 'the cluster is initialized');
  const scenario = new BackwardCompatibilityScenario(first, rootToken);
  await scenario.runBeforeSnapshot();
  const taken = await writeSnapshotFile(first.state, directory);
  const snapshot = readFileSync(taken.path);
  await scenario.runAfterSnapshot();
  const endedMs = first.clock.wallMs();
  const image = first.image();
  const saved = scenario.savedFile;
  if (saved === undefined) throw new Error('the scenario must restore a snapshot');
  await first.close();

  // Add log entries that add and remove a learner, then restart the node so that it begins a new Raft term.
  const second = await openRecordReplayNode({
    ...nodeOptions,
    image: appendMembershipChanges(image),
    startMs: endedMs,
  });
  await second.send({ operation: 'write', path: 'secret/data/last', data: { data: { n: 2 } }, token: rootToken });
  const responses = await collectResponses(second, rootToken);
  const last = await writeSnapshotFile(second.state, directory);
  const { entries } = second.image();
  const recording: Recording = {
    clusterId,
    staticKey: staticKey.toString('hex'),
    rootToken,
    endMs: second.clock.wallMs(),
    snapshot: buildSnapshotMeta(taken, image),
    snapshotDigest: await computeSnapshotDigest(taken.path, taken.id, staticKey),
    digest: await computeSnapshotDigest(last.path, last.id, staticKey),
    answers: responses,
  };
  await second.close();
  writeRecording(target.folder, { recording, entries, snapshot, saved });
}

function buildSnapshotMeta(
  taken: { readonly id: string; readonly index: LogIndex },
  image: MemoryLogImage,
): SnapshotMeta {
  const entry = image.entries.find(({ index }) => index === taken.index);
  if (entry === undefined) throw new Error('the snapshot index is not in the log');
  return { ...taken, term: entry.term, membership };
}

function appendMembershipChanges(image: MemoryLogImage): MemoryLogImage {
  const last = image.entries.at(-1);
  if (last === undefined) throw new Error('the log is empty');
  const node = NodeId(2);
  const addresses = { peerAddress: '127.0.0.1:2', apiAddress: 'https://127.0.0.1:3', grpcAddress: '127.0.0.1:4' };
  const member = { node, name: 'n2', ...addresses, pin: 'ab'.repeat(32), incarnation: 7 };
  const changes: readonly MembershipChange[] = [
    { transition: 'auto', steps: [{ kind: 'add-learner', node }], context: encodeMembers([member]) },
    { transition: 'auto', steps: [{ kind: 'remove', node }], context: new Uint8Array(0) },
  ];
  const added = changes.map((change, position): Entry => {
    const data = encodeMembershipChange(change);
    return { index: LogIndex(last.index + 1 + position), term: last.term, type: 'membership', data };
  });
  const commit = LogIndex(last.index + added.length);
  return { ...image, hardState: { ...image.hardState, commit }, entries: [...image.entries, ...added] };
}

async function collectResponses(node: RecordReplayNode, token: string): Promise<Recording['answers']> {
  const queries = await new BackwardCompatibilityScenario(node, token).listQueries();
  const responses: Recording['answers'][number][] = [];
  for (const query of queries) {
    const { data } = await node.send({ ...query, token });
    if (data === undefined) throw new Error(`${query.path} has no data`);
    responses.push({ asked: query, data });
  }
  return responses;
}
