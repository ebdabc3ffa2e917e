// Writes and checks the state of a stopped node. Writing a GiB of small records through the API would take an hour.
import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { newestFactVersion } from '@lockstep/contract/fact-version';
import { LogIndex, MountId, TimeMs } from '@lockstep/contract/ids';
import { openLevelLog } from '@lockstep/core/log/level-log';
import { kv } from '@lockstep/engine-kv/engine';
import { kvFacts } from '@lockstep/engine-kv/facts.generated';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { Barrier } from '@lockstep/seal/barrier';
import { unwrapRootKeyWithAutoSeals } from '@lockstep/seal/open-root-key';
import { createStaticSeal, readStaticKey } from '@lockstep/seal/static/static-seal';
import { decodeActiveSealConfiguration } from '@lockstep/server/apply/control-entry';
import { NodeIdentityStore, type NodeIdentity } from '@lockstep/server/node/bootstrap/node-identity';
import { clusterMounts } from '@lockstep/storage/mounts';
import { openStateDb, type StateDb } from '@lockstep/storage/state-db';
import { StateDatabase } from '@lockstep/storage/state-database';
import { openCurrentDatabase } from '@lockstep/storage/state-directory';
import { mountPrefix } from '@lockstep/storage/state-key';

/** The path of the KV mount that holds the seeded secrets. */
export const seededMountPath = 'seeded';

/**
 * A summary of the stored records of the seeded mount. Replication copies them unchanged, so it is equal on all nodes.
 */
export interface SeededRecords {
  readonly mount: string;
  readonly count: number;
  readonly bytes: number;
  readonly sha256: string;
}

export interface SeedOptions {
  readonly stateBytes: number;
  /** Size of one secret's value. Each secret also has a metadata record. */
  readonly secretBytes: number;
}

/** Lower bound of the bytes that the two records of a secret need, in addition to its value. */
const secretOverheadBytes = 260;
const entryBytes = 1024 * 1024;

export function formatSeededPath(number: number): string {
  return `secret-${String(number).padStart(9, '0')}`;
}

interface NodeFiles {
  readonly dataDirectory: string;
  readonly sealKeyFile: string;
}

interface SecretSeries {
  /** The path of a KV mount, without a final slash. */
  readonly mountPath: string;
  readonly count: number;
  readonly secretBytes: number;
  readonly formatPath: (number: number) => string;
}

/** Fills the seeded mount to at least `stateBytes`. See {@link seedSecrets}. */
export async function seedState(files: NodeFiles, { stateBytes, secretBytes }: SeedOptions): Promise<SeededRecords> {
  const count = Math.ceil(stateBytes / entryBytes) * countSecretsPerEntry(secretBytes);
  const mount = await seedSecrets(files, {
    mountPath: seededMountPath,
    count,
    secretBytes,
    formatPath: formatSeededPath,
  });
  const records = await scanSeededRecords(files.dataDirectory, mount);
  assert(records.bytes >= stateBytes, `seeded only ${records.bytes} bytes`);
  return records;
}

const countSecretsPerEntry = (secretBytes: number): number =>
  Math.ceil(entryBytes / (secretBytes + secretOverheadBytes));

/**
 * Applies KV writes to the state of the only node of a cluster, and then compacts its log past them.
 * The result is the data directory of a node that has received these writes. Returns the mount's ID.
 */
export async function seedSecrets({ dataDirectory, sealKeyFile }: NodeFiles, series: SecretSeries): Promise<string> {
  const identity = readIdentity(dataDirectory);
  const barrier = new Barrier({ clusterId: identity.clusterId, random: randomBytes });
  const state = await openStateDb({
    directory: join(dataDirectory, 'state'),
    clusterId: identity.clusterId,
    values: () => barrier.values(),
    hashKey: () => barrier.stateHashKey(),
    onFatal: rethrow,
  });
  assert(state.controlRecord !== undefined, 'the cluster must be initialized');
  const configuration = decodeActiveSealConfiguration(state.controlRecord);
  const seal = createStaticSeal({ key: readStaticKey(sealKeyFile), random: randomBytes });
  barrier.unseal(configuration, await unwrapRootKeyWithAutoSeals(configuration, [seal], new AbortController().signal));
  const mount = readMountTable(state.mountState(clusterMounts.system)).mounts.find(
    ({ path }) => path === `${series.mountPath}/`,
  );
  assert(mount !== undefined, `${series.mountPath} must be mounted`);
  await applySecrets(state, MountId(mount.id), series);
  await state.close();
  await resetLog(dataDirectory, identity, state.appliedIndex);
  return mount.id;
}

