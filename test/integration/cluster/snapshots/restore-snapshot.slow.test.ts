import { newestFactVersion, oldestFactVersion } from '@lockstep/contract/fact-version';
import { createHash, randomBytes } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { NodeId } from '@lockstep/contract/ids';
import { Secret } from '@lockstep/contract/secret';
import { initialiseSeals } from '@lockstep/seal/initialise';
import { Keyring, openKeyring } from '@lockstep/seal/keyring';
import { RecordSealer } from '@lockstep/seal/record-sealer';
import { encodeSealConfiguration } from '@lockstep/seal/seal-configuration';
import { afterEach, describe, expect, test } from 'vitest';
import { rootNamespaceMounts } from '@lockstep/storage/mounts';
import {
  buildChunkAssociatedData,
  SavedSnapshotParser,
  encodeSavedSnapshotHeader,
  sha256,
  encodeSavedSnapshotTotals,
} from '@lockstep/storage/snapshot-archive/saved-file';
import type { SavedSnapshot } from '@lockstep/contract/log.generated';
import { policyFacts } from '@lockstep/policy/facts.generated';
import { verifySnapshotWithShares } from '@lockstep/storage/snapshot-archive/verify-with-shares';
import { encodeTransaction } from '@lockstep/server/apply/transaction';
import { DiskBudget } from '@lockstep/storage/disk-budget';
import { savedSnapshotChunkBytes } from '@lockstep/storage/snapshot-archive/limits';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { systemFacts } from '@lockstep/engine-system/facts.generated';
import {
  openRestoreTestNode,
  recordedClusterId,
  type RestoreTestNode,
} from '../../../support/restoring-node.fixture.ts';
import { waitUntil } from '../../../support/wait.ts';

let restoring: RestoreTestNode;
afterEach(() => restoring.close());

const open = async (options?: Parameters<typeof openRestoreTestNode>[0]): Promise<RestoreTestNode> => {
  restoring = await openRestoreTestNode(options);
  return restoring;
};

/** Parses a snapshot file and returns its header. */
function readHeader(file: Uint8Array): SavedSnapshot {
  const parser = new SavedSnapshotParser();
  parser.push(file);
  return parser.finish().saved;
}

/** Returns the file with a modified header and a recomputed checksum. */
function withHeader(file: Buffer, change: Partial<SavedSnapshot>): Buffer {
  const saved = readHeader(file);
  const chunks = file.subarray(9 + file.readUInt32BE(5), -32);
  const body = Buffer.concat([encodeSavedSnapshotHeader({ ...saved, ...change }), chunks]);
  return Buffer.concat([body, sha256(body)]);
}

/** Builds a complete snapshot file, encrypted with the given cipher. */
function buildEncryptedFile(snapshot: Uint8Array, saved: SavedSnapshot, sealer: RecordSealer): Buffer {
  const head = encodeSavedSnapshotHeader(saved);
  const sealed = sealer.startBatch().seal(buildChunkAssociatedData(sha256(head), 0, false), snapshot);
  const totals = encodeSavedSnapshotTotals({ ...saved, bytes: snapshot.length });
  const endData = Buffer.concat([buildChunkAssociatedData(sha256(head), 1, true), totals]);
  const end = sealer.startBatch().seal(endData, new Uint8Array(0));
  const length = Buffer.alloc(4);
  length.writeUInt32BE(sealed.length);
  const body = Buffer.concat([head, length, sealed, Buffer.alloc(4), totals, end]);
  return Buffer.concat([body, createHash('sha256').update(body).digest()]);
}

/** Decrypts a file's chunks and returns the snapshot. */
function decryptFile(file: Uint8Array, sealer: RecordSealer | undefined): Buffer {
  const pieces: Buffer[] = [];
  const parser = new SavedSnapshotParser({
    onChunk: (sealed, associatedData) => pieces.push((sealer ?? expect.unreachable()).open(associatedData, sealed)),
  });
  parser.push(file);
  parser.finish();
  return Buffer.concat(pieces);
}

const flipBit = (file: Buffer, at: number): Buffer => {
  const copy = Buffer.from(file);
  copy[at] = (copy[at] ?? 0) ^ 1;
  return copy;
};

