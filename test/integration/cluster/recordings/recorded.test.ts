import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { decodeControlEntry } from '@lockstep/server/apply/control-entry';
import * as engines from '@lockstep/server/engines';
import type { StateDb } from '@lockstep/storage/state-db';
import { readProtoLock } from '../../../../scripts/proto-lock.ts';
import { writeSnapshotFile } from '../../../support/snapshot-files.fixture.ts';
import {
  installRecordedSnapshot,
  type LogReplayStartPoint,
  playRecording,
} from '../../../support/play-recording.fixture.ts';
import type { RecordReplayNode } from '../../../support/recorded-node.fixture.ts';
import {
  computeSnapshotDigest,
  collectFactKinds,
  readRecordedLogEntries,
  readRecording,
  recordingsFolder,
  getRecordedSnapshotPath,
  decodeLogTransactions,
} from '../../../support/recording.fixture.ts';

const names = readdirSync(recordingsFolder);
const recordings = names.map((name) => join(recordingsFolder, name));
const readStaticKey = (folder: string): Buffer => Buffer.from(readRecording(folder).staticKey, 'hex');

const folders: string[] = [];
const newFolder = (): string => {
  const created = mkdtempSync(join(tmpdir(), 'lockstep-recorded-'));
  folders.push(created);
  return created;
};
const nodes: RecordReplayNode[] = [];
afterEach(async () => {
  for (const node of nodes.splice(0)) await node.close();
  for (const created of folders.splice(0)) rmSync(created, { recursive: true });
});

async function play(folder: string, directory: string, from: LogReplayStartPoint): Promise<RecordReplayNode> {
  const node = await playRecording(folder, { directory, from });
  nodes.push(node);
  return node;
}

async function computeStateDigest(state: StateDb, folder: string, directory: string): Promise<string> {
  const { id, path } = await writeSnapshotFile(state, directory);
  return computeSnapshotDigest(path, id, readStaticKey(folder));
}

async function expectRecordedResponses(node: RecordReplayNode, folder: string): Promise<void> {
  const { answers: responses, rootToken } = readRecording(folder);
  for (const { asked: request, data } of responses) {
    const reply = await node.send({ ...request, token: rootToken });
    // Later versions may return additional fields.
    expect({ asked: request, data: reply.data }).toMatchObject({
      asked: request,
      data,
    });
  }
}

describe.each(names)('recording %s', (name) => {
  const folder = join(recordingsFolder, name);

  it('reproduces the state and responses when replayed from the first entry', async () => {
    const directory = newFolder();
    const node = await play(folder, directory, 'the first entry');
    expect(await computeStateDigest(node.state, folder, directory)).toBe(readRecording(folder).digest);
    await expectRecordedResponses(node, folder);
  });

  it('reproduces the state and responses when replayed from the snapshot', async () => {
    const directory = newFolder();
    await installRecordedSnapshot(folder, directory);
    const node = await play(folder, directory, 'the snapshot');
    expect(await computeStateDigest(node.state, folder, directory)).toBe(readRecording(folder).digest);
    await expectRecordedResponses(node, folder);
  });

  // A restore follows the snapshot and replaces the state, so the final digest does not depend on the earlier facts.
  it('reproduces the snapshot when replayed up to its index', async () => {
    const { snapshot, snapshotDigest } = readRecording(folder);
    const directory = newFolder();
    const node = await playRecording(folder, { directory, from: 'the first entry', lastIndex: snapshot.index });
    nodes.push(node);
    expect(await computeStateDigest(node.state, folder, directory)).toBe(snapshotDigest);
  });

  it('has a snapshot that matches the recorded digest', async () => {
    const { snapshot, snapshotDigest } = readRecording(folder);
    expect(await computeSnapshotDigest(getRecordedSnapshotPath(folder), snapshot.id, readStaticKey(folder))).toBe(
      snapshotDigest,
    );
  });

  // Each recording holds every kind of fact, so it grows with each feature.
  // The limit catches a scenario that records bulk data.
  it('is smaller than 400 KiB', () => {
    const bytes = readdirSync(folder).reduce((sum, name) => sum + readFileSync(join(folder, name)).length, 0);
    expect(bytes).toBeLessThan(400 * 1024);
  });
});

