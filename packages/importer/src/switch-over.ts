import { hash } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import { shell } from '@lockstep/contract/command-line';
import { ImportError } from './import-error.ts';
import { findResourceChangedByWrite } from './changed-resources.ts';
import { findPathsOnlyIn, getReportPath } from './compare-mount.ts';
import { getForwardingPath } from './forward-mounts.ts';
import { ForwardedWriteJournalReader } from './journal-reader.ts';
import { switchoverWritePauseSeconds, waitForInFlightWritesMs } from './limits.ts';
import { checkMountSupport, isAwaitingTakeOver, needsTakeOver } from './mount-support.ts';
import { copyMount, ensureTargetMount, listSourceMounts, listTargetMounts } from './mounts.ts';
import { openRawMountCopier, type RawMountCopier } from './raw/mount-copier.ts';
import { forEachConcurrently, type MigrationContext, runImportStepAndReportFailure, type Mount } from './migration.ts';
import { ImportReport } from './report.ts';
import { compareEngineSettings, checkMountRestrictionsPreserved } from './restrictions.ts';
import { advanceMountState, readMountState } from './records.ts';
import { type MigrationClient, ResponseError } from './migration-client.ts';

/**
 * The importer recopies changed paths until at most this many remain. It then pauses client writes and copies the rest.
 */
const pathsCopiedWhileWritesPausedMax = 64;
/**
 * Maximum number of times the importer recopies paths that clients changed during the import. Applies separately before
 * and after client writes are paused.
 */
const importCatchUpRoundsMax = 10;

interface CopyContext {
  readonly migration: MigrationContext;
  readonly mount: Mount;
  /** Set if the mount is copied from raw storage. */
  readonly copier: RawMountCopier | undefined;
}

interface SwitchContext extends CopyContext {
  readonly journal: ForwardedWriteJournalReader;
  /** The mount's path in `sys/forwarding`. */
  readonly entry: string;
  readonly logProgress: (line: string) => void;
}

/** Digest of each resource as last read from the source, by path. */
type Digests = Map<string, string>;

/**
 * Makes Lockstep serve a mount that it has been forwarding to the source Vault. Copies the mount while clients keep
 * writing, then briefly pauses writes to copy the last changes. If anything cannot be copied, the mount stays
 * forwarded. A mount that was copied without forwarding is copied once more, and its writers must have stopped.
 */
export async function switchOverMount(
  base: MigrationContext,
  mountPath: string,
  logProgress: SwitchContext['logProgress'],
): Promise<void> {
  const [mount] = await listSourceMounts(base, mountPath);
  if (mount === undefined) return;
  if (await requiresStoppedSource(base, mount))
    throw new ImportError(
      'local',
      `${mount.path} cannot be switched while the source Vault rotates its passwords and revokes its leases`,
      'Move it last, with: lockstep import vault --raw --take-over',
    );
  const state = await readMountState(base.to, mount.path);
  if (state === 'forwarded' || state === 'reverted') {
    // Without an engine here, every later check would add a finding that hides this one.
    const support = await checkMountSupport(base, mount);
    if (!support.is_ready) {
      base.report.addFinding(mount.path, 'cannot-move', support.next);
      requireComplete({ migration: base, mount, copier: undefined });
    }
    return await switchForwardedMount(base, mount, logProgress);
  }
  if (state === 'none')
    throw new ImportError(
      'local',
      `${mount.path} is neither forwarded nor imported, so there is nothing to switch`,
      `To copy it, omit --switch. To forward it, run: ${shell`lockstep import vault --forward --mount ${mountPath}`}`,
    );
  if (state === 'copied') {
    const migration = { ...base, replaces: base.overwrites };
    const context = { migration, mount, copier: await openRawMountCopier(migration, mount) };
    await copyAll(context);
    await checkRawSwitch(context);
    requireComplete(context);
    await advanceMountState(base.to, mount.path, 'switched');
    if ((await readMountState(base.to, mount.path)) !== 'switched')
      throw new ImportError('remote', `${mount.path} was forwarded during the switch`, 'Switch it again.');
  }
  logProgress(
    `${mount.path}: ${state === 'copied' ? 'switched' : 'this cluster already serves it; nothing is copied'}`,
  );
  // An earlier switch may have been killed before its last step, or have left passwords to the source.
  const switched = { ...base, to: base.toSwitched ?? base.to };
  await (await openRawMountCopier(switched, mount))?.importer.takeOver?.(switched);
}

