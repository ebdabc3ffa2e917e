import { hash } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import type { JsonObject } from '@lockstep/client/client';
import { remoteErrorExitCode, CliError, createLocalError } from '../failure.ts';
import { findResourceChangedByWrite, listResourcePaths } from './changed-resources.ts';
import { ForwardedWriteJournalReader } from './journal-reader.ts';
import {
  importCatchUpRoundsMax,
  pathsCopiedWhileWritesPausedMax,
  switchoverWritePauseSeconds,
  waitForInFlightWritesMs,
} from './limits.ts';
import { type Mount, ensureTargetMount, listSourceMounts, listTargetMounts, importMounts } from './mounts.ts';
import { openRawMountCopier, type RawMountCopier } from './raw/mount-copier.ts';
import { forEachConcurrently, type MigrationContext } from './migration.ts';
import { ImportReport } from './report.ts';
import { compareEngineSettings, checkMountRestrictionsPreserved } from './restrictions.ts';
import { ResponseError } from './migration-client.ts';

interface SwitchContext {
  readonly migration: MigrationContext;
  readonly mount: Mount;
  readonly journal: ForwardedWriteJournalReader;
  /** Set if the mount is copied from raw storage. */
  readonly copier: RawMountCopier | undefined;
  /** The mount's path in `sys/forwarding`. */
  readonly entry: string;
  readonly logProgress: (line: string) => void;
}

/** Digest of each resource as last read from the source, by path. */
type Digests = Map<string, string>;

/**
 * Makes Lockstep serve a mount that it has been forwarding to the source Vault. Copies the mount while clients keep
 * writing, then briefly pauses writes to copy the last changes. If anything cannot be copied, the mount stays
 * forwarded.
 */
export async function switchOverMount(
  base: MigrationContext,
  mountPath: string,
  logProgress: SwitchContext['logProgress'],
): Promise<void> {
  const [mount] = await listSourceMounts(base, mountPath);
  if (mount === undefined) return;
  const entry = `sys/forwarding/mounts/${mount.path.slice(0, -1)}`;
  if (!(await isForwarded(base, mount))) {
    if (base.raw === undefined || !(await listTargetMounts(base)).has(mount.path))
      throw createLocalError(
        `${mount.path} is not forwarded, so there is nothing to switch`,
        `To copy it, omit --switch. To forward it, run: lockstep write -force ${entry}`,
      );
    // An earlier switch may have been killed before its last step, or have left passwords to the source.
    logProgress(`${mount.path}: this cluster already serves it; nothing is copied`);
    return await (await openRawMountCopier(base, mount))?.importer.takeOver?.(base);
  }
  const copied: Digests = new Map();
  const journal = new ForwardedWriteJournalReader(base.to, mount.path);
  const migration = { ...base, to: journal.guardedServer, replaces: base.overwrites, onRead: recordDigests(copied) };
  const copier = await openRawMountCopier(migration, mount);
  const context: SwitchContext = { migration, mount, journal, copier, entry, logProgress };
  await journal.start();
  try {
    await journal.pollDuring(copyAll(context));
    logProgress(`${mount.path}: copied; catching up with its clients`);
    for (let round = 1; round <= importCatchUpRoundsMax; round++) {
      const paths = await journal.take();
      await journal.pollDuring(copyChanges(context, paths));
      if (paths.length <= pathsCopiedWhileWritesPausedMax) break;
    }
    await journal.pollDuring(checkRawSwitch(context));
    await pauseWritesAndSwitch(context);
  } catch (error) {
    // Resume writes only if the mount is still forwarded to the source Vault. After a completed switchover, this
    // request would re-enable forwarding and hide the data that clients have since written to Lockstep.
    if (await isForwarded(base, mount)) await base.to.request('POST', entry, { hold: false });
    await journal.end();
    throw error;
  }
  logProgress(`${mount.path}: checking the source Vault for writes that bypassed this cluster`);
  if (copier === undefined) return await findBypassingWrites(context, copied);
  // Clients now write here, so merge the source's last changes without overwriting anything.
  await copier.copy({ ...migration, overwrites: false }, { isSwitching: false });
  await copier.importer.takeOver?.(migration);
}

async function checkRawSwitch(context: SwitchContext): Promise<void> {
  if (context.copier === undefined) return;
  await context.copier.importer.checkSwitch?.(context.migration);
  requireComplete(context);
}

async function isForwarded({ to }: MigrationContext, { path }: Mount): Promise<boolean> {
  const { mounts = {} } = (await to.request('GET', 'sys/forwarding')) ?? {};
  return Object.hasOwn(mounts as JsonObject, path);
}

function recordDigests(digests: Digests): NonNullable<MigrationContext['onRead']> {
  return (path, state) => {
    if (state === undefined) digests.delete(path);
    else digests.set(path, hash('sha256', JSON.stringify(state), 'base64'));
  };
}

/**
 * Copies the whole mount. Paths that exist only on the target are deleted only with `--overwrite`, because they may
 * have been created there on purpose.
 */