it('stores the number of an attempt in the first write at fact version 13', async () => {
  const folder = join(recordingsFolder, 'v13');
  const node = await play(folder, newFolder(), 'the first entry');
  const { rootToken: token } = readRecording(folder);
  const createToken = (attempt: string): Promise<unknown> =>
    node.send({
      operation: 'write',
      path: 'auth/token/create',
      token,
      idempotencyKey: 'key',
      headerValues: (name) => (name === 'x-lockstep-attempt' ? [attempt] : []),
    });
  await createToken('2');
  await expect(createToken('1')).rejects.toThrow('attempt 2');
});

describe('the set of recordings', () => {
  const builtInKinds = [
    'sys',
    'policy',
    'token',
    'host',
    'lease',
    'cubbyhole',
    'identity',
    'audit',
    'event',
    'namespace',
    'uses',
    'service',
    'history',
  ];
  // KV version 1 shares the mount type and facts of `kv`.
  const registeredKinds = Object.values(engines).flatMap(({ class: engineClass, kind }) =>
    kind === 'kv-v1' ? [] : [engineClass === 'auth' ? `auth/${kind}` : kind],
  );
  const kinds = [...builtInKinds, ...registeredKinds, 'auth/plugin'];
  /** The proto packages that are not named after the kind. */
  const protoPackages: { readonly [kind: string]: string } = {
    sys: 'system',
    event: 'webhook',
    'public-ca': 'publicca',
    'auth/oidc': 'jwt',
    'auth/spiffe': 'spiffeauth',
  };
  const listFactNumbers = (kind: string): readonly string[] =>
    Object.entries(readProtoLock())
      .filter(([name]) => name.startsWith(`lockstep.facts.${protoPackages[kind] ?? kind.replace('auth/', '')}.v1.`))
      .flatMap(([, members]) => members.flatMap((member) => /^oneof fact: .* = (\d+)$/.exec(member)?.[1] ?? []));
  const transactions = async (): Promise<Awaited<ReturnType<typeof decodeLogTransactions>>> => {
    const each = recordings.map((folder) => {
      const { clusterId } = readRecording(folder);
      return decodeLogTransactions(readRecordedLogEntries(folder), { clusterId, staticKey: readStaticKey(folder) });
    });
    return (await Promise.all(each)).flat();
  };

  it('finds the facts of every engine', () => {
    expect(kinds.filter((kind) => listFactNumbers(kind).length === 0)).toEqual([]);
  });

  it('has every kind of fact (add it to a scenario, then: npm run generate -- recording)', async () => {
    const recorded = collectFactKinds(await transactions());
    const declared = kinds.flatMap((kind) => listFactNumbers(kind).map((number) => `${kind} ${number}`));
    expect(declared.filter((fact) => !recorded.has(fact))).toEqual([]);
  });

  it('covers a restore followed by more transactions', async () => {
    const controls = recordings.flatMap((folder) =>
      readRecordedLogEntries(folder).filter((entry) => entry.type === 'control'),
    );
    expect(controls.some((entry) => decodeControlEntry(entry.data).restore !== undefined)).toBe(true);
    expect((await transactions()).some((transaction) => transaction.restoredIndex > 0)).toBe(true);
  });

  it('covers every type of entry, expectation and idempotency record', async () => {
    const types = new Set(recordings.flatMap((folder) => readRecordedLogEntries(folder).map((entry) => entry.type)));
    expect([...types].toSorted()).toEqual(['control', 'membership', 'noop', 'transactions']);
    const all = await transactions();
    const kinds = new Set(all.flatMap((transaction) => transaction.expects.map((expect) => expect.kind)));
    expect([...kinds].toSorted()).toEqual([
      'absent',
      'below',
      'token-alive',
      'unchanged',
      'unreserved',
      'within-quotas',
    ]);
    const outcomes = all.flatMap(({ idempotency: remembered }) => remembered ?? []);
    expect(new Set(outcomes.map(({ isFromResult }) => isFromResult)).size).toBe(2);
  });
});
