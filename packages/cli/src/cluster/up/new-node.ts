// The first start of `lockstep up`. The next start repeats or completes any step that a crash has interrupted.
import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, renameSync, rmSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { shell } from '@lockstep/contract/command-line';
import { Secret } from '@lockstep/contract/secret';
import { syncPath } from '@lockstep/platform/files';
import type { InspectedSnapshot } from '@lockstep/storage/snapshot-archive/inspect-snapshot';
import type { ApiClient } from '../../connection/api.ts';
import { createLocalError } from '../../program/failure.ts';
import { formatJson } from '../../program/output.ts';
import { readFileChunks } from '../snapshot/read-file-chunks.ts';
import { readSealKey, sealKeyBytes } from '../snapshot/seal-key-file.ts';
import { snapshotApiPath } from '../snapshot/snapshot-store.ts';
import type { Terminal } from '../../program/terminal.ts';
import { writePrivateFile } from '../../program/user-files.ts';
import { waitMsMax } from './limits.ts';
import { assignSealKeyFile, type PlannedConfig, suggestSealKeyFile } from './node-config.ts';
import { listNewestSnapshots } from './newest-snapshots.ts';
import type { NodeFolder } from './node-folder.ts';
import { redeemInvitation } from './node-invitation.ts';
import { administratorPolicy } from './administrator-policy.ts';
import { type NodeSession, waitFor, withRootToken } from './node-session.ts';
import { listSealKeyFiles, type SealKey } from './seal-keys.ts';

export interface OriginOptions {
  readonly join?: boolean;
  readonly restore?: string;
  readonly sealKey?: string;
}

const sealKeyHint = 'Check that --seal-key is the key of the node that saved it.';

const mounts = [
  ['sys/mounts', 'secret', { type: 'kv-v2' }],
  ['sys/auth', 'userpass', { type: 'userpass', config: { listing_visibility: 'unauth' } }],
  ['sys/auth', 'approle', { type: 'approle' }],
] as const;

const policies = {
  developer: `path "secret/data/*"     { capabilities = ["create", "read", "update", "patch", "delete"] }
path "secret/metadata/*" { capabilities = ["read", "list", "scan"] }
path "secret/subkeys/*"  { capabilities = ["read"] }
path "secret/undelete/*" { capabilities = ["update"] }
`,
  admin: administratorPolicy,
};

/**
 * Writes the seal key and the configuration of a new node, and its identity or join token. It keeps an existing node.
 *
 * @returns The configuration with which to start the node. It has the seal of the invitation or the snapshot.
 */
export async function createNode(
  terminal: Terminal,
  folder: NodeFolder,
  planned: PlannedConfig,
  options: OriginOptions,
): Promise<PlannedConfig> {
  const snapshotKey =
    options.restore !== undefined && options.sealKey !== undefined
      ? await checkSnapshot(planned, options.restore, readSealKey(options.sealKey))
      : undefined;
  if (existsSync(folder.restoreMarker)) {
    if (options.restore === undefined)
      throw createLocalError(`the restore into ${folder.path} did not finish`, 'Repeat the command with --restore.');
    rmSync(folder.data, { recursive: true, force: true });
  }
  if (options.restore !== undefined) await setAsideCorruptData(terminal, folder);
  if (existsSync(folder.identity)) {
    requireSameOrigin(folder, options);
    return planned;
  }
  requireNoEarlierNode(folder, planned, options);
  if (options.restore === undefined && options.join !== true && planned.parsed.joinTokenFile !== undefined)
    return planned;
  if (options.join === true) {
    const { joinToken, sealKey } = await redeemInvitation(terminal, planned.parsed.advertised.api);
    rmSync(folder.setupMarker, { force: true });
    const config = await installSealKey(terminal, folder, planned, sealKey);
    await saveConfig(config);
    await writeDurably(folder.joinToken, joinToken);
    return config;
  }
  const config = snapshotKey === undefined ? planned : await installSealKey(terminal, folder, planned, snapshotKey);
  if (options.restore !== undefined) await writeDurably(folder.restoreMarker, '');
  else if (!existsSync(folder.sealKey)) await writeDurably(folder.sealKey, randomBytes(sealKeyBytes));
  await saveConfig(config);
  await writeDurably(folder.setupMarker, '');
  rmSync(dirname(folder.identity), { recursive: true, force: true });
  const { bootstrapCluster } = await import('@lockstep/server/node/bootstrap/bootstrap-cluster');
  await bootstrapCluster(config, { nowMs: Date.now(), isDryRun: false });
  return config;
}

export async function saveConfig({ file, content }: PlannedConfig): Promise<void> {
  await writeDurably(file, formatJson(content));
}

/**
 * Verifies a snapshot's checksums, fact version and seal key, so that a wrong file changes nothing in the folder.
 * Returns the key with the name of its seal, or undefined if the snapshot needs no key.
 */
async function checkSnapshot({ parsed }: PlannedConfig, file: string, key: Buffer): Promise<SealKey | undefined> {
  const { inspectSnapshotStream } = await import('@lockstep/storage/snapshot-archive/inspect-snapshot');
  const { checkSealKey } = await import('@lockstep/server/features/cluster/snapshots/check-seal-key');
  const { checkFactVersion } = await import('@lockstep/server/features/cluster/snapshots/check-fact-version');
  const readHeader = async (): Promise<InspectedSnapshot> => {
    const header = await inspectSnapshotStream(readFileChunks(file));
    checkFactVersion(header);
    return header;
  };
  const snapshot = await readHeader().catch((error: Error) => {
    throw createLocalError(`cannot restore ${file}: ${error.message}`, 'Nothing was changed. Choose another snapshot.');
  });
  const sealName = await checkSealKey(snapshot, parsed.seals, new Secret(key)).catch((error: Error) => {
    throw createLocalError(`cannot restore ${file}: ${error.message}`, `Nothing was changed. ${sealKeyHint}`);
  });
  return sealName === undefined ? undefined : { sealName, key };
}

