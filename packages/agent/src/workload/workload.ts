import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { RequestError } from '@lockstep/client/request-error';
import type { RefreshLoop } from '@lockstep/client/rotation/refresh-loop';
import { ApiProxy } from '../api-proxy/api-proxy.ts';
import type { BundleSequences } from '../bundle-report/bundle-reports.ts';
import { prepareWorkloadDirectory, removeWorkloadDirectory } from '../directory/workload-directory.ts';
import { builtInNames } from '@lockstep/service/delivery/file-spec';
import { openWorkloadSocket, type WorkloadSocket } from '../socket/workload-socket.ts';
import type { AgentContext } from './context.ts';
import { WorkloadCredentials } from './credentials.ts';
import { getSourceKey, type ValueSource } from './source-value.ts';
import { DeliveredFiles, markOutdated } from './delivered-files.ts';
import { createLoggedHealth, type ItemHealth } from './item-health.ts';
import { LastGoodValues } from './last-good-values.ts';
import { deliveryDelayMs } from './limits.ts';
import type {
  FileStatus,
  HostSession,
  ItemStatus,
  PinnedSecret,
  SpiffeSpec,
  WorkloadOptions,
  WorkloadStatus,
  StartedWorkload,
  DeliveryOutcome,
} from './options.ts';
import { runReloadCommand } from './reload-command.ts';
import { isTemporary } from './send-request.ts';
import { StateFile } from './state-file.ts';
import type { RunStep } from './step-queue.ts';
import { FileRenderer, type FileSet, listWorkloadFiles, type WorkloadFile } from './workload-files.ts';
import { listCredentials, type RetiredCredential, revokeCredentials, type WorkloadState } from './workload-state.ts';
import { parseRetainedVersion } from '@lockstep/service/retained-version';

/** Time that the first delivery waits for a file that has neither arrived nor failed. */
const firstDeliveryWaitMsMax = 3_000;
/**
 * Time that a new workload is not ready while its reload command runs.
 * The command may itself wait for the service's start.
 */
const firstReloadWaitMsMax = 10_000;

/**
 * Fills a workload's directory and keeps it current. It continues with the certificates, tokens and leases in
 * `stateDirectory`, and delivers them also if the cluster is unreachable. Every failure is logged and retried.
 * The timers do not keep the process alive.
 *
 * @throws {TypeError} If the options contradict each other.
 * @example
 * const options = { name, directory, stateDirectory, access, login, files, hasTokenFile: true };
 * const workload = startWorkload(context, options);
 * await workload.ready;
 */
export function startWorkload(context: AgentContext, options: WorkloadOptions): StartedWorkload {
  return new RunningWorkload(context, options);
}

/** The files in the directory, and the credentials that they replace. */
interface Delivery extends FileSet {
  readonly replaced: readonly RetiredCredential[];
  readonly sequences: BundleSequences;
  readonly pinned: readonly PinnedSecret[];
}

const listSecretVersions = ({ files }: FileSet): readonly string[] => [
  ...new Set(files.flatMap(({ secrets = [] }) => secrets)),
];

