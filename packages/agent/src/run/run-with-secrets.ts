import { closeSync } from 'node:fs';
import { constants } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client, ClientOptions } from '@lockstep/client/client';
import type { EndpointPool } from '@lockstep/client/endpoints/endpoint-pool';
import { openHttpClient } from '@lockstep/client/http-client';
import { runUserAgent } from '@lockstep/service/names';
import { RequestError } from '@lockstep/client/request-error';
import { type BackgroundError, RefreshLoop } from '@lockstep/client/rotation/refresh-loop';
import { hasTerminal, isInForeground } from '@lockstep/platform/process-table';
import type { LoginMethod } from '../login/login-methods.ts';
import { addUnwrapping } from '../login/wrapped-secret-id.ts';
import { RelaySet, type RelaySetOptions } from '../relay/relay-set.ts';
import type { SourceClient, SourceOptions } from '../sources/source.ts';
import { CommandProcess, type CommandResult } from './command-process.ts';
import type { ResolvedVariable, VariableOptions } from './environment.ts';
import { ignoreSignalsIn, type Inheritance, raiseOpenFilesLimit, restoreOpenFilesLimit } from './inheritance.ts';
import { cleanupTimeoutMs } from './limits.ts';
import { MappingError } from './mappings.ts';
import type { Mapping } from '@lockstep/service/delivery/file-spec';
import { describeUnquotedFile, FolderError, insertFolder } from '@lockstep/service/delivery/files-variable';
import { listPaths } from '@lockstep/service/delivery/variables';
import { CrashPolicy } from './crash-policy.ts';
import { openRunFolder, removeAbandonedFolders, type RunFolder } from './run-folder.ts';
import { planVariables, type ReadPlan, type RunPlan } from './run-plan.ts';
import { RunSession } from './run-session.ts';
import { RunSources } from './run-sources.ts';
import { createWarner } from './warnings.ts';

/** Omits the signals that report a fault of this process or an event of its children. launch.sh has the same list. */
const forwardedSignals: readonly NodeJS.Signals[] = [
  'SIGHUP',
  'SIGINT',
  'SIGQUIT',
  'SIGTERM',
  'SIGUSR1',
  'SIGUSR2',
  'SIGWINCH',
  'SIGABRT',
  'SIGALRM',
  'SIGVTALRM',
  'SIGPROF',
  'SIGIO',
  'SIGPWR',
  'SIGURG',
  'SIGXCPU',
  // Ctrl-Break, which only Windows has.
  'SIGBREAK',
];
const jobControlSignals: readonly NodeJS.Signals[] = ['SIGTSTP', 'SIGCONT', 'SIGTTIN', 'SIGTTOU'];
/** A program ignores these signals by default, or only pauses. */
const harmlessSignals: readonly NodeJS.Signals[] = ['SIGWINCH', 'SIGURG', ...jobControlSignals];

export interface RunOptions {
  readonly connection: ClientOptions;
  /** If set, `connection` must have no token. */
  readonly login: LoginMethod | undefined;
  /** The login of the relays, if it differs. */
  readonly relayLogin?: LoginMethod | undefined;
  readonly relayStatusAddress?: RelaySetOptions['statusAddress'];
  readonly mappings: readonly Mapping[] | ReadPlan;
  /** If true, `VAULT_TOKEN` is a variable with the token of the run, and `VAULT_ADDR` with the node in use. */
  readonly passesToken?: boolean;
  /** The program and its arguments. `$LOCKSTEP_FILES` is replaced if the plan has a folder. */
  readonly command: readonly string[];
  /** A secret replaces an inherited variable of the same name, unless `variableOptions` preserves it. */
  readonly inheritance: Inheritance;
  readonly variableOptions: VariableOptions;
  /** Receives the variables once, before the command starts. If it returns false, the run ends with exit code 0. */
  readonly reviewVariables?: (variables: readonly ResolvedVariable[]) => boolean;
  /** If set, the command is restarted when it crashes, and when a variable or a file changes. */
  readonly restart: { readonly pollIntervalMs: number } | undefined;
  /** Time from SIGTERM to SIGKILL. */
  readonly stopTimeoutMs: number;
  /** Receives the secrets' values before each start of the command. */
  readonly onValues: ((values: readonly string[]) => void) | undefined;
  /** Receives warnings and notices, which contain no secrets. */
  readonly log: (message: string) => void;
  /** Returns the time in milliseconds since the Unix epoch. */
  readonly now: () => number;
}

