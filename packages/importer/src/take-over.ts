// Moves the plugin and AWS mounts. Only one server may rotate and revoke for a mount, so its copy starts only after the
// source Vault has stopped, or has disabled the mount.
import { setTimeout } from 'node:timers/promises';
import type { HttpNodeConnectionPool } from '@lockstep/client/http-exchange';
import { getForwardingPath } from './forward-mounts.ts';
import { ImportError } from './import-error.ts';
import {
  sourceReadFailureTimeoutMs,
  switchoverWritePauseSeconds,
  takeOverHoldRenewalMs,
  waitForInFlightWritesMs,
} from './limits.ts';
import type { MigrationContext, Mount } from './migration.ts';
import { ResponseError } from './migration-client.ts';
import { reportMoveAfterSwitch } from './mount-origins.ts';
import { isAwaitingTakeOver, needsTakeOver } from './mount-support.ts';
import { listSourceMounts, listTargetMounts } from './mounts.ts';
import { enterChildNamespace, listChildNamespaces } from './namespaces.ts';
import { applyPolicyRenames } from './policy-renames.ts';
import { openRawMountCopier, type RawMountCopier } from './raw/mount-copier.ts';
import { describeLastSteps } from './raw/staged-entries.ts';
import { readMountState } from './records.ts';
import { ImportReport } from './report.ts';
import { checkMountRestrictionsPreserved } from './restrictions.ts';
import { type SourceState, watchSourceNodes } from './source-nodes.ts';

/**
 * Time that a take-over waits for the operator to stop the source Vault. Requests for its mounts are held meanwhile.
 */
const sourceStopTimeoutMs = 10 * 60_000;
/** Time after which a take-over asks the operator about nodes of the source Vault that do not respond. */
const sourceUnknownTimeoutMs = 5_000;
/** Pause between two copies while a take-over waits. */
const takeOverPollIntervalMs = 500;

export interface TakeOverOptions {
  readonly isRecursive: boolean;
  /** Opens a connection to one node of the source Vault. */
  readonly connect: (address: string) => HttpNodeConnectionPool;
  readonly logProgress: (line: string) => void;
  /** Asks the operator a question. Returns false unless the answer is yes. */
  readonly confirm: (question: string) => Promise<boolean>;
}

interface WaitingMount {
  readonly migration: MigrationContext;
  /** Path of the mount's namespace, relative to that of the import. */
  readonly namespace: string;
  readonly mount: Mount;
  readonly copier: RawMountCopier;
  readonly isForwarded: boolean;
}

interface SourceWatch extends Pick<TakeOverOptions, 'confirm'>, Pick<MigrationContext, 'getTimeMs'> {
  readonly readState: () => Promise<SourceState>;
}

const manualStep = 'run lockstep write --force sys/import/take-over in each namespace';
const notImported = 'it is not imported, so it would end with the source Vault, and its leases would never be revoked';
const notSwitched = "it is not switched, so its copy may lack the source Vault's latest changes";

/**
 * Holds the requests for the mounts that await a take-over, and copies them until the operator has stopped the source
 * Vault. Then starts the copies with their leases. Every other mount of the source must be switched, or its loss
 * accepted.
 */
export async function takeOverMounts(base: MigrationContext, options: TakeOverOptions): Promise<void> {
  const waiting = await findWaitingMounts(base, '', options.isRecursive);
  requireReady(base);
  if (waiting.length === 0) return options.logProgress('no mount awaits a take-over');
  await copyMounts(base, waiting, { checksRestrictions: true });
  await requireStartable(waiting);
  const readState = await watchSourceNodes(base.raw ?? base.from, options.connect);
  const forwarded = waiting.filter(({ isForwarded }) => isForwarded).map(({ mount }) => mount.path);
  await holdDuring(base, forwarded, async (signal) => {
    await setTimeout(waitForInFlightWritesMs);
    await copyMounts(base, waiting, { checksRestrictions: false });
    signal.throwIfAborted();
    const paths = waiting.map(({ namespace, mount }) => `${namespace}${mount.path}`).join(', ');
    options.logProgress(`${paths}: copied; requests are held. Stop all nodes of the source Vault now.`);
    await copyUntilStopped(waiting, { readState, confirm: options.confirm, getTimeMs: base.getTimeMs }, signal);
  });
  for (const one of waiting)
    await startMount(base.report, one, options.logProgress, `keep the source Vault stopped, and ${manualStep}`);
}

/**
 * Takes over one secrets engine from a source Vault that keeps running.
 * Vault revokes the leases of a mount that it disables, so their records are moved first.
 */