/**
 * Reports whether only a take-over can move a mount. An auth method has no leases, so the operator may run it twice.
 */
export async function requiresStoppedSource(migration: MigrationContext, mount: Mount): Promise<boolean> {
  const { raw, accepted } = migration;
  if (!needsTakeOver(mount) || (raw !== undefined && mount.path.startsWith('auth/') && accepted?.has(mount.path)))
    return false;
  const target = (await listTargetMounts(migration)).get(mount.path);
  if (target !== undefined) return isAwaitingTakeOver(target);
  return raw !== undefined && (await checkMountSupport(migration, mount)).is_ready;
}

async function switchForwardedMount(
  base: MigrationContext,
  mount: Mount,
  logProgress: SwitchContext['logProgress'],
): Promise<void> {
  const entry = getForwardingPath(mount.path);
  const copied: Digests = new Map();
  const journal = new ForwardedWriteJournalReader(base.to, mount.path);
  let server = journal.guardedServer;
  const to: MigrationClient = { ...server, request: (...request) => server.request(...request) };
  const migration = { ...base, to, replaces: base.overwrites, onRead: recordDigests(copied) };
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
    // The cluster rejects this request if the mount is switched.
    if (await isForwarded(base, mount)) await base.to.request('POST', entry, { hold: false });
    await journal.end();
    throw error;
  }
  logProgress(`${mount.path}: checking the source Vault for writes that bypassed this cluster`);
  if (copier === undefined) return await findBypassingWrites(context, copied);
  server = base.toSwitched ?? base.to;
  // Clients now write here, so merge the source's last changes without overwriting anything.
  await copier.copy({ ...migration, overwrites: false }, { isSwitching: false });
  await copier.importer.takeOver?.(migration);
}

async function checkRawSwitch(context: CopyContext): Promise<void> {
  if (context.copier === undefined) return;
  await context.copier.importer.checkSwitch?.(context.migration);
  requireComplete(context);
}

async function isForwarded({ to }: MigrationContext, { path }: Mount): Promise<boolean> {
  return ['forwarded', 'reverted'].includes(await readMountState(to, path));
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
async function copyAll(context: CopyContext): Promise<void> {
  const { migration, mount, copier } = context;
  if (copier !== undefined) {
    const ensureMount = (): Promise<boolean> => ensureTargetMount(migration, mount);
    await copier.copy(migration, { isSwitching: true, ensureMount });
    if (migration.report.hasFailures(mount.path)) requireComplete(context);
    return await checkMountRestrictionsPreserved(migration, mount);
  }
  await runImportStepAndReportFailure(migration.report, mount.path, () => copyMount(migration, mount));
  await checkMountRestrictionsPreserved(migration, mount);
  if (!migration.report.isAllMoved) requireComplete(context);
  const targetOnly = await findPathsOnlyIn(migration.to, migration.from, mount);
  if (migration.overwrites) return await copyChanges(context, [...targetOnly]);
  for (const path of targetOnly)
    migration.report.addFinding(
      getReportPath(mount, path),
      'differs',
      'only this cluster has it; --overwrite deletes it',
    );
}

async function copyChanges({ migration, mount, copier }: CopyContext, written: readonly string[]): Promise<void> {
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
  const inFlightWrites = setTimeout(waitForInFlightWritesMs);
  await copyChanges(context, await journal.take());
  await inFlightWrites;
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

function requireComplete({ migration: { report }, mount }: CopyContext): void {
  if (report.isConsistent && report.isAllMoved) return;
  throw new ImportError(
    'remote',
    `not all of ${mount.path} could be moved; the source Vault still serves it\n\n${report.asText(false)}`,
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
  const report = new ImportReport(() => {});
  await runImportStepAndReportFailure(report, mount.path, () => copyMount({ ...migration, ...scan, report }, mount));
  for (const path of new Set([...copied.keys(), ...now.keys()]))
    if (copied.get(path) !== now.get(path))
      migration.report.addFinding(
        path,
        'differs',
        'it changed in the source Vault after it was copied; the mount is switched without that change',
      );
}