/**
 * Runs a command with secrets in its environment and in files, and passes this process's signals on to it. Leases are
 * renewed while it runs. They are revoked, and the files removed, before this function returns or throws.
 *
 * @returns How the command ended. A signal that arrives before the command has started is returned as its result.
 * @throws {RequestError} If the login fails, if the command was stopped because its credentials have ended, or if a
 * secret cannot be read. The message then has a line for each such secret.
 * @throws {MappingError} If a mapping does not fit its secret.
 */
export async function runWithSecrets(options: RunOptions): Promise<CommandResult> {
  const run = new Run(options);
  const onSignal = (signal: NodeJS.Signals): void => run.handleSignal(signal);
  const forwardedSignals = listForwardedSignals();
  for (const signal of forwardedSignals) process.on(signal, onSignal);
  try {
    return (await run.openSources()) ?? (await run.supervise());
  } finally {
    await run.close();
    for (const signal of forwardedSignals) process.off(signal, onSignal);
  }
}

class Run {
  readonly #options: RunOptions;
  readonly #client: Client;
  readonly #endpoints: EndpointPool;
  readonly #sources: RunSources;
  readonly #startCancelled = new AbortController();
  readonly #requestsCancelled = new AbortController();
  readonly #session: RunSession;
  readonly #relays: RelaySet;
  #warn: (error: BackgroundError) => void;
  #mappingsPoll: RefreshLoop | undefined;
  #process: CommandProcess | undefined;
  #variables: ReadonlyMap<string, string> = new Map();
  #fileDigests: ReadonlyMap<string, string> = new Map();
  #folder: RunFolder | undefined;
  readonly #crashes = new CrashPolicy();
  /** Set from a crash until the next start. Aborting it ends the delay. */
  #backoff: AbortController | undefined;
  /** Monotonic time of the last signal that can end the command. */
  #signaledMs = -Infinity;
  /** Set while the command is being stopped for a restart. */
  #restarting: Promise<void> | undefined;
  /** Set once the command's credentials have ended. */
  #expiry: { readonly reason: string; readonly stopping: Promise<void> | undefined } | undefined;
  #background: Promise<unknown> = Promise.resolve();
  #stopSignal: NodeJS.Signals | undefined;
  #hasEnded = false;