export async function takeOverOneMount(
  migration: MigrationContext,
  path: string,
  logProgress: TakeOverOptions['logProgress'],
): Promise<void> {
  const [mount] = await listSourceMounts(migration, path);
  if (mount === undefined)
    throw new ImportError(
      'remote',
      `the source Vault has no mount ${path}`,
      `If its take-over was interrupted, ${describeLastSteps(path)}`,
    );
  const target = (await listTargetMounts(migration)).get(mount.path);
  const copier = isAwaitingTakeOver(target) ? await openRawMountCopier(migration, mount) : undefined;
  const staged = copier?.importer.staged;
  // Disabling an auth method would revoke its tokens, and their leases in all mounts.
  if (copier === undefined || staged === undefined || mount.path.startsWith('auth/'))
    throw new ImportError(
      'remote',
      `${mount.path} is not a secrets engine that awaits its take-over`,
      'Import a plugin or AWS mount with --raw first. Move other mounts, and auth plugins, with --switch.',
    );
  const state = await readMountState(migration.to, mount.path);
  const waiting = {
    migration,
    namespace: '',
    mount,
    copier,
    isForwarded: state === 'forwarded' || state === 'reverted',
  };
  await copyMounts(migration, [waiting], { checksRestrictions: true });
  await requireStartable([waiting]);
  await holdDuring(migration, waiting.isForwarded ? [mount.path] : [], async (signal) => {
    await setTimeout(waitForInFlightWritesMs);
    await staged.detachLeases();
    logProgress(`${mount.path}: the source Vault no longer revokes its leases; if this command fails, repeat it`);
    await copyMounts(migration, [waiting], { checksRestrictions: false });
    signal.throwIfAborted();
    await staged.disableSource();
  });
  await startMount(migration.report, waiting, logProgress, describeLastSteps(mount.path));
  await staged.deleteDetachedLeases();
}

/** Checks the token, the quotas and the pause of external calls, while the source still serves the mounts. */
async function requireStartable(waiting: readonly WaitingMount[]): Promise<void> {
  for (const [{ to }, own] of Map.groupBy(waiting, ({ migration }) => migration)) {
    const mounts = own.map(({ mount }) => mount.path);
    await to.request('POST', 'sys/import/take-over', { mounts, dry_run: true }).catch((error: unknown) => {
      if (!isRemoteError(error)) throw error;
      throw new ImportError(
        'remote',
        `sys/import/take-over cannot start ${mounts.join(', ')}: ${error.message}`,
        'Keep the source Vault running. Correct the error, and repeat this command.',
      );
    });
  }
}

/** A mount that fails must not keep the others from starting, because the source no longer serves them. */
async function startMount(
  report: ImportReport,
  { migration, namespace, mount }: WaitingMount,
  logProgress: TakeOverOptions['logProgress'],
  nextStep: string,
): Promise<void> {
  const path = `${namespace}${mount.path}`;
  try {
    await migration.to.request('POST', 'sys/import/take-over', { mounts: [mount.path] });
  } catch (error) {
    if (!isRemoteError(error)) throw error;
    return report.addFinding(path, 'failed', `${error.message}; ${nextStep}`);
  }
  report.count('mounts taken over', 'moved');
  logProgress(`${path}: taken over`);
}

async function findWaitingMounts(
  migration: MigrationContext,
  namespace: string,
  isRecursive: boolean,
): Promise<readonly WaitingMount[]> {
  const found: WaitingMount[] = [];
  const local = await listTargetMounts(migration);
  for (const mount of await listSourceMounts(migration, undefined)) {
    const target = local.get(mount.path);
    const state = await readMountState(migration.to, mount.path);
    const isWaiting = needsTakeOver(mount) && isAwaitingTakeOver(target);
    const copier = isWaiting ? await openRawMountCopier(migration, mount) : undefined;
    const isForwarded = state === 'forwarded' || state === 'reverted';
    if (copier !== undefined) found.push({ migration, namespace, mount, copier, isForwarded });
    else if (state !== 'switched' && !(await reportMoveAfterSwitch(migration, mount))) {
      // The source must not run again after a take-over, so this mount could never be moved.
      const isAccepted = migration.accepted?.has(`${namespace}${mount.path}`) === true;
      const reason = target === undefined ? notImported : notSwitched;
      migration.report.addFinding(mount.path, isAccepted ? 'skipped' : 'cannot-move', reason);
    }
  }
  for (const [name, { locked }] of isRecursive ? await listChildNamespaces(migration) : []) {
    if (locked === true) {
      migration.report.addFinding(name, 'cannot-move', 'the namespace is locked in the source Vault: unlock it');
      continue;
    }
    const child = await applyPolicyRenames(enterChildNamespace(migration, name));
    found.push(...(await findWaitingMounts(child, `${namespace}${name}`, true)));
    migration.report.merge(child.report, name);
  }
  return found;
}

async function copyMounts(
  base: MigrationContext,
  waiting: readonly WaitingMount[],
  { checksRestrictions }: { readonly checksRestrictions: boolean },
): Promise<void> {
  for (const { migration, namespace, mount, copier } of waiting) {
    const report = base.report.createChild(namespace);
    await copier.copy({ ...migration, report }, { isSwitching: true });
    if (checksRestrictions) {
      await checkMountRestrictionsPreserved({ ...migration, report }, mount);
      await copier.importer.checkSwitch?.({ ...migration, report });
    }
    base.report.merge(report, namespace);
  }
  requireReady(base);
}

