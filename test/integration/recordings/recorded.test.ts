import { copyFileSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Codec, WireError } from '@lockstep/contract/wire';
import { afterEach, describe, expect, it } from 'vitest';
import { decodeControlEntry } from '@lockstep/server/apply/control-entry';
import * as engines from '@lockstep/server/engines';
import { systemFacts } from '@lockstep/engine-system/facts.generated';
import { policyFacts } from '@lockstep/policy/facts.generated';
import { tokenFacts } from '@lockstep/auth/token/facts.generated';
import { hostFacts } from '@lockstep/server/apply/facts.generated';
import { leaseFacts } from '@lockstep/engine-system/leases/facts.generated';
import { cubbyholeFacts } from '@lockstep/engine-system/cubbyhole/facts.generated';
import { identityFacts } from '@lockstep/auth/identity/facts.generated';
import { auditFacts } from '@lockstep/engine-system/audit/facts.generated';
import { webhookFacts } from '@lockstep/server/apply/webhooks/facts.generated';
import { kvFacts } from '@lockstep/engine-kv/facts.generated';
import { pkiFacts } from '@lockstep/engine-pki/facts.generated';
import { appRoleFacts } from '@lockstep/auth/approle/facts.generated';
import { awsFacts } from '@lockstep/auth/aws/facts.generated';
import { kubernetesFacts } from '@lockstep/auth/kubernetes/facts.generated';
import { jwtFacts } from '@lockstep/auth/jwt/facts.generated';
import { transitFacts } from '@lockstep/engine-transit/facts.generated';
import { sshFacts } from '@lockstep/engine-ssh/facts.generated';
import { totpFacts } from '@lockstep/engine-totp/facts.generated';
import { databaseFacts } from '@lockstep/engine-database/facts.generated';
import { userpassFacts } from '@lockstep/auth/userpass/facts.generated';
import { ldapFacts } from '@lockstep/auth/ldap/facts.generated';
import { certFacts } from '@lockstep/auth/cert/facts.generated';
import { openStateDb, type StateDb } from '@lockstep/storage/state-db';
import { getSnapshotsDirectory } from '@lockstep/storage/state-directory';
import { namespaceFacts } from '@lockstep/engine-system/namespaces/facts.generated';
import { takeSnapshot } from './record.fixture.ts';
import { type LogReplayStartPoint, playRecording } from '../../support/play-recording.fixture.ts';
import type { RecordReplayNode } from '../../support/recorded-node.fixture.ts';
import {
  computeSnapshotDigest,
  collectFactKinds,
  readRecordedLogEntries,
  readRecording,
  recordingsFolder,
  getRecordedSnapshotPath,
  decodeLogTransactions,
} from '../../support/recording.fixture.ts';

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
  const { id } = await takeSnapshot(state);
  return computeSnapshotDigest(
    join(getSnapshotsDirectory(join(directory, 'state')), `${id}.snap`),
    id,
    readStaticKey(folder),
  );
}

/** Replaces empty lists in the matching fields with null, as Vault does for certificate and token roles. */
function withNulls(data: unknown, fields: RegExp): object {
  const isNull = (name: string, value: unknown): boolean =>
    fields.test(name) && Array.isArray(value) && value.length === 0;
  return Object.fromEntries(
    Object.entries(data as object).map(([name, value]) => [name, isNull(name, value) ? null : value]),
  );
}

/** Adjusts a response recorded by an older release to reflect intentional API changes made since then. */
function upgradeExpectedResponse(path: string, data: unknown): unknown {
  if (path === 'pki/config/crl') return { ...(data as object), expiry: '48h' };
  if (path === 'auth/token/roles/nomad')
    return { ...withNulls(data, /^allowed_entity_aliases$/), period: 3_600, token_type: 'default-service' };
  if (path === 'auth/cert/certs/web') return withNulls(data, /^(allowed|required|ocsp)_/);
  if (path === 'sys/mounts/pki') return { ...(data as object), deprecation_status: 'supported' };
  const usage = 'crl-signing,issuing-certificates,ocsp-signing,read-only';
  return path === 'pki/issuer/default' ? { ...(data as object), usage } : data;
}

async function expectRecordedResponses(node: RecordReplayNode, folder: string): Promise<void> {
  const { answers: responses, rootToken } = readRecording(folder);
  for (const { asked: request, data } of responses) {
    const reply = await node.send({ ...request, token: rootToken });
    // Later versions may return additional fields.
    expect({ asked: request, data: reply.data }).toMatchObject({
      asked: request,
      data: upgradeExpectedResponse(request.path, data),
    });
  }
}