async function applySecrets(
  state: StateDb,
  mount: MountId,
  { count, secretBytes, formatPath }: SecretSeries,
): Promise<void> {
  const secretsPerEntry = countSecretsPerEntry(secretBytes);
  const data = Buffer.from(JSON.stringify({ value: 'x'.repeat(secretBytes) }));
  for (let first = 0; first < count; first += secretsPerEntry) {
    const index = LogIndex(state.appliedIndex + 1);
    const context = { index, timeMs: TimeMs(Date.now()), factVersion: newestFactVersion };
    state.applyEntry(index, (writer) => {
      for (let at = first; at < Math.min(count, first + secretsPerEntry); at++) {
        const path = formatPath(at);
        kv.apply(
          writer.mount(mount),
          kvFacts.encode({
            type: 'secretWritten',
            author: undefined,
            fieldLoss: undefined,
            references: undefined,
            path,
            data,
          }),
          context,
        );
      }
    });
    await state.sync();
  }
}

/** Replaces the log with an empty one that starts after `index`. */
async function resetLog(dataDirectory: string, { clusterId, node }: NodeIdentity, index: LogIndex): Promise<void> {
  const directory = join(dataDirectory, 'log');
  const { store, stored } = await openLevelLog({ directory, clusterId, node, onFatal: rethrow });
  const batch = {
    sequence: 1,
    hardState: { ...stored.hardState, commit: index },
    snapshot: { id: '', index, term: stored.hardState.term, membership: stored.membership },
    truncateFrom: undefined,
    entries: [],
    mustSync: true,
  };
  await new Promise<void>((resolve) => store.write([batch], resolve));
  await store.close();
}

/** Counts and hashes the stored records of a mount, without the product's own digest. */
export async function scanSeededRecords(dataDirectory: string, mount: string): Promise<SeededRecords> {
  return await withDatabase(dataDirectory, async (database) => {
    const hash = createHash('sha256');
    let count = 0;
    let bytes = 0;
    const snapshot = database.snapshot();
    const prefix = mountPrefix(MountId(mount));
    for (const [key, value] of snapshot.scanRecords({ prefix, afterKey: prefix })) {
      hash.update(key).update(value);
      bytes += key.length + value.length;
      count += 1;
    }
    return { mount, count, bytes, sha256: hash.digest('hex') };
  });
}

/** Flips a bit in the value of the first seeded secret. The node notices when it reads that secret. */
export async function corruptFirstSecret(dataDirectory: string, mount: string): Promise<void> {
  await withDatabase(dataDirectory, async (database) => {
    const [key] = await database.listKeys({ prefix: mountPrefix(MountId(mount)), limit: 1 });
    assert(key !== undefined, 'the state has no seeded records');
    const value = Buffer.from(database.get(key) ?? []);
    value.writeUInt8(value.readUInt8(value.length - 1) ^ 1, value.length - 1);
    await database.write([[key, value]]);
  });
}

async function withDatabase<T>(dataDirectory: string, use: (database: StateDatabase) => Promise<T>): Promise<T> {
  const directory = join(dataDirectory, 'state');
  const opened = await openCurrentDatabase(directory, readIdentity(dataDirectory).clusterId);
  const database = new StateDatabase(opened.database.path);
  try {
    return await use(database);
  } finally {
    await database.close();
    await opened.database.close();
  }
}

function readIdentity(dataDirectory: string): NodeIdentity {
  const identity = new NodeIdentityStore(dataDirectory).read();
  assert(identity !== undefined, `${dataDirectory} belongs to no cluster`);
  return identity;
}

function rethrow(error: unknown): never {
  throw error;
}
