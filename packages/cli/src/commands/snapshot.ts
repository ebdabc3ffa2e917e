import { createReadStream } from 'node:fs';
import type { JsonObject } from '@lockstep/client/client';
import { LockstepError } from '@lockstep/contract/errors';
import type { InspectedSnapshot } from '@lockstep/storage/snapshot-archive/inspect-saved';
import type { Command } from 'commander';
import type { Api } from '../api.ts';
import { command, type Connect, type Session } from '../command.ts';
import { exitRemote, localFailure } from '../failure.ts';
import { several, wholeNumber } from '../option-values.ts';
import { json, type Row, rowsOf, table } from '../output.ts';
import { type Format, type GlobalOptions, readFormat, readSettings } from '../settings.ts';
import {
  type BucketOptions,
  openKept,
  snapshotRoute,
  takeChecked,
  told,
  withBucketOptions,
  withCopy,
  withFile,
} from '../snapshots/place.ts';
import { type Opener, restoreAside } from '../snapshots/aside.ts';
import { restorePaths } from '../snapshots/restore-paths.ts';
import type { Terminal } from '../terminal.ts';

/** Builds `snapshot`, which saves, verifies and restores encrypted snapshots of the cluster state. */
export function snapshotCommand(connect: Connect, terminal: Terminal): Command {
  const made = command('snapshot', 'save, verify and restore encrypted snapshots of the cluster state', [
    'lockstep snapshot save backup.snapshot',
    'lockstep snapshot inspect backup.snapshot',
    'lockstep snapshot restore backup.snapshot',
  ]);
  for (const one of [
    save(connect),
    keep(connect, terminal),
    list(terminal),
    inspect(terminal),
    prove(terminal),
    restore(connect),
  ])
    made.addCommand(one);
  return made;
}

function save(connect: Connect): Command {
  return command('save', 'save a snapshot and verify the written file', ['lockstep snapshot save backup.snapshot'])
    .argument('<file>', 'the output file; must not exist yet')
    .action(async (file: string, _options: object, self: Command) => {
      const { api, format, terminal } = connect(self);
      const { writeWhole } = await import('@lockstep/server/features/snapshots/stores/folder-place');
      let saved: InspectedSnapshot | undefined;
      await told(async () => {
        await writeWhole(file, async (take) => {
          saved = await takeChecked(api, take);
        });
      });
      if (saved !== undefined) printSnapshot(terminal, rowsFor(saved), format);
    });
}

interface KeepOptions extends BucketOptions {
  readonly last: number;
  readonly prove?: string;
}

function keep(connect: Connect, terminal: Terminal): Command {
  const made = command(
    'keep',
    'save a snapshot to a directory or bucket and delete the oldest ones; for scheduled backups',
    [
      'lockstep snapshot keep /backup/lockstep',
      'lockstep snapshot keep -last=30 -prove=/etc/lockstep/node.json s3://backups/lockstep',
    ],
  )
    .argument('<place>', 'a folder, or s3://bucket/prefix')
    .option(
      '--last <number>',
      'how many snapshots to keep; the newest one that passed --prove is always kept',
      wholeNumber,
      14,
    )
    .option('--prove <config>', 'test the snapshot as snapshot prove does, before deleting any');
  return withBucketOptions(made).action(async (at: string, options: KeepOptions, self: Command) => {
    if (options.last < 1) throw localFailure('last must be at least 1');
    const { api } = connect(self);
    const { abandonedMs } = await import('@lockstep/server/features/snapshots/stores/limits');
    const { markProven, nameAt, removeOld } = await import('@lockstep/server/features/snapshots/stores/retention');
    const place = await openKept(terminal, at, options);
    const name = nameAt(new Date());
    await told(async () => {
      await place.add(name, async (take) => {
        await takeChecked(api, take);
      });
    });
    terminal.print(`saved ${place.at}/${name}\n`);
    const { prove: configFile } = options;
    if (configFile !== undefined) {
      // Read the snapshot back, so that the test covers the stored copy.
      await withCopy(place, name, async (file) => await proveFile(terminal, file, configFile));
      await told(async () => await markProven(place, name));
      terminal.print('proven: it was restored, opened, and served\n');
    }
    const removed = await told(async () => {
      await place.clean(Date.now() - abandonedMs);
      return await removeOld(place, options.last, name);
    });
    for (const old of removed) terminal.print(`removed ${place.at}/${old}\n`);
  });
}