class RunningWorkload implements StartedWorkload {
  readonly ready: Promise<void>;
  readonly session: HostSession | undefined;
  readonly #context: AgentContext;
  readonly #options: WorkloadOptions;
  readonly #files: readonly WorkloadFile[];
  readonly #stateFile: StateFile<WorkloadState>;
  readonly #credentials: WorkloadCredentials;
  readonly #renderer: FileRenderer;
  readonly #lastGood: LastGoodValues;
  readonly #delivered: DeliveredFiles;
  readonly #apiProxy: ApiProxy | undefined;
  readonly #runStep: RunStep;
  readonly #health = new Map<string, ItemHealth>();
  readonly #loops: { readonly [name in 'directory' | 'reload' | 'socket' | 'apiProxy']: RefreshLoop | undefined };
  readonly #startedMs = performance.now();
  #setReady: () => void = () => undefined;
  #socket: WorkloadSocket | undefined;
  #delivery: Delivery | undefined;
  /** True until the first files of a workload without a saved state are about to be written. */
  #isNew: boolean;
  /** Digest of the files that the program has loaded. Empty while the reload command runs, and after it fails. */
  #reloadedDigest: string;
  /** The KV versions in the files that the program has last loaded. */
  #loadedSecrets: readonly string[];
  /** Digest of the files for which the reload command has last failed, unless it has run for others since. */
  #failedDigest = '';
  /** Whether the program has loaded files of this definition. Another definition starts another workload. */
  #hasLoadedDefinition: boolean;
  /** Whether the cluster was paused when it last answered that question. */
  #isClusterPaused = false;
  #pinned: readonly PinnedSecret[] = [];
  /**
   * The workload is not reported as ready until its first reload ends or this time passes. Otherwise that reload would
   * restart a service that had waited for the workload.
   */
  #firstReloadDeadlineMs = 0;
  /** Monotonic time at which the reload command last ended, or `Infinity` while it runs. */
  #reloadEndMs = -Infinity;