/** Makes room for a restore if the folder's node has no usable state. A restore never replaces a healthy node. */
async function setAsideCorruptData(terminal: Terminal, folder: NodeFolder): Promise<void> {
  const { isStateUnusable } = await import('@lockstep/storage/state-rebuild');
  if (!existsSync(folder.identity) || !isStateUnusable(join(folder.data, 'state'))) return;
  const target = `${folder.data}.damaged-${Date.now()}`;
  renameSync(folder.data, target);
  await syncPath(folder.path);
  terminal.printError(`The damaged data is now in ${target}\n`);
}

function requireSameOrigin(folder: NodeFolder, options: OriginOptions): void {
  if ((options.join ?? options.restore) === undefined) return;
  const hint =
    options.join === true
      ? 'To start it, omit --join.'
      : `To start it, omit --restore and --seal-key. To replace its data with the snapshot, move ${folder.data} away.`;
  throw createLocalError(`${folder.path} already has a node`, `${hint} For a new node, choose another --dir.`);
}

/** An empty node in the place of a lost one would look like a success. */
function requireNoEarlierNode(folder: NodeFolder, { parsed }: PlannedConfig, options: OriginOptions): void {
  if (existsSync(folder.data) && readdirSync(folder.data).some((name) => name !== 'identity'))
    throw createLocalError(`${folder.identity} is missing`, 'Put it back, or use --restore with another --dir.');
  if ((options.join ?? options.restore) !== undefined) return;
  if (parsed.joinTokenFile !== undefined && !existsSync(folder.joinToken))
    throw createLocalError(
      `the node in ${folder.path} is not a member of its cluster`,
      'Use --join with a new invitation.',
    );
  const newest = listNewestSnapshots(folder).map(({ name }) => name);
  const names = newest.length > 0 ? newest : readdirSync(folder.snapshots).filter((name) => name.endsWith('.snapshot'));
  if (names.length === 0) return;
  const sealKeyFile = suggestSealKeyFile(folder, parsed);
  const choices = names.map((name) => shell`--restore ${join(folder.snapshots, name)} --seal-key ${sealKeyFile}`);
  const advice =
    choices.length === 1
      ? `add: ${choices.join('')}`
      : `add one of these. They may belong to different clusters:\n  ${choices.join('\n  ')}`;
  throw createLocalError(
    `${folder.path} has snapshots, but no data`,
    `If other nodes still run, use --join. Otherwise, ${advice}`,
  );
}

/** Returns a configuration that has the key's seal. Saves the key as `seal.key`, unless that seal already has it. */
async function installSealKey(
  terminal: Terminal,
  folder: NodeFolder,
  config: PlannedConfig,
  { sealName, key }: SealKey,
): Promise<PlannedConfig> {
  const file = listSealKeyFiles(config.parsed).find((seal) => seal.sealName === sealName)?.file;
  if (file !== undefined && existsSync(file) && readFileSync(file).equals(key)) return config;
  const assigned = await assignSealKeyFile(folder, config, sealName);
  await saveSealKey(terminal, folder, key);
  return assigned;
}

/** Keeps a different earlier key under another name, because it may be the only key of some snapshots. */
async function saveSealKey(terminal: Terminal, { sealKey: file }: NodeFolder, key: Buffer): Promise<void> {
  const earlier = existsSync(file) ? readFileSync(file) : key;
  if (!earlier.equals(key)) {
    const copy = `${file}.${Date.now()}`;
    await writeDurably(copy, earlier);
    terminal.printError(`The folder had another seal key, which is now ${copy}\n`);
  }
  await writeDurably(file, key);
}

/** Enables the first mounts and policies, or restores the given snapshot. Later starts change nothing. */
export async function setUpCluster(session: NodeSession, snapshot: string | undefined): Promise<void> {
  const { folder } = session;
  rmSync(folder.joinToken, { force: true });
  if (!existsSync(folder.setupMarker)) return;
  await (snapshot === undefined ? withRootToken(session, writeDefaults) : restoreSnapshot(session, snapshot));
  for (const marker of [folder.setupMarker, folder.restoreMarker]) rmSync(marker, { force: true });
  await syncPath(folder.path);
}

async function writeDefaults(api: ApiClient): Promise<void> {
  for (const [table, name, fields] of mounts)
    if ((await api.call('read', table)).data?.[`${name}/`] === undefined)
      await api.call('write', `${table}/${name}`, fields);
  for (const [name, policy] of Object.entries(policies))
    await api.call('write', `sys/policies/acl/${name}`, { policy });
}

/** Restores a snapshot, and adopts its CA, so that hosts and colleagues reconnect unchanged. */
async function restoreSnapshot(session: NodeSession, file: string): Promise<void> {
  const { node } = session;
  await withRootToken(session, (api) =>
    api.upload(`${snapshotApiPath}-force`, { bytes: statSync(file).size, data: readFileChunks(file) }),
  ).catch((error: Error) => {
    throw createLocalError(`cannot restore ${file}: ${error.message}`, sealKeyHint);
  });
  if (!(await waitFor(() => node.findRestoredCa() !== undefined, waitMsMax)))
    throw createLocalError(`the restore of ${file} did not finish`, 'Repeat the command.');
  await withRootToken(session, (api) =>
    api.call('write', 'sys/cluster/adopt-ca', { certificate: node.findRestoredCa() }),
  );
  await node.reloadCertificates();
}

async function writeDurably(file: string, content: string | Uint8Array): Promise<void> {
  writePrivateFile(file, content);
  await syncPath(dirname(file));
}