/** Captures the data, indexes and files that a restore would change. */
async function captureState({ node, ask: sendRequest, directory }: RestoreTestNode): Promise<unknown> {
  const { data } = await sendRequest({ operation: 'read', path: 'secret/data/app/db' });
  const left = readdirSync(join(directory, 'restores'));
  return { data, applied: node.state.appliedIndex, restored: node.state.restored, left };
}

describe('a restore is rejected without changes', () => {
  const refusals: readonly (readonly [string, (file: Buffer) => Buffer, object])[] = [
    ['for a truncated file', (file) => file.subarray(0, -40), { code: 'invalid-input', message: /truncated/ }],
    ['for an empty file', () => Buffer.alloc(0), { code: 'invalid-input', message: /truncated/ }],
    ['for a flipped bit', (file) => flipBit(file, 500), { code: 'invalid-input' }],
    [
      'for a file that is not a snapshot',
      () => Buffer.from('PK something'),
      { code: 'invalid-input', message: /not a saved snapshot/ },
    ],
    ['for an unknown format version', (file) => flipBit(file, 4), { code: 'invalid-input', message: /has format 3/ }],
    [
      'for a newer fact version',
      (file) => withHeader(file, { factVersion: newestFactVersion + 1, program: '9.0.0' }),
      {
        code: 'failed-precondition',
        message: /saved by version 9\.0\.0, with facts of version \d+; this version knows \d+/,
      },
    ],
    [
      'for an older fact version than this build supports',
      (file) => withHeader(file, { factVersion: oldestFactVersion - 1 }),
      { code: 'failed-precondition', message: /uses fact version \d+.*restore it with the build that saved it/ },
    ],
    [
      "for another cluster's file",
      (file) => withHeader(file, { clusterId: 'other' }),
      { code: 'failed-precondition', message: /belongs to cluster other, not recorded-v\d+: restore it by force/ },
    ],
    [
      'for a modified header with a valid checksum',
      (file) => withHeader(file, { index: 3 }),
      { code: 'failed-precondition', message: /not encrypted with this cluster's keys, or was modified/ },
    ],
  ];

  test.each(refusals)('%s', async (_what, change, refusal) => {
    const { save, restore } = await open();
    const file = await save();
    const before = await captureState(restoring);
    const { code, message } = refusal as { code: string; message?: RegExp };
    await expect(restore(change(file))).rejects.toMatchObject({
      code,
      ...(message === undefined ? {} : { message: expect.stringMatching(message) }),
    });
    expect(await captureState(restoring)).toEqual(before);
  });

  test('for a file encrypted with other keys', async () => {
    const { save, restore } = await open();
    const file = await save();
    const keyring = new Keyring(recordedClusterId, [
      { version: 1, key: new Secret(Buffer.alloc(32, 7)), createdMs: 1 },
    ]);
    const foreign = new RecordSealer({ keyring, use: 'snapshot', random: randomBytes });
    const before = await captureState(restoring);
    await expect(restore(buildEncryptedFile(Buffer.alloc(100), readHeader(file), foreign))).rejects.toMatchObject({
      code: 'failed-precondition',
      message: expect.stringMatching(/not encrypted with this cluster's keys/),
    });
    expect(await captureState(restoring)).toEqual(before);
  });

  test('for correctly encrypted data that is not a snapshot', async () => {
    const { node, save, restore } = await open();
    const file = await save();
    const before = await captureState(restoring);
    const localSealer = node.sealController.barrier.snapshots() ?? expect.unreachable();
    await expect(restore(buildEncryptedFile(randomBytes(100), readHeader(file), localSealer))).rejects.toMatchObject({
      code: 'invalid-input',
    });
    expect(await captureState(restoring)).toEqual(before);
  });

  test('while the membership is being changed', async () => {
    const joint = {
      voters: [NodeId(1)],
      votersOutgoing: [NodeId(1)],
      learners: [],
      learnersNext: [],
      autoLeave: false,
    };
    const { save, restore } = await open({ membership: joint });
    await expect(restore(await save())).rejects.toMatchObject({
      code: 'failed-precondition',
      message: expect.stringMatching(/membership is being changed/),
    });
  });

  test('while the node is sealed', async () => {
    const { node, save, restore } = await open();
    const file = await save();
    node.sealController.sealManually();
    await expect(restore(file)).rejects.toMatchObject({ code: 'sealed' });
    node.sealController.allowAutoUnseal();
    await node.sealController.autoUnseal(new AbortController().signal);
  });

  test('if the file and its database do not fit, and holds no space afterwards', async () => {
    const diskBudget = new DiskBudget();
    const { save, restore } = await open({ diskBudget });
    const file = await save();
    await restoring.node.folder.keepOnly(new Set());
    const before = await captureState(restoring);
    for (const freeBytes of [0, file.length, 2 * file.length]) {
      diskBudget.update([{ areas: ['state', 'restores'], freeBytes }]);
      await expect(restore(file)).rejects.toThrow(/^not enough disk space for the (file of a restore|restored state)/);
      expect([await captureState(restoring), diskBudget.reservedBytes]).toEqual([before, 0]);
    }
    diskBudget.update([{ areas: ['state', 'restores'], freeBytes: 2.2 * file.length }]);
    await expect(restore(file)).resolves.toMatchObject({ isSealed: false });
    expect(diskBudget.reservedBytes).toBe(0);
  });

  test('for a file that is cut at any boundary, even with a new end and checksum', async () => {
    const { ask, save, restore } = await open();
    const data = { data: { blob: 'x'.repeat(savedSnapshotChunkBytes / 2) } };
    for (const name of 'abcd') await ask({ operation: 'write', path: `secret/data/${name}`, data });
    const file = await save();
    const chunkStarts = [9 + file.readUInt32BE(5)];
    for (let at = chunkStarts[0]!; file.readUInt32BE(at) > 0; chunkStarts.push(at)) at += 4 + file.readUInt32BE(at);
    const end = chunkStarts.at(-1)!;
    expect(chunkStarts.length).toBeGreaterThan(3);
    const before = await captureState(restoring);
    const trailer = [end + 12, end + 20, end + 52, file.length - 32, file.length - 1].filter((at) => at < file.length);
    for (const cut of [4, 5, 9, ...chunkStarts.flatMap((at) => [at, at + 4]), ...trailer])
      await expect(restore(file.subarray(0, cut)), `cut at ${cut}`).rejects.toThrow('the file is truncated');
    for (const [chunks, cut] of chunkStarts.slice(0, -1).entries()) {
      const body = Buffer.concat([file.subarray(0, cut), file.subarray(end, -32)]);
      body.writeBigUInt64BE(BigInt(chunks * savedSnapshotChunkBytes), cut + 4);
      await expect(restore(Buffer.concat([body, sha256(body)]))).rejects.toThrow(/was modified/);
    }
    expect(await captureState(restoring)).toEqual(before);
    await expect(restore(file)).resolves.toMatchObject({ saved: { factVersion: 14 } });
  });

  test('for a modified record count in the trailer', async () => {
    const { save, restore } = await open();
    const file = await save();
    const records = Buffer.alloc(8);
    records.writeBigUInt64BE(BigInt(readHeader(file).records));
    const body = flipBit(file, file.lastIndexOf(records) + 7).subarray(0, -32);
    await expect(restore(Buffer.concat([body, sha256(body)]))).rejects.toThrow(/was modified/);
  });

  test('while another restore is in progress', async () => {
    const { save, restore } = await open();
    const file = await save();
    const [first, second] = await Promise.allSettled([restore(file), restore(file)]);
    expect(first.status).toBe('fulfilled');
    expect(second).toMatchObject({ reason: { message: 'another restore is in progress on this node' } });
  });

  test.each([recordedClusterId, 'other'])(
    'when forced with a modified, Shamir-sealed file of cluster %s',
    async (clusterId) => {
      const { node, save, restore } = await open();
      const { configuration } = await initialiseSeals({
        clusterId,
        seals: [{ kind: 'shamir', shares: 1, threshold: 1 }],
        signal: new AbortController().signal,
        nowMs: 1,
        random: randomBytes,
      });
      const tampered = withHeader(await save(), { clusterId, seal: encodeSealConfiguration(configuration) });
      const before = await captureState(restoring);
      await expect(restore(tampered, { force: true })).rejects.toThrow(/--force --verify/);
      expect(node.sealController.isSealed).toBe(false);
      expect(await captureState(restoring)).toEqual(before);
    },
  );

  test('when forced with a file whose seal the node lacks', async () => {
    const { node, save, restore } = await open();
    const file = await save();
    const localSealer = node.sealController.barrier.snapshots() ?? expect.unreachable();
    const current = node.sealController.configuration ?? expect.unreachable();
    const seals = current.seals.map((seal) => ({ ...seal, name: 'other' }));
    const head = { ...readHeader(file), seal: encodeSealConfiguration({ ...current, seals }) };
    const before = await captureState(restoring);
    await expect(
      restore(buildEncryptedFile(decryptFile(file, localSealer), head, localSealer), { force: true }),
    ).rejects.toMatchObject({
      code: 'failed-precondition',
      message: expect.stringMatching(/protected by seals that this node can't open \(other\)/),
    });
    expect(await captureState(restoring)).toEqual(before);
  });
});

describe('a restore', () => {
  test('brings back saved data, discards later writes and continues the log', async () => {
    const { node, ask: sendRequest, save, restore } = await open();
    const file = await save();
    const { index: savedAt } = readHeader(file);
    const at = { operation: 'read', path: 'secret/data/app/db' } as const;
    const before = await sendRequest(at);
    await sendRequest({ operation: 'write', path: 'secret/data/app/db', data: { data: { password: 'changed' } } });
    await sendRequest({ operation: 'write', path: 'secret/data/app/new', data: { data: { a: 1 } } });
    const { index, isSealed, saved } = await restore(file);
    expect([isSealed, saved.index, node.state.appliedIndex]).toEqual([false, savedAt, index]);
    expect(index).toBeGreaterThan(savedAt + 2);
    expect(await sendRequest(at)).toEqual(before);
    await expect(sendRequest({ operation: 'read', path: 'secret/data/app/new' })).rejects.toThrow('not-found');
    await sendRequest({ operation: 'write', path: 'secret/data/app/db', data: { data: { password: 'again' } } });
    expect(await sendRequest(at)).toMatchObject({ data: { data: { password: 'again' } } });
  });

  test('can be repeated, including with a snapshot saved after a restore', async () => {
    const { ask: sendRequest, save, restore } = await open();
    const at = { operation: 'read', path: 'secret/data/n' } as const;
    const write = (n: number): Promise<unknown> =>
      sendRequest({ operation: 'write', path: 'secret/data/n', data: { data: { n } } });
    await write(1);
    const first = await save();
    await restore(first);
    await write(2);
    const second = await save();
    await restore(first);
    expect(await sendRequest(at)).toMatchObject({ data: { data: { n: 1 } } });
    await restore(second);
    expect(await sendRequest(at)).toMatchObject({ data: { data: { n: 2 } } });
  });

  test('rejects all transactions that were decided before it', async () => {
    const { node, save, restore, ask: sendRequest } = await open();
    const decide = (restoredIndex: number): Buffer => {
      const fact = policyFacts.encode({
        type: 'policyWritten',
        allowsSlashes: false,
        name: 'late',
        text: 'path "a" { policy = "read" }',
      });
      const facts = [{ mount: rootNamespaceMounts.policy, factVersion: oldestFactVersion, fact }];
      return encodeTransaction({ facts, expects: [], idempotency: undefined, restoredIndex });
    };
    const record = (transaction: Buffer): Promise<unknown> =>
      node.runtime.record(transaction, performance.now() + 5_000, { allowedWhenDiskFull: false });
    const before = decide(node.runtime.restoredIndex);
    const { index } = await restore(await save());
    expect(await record(before)).toEqual({ kind: 'conflict', expect: { kind: 'restored' } });
    expect(await record(decide(index - 1))).toEqual({ kind: 'conflict', expect: { kind: 'restored' } });
    await expect(sendRequest({ operation: 'read', path: 'sys/policies/acl/late' })).rejects.toThrow('not-found');
    expect(await record(decide(index))).toMatchObject({ kind: 'applied' });
  });

  test('of a snapshot from a longer log never reuses a version', async () => {
    const { node, save, restore, ask: sendRequest } = await open();
    // Simulate a snapshot at index 1,000,000. Re-encrypt it, because the chunks are bound to the header.
    const file = await save();
    const saved = readHeader(file);
    const localSealer = node.sealController.barrier.snapshots() ?? expect.unreachable();
    const plain = decryptFile(file, localSealer);
    await restore(buildEncryptedFile(plain, { ...saved, index: 1_000_000 }, localSealer));
    // Each correction of the snapshot takes a further index.
    const versionOffset = node.state.restored?.versionOffset;
    expect(versionOffset).toBeGreaterThanOrEqual(1_000_000);
    await sendRequest({ operation: 'write', path: 'secret/data/later', data: { data: { a: 1 } } });
    const again = readHeader(await save());
    expect([again.versionOffset, again.index]).toEqual([versionOffset, node.state.appliedIndex]);
  });

  test("adopts the file's seal when forced, and the node unseals with the file's key shares", async () => {
    const { node, ask, save, restore } = await open();
    const file = await save();
    const plain = decryptFile(file, node.sealController.barrier.snapshots());

    // Create the keys of another cluster with a 2-of-3 Shamir seal. Its data is irrelevant here.
    const other = await initialiseSeals({
      clusterId: 'other',
      seals: [{ kind: 'shamir', shares: 3, threshold: 2 }],
      signal: new AbortController().signal,
      nowMs: 1,
      random: randomBytes,
    });
    const keyring = openKeyring({
      sealed: other.configuration.sealedKeyring,
      rootKey: other.rootKey,
      clusterId: 'other',
    });
    const foreign = new RecordSealer({ keyring, use: 'snapshot', random: randomBytes });
    const head = { ...readHeader(file), clusterId: 'other', seal: encodeSealConfiguration(other.configuration) };
    const genuine = buildEncryptedFile(plain, head, foreign);
    const tampered = withHeader(genuine, { savedMs: 1 });
    const verify = async (snapshot: Buffer): Promise<string> =>
      await verifySnapshotWithShares(
        () => Readable.from([snapshot]),
        async (submitted) => other.shares[submitted]!.reveal().toString('hex'),
      );
    const verifiedId = await verify(genuine);
    await expect(verify(tampered)).rejects.toThrow(/was modified/);
    await expect(restore(genuine, { force: true })).rejects.toThrow(/--force --verify/);
    await expect(restore(tampered, { force: true, verifiedId })).rejects.toThrow(/--force --verify/);
    // A cluster whose data is all in namespaces is not a new cluster either.
    const { runtime } = node;
    const { mounts } = readMountTable(runtime.state(rootNamespaceMounts.system));
    const facts = mounts
      .map(({ id }) => systemFacts.encode({ type: 'mountDisabled', id }))
      .map((fact) => ({ mount: rootNamespaceMounts.system, factVersion: oldestFactVersion, fact }));
    await runtime.recordFacts({ facts, expects: [] }, performance.now() + 30_000);
    await ask({ operation: 'write', path: 'sys/namespaces/team' });
    await expect(restore(genuine, { force: true })).rejects.toThrow(/--force --verify/);

    const { isSealed, index } = await restore(genuine, { force: true, verifiedId });
    expect([isSealed, node.sealController.isSealed]).toEqual([true, true]);
    expect(node.state.appliedIndex).toBeLessThan(index);
    node.sealController.submitShare(other.shares[0]!.reveal().toString('hex'));
    node.sealController.submitShare(other.shares[2]!.reveal().toString('hex'));
    expect(node.sealController.isSealed).toBe(false);
    await waitUntil(() => node.state.appliedIndex >= index, 'the state is restored');
    expect(node.state.restored).toMatchObject({ index });
  });
});

test('a limited-use token is spent by a restore in the millisecond of its creation', async () => {
  const { node, ask, save, restore } = await open();
  // The node's wall clock stands still, ahead of the recorded log.
  node.clock.advance(5_000);
  const { auth } = await ask({ operation: 'write', path: 'auth/token/create', data: { num_uses: 2 } });
  const lookUp = { operation: 'read', path: 'auth/token/lookup-self', token: auth!.clientToken } as const;
  const file = await save();
  await node.send(lookUp);
  await restore(file);
  await expect(node.send(lookUp)).rejects.toThrow('permission denied');
});

test('keeps a finished upgrade, whose rules a snapshot from before it would turn off', async () => {
  const { node, save, restore } = await open();
  const file = await save();
  expect(readHeader(file).factVersion).toBeLessThan(newestFactVersion);
  const fact = systemFacts.encode({ type: 'factVersionRaised', version: newestFactVersion });
  const { factVersion } = node.runtime;
  await node.runtime.recordFacts({ facts: [{ mount: rootNamespaceMounts.system, factVersion, fact }], expects: [] });
  await restore(file);
  expect(node.runtime.factVersion).toBe(newestFactVersion);
});