async function copyAll(context: SwitchContext): Promise<void> {
  const { migration, mount, copier } = context;
  if (copier !== undefined) {
    const ensureMount = async (): Promise<boolean> =>
      await ensureTargetMount(migration, mount, (await listTargetMounts(migration)).get(mount.path));
    await copier.copy(migration, { isSwitching: true, ensureMount });
    if (migration.report.hasFailures(mount.path)) requireComplete(context);
    return await checkMountRestrictionsPreserved(migration, mount);
  }
  await importMounts(migration, mount.path);
  await checkMountRestrictionsPreserved(migration, mount);
  if (!migration.report.isAllMoved) requireComplete(context);
  const targetOnly = await findTargetOnlyPaths(migration, mount);
  if (migration.overwrites) return await copyChanges(context, [...targetOnly]);
  for (const path of targetOnly)
    migration.report.addFinding(
      findResourceChangedByWrite(mount, path)?.path ?? path,
      'differs',
      'only this cluster has it; --overwrite deletes it',
    );
}

async function findTargetOnlyPaths({ from, to }: MigrationContext, mount: Mount): Promise<ReadonlySet<string>> {
  const paths = new Set<string>();
  for await (const path of listResourcePaths(to, mount)) paths.add(path);
  for await (const path of listResourcePaths(from, mount)) paths.delete(path);
  return paths;
}

/**
 * Reports a mount's secrets and roles that exist in Lockstep but not in the source Vault. Clients would lose access to
 * them if the migration were rolled back.
 */
export async function reportPathsMissingFromSourceVault(migration: MigrationContext, mountPath: string): Promise<void> {
  for (const mount of await listSourceMounts({ ...migration, report: new ImportReport(() => {}) }, mountPath))
    for (const path of await findTargetOnlyPaths(migration, mount))
      migration.report.addFinding(
        findResourceChangedByWrite(mount, path)?.path ?? path,
        'differs',
        'only this cluster has it',
      );
}

async function copyChanges({ migration, mount, copier }: SwitchContext, written: readonly string[]): Promise<void> {
  if (copier === undefined) await copyWrittenResources(migration, mount, written);
  else await copier.copy(migration, { isSwitching: true, written });
  if (written.some((path) => /^(?:config(?:\/|$)|root$|issuer\/[^/]+$)/.test(path)))
    await compareEngineSettings(migration, mount);
}

async function copyWrittenResources(
  migration: MigrationContext,
  mount: Mount,
  written: readonly string[],
): Promise<void> {
  const resources = new Map(
    written
      .flatMap((path) => findResourceChangedByWrite(mount, path) ?? [])
      .map((resource) => [resource.path, resource]),
  );
  await forEachConcurrently(migration, resources.values(), {
    pathOf: ({ path }) => path,
    move: async ({ path, copy }) => {
      migration.report.clearFailures(path);
      await copy({ ...migration, overwrites: true, replaces: true, trustsTimestamps: true });
    },
  });
}

/**
 * Pauses client writes, copies the remaining changes and stops forwarding the mount to the source Vault. Retries if the
 * server reports a write that has not been copied yet.
 */
async function pauseWritesAndSwitch(context: SwitchContext): Promise<void> {
  const { migration, mount, journal, entry, logProgress } = context;
  const heldMs = performance.now();
  await migration.to.request('POST', entry, { hold: true, hold_for: switchoverWritePauseSeconds });
  await Promise.all([setTimeout(waitForInFlightWritesMs), copyChanges(context, await journal.take())]);
  for (let round = 1; ; round++) {
    await copyChanges(context, await journal.take());
    requireComplete(context);
    try {
      await migration.to.request('DELETE', entry, undefined, { cursor: journal.cursor });
      break;
    } catch (error) {
      // The request may have succeeded even though its response was lost, so check whether forwarding has already
      // stopped.
      if (!(await isForwarded(migration, mount))) break;
      if (!(error instanceof ResponseError) || round === importCatchUpRoundsMax) throw error;
    }
  }
  logProgress(`${mount.path}: switched; writes were held for ${((performance.now() - heldMs) / 1000).toFixed(1)} s`);
}

function requireComplete({ migration: { report }, mount }: SwitchContext): void {
  if (report.isConsistent && report.isAllMoved) return;
  throw new CliError(
    remoteErrorExitCode,
    `not all of ${mount.path} could be moved; it is still forwarded to the source Vault\n\n${report.asText(false)}`,
    'Resolve the findings and switch again. To give up a restriction, add --accept-loss with its path.',
  );
}

/**
 * Rescans the source Vault after the migration, and reports changes that clients made there directly. Those changes
 * bypassed Lockstep, so they were not copied.
 */
async function findBypassingWrites({ migration, mount }: SwitchContext, copied: Digests): Promise<void> {
  const now: Digests = new Map();
  const scan = { isDryRun: true, replaces: false, trustsTimestamps: true, onRead: recordDigests(now) };
  await importMounts({ ...migration, ...scan, report: new ImportReport(() => {}) }, mount.path);
  for (const path of new Set([...copied.keys(), ...now.keys()]))
    if (copied.get(path) !== now.get(path))
      migration.report.addFinding(
        path,
        'differs',
        'it changed in the source Vault after it was copied; the mount is switched without that change',
      );
}