function requireReady({ report }: MigrationContext): void {
  if (report.isConsistent && report.isAllMoved) return;
  throw new ImportError(
    'remote',
    `not everything could be moved; keep the source Vault running\n\n${report.asText(false)}`,
    'Resolve the findings and repeat this command. ' +
      'To give up a mount or a restriction, add --accept-loss with its path. ' +
      'To keep the source Vault for other mounts, use --mount with --disable-source-mount.',
  );
}

/** Runs `work` while the cluster holds the requests for forwarded mounts. `signal` aborts if a hold may have ended. */
async function holdDuring(
  { to }: MigrationContext,
  paths: readonly string[],
  work: (signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const setHold = (body: { readonly hold: boolean; readonly hold_for?: number }): Promise<unknown> =>
    Promise.all(paths.map((path) => to.request('POST', getForwardingPath(path), body)));
  const hold = { hold: true, hold_for: switchoverWritePauseSeconds };
  const lapse = new AbortController();
  let heldMs = performance.now();
  await setHold(hold);
  const done = work(lapse.signal);
  const ended = Promise.allSettled([done]).then(() => true);
  try {
    for (let isEnded = false; !isEnded;) {
      isEnded = await Promise.race([ended, setTimeout(takeOverHoldRenewalMs, false, { ref: false })]);
      const sentMs = performance.now();
      await setHold(hold);
      if (paths.length > 0 && performance.now() - heldMs >= hold.hold_for * 1000)
        throw new ImportError('remote', 'the hold ended early', 'Start the source Vault, and repeat this command.');
      heldMs = sentMs;
    }
    await done;
  } catch (error) {
    lapse.abort(error);
    await Promise.allSettled([done, setHold({ hold: false })]);
    throw error;
  }
}

/** Copies the changes that the source's timers make. A read that the stop interrupts is discarded. */
async function copyUntilStopped(
  waiting: readonly WaitingMount[],
  watch: SourceWatch,
  signal: AbortSignal,
): Promise<void> {
  const startMs = performance.now();
  let runningMs = startMs;
  let failingSinceMs: number | undefined;
  for (let state = await watch.readState(); state.kind !== 'sealed'; state = await watch.readState()) {
    signal.throwIfAborted();
    const isRunning = state.kind === 'running';
    if (isRunning) runningMs = performance.now();
    const silentMs = performance.now() - runningMs;
    if (state.kind === 'unknown' && silentMs > sourceUnknownTimeoutMs)
      return await requireConfirmedStop(watch, state.addresses, silentMs);
    if (performance.now() - startMs > sourceStopTimeoutMs)
      throw new ImportError('remote', 'the source Vault is still running', 'Repeat this command when you can stop it.');
    const failure = isRunning ? await copyStagedEntries(waiting) : undefined;
    if (failure !== undefined && performance.now() - (failingSinceMs ?? Infinity) > sourceReadFailureTimeoutMs)
      throw new ImportError(
        'remote',
        failure,
        'Keep the source Vault running, or start it again. Correct the error, and repeat this command.',
      );
    if (isRunning) failingSinceMs = failure === undefined ? undefined : (failingSinceMs ?? performance.now());
    await setTimeout(takeOverPollIntervalMs);
  }
}

/**
 * The question names a time, because the copy lacks the changes of a node that kept running while it was unreachable.
 */
async function requireConfirmedStop(watch: SourceWatch, addresses: readonly string[], silentMs: number): Promise<void> {
  const time = new Date(watch.getTimeMs() - silentMs).toISOString().replace(/\.\d+/, '');
  const problem = `source Vault was last seen running at ${time}, and is not known to be sealed at ${addresses.join(', ')}`;
  if (!(await watch.confirm(`The ${problem}. A failed tunnel looks the same. Did its last node stop at that time?`)))
    throw new ImportError(
      'remote',
      `the ${problem}; it may still run behind a tunnel, a proxy or a firewall`,
      `If its last node stopped at that time, ${manualStep}. Otherwise, repeat this command.`,
    );
  if ((await watch.readState()).kind === 'running')
    throw new ImportError('remote', 'the source Vault responds again', 'No mount was started. Repeat this command.');
}

/** Copies each mount once. Ends at the first mount that cannot be read, and returns the reason. */
async function copyStagedEntries(waiting: readonly WaitingMount[]): Promise<string | undefined> {
  for (const { migration, namespace, mount, copier } of waiting) {
    const { staged } = copier.importer;
    if (staged === undefined) continue;
    const entries = await staged.read().catch((error: unknown) => {
      if (!isRemoteError(error)) throw error;
      return error;
    });
    if (entries instanceof Error) return `the copy of ${namespace}${mount.path} is out of date: ${entries.message}`;
    await staged.write({ ...migration, report: new ImportReport(() => {}) }, entries);
  }
  return undefined;
}

function isRemoteError(error: unknown): error is Error {
  return error instanceof ResponseError || error instanceof ImportError;
}