function list(terminal: Terminal): Command {
  const made = command('list', 'list the snapshots that snapshot keep saved in a directory or bucket', [
    'lockstep snapshot list s3://backups/lockstep',
  ]).argument('<place>', 'a folder, or s3://bucket/prefix');
  return withBucketOptions(made).action(async (at: string, options: BucketOptions, self: Command) => {
    const format = readFormat(self.optsWithGlobals<GlobalOptions>(), terminal);
    const { keptIn } = await import('@lockstep/server/features/snapshots/stores/retention');
    const place = await openKept(terminal, at, options);
    const kept = await told(async () => await keptIn(place));
    const rows = kept.map(({ name, bytes, isProven }): Row => [name, `${bytes} bytes${isProven ? ', proven' : ''}`]);
    if (format === 'json')
      terminal.print(json(kept.map(({ name, bytes, isProven: proven }) => ({ name, bytes, proven }))));
    else terminal.print(rows.length === 0 ? `no snapshots in ${place.at}\n` : table(rows));
  });
}

function prove(terminal: Terminal): Command {
  const made = command(
    'prove',
    'test a snapshot: restore it into a temporary node, and check that it unseals and serves requests',
    ['lockstep snapshot prove -config=/etc/lockstep/node.json backup.snapshot'],
  )
    .argument('<file>', fileArgument)
    .requiredOption('--config <file>', 'a node configuration with an auto-unseal seal; key shares are not supported');
  return withBucketOptions(made).action(async (at: string, options: BucketOptions & { readonly config: string }) => {
    await withFile({ terminal, at, options }, async (file) => {
      await describe(file, at);
      await proveFile(terminal, file, options.config);
    });
    terminal.print(`${at} was restored, opened, and served\n`);
  });
}

async function proveFile(terminal: Terminal, file: string, configFile: string): Promise<void> {
  await restoreAside(terminal, { file, opener: { by: 'seals', configFile } }, async () => undefined);
}

function inspect(terminal: Terminal): Command {
  const made = command('inspect', "show a snapshot's metadata and verify its checksums, without a server", [
    'lockstep snapshot inspect backup.snapshot',
    'lockstep snapshot inspect -format=json backup.snapshot',
  ]).argument('<file>', fileArgument);
  return withBucketOptions(made).action(async (at: string, options: BucketOptions, self: Command) => {
    const global: GlobalOptions = self.optsWithGlobals();
    const described = await withFile({ terminal, at, options }, async (file) => await describe(file, at));
    printSnapshot(terminal, described, readFormat(global, terminal));
  });
}

interface RestoreOptions extends BucketOptions {
  readonly force?: boolean;
  readonly verify?: boolean;
  readonly path?: readonly string[];
  readonly config?: string;
  readonly dryRun?: boolean;
  readonly overwrite?: boolean;
}

function restore(connect: Connect): Command {
  const made = command('restore', 'restore the whole cluster state, or individual paths, from a snapshot', [
    'lockstep snapshot restore backup.snapshot',
    'lockstep snapshot restore -force old-cluster.snapshot',
    'lockstep snapshot restore -path=secret/app/db -dry-run backup.snapshot',
  ])
    .argument('<file>', fileArgument)
    .option(
      '--force',
      "accept a snapshot from another cluster or with different keys; the nodes then seal and need the snapshot's unseal keys",
    )
    .option(
      '--verify',
      'with --force: first decrypt the snapshot locally with its key shares, to detect a modified file',
    )
    .option(
      '--path <path>',
      'restore only this secret, policy or role; a trailing slash includes everything below it',
      several,
    )
    .option(
      '--config <file>',
      'with --path: decrypt the snapshot with the seals in this node configuration instead of key shares',
    )
    .option('--dry-run', 'with --path: only show what would be written')
    .option('--overwrite', 'with --path: replace unversioned values that have changed');
  return withBucketOptions(made).action(async (at: string, options: RestoreOptions, self: Command) => {
    const session = connect(self);
    const { terminal } = session;
    if (options.verify === true && options.force !== true)
      throw localFailure('--verify requires --force', 'Other restores always verify the snapshot.');
    await withFile({ terminal, at, options }, async (file) => {
      // Validate the file before uploading it.
      const { file_bytes: bytes } = await describe(file, at);
      if (options.path !== undefined) return await restoreSome(session, { file, options, self, paths: options.path });
      if ([options.config, options.dryRun, options.overwrite].some((given) => given !== undefined))
        throw localFailure('--config, --dry-run and --overwrite require --path', 'Nothing was changed.');
      await restoreWhole(session, { file, bytes: Number(bytes) }, options);
    });
  });
}