  constructor(options: RunOptions) {
    this.#options = options;
    this.#warn = createWarner(options.log);
    this.#sources = new RunSources({
      getSourceOptions: (path, plan) => this.#buildSourceOptions(path, plan),
      variableOptions: { ...options.variableOptions, getRelayAddress: (path) => this.#relays.getAddress(path) },
      signal: this.#startCancelled.signal,
      now: options.now,
      log: options.log,
      onError: (error) => this.#warn(error),
      onChange: () => this.#restartIfChanged(),
    });
    const client = openHttpClient({ ...options.connection, userAgent: runUserAgent });
    const connection = { ...options.connection, endpoints: client.endpoints };
    this.#endpoints = client.endpoints;
    client.endpoints.probeFirst();
    const { signal } = this.#requestsCancelled;
    this.#client = {
      ...client,
      request: (operation, path, data, given) =>
        client.request(operation, path, data, { ...given, signal: given?.signal ?? signal }),
    };
    // The session and the relays share the secret ID, because a wrapping token works only once.
    const login = options.login && addUnwrapping(this.#client, options.login);
    this.#session = new RunSession(this.#client, {
      ...options,
      connection,
      login,
      onError: (error) => (this.#hasEnded && error.action !== 'revoke the token' ? undefined : this.#warn(error)),
      onToken: options.passesToken === true ? () => this.#restartIfChanged() : undefined,
      onEnd: (reason) => this.#stopForExpiry(reason),
    });
    this.#relays = new RelaySet(
      {
        client: this.#client,
        connection,
        login: options.relayLogin ?? login,
        now: options.now,
        log: options.log,
        onError: (error) => this.#warn(error),
        onEnd: (reason) => this.#stopForExpiry(reason),
      },
      { statusAddress: options.relayStatusAddress },
    );
  }

  handleSignal(signal: NodeJS.Signals): void {
    const isIgnored = this.#options.inheritance.ignoredSignals.includes(constants.signals[signal]);
    const running = this.#backoff === undefined ? this.#process : undefined;
    if (!isIgnored && isStopSignal(signal, { hasStarted: running !== undefined })) this.#stopSignal ??= signal;
    if (running !== undefined) {
      if (!isIgnored && !harmlessSignals.includes(signal)) this.#signaledMs = performance.now();
      if (!isFromTerminal(signal)) running.send(signal);
    } else if (this.#stopSignal !== undefined) {
      this.#backoff?.abort();
      this.#startCancelled.abort();
      // A request that may create a lease gets time to finish, so that the lease can be revoked.
      this.#cancelRequestsLater();
    }
  }

  /** Logs in, and reads all secrets. Returns a result if a signal has ended the run. */
  async openSources(): Promise<CommandResult | undefined> {
    const { mappings, restart, inheritance, log } = this.#options;
    this.#background = removeAbandonedFolders(inheritance.environment, log);
    try {
      const client = await this.#session.open();
      const isFixed = typeof mappings !== 'function';
      const { signal } = this.#startCancelled;
      const plan = isFixed ? planVariables(mappings) : await mappings(client, signal, () => this.#openFolder());
      await this.#relays.start(plan);
      await this.#sources.use(client, plan, async () => {
        await this.#session.watch(this.#sources.byPath, { hasFiles: plan.files.length > 0 });
        await this.#sources.snapshot.prepareFirstStart(signal);
      });
      if (!isFixed && restart !== undefined) this.#followMappings(client, mappings, restart.pollIntervalMs);
    } catch (error) {
      if (this.#stopSignal === undefined) throw error;
    }
    return this.#stopSignal === undefined ? undefined : { kind: 'signaled', signal: this.#stopSignal };
  }

  /** Runs the command until it ends for a reason other than a restart. */
  async supervise(): Promise<CommandResult> {
    const { inheritance, restart, log, reviewVariables } = this.#options;
    if (reviewVariables?.(this.#sources.resolveVariables()) === false) return { kind: 'exited', code: 0 };
    const { environment, descriptors } = inheritance;
    this.#variables = this.#buildVariables();
    this.#fileDigests = this.#sources.fileDigests;
    const warning = describeUnquotedFile(this.#options.command, [...this.#fileDigests.keys()]);
    if (warning !== undefined) log(warning);
    for (const [path, source] of this.#sources.byPath)
      if (Object.values(source.revealFields()).every((value) => value === null)) log(`${path} has no fields`);
    while (this.#expiry === undefined) {
      const command = ignoreSignalsIn(this.#buildCommand(), inheritance);
      restoreOpenFilesLimit(inheritance);
      this.#reportValues();
      // Vault's clients take one address. A failover is no reason for a restart, so it is not one of the variables.
      const address = this.#options.passesToken === true ? { VAULT_ADDR: this.#endpoints.current.address.text } : {};
      this.#process = new CommandProcess(
        command,
        { ...environment, ...address, ...Object.fromEntries(this.#variables) },
        descriptors,
      );
      if (!this.#relays.isEmpty) raiseOpenFilesLimit(inheritance);
      // The other end of a pipe must see it close when the command closes it.
      if (restart === undefined) for (const descriptor of descriptors) closeSync(descriptor);
      const startedMs = performance.now();
      const result = await this.#process.result;
      this.#crashes.recordRun(performance.now() - startedMs);
      if (this.#expiry !== undefined) break;
      if (this.#restarting === undefined) {
        const delayMs = this.#planCrashRestart(result);
        this.#backoff = new AbortController();
        await this.#process.stop(this.#options.stopTimeoutMs);
        if (delayMs === undefined) return result;
        await sleep(delayMs, undefined, { signal: this.#backoff.signal }).catch(() => undefined);
      }
      await this.#restarting;
      await this.#sources.prepareRestart();
      const hasCrashed = this.#backoff !== undefined;
      this.#restarting = undefined;
      this.#backoff = undefined;
      if (this.#stopSignal !== undefined) return hasCrashed ? { kind: 'signaled', signal: this.#stopSignal } : result;
      // Other secrets may have changed while the command was stopping.
      if (this.#updateVariables() !== undefined) this.#revokeReplaced();
    }
    await this.#expiry.stopping;
    const message = `the command was stopped, because ${this.#expiry.reason}`;
    throw new RequestError({ kind: 'refused', code: 'failed-precondition', message });
  }

  async close(): Promise<void> {
    this.#hasEnded = true;
    // A failure to revoke is printed even if the same action has just failed.
    this.#warn = createWarner(this.#options.log);
    this.#cancelRequestsLater();
    this.#startCancelled.abort();
    // The files go first, because the rest can wait for the cluster.
    await this.#sources.stopWriting();
    await this.#folder?.remove();
    await this.#mappingsPoll?.stop();
    // Leases end with their token.
    await Promise.all([this.#sources.close({ revoke: !this.#session.hasTokenEnded }), this.#relays.close()]);
    await this.#background;
    await this.#session.close();
    this.#requestsCancelled.abort();
    this.#client.close();
  }

  async #openFolder(): Promise<string> {
    const { signal } = this.#startCancelled;
    signal.throwIfAborted();
    this.#folder ??= await openRunFolder(this.#options.inheritance.environment, this.#options.log);
    if (signal.aborted) await this.#folder.remove();
    return this.#folder.path;
  }

  #buildCommand(): readonly string[] {
    const { command } = this.#options;
    const { folder } = this.#sources.plan;
    try {
      return folder === undefined ? command : command.map((word) => insertFolder(word, folder));
    } catch (error) {
      throw error instanceof FolderError ? new MappingError(error.message) : error;
    }
  }

  #reportValues(): void {
    const secrets = [...this.#variables].flatMap(([name, value]) => (this.#sources.isLiteral(name) ? [] : value));
    this.#options.onValues?.([...secrets, ...this.#sources.revealFileValues()]);
  }

  /** Returns the delay before a command that has ended by itself starts again, or undefined if the run ends. */
  #planCrashRestart(result: CommandResult): number | undefined {
    const { restart, stopTimeoutMs, log } = this.#options;
    // A program may report any exit code after a signal, for example when its terminal has closed.
    const wasSignaled = this.#stopSignal !== undefined || performance.now() - this.#signaledMs < stopTimeoutMs;
    if (restart === undefined || wasSignaled) return undefined;
    const decision = this.#crashes.decide(result);
    if (decision.kind !== 'end') log(decision.message);
    return decision.kind === 'restart' ? decision.delayMs : undefined;
  }

  #buildVariables(): ReadonlyMap<string, string> {
    const variables = this.#sources.buildVariables();
    const token = this.#options.passesToken === true ? this.#session.token : undefined;
    if (token === undefined) return variables;
    if (variables.has('VAULT_TOKEN')) throw new MappingError('a mapping sets VAULT_TOKEN; remove it, or --keep-token');
    return new Map([...variables, ['VAULT_TOKEN', token.revealText()]]);
  }

  /** Without restarts, only a file can follow its source. It then keeps a credential that a variable has too. */
  #buildSourceOptions(path: string, { mappings, files }: RunPlan): SourceOptions {
    const { restart, now } = this.#options;
    const sources = files.flatMap((file) => file.sources);
    const isFollowed = restart !== undefined || sources.some((one) => one.kind === 'secret' && one.path === path);
    return {
      path,
      now,
      signal: this.#startCancelled.signal,
      pollIntervalMs: restart?.pollIntervalMs,
      onChange: isFollowed ? () => this.#sources.noteChange() : undefined,
      keepsCredential: restart === undefined && listPaths(mappings).includes(path),
      onRefresh: () => {
        this.#session.noteSuccess(path);
        this.#sources.snapshot.update();
      },
      onError: (error) => {
        this.#warn(error);
        this.#session.noteFailure(path, error);
      },
    };
  }

  #followMappings(client: SourceClient, readPlan: ReadPlan, intervalMs: number): void {
    const run = async (signal: AbortSignal): Promise<number> => {
      const plan = await readPlan(client, signal, () => this.#openFolder());
      await this.#relays.start(plan);
      await this.#sources.use(client, plan);
      this.#restartIfChanged();
      return intervalMs;
    };
    const onError = (error: BackgroundError): void => this.#warn(error);
    this.#mappingsPoll = new RefreshLoop({ action: "follow the service's definition", run, onError }, intervalMs);
  }

  #revokeReplaced(): void {
    const revocations = [this.#sources.revokeReplaced(), this.#relays.closeOthers(this.#sources.plans)];
    this.#background = Promise.all([this.#background, ...revocations]).then(() => undefined);
  }

  #cancelRequestsLater(): void {
    setTimeout(() => this.#requestsCancelled.abort(), cleanupTimeoutMs).unref();
  }

  #stopForExpiry(reason: string): void {
    if (this.#hasEnded || this.#expiry !== undefined) return;
    this.#expiry = { reason, stopping: this.#restarting ?? this.#process?.stop(this.#options.stopTimeoutMs) };
    this.#backoff?.abort();
  }

  #restartIfChanged(): void {
    const { restart, stopTimeoutMs, log } = this.#options;
    if (this.#process === undefined || this.#restarting !== undefined) return;
    if (this.#hasEnded || (this.#stopSignal ?? this.#expiry) !== undefined) return;
    if (restart === undefined) return this.#noteRewrittenFiles();
    const changed = this.#updateVariables();
    if (changed === undefined) return;
    // A source may have been replaced with one that has the same values.
    if (changed.length === 0) return this.#revokeReplaced();
    log(`restarting the command, because ${changed.join(', ')} changed`);
    this.#restarting = this.#process.stop(stopTimeoutMs);
    // The change may repair a command that has crashed.
    this.#backoff?.abort();
  }

  #noteRewrittenFiles(): void {
    const before = this.#fileDigests;
    this.#fileDigests = this.#sources.fileDigests;
    const changed = listChanged(before, this.#fileDigests);
    if (changed.length === 0) return;
    this.#reportValues();
    this.#options.log(`rewrote ${changed.join(', ')}; to restart the command after such a change, add --restart`);
  }

  /**
   * Returns the names of the changed variables and files. If the new fields do not fit, keeps the variables and returns
   * undefined.
   */
  #updateVariables(): readonly string[] | undefined {
    const before = this.#variables;
    try {
      this.#variables = this.#buildVariables();
    } catch (error) {
      if (!(error instanceof MappingError)) throw error;
      this.#options.log(`the command keeps its variables: ${error.message}`);
      return undefined;
    }
    const digests = this.#fileDigests;
    this.#fileDigests = this.#sources.fileDigests;
    return [...listChanged(before, this.#variables), ...listChanged(digests, this.#fileDigests)];
  }
}

function listChanged(before: ReadonlyMap<string, string>, after: ReadonlyMap<string, string>): readonly string[] {
  return [...new Set([...before.keys(), ...after.keys()])].filter((name) => before.get(name) !== after.get(name));
}

/** With a terminal, job control must stop this process too, or the shell would keep waiting for it. */
function listForwardedSignals(): readonly NodeJS.Signals[] {
  return hasTerminal() ? forwardedSignals : [...forwardedSignals, ...jobControlSignals];
}

/** A terminal sends these signals to every process in the foreground, and so to the command as well. */
function isFromTerminal(signal: NodeJS.Signals): boolean {
  return ['SIGINT', 'SIGQUIT', 'SIGWINCH'].includes(signal) && isInForeground();
}

/** Returns whether the command is not started, or not started again, after a signal. */
function isStopSignal(signal: NodeJS.Signals, { hasStarted }: { readonly hasStarted: boolean }): boolean {
  return ['SIGINT', 'SIGQUIT', 'SIGBREAK', 'SIGTERM', ...(hasStarted ? [] : ['SIGHUP', 'SIGALRM', 'SIGABRT'])].includes(
    signal,
  );
}
