import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { LogIndex, MountId } from '@lockstep/contract/ids';
import { openLevelLog } from '@lockstep/core/log/level-log';
import type { Entry } from '@lockstep/core/raft/types';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { Pkcs11Libraries } from '@lockstep/pkcs11/libraries';
import { Barrier } from '@lockstep/seal/barrier';
import { unwrapRootKeyWithAutoSeals } from '@lockstep/seal/open-root-key';
import type { NodeConfig } from '@lockstep/server/node/config/config';
import {
  decodeControlEntry,
  bootstrapLogPosition,
  decodeActiveSealConfiguration,
} from '@lockstep/server/apply/control-entry';
import { internalMountId, rootNamespaceMounts } from '@lockstep/storage/mounts';
import { openStateDb, type StateDb } from '@lockstep/storage/state-db';

/** The decrypted disk contents of a stopped node, for tests that check that a secret was not stored. */
export interface PlaintextOnDisk {
  readonly state: Buffer;
  readonly log: Buffer;
}

const keysMax = 10_000;

/** Decrypts a stopped node's log and state with its static seal, and concatenates the keys, values and transactions. */
export async function readPlaintextFromDisk(config: NodeConfig): Promise<PlaintextOnDisk> {
  const barrier = new Barrier({ clusterId: config.clusterId, random: randomBytes });
  const onFatal = (fault: unknown): never => {
    throw fault;
  };
  const state = await openStateDb({
    directory: join(config.dataDirectory, 'state'),
    clusterId: config.clusterId,
    values: () => barrier.values(),
    hashKey: () => barrier.stateHashKey(),
    onFatal,
  });
  await unseal(barrier, state, config);
  const plaintext = { state: await dumpState(state), log: await dumpLog(barrier, config, onFatal) };
  await state.close();
  return plaintext;
}

async function unseal(barrier: Barrier, state: StateDb, { seals: [seal] }: NodeConfig): Promise<void> {
  if (seal?.type !== 'static' || state.controlRecord === undefined)
    throw new Error('the node must be initialized and use a static seal');
  const configuration = decodeActiveSealConfiguration(state.controlRecord);
  const auto = await seal.open({ random: randomBytes, wallMs: Date.now, pkcs11: new Pkcs11Libraries({}) });
  barrier.unseal(configuration, await unwrapRootKeyWithAutoSeals(configuration, [auto], new AbortController().signal));
}

async function dumpState(state: StateDb): Promise<Buffer> {
  const { mounts } = readMountTable(state.mountState(rootNamespaceMounts.system));
  const chunks: Uint8Array[] = [];
  for (const id of [
    internalMountId,
    rootNamespaceMounts.system,
    rootNamespaceMounts.policy,
    rootNamespaceMounts.token,
    ...mounts.map((mount) => MountId(mount.id)),
  ]) {
    const mount = state.mountState(id);
    for (const key of await mount.keys({ prefix: '', limit: keysMax }))
      chunks.push(Buffer.from(`\n${id} ${key} `), mount.get(key) ?? Buffer.alloc(0));
  }
  return Buffer.concat(chunks);
}

async function dumpLog(barrier: Barrier, config: NodeConfig, onFatal: (fault: unknown) => never): Promise<Buffer> {
  const { store, stored } = await openLevelLog({
    directory: join(config.dataDirectory, 'log'),
    clusterId: config.clusterId,
    node: config.node.id,
    onFatal,
  });
  const range = { from: stored.firstIndex, until: LogIndex(stored.lastIndex + 1), bytesMax: 2 ** 30 };
  const entries = await new Promise<readonly Entry[]>((resolve) =>
    store.read(range, (read) => resolve(read === 'compacted' ? [] : read)),
  );
  await store.close();
  const chunks: Uint8Array[] = [];
  for (const { index, term, type, data } of entries) {
    if (type === 'transactions') chunks.push(...barrier.openEntry({ index, term, sealed: data }).transactions);
    if (type !== 'control') continue;
    const { bootstrap } = decodeControlEntry(data);
    if (bootstrap.length > 0)
      chunks.push(...barrier.openEntry({ ...bootstrapLogPosition, sealed: bootstrap }).transactions);
  }
  return Buffer.concat(chunks);
}