async function restoreWhole(
  { api, format, terminal }: Session,
  { file, bytes }: { readonly file: string; readonly bytes: number },
  { force = false, verify = false }: RestoreOptions,
): Promise<void> {
  const headers = verify ? { 'X-Lockstep-Verified-Snapshot': await verifyFile(terminal, file) } : {};
  const leader = await leaderOf(api);
  const answer = await leader.upload(force ? `${snapshotRoute}-force` : snapshotRoute, {
    bytes,
    data: createReadStream(file),
    headers,
  });
  const restored = answer.data ?? {};
  if (format === 'json') terminal.print(json(restored));
  else terminal.print(`${table(rowsOf(restored))}${restored['sealed'] === true ? sealedHint : ''}`);
}

/** Authenticates a snapshot with key shares from the terminal, and returns its SHA-256. The shares stay in this process. */
async function verifyFile(terminal: Terminal, file: string): Promise<string> {
  const { verifyWithShares } = await import('@lockstep/storage/snapshot-archive/verify-with-shares');
  try {
    return await verifyWithShares(() => createReadStream(file), sharesFrom(terminal));
  } catch (error) {
    throw error instanceof LockstepError ? localFailure(error.message, 'Nothing was changed.') : error;
  }
}

async function restoreSome(
  { terminal, format, exitWith }: Session,
  of: {
    readonly file: string;
    readonly options: RestoreOptions;
    readonly self: Command;
    readonly paths: readonly string[];
  },
): Promise<void> {
  const { force, config, dryRun: isDryRun = false, overwrite: overwrites = false } = of.options;
  if (force === true) throw localFailure("--force replaces the whole state and can't be combined with --path");
  const opener: Opener =
    config === undefined ? { by: 'shares', nextShare: sharesFrom(terminal) } : { by: 'seals', configFile: config };
  const settings = readSettings(of.self.optsWithGlobals<GlobalOptions>(), terminal);
  const report = await restorePaths(terminal, settings, { ...of, opener, isDryRun, overwrites });
  terminal.print(
    format === 'json' ? json(report.asJson(isDryRun)) : report.asText(isDryRun, ['To restore', 'Restored']),
  );
  if (!report.isWhole || !report.isAllMoved) exitWith(exitRemote);
}

/** Returns a function that reads the next key share from a hidden prompt or stdin. */
function sharesFrom(terminal: Terminal): (given: number, needed: number) => Promise<string> {
  let lines: string[] | undefined;
  return async (given, needed) => {
    if (terminal.askHidden !== undefined)
      return (await terminal.askHidden(`Key share ${given + 1} of ${needed}: `)).trim();
    lines ??= (await terminal.readStdin()).split(/\s+/).filter((line) => line !== '');
    const next = lines.shift();
    if (next === undefined)
      throw localFailure(
        `the snapshot requires ${needed} key shares`,
        'Pass them on standard input, one per line, or use --config for auto-unseal.',
      );
    return next;
  };
}

const fileArgument = 'the snapshot: a file, or s3://bucket/prefix/name';

const sealedHint = `
Every node is sealed now. Unseal each with the keys of the cluster that the file was saved from: lockstep unseal.
`;

/**
 * Returns a client for the leader, which must run the restore. Falls back to the current node if no leader is known.
 */
async function leaderOf(api: Api): Promise<Api> {
  const { data = {} } = await api.call('read', 'sys/leader');
  const address = data['leader_address'];
  return data['is_self'] === true || typeof address !== 'string' || address === '' ? api : api.at(address);
}

/** Returns a snapshot's metadata. Throws if the file is incomplete or invalid. */
async function describe(file: string, at: string): Promise<JsonObject> {
  const { inspectSaved } = await import('@lockstep/storage/snapshot-archive/inspect-saved');
  try {
    return rowsFor(await inspectSaved(file));
  } catch (fault) {
    if (!(fault instanceof Error)) throw fault;
    throw localFailure(`${at} can't be used: ${fault.message}`);
  }
}

/** Maps snapshot metadata to the output field names. */
function rowsFor(found: InspectedSnapshot): JsonObject {
  return {
    file_sha256: found.fileId,
    file_bytes: found.fileBytes,
    cluster_id: found.clusterId,
    index: found.index,
    term: found.term,
    log_time: new Date(found.logTimeMs).toISOString(),
    saved_time: new Date(found.savedMs).toISOString(),
    saved_by: found.node,
    version: found.program,
    fact_version: found.factVersion,
    records: found.records,
    state_bytes: found.bytes,
    snapshot_id: found.snapshotId,
    seal_type: found.sealKinds.join(', '),
    unseal_shares: found.unsealShares,
    unseal_threshold: found.unsealThreshold,
  };
}

function printSnapshot(terminal: Terminal, inspected: JsonObject, format: Format): void {
  const rows: readonly Row[] = [...Object.entries(inspected), ['checksums', 'all hold']];
  terminal.print(format === 'json' ? json(inspected) : table(rows));
}