/** Installs the recorded snapshot into a new state directory and closes the state. */
async function installRecordedSnapshot(folder: string, directory: string): Promise<void> {
  const { clusterId, snapshot } = readRecording(folder);
  const rethrow = (error: unknown): never => {
    throw error;
  };
  const state = await openStateDb({
    directory: join(directory, 'state'),
    clusterId,
    values: () => undefined,
    hashKey: () => undefined,
    onFatal: rethrow,
    onSnapshotFailure: rethrow,
  });
  copyFileSync(
    getRecordedSnapshotPath(folder),
    join(getSnapshotsDirectory(join(directory, 'state')), `${snapshot.id}.part`),
  );
  const isInstalled = await new Promise<boolean>((resolve) => state.installSnapshot(snapshot, resolve));
  await state.close();
  expect(isInstalled).toBe(true);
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

  it('has a snapshot that matches the recorded digest', async () => {
    const { snapshot, snapshotDigest } = readRecording(folder);
    expect(await computeSnapshotDigest(getRecordedSnapshotPath(folder), snapshot.id, readStaticKey(folder))).toBe(
      snapshotDigest,
    );
  });

  it('is smaller than 256 KiB', () => {
    const bytes = readdirSync(folder).reduce((sum, name) => sum + readFileSync(join(folder, name)).length, 0);
    expect(bytes).toBeLessThan(256 * 1024);
  });
});

describe('the set of recordings', () => {
  const codecs: { readonly [kind: string]: Pick<Codec<unknown>, 'decode'> } = {
    sys: systemFacts,
    policy: policyFacts,
    token: tokenFacts,
    host: hostFacts,
    lease: leaseFacts,
    cubbyhole: cubbyholeFacts,
    identity: identityFacts,
    audit: auditFacts,
    event: webhookFacts,
    namespace: namespaceFacts,
    kv: kvFacts,
    pki: pkiFacts,
    approle: appRoleFacts,
    aws: awsFacts,
    kubernetes: kubernetesFacts,
    jwt: jwtFacts,
    transit: transitFacts,
    ssh: sshFacts,
    totp: totpFacts,
    oidc: jwtFacts,
    database: databaseFacts,
    userpass: userpassFacts,
    ldap: ldapFacts,
    cert: certFacts,
  };
  const transactions = async (): Promise<Awaited<ReturnType<typeof decodeLogTransactions>>> => {
    const each = recordings.map((folder) => {
      const { clusterId } = readRecording(folder);
      return decodeLogTransactions(readRecordedLogEntries(folder), { clusterId, staticKey: readStaticKey(folder) });
    });
    return (await Promise.all(each)).flat();
  };
  /**
   * Highest protobuf field number to try when listing an engine's log record (fact) types. Well above any number in
   * use.
   */
  const factNumberMax = 200;
  const isKnown = (codec: Pick<Codec<unknown>, 'decode'>, number: number): boolean => {
    try {
      codec.decode(Buffer.from([...varint(number * 8 + 2), 0]));
      return true;
    } catch (error) {
      if (error instanceof WireError && /unknown fact number/.test(error.message)) return false;
      throw error;
    }
  };
  const varint = (value: number): number[] => (value < 128 ? [value] : [(value % 128) + 128, value >> 7]);

  it('has a fact codec for every engine', () => {
    // KV version 1 shares the mount type and facts of `kv`.
    const kinds = Object.values(engines).map(({ kind }) => (kind === 'kv-v1' ? 'kv' : kind));
    expect(kinds.filter((kind) => !(kind in codecs))).toEqual([]);
  });

  it('has every kind of fact (add it to scenario.fixture.ts, then: npm run generate -- recording)', async () => {
    const recorded = collectFactKinds(await transactions());
    const missing = Object.entries(codecs).flatMap(([kind, codec]) =>
      Array.from({ length: factNumberMax }, (_, at) => at + 1)
        .filter((number) => isKnown(codec, number) && !recorded.has(`${kind} ${number}`))
        .map((number) => `${kind} ${number}`),
    );
    expect(missing).toEqual([]);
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
    expect([...kinds].toSorted()).toEqual(['absent', 'below', 'token-alive', 'unchanged', 'within-quotas']);
    const outcomes = all.flatMap(({ idempotency: remembered }) => remembered ?? []);
    expect(new Set(outcomes.map(({ isFromResult }) => isFromResult)).size).toBe(2);
  });
});