  constructor(context: AgentContext, options: WorkloadOptions) {
    this.#context = context;
    this.#options = options;
    this.#runStep = context.steps.createRunner();
    this.#files = listWorkloadFiles(options);
    this.#delivered = new DeliveredFiles(options);
    this.ready = new Promise((resolve) => (this.#setReady = resolve));

    this.#stateFile = new StateFile(options.stateDirectory);
    const saved = this.#stateFile.read((message) => context.log('warn', message, { workload: options.name }));
    this.#reloadedDigest = saved?.reloadedDigest ?? '';
    this.#isNew = saved === undefined;
    this.#hasLoadedDefinition = options.isResumed === true;
    this.#loadedSecrets = saved?.loadedSecrets ?? [];
    const savedFiles = saved !== undefined && isDeepStrictEqual(saved.access, options.access) ? saved.files : [];
    this.#renderer = new FileRenderer(this.#files, savedFiles, ({ name }) => this.#getHealth(`file ${name}`));
    this.#credentials = new WorkloadCredentials(context, options, saved, {
      getHealth: (key) => this.#getHealth(key),
      runStep: this.#runStep,
      // A file that cannot be rendered or written keeps a lease that its source has replaced.
      onLeaseReplace: ({ id: version, expiresMs }) => {
        this.#renderer.updateExpiry({ version, expiresMs });
        this.#delivered.updateExpiry({ version, expiresMs });
      },
      onChange: () => {
        this.#socket?.notify();
        this.#loops.directory?.wake(deliveryDelayMs);
      },
    });
    this.#lastGood = new LastGoodValues({
      files: this.#files,
      getLatest: (source) => this.#credentials.getValue(source),
      saved: saved?.lastGood ?? {},
      getHealth: (key) => this.#getHealth(`value ${key}`),
      runStep: this.#runStep,
    });

    const { spiffe, apiProxy, directory } = options;
    const session = this.#credentials.getOwnSession();
    const proxy = apiProxy && session && new ApiProxy(context, { ...apiProxy, directory, session });
    this.#apiProxy = proxy;
    this.session = session;

    const startLoop = (key: string, action: string, run: (signal: AbortSignal) => Promise<number>): RefreshLoop =>
      this.#getHealth(key).startLoop(action, (signal) => run(signal).finally(options.onStatusChange));
    this.#loops = {
      directory: startLoop('directory', 'write the files', (signal) => {
        context.busyDirectories.add(directory);
        return this.#deliver(signal).finally(() => context.busyDirectories.delete(directory));
      }),
      reload: startLoop('reload', 'reload the workload', (signal) => this.#reload(signal)),
      socket: spiffe && startLoop('socket', 'open the socket', () => this.#keepSocket(spiffe)),
      apiProxy: proxy && startLoop('api_proxy', 'open the API proxy', () => this.#keepApiProxy(proxy)),
    };
    this.pin(options.pinned ?? []);
  }

  readonly pin = (secrets: readonly PinnedSecret[]): void => {
    if (isDeepStrictEqual(secrets, this.#pinned)) return;
    this.#pinned = secrets;
    this.#credentials.pin(secrets);
    for (const { path, error } of secrets) {
      const health = this.#getHealth(getSourceKey({ kind: 'secret', path }));
      if (error === undefined) health.succeed();
      else health.fail(error);
    }
    this.#loops.directory?.wake();
  };

  readonly getOutcome = (): DeliveryOutcome => {
    if (this.#delivery?.pinned !== this.#pinned) return { kind: 'pending' };
    const { reloadDigest: digest, isComplete } = this.#delivery;
    const hasReloadFailed = digest === this.#failedDigest;
    for (const [key, { error }] of this.#health) {
      if (error === undefined) continue;
      const isRenderError = key.startsWith('file ') || key.startsWith('value ');
      if (isRenderError || (key === 'reload' && hasReloadFailed)) return { kind: 'failed', error };
    }
    const isReloaded = isComplete && digest === this.#reloadedDigest;
    return { kind: isReloaded ? 'reloaded' : 'pending' };
  };

  readonly listRetained = (): readonly string[] => {
    const loadedPaths = new Set(this.#loadedSecrets.map((version) => parseRetainedVersion(version).path));
    const rendered = new Set(this.#renderer.save().flatMap(({ secrets = [] }) => secrets));
    const renderedOnly = [...rendered].filter((version) => !loadedPaths.has(parseRetainedVersion(version).path));
    return [...this.#loadedSecrets, ...renderedOnly];
  };

  readonly getLastReloadMs = (): number => Math.min(this.#reloadEndMs, performance.now());

  readonly status = (): WorkloadStatus => {
    const { name, directory, spiffe, reload, files, hasTokenFile } = this.#options;
    const delivered = this.#describeFiles();
    const expiries = new Map(delivered.map((file) => [file.name, file.expiresMs]));
    const tokenExpiresMs = hasTokenFile
      ? expiries.get(builtInNames.token)
      : this.#credentials.getValue({ kind: 'token' })?.expiresMs;

    const items: ItemStatus[] = [];
    if (spiffe !== undefined)
      items.push(this.#describeItem('svid', [{ kind: 'svid' }], expiries.get(builtInNames.svidChain)));
    if (this.#health.has('token')) items.push(this.#describeItem('token', [{ kind: 'token' }], tokenExpiresMs));
    for (const file of files) items.push(this.#describeItem(file.name, file.sources, expiries.get(file.name)));
    items.push(this.#describeTask('directory'));
    if (spiffe !== undefined) items.push(this.#describeTask('socket'));
    if (this.#apiProxy !== undefined) items.push(this.#describeTask('api_proxy'));
    if (reload !== undefined) items.push(this.#describeTask('reload'));
    items.push(this.#describeTask('revocation'));

    const awaitsReload = this.#context.now() < this.#firstReloadDeadlineMs;
    const isDelivered = this.#isDelivered() && !awaitsReload && delivered.every(({ state }) => state === 'current');
    const unread = new Set(this.#files.filter(({ sources }) => this.#hasFailedRead(sources)).map((file) => file.name));
    const described = delivered.map((file) => (unread.has(file.name) ? markOutdated(file) : file));
    const isReady = isDelivered && unread.size === 0;
    const spiffeId = this.#credentials.getSpiffeIdentity()?.spiffeId;
    return { name, directory, isReady, isDelivered, spiffeId, files: described, items };
  };

  readonly stop = async ({ revoke }: { readonly revoke: boolean }): Promise<void> => {
    const { directory, login } = this.#options;
    await Promise.all([this.#credentials.stop(), ...Object.values(this.#loops).map((loop) => loop?.stop())]);
    await this.#saveState().catch(this.#getHealth('directory').fail);
    await this.#socket?.close();
    this.#socket = undefined;
    await this.#apiProxy?.close();
    // A stopped pod never starts again, so its report of the trust bundle is withdrawn. Otherwise every CA rotation
    // would wait a day for the pod.
    await this.#credentials.bundleHolder.close({ withdraw: revoke || login.kind === 'own' });
    if (!revoke) return;
    try {
      removeWorkloadDirectory(directory);
    } finally {
      const host = login.kind === 'host' ? login.host : undefined;
      await revokeCredentials(listCredentials(this.#buildState()), { client: this.#context.client, host });
      await this.#stateFile.remove();
    }
  };

  /**
   * Saves the state and writes the files. The state comes first, so that no crash loses a lease that is in use.
   *
   * @returns The delay before the next run, in milliseconds.
   */
  async #deliver(signal: AbortSignal): Promise<number> {
    // The credentials can change while the files are rendered, so everything about this delivery is read first.
    const replaced = this.#credentials.retired.entries;
    const sequences = this.#credentials.getBundleSequences();
    this.#credentials.bundleHolder.register(sequences.keys());
    const waitMs = this.#getFirstDeliveryWaitMs();
    const pinned = this.#pinned;
    const values = await this.#lastGood.select(signal);
    const rendered = await this.#renderer.render(values, this.#runStep, signal);

    // The files are written even if the state cannot be, because it may be on another, full disk.
    const [saving] = await Promise.allSettled([this.#saveState()]);
    if (waitMs > 0) return waitMs;
    if (this.#isNew) {
      this.#isNew = false;
      const hasWaited = await this.#credentials.snapshot.prepareFirstStart(signal);
      // The secrets may have changed during the wait, so the files are rendered again.
      if (hasWaited) return 0;
    }

    const hasWritten = await this.#delivered.write(rendered);
    if (hasWritten && rendered.files.length > 0)
      this.#context.log('info', 'wrote the files', { workload: this.#options.name });
    // An earlier configuration of this workload may have had an SVID, and left its socket behind.
    if (this.#delivery === undefined && this.#options.spiffe === undefined)
      rmSync(join(this.#options.directory, builtInNames.socket), { force: true });

    const needsReload = this.#options.reload !== undefined && rendered.reloadDigest !== this.#reloadedDigest;
    const hasBecomeComplete = rendered.isComplete && this.#delivery?.isComplete !== true;
    if (needsReload && hasBecomeComplete) this.#firstReloadDeadlineMs = this.#context.now() + firstReloadWaitMsMax;
    const isChanged = rendered.reloadDigest !== this.#delivery?.reloadDigest;
    this.#delivery = { ...rendered, replaced, sequences, pinned };
    // Without a command, the files are loaded in this turn, so that no report has them as ready but not loaded.
    if (this.#options.reload === undefined) await this.#reload(signal);
    // An unrelated event must not cut short the backoff of a failing reload command.
    else if (isChanged || rendered.reloadDigest === this.#reloadedDigest) this.#loops.reload?.wake();
    if (this.#isDelivered()) this.#setReady();
    if (saving.status === 'rejected') throw saving.reason;
    return this.#context.refreshIntervalMs;
  }

  /** The first delivery waits briefly for all files, so that the workload does not start with some of them. */
  #getFirstDeliveryWaitMs(): number {
    const isPending = (source: ValueSource): boolean => {
      const value = this.#credentials.getValue(source);
      const health = this.#getHealth(getSourceKey(source));
      if (value === undefined) return health.failures === 0;
      // A saved token or lease may have been revoked while the agent was stopped.
      const isRevocable = source.kind === 'token' || (source.kind === 'secret' && value.expiresMs !== undefined);
      return isRevocable && !health.hasResult;
    };
    if (this.#delivery !== undefined || !this.#files.some(({ sources }) => sources.some(isPending))) return 0;
    return this.#startedMs + firstDeliveryWaitMsMax - performance.now();
  }

  /** Runs the reload command if the files have changed. Returns `Infinity`, because only `#deliver` wakes this loop. */
  async #reload(signal: AbortSignal): Promise<number> {
    const delivery = this.#delivery;
    if (delivery === undefined) return Infinity;
    const { reload } = this.#options;
    if (delivery.reloadDigest !== this.#reloadedDigest) {
      const isNeeded = reload !== undefined && delivery.files.length > 0;
      if (isNeeded) await this.#requireRelayAccounts(delivery, signal);
      // A failed command may have stopped the program, so the previous files need a reload too.
      this.#reloadedDigest = '';
      this.#failedDigest = '';
      if (isNeeded) this.#reloadEndMs = Infinity;
      try {
        if (isNeeded) await runReloadCommand(reload, this.#options, signal);
      } catch (error) {
        this.#failedDigest = delivery.reloadDigest;
        throw error;
      } finally {
        this.#reloadEndMs = this.getLastReloadMs();
        if (delivery.isComplete) this.#firstReloadDeadlineMs = 0;
      }
      this.#reloadedDigest = delivery.reloadDigest;
      if (isNeeded) this.#loops.directory?.wake();
    }
    this.#hasLoadedDefinition = true;
    this.#loadedSecrets = listSecretVersions(delivery);
    this.#credentials.bundleHolder.confirm(delivery.sequences);
    if (delivery.isComplete) this.#credentials.retired.schedule(delivery.replaced);
    return Infinity;
  }

  /**
   * A relay that starts while the cluster is paused or unavailable gets no account, so its program would stay down. A
   * reload for a new token or certificate therefore waits. One for another definition or KV version does not: a paused
   * cluster assigns those only if an operator has withdrawn the previous one.
   *
   * @throws If the reload must wait.
   */
  async #requireRelayAccounts(delivery: Delivery, signal: AbortSignal): Promise<void> {
    const { login, files } = this.#options;
    if (login.kind !== 'host' || !files.some(({ format }) => format.kind === 'relays')) return;
    if (!this.#hasLoadedDefinition || this.#reloadedDigest === '') return;
    if (!isDeepStrictEqual(listSecretVersions(delivery), this.#loadedSecrets)) return;
    // The last delivery may predate the restore.
    const outcome = await login.host.request('read', 'sys/hosts/self', {}, { signal });
    signal.throwIfAborted();
    if (outcome.kind === 'applied') this.#isClusterPaused = outcome.data['paused'] === true;
    const reason = 'because a new relay would get no database account';
    if (this.#isClusterPaused) throw new Error(`the reload waits for lockstep lease resume, ${reason}`);
    if (outcome.kind !== 'applied' && isTemporary(new RequestError(outcome)))
      throw new Error(`the reload waits for the cluster, ${reason}: ${outcome.message}`);
  }

  /** Opens the socket, also after someone has deleted it. */
  async #keepSocket(spiffe: SpiffeSpec): Promise<number> {
    const { directory, access } = this.#options;
    if (this.#socket === undefined || !existsSync(join(directory, builtInNames.socket))) {
      await this.#socket?.close();
      this.#socket = undefined;
      prepareWorkloadDirectory(directory, access);
      const identity = this.#credentials.buildIdentitySource(spiffe);
      this.#socket = await openWorkloadSocket({ ...identity, directory, now: this.#context.now });
      if (this.#isDelivered()) this.#setReady();
    }
    return this.#context.refreshIntervalMs;
  }

  async #keepApiProxy(proxy: ApiProxy): Promise<number> {
    if (!proxy.isListening) {
      prepareWorkloadDirectory(this.#options.directory, this.#options.access);
      await proxy.listen();
      if (this.#isDelivered()) this.#setReady();
    }
    return this.#context.refreshIntervalMs;
  }

  #isDelivered(): boolean {
    const hasFiles = this.#delivery?.isComplete === true;
    const { spiffe, directory } = this.#options;
    const hasSocket = this.#socket !== undefined && existsSync(join(directory, builtInNames.socket));
    const token = this.#credentials.getValue({ kind: 'token' });
    const hasToken = token !== undefined && (token.expiresMs ?? Infinity) > this.#context.now();
    const hasProxy = this.#apiProxy === undefined || (this.#apiProxy.isListening && hasToken);
    return hasFiles && hasProxy && (spiffe === undefined || hasSocket);
  }

  #buildState(): WorkloadState {
    return {
      ...this.#credentials.save(),
      loadedSecrets: this.#options.reload === undefined ? [] : this.#loadedSecrets,
      lastGood: this.#lastGood.save(),
      files: this.#renderer.save(),
      access: this.#options.access,
      reloadedDigest: this.#options.reload === undefined ? '' : this.#reloadedDigest,
    };
  }

  async #saveState(): Promise<void> {
    // The step only serializes the state, and must not wait for the disk. So it returns the promise inside an object.
    const { writing } = await this.#runStep(() => ({ writing: this.#stateFile.write(this.#buildState()) }));
    await writing;
  }

  #describeFiles(): readonly FileStatus[] {
    const latest = this.#files.map(({ name, sources }) => {
      const values = sources.flatMap((source) => this.#credentials.getValue(source) ?? []);
      const hasValues = values.length === sources.length;
      const isRendered = hasValues && this.#listRenderHealths(name, sources).every(({ error }) => error === undefined);
      return { name, isRendered, values };
    });
    return this.#delivered.describe(latest, this.#context.now());
  }

  #hasFailedRead(sources: readonly ValueSource[]): boolean {
    return sources.some((source) => this.#health.get(getSourceKey(source))?.error !== undefined);
  }

  #describeItem(name: string, sources: readonly ValueSource[], expiresMs: number | undefined): ItemStatus {
    const obtained = [...new Set(sources.map(getSourceKey))].map((key) => this.#getHealth(key));
    const healths = obtained.concat(this.#listRenderHealths(name, sources));
    return {
      name,
      expiresMs,
      error: healths.find(({ error }) => error !== undefined)?.error,
      failures: healths.reduce((sum, { failures }) => sum + failures, 0),
    };
  }

  #describeTask(name: string): ItemStatus {
    const { error, failures } = this.#getHealth(name);
    return { name, expiresMs: undefined, error, failures };
  }

  #listRenderHealths(name: string, sources: readonly ValueSource[]): readonly ItemHealth[] {
    const keys = new Set([`file ${name}`, ...sources.map((source) => `value ${getSourceKey(source)}`)]);
    return [...keys].flatMap((key) => this.#health.get(key) ?? []);
  }

  /**
   * Returns the health of an item, and creates it on first use.
   *
   * @param key - A task's name, a source's key, `value KEY` for a source's last good value, or `file NAME` for the
   * rendering of a file.
   */
  #getHealth(key: string): ItemHealth {
    const known = this.#health.get(key);
    if (known !== undefined) return known;

    // The log names a source by the first file that uses it.
    const sourceKey = key.replace(/^value /, '');
    const isThisSource = (source: ValueSource): boolean => source.kind !== 'svid' && getSourceKey(source) === sourceKey;
    const file = this.#options.files.find(({ sources }) => sources.some(isThisSource));
    const fields = { workload: this.#options.name, item: file?.name ?? key.replace(/^file /, '') };
    const health = createLoggedHealth(this.#context.log, fields, () => {
      this.#options.onStatusChange?.();
      if (this.#delivery === undefined) this.#loops.directory?.wake(deliveryDelayMs);
    });
    this.#health.set(key, health);
    return health;
  }
}
