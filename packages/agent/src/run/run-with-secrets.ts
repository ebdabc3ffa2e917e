import { closeSync } from 'node:fs';
import { constants } from 'node:os';
import type { Client, ClientOptions } from '@lockstep/client/client';
import { openHttpClient } from '@lockstep/client/http-client';
import { RequestError } from '@lockstep/client/request-error';
import { type BackgroundError, RefreshLoop } from '@lockstep/client/rotation/refresh-loop';
import { openSession } from '../login/session.ts';
import { openSource, type Source } from '../sources/source.ts';
import { CommandProcess, type CommandResult } from './command-process.ts';
import { buildVariables } from './environment.ts';
import { ignoreSignalsIn, type Inheritance, restoreOpenFilesLimit } from './inheritance.ts';
import { cleanupTimeoutMs, warningIntervalMs } from './limits.ts';
import { type Mapping, MappingError } from './mappings.ts';
import { isFromTerminal, isStopSignal, listForwardedSignals } from './signals.ts';

export interface RunOptions {
  readonly connection: ClientOptions;
  readonly mappings: readonly Mapping[];
  /** The program and its arguments. */
  readonly command: readonly string[];
  /** A secret replaces an inherited variable of the same name. */
  readonly inheritance: Inheritance;
  /** If set, the command is restarted when a variable changes. */
  readonly restart: { readonly pollIntervalMs: number; readonly stopTimeoutMs: number } | undefined;
  /** Receives warnings and notices, which contain no secrets. */
  readonly log: (message: string) => void;
  /** Returns the time in milliseconds since the Unix epoch. */
  readonly now: () => number;
}

/**
 * Runs a command with secrets in its environment, and passes this process's signals on to it. Leases are renewed while
 * it runs, and revoked before this function returns or throws.
 *
 * @returns How the command ended. A signal that arrives before the command has started is returned as its result.
 * @throws {RequestError} If a secret cannot be read. The message has a line for each such secret.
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
  /** One source per path, so that a user name and a password come from the same lease. */
  readonly #sources = new Map<string, Source>();
  readonly #startCancelled = new AbortController();
  readonly #requestsCancelled = new AbortController();
  readonly #warnedAtMs = new Map<string, number>();
  #stopRenewal: (() => void) | undefined;
  #process: CommandProcess | undefined;
  #variables: ReadonlyMap<string, string> = new Map();
  /** Set while the command is being stopped for a restart. */
  #restarting: Promise<void> | undefined;
  #background: Promise<unknown> = Promise.resolve();
  #stopSignal: NodeJS.Signals | undefined;
  #hasEnded = false;

  constructor(options: RunOptions) {
    this.#options = options;
    const client = openHttpClient(options.connection);
    const { signal } = this.#requestsCancelled;
    this.#client = {
      ...client,
      request: (operation, path, data, given) =>
        client.request(operation, path, data, { ...given, signal: given?.signal ?? signal }),
    };
  }

  handleSignal(signal: NodeJS.Signals): void {
    const isIgnored = this.#options.inheritance.ignoredSignals.includes(constants.signals[signal]);
    if (!isIgnored && isStopSignal(signal, { hasStarted: this.#process !== undefined })) this.#stopSignal ??= signal;
    if (this.#process !== undefined) {
      if (!isFromTerminal(signal)) this.#process.send(signal);
    } else if (this.#stopSignal !== undefined) {
      this.#startCancelled.abort();
      // A request that may create a lease gets time to finish, so that the lease can be revoked.
      this.#cancelRequestsLater();
    }
  }

  /** Reads all secrets. Returns a result if a signal has ended the run. */
  async openSources(): Promise<CommandResult | undefined> {
    const { mappings, restart, now } = this.#options;
    const shared = {
      now,
      signal: this.#startCancelled.signal,
      pollIntervalMs: restart?.pollIntervalMs,
      onChange: restart && (() => this.#restartIfChanged()),
      onError: (error: BackgroundError) => this.#warn(error),
    };
    const results = await Promise.allSettled(
      [...new Set(mappings.map(({ path }) => path))].map(async (path) => {
        try {
          this.#sources.set(path, await openSource(this.#client, { ...shared, path }));
        } catch (error) {
          if (!(error instanceof RequestError)) throw error;
          const origin = mappings.find((mapping) => mapping.path === path)?.origin;
          throw new RequestError({ ...error.outcome, message: `${origin}: ${error.message}` });
        }
      }),
    );
    if (this.#stopSignal !== undefined) return { kind: 'signaled', signal: this.#stopSignal };
    const errors: readonly Error[] = results.flatMap((result) => (result.status === 'rejected' ? [result.reason] : []));
    const [first] = errors;
    if (first instanceof RequestError)
      throw new RequestError({ ...first.outcome, message: errors.map(({ message }) => message).join('\n') });
    if (first !== undefined) throw first;
    return undefined;
  }

  /** Runs the command until it ends for a reason other than a restart. */
  async supervise(): Promise<CommandResult> {
    const { inheritance, restart, log } = this.#options;
    const { environment, descriptors } = inheritance;
    const command = ignoreSignalsIn(this.#options.command, inheritance);
    this.#variables = this.#buildVariables();
    for (const [path, source] of this.#sources)
      if (Object.values(source.revealFields()).every((value) => value === null)) log(`${path} has no fields`);
    this.#keepTokenAlive();
    restoreOpenFilesLimit(inheritance);
    for (;;) {
      this.#process = new CommandProcess(
        command,
        { ...environment, ...Object.fromEntries(this.#variables) },
        descriptors,
      );
      // The other end of a pipe must see it close when the command closes it.
      if (restart === undefined) for (const descriptor of descriptors) closeSync(descriptor);
      const result = await this.#process.result;
      if (this.#restarting === undefined) return result;
      await this.#restarting;
      this.#restarting = undefined;
      if (this.#stopSignal !== undefined) return result;
      // Other secrets may have changed while the command was stopping.
      if (this.#updateVariables() === undefined) continue;
      const revocations = [...this.#sources.values()].map((source) => source.revokeReplaced());
      this.#background = Promise.all([this.#background, ...revocations]).then(() => undefined);
    }
  }

  async close(): Promise<void> {
    this.#hasEnded = true;
    this.#warnedAtMs.clear();
    this.#cancelRequestsLater();
    await Promise.all([...this.#sources.values()].map((source) => source.close({ revoke: true })));
    await this.#background;
    this.#stopRenewal?.();
    this.#requestsCancelled.abort();
    this.#client.close();
  }

  #cancelRequestsLater(): void {
    setTimeout(() => this.#requestsCancelled.abort(), cleanupTimeoutMs).unref();
  }

  /** Renews the token if the run still needs it, because leases end with their token. */
  #keepTokenAlive(): void {
    const { connection, restart } = this.#options;
    const { token } = connection;
    const hasLease = [...this.#sources.values()].some(({ expiresAtMs }) => expiresAtMs !== undefined);
    if (token === undefined || (!hasLease && restart === undefined)) return;
    const onError = (error: BackgroundError): void => (this.#hasEnded ? undefined : this.#warn(error));
    const session = openSession(this.#client, { connection, login: { method: 'token', token: () => token }, onError });
    // The session renews the token once it has looked it up, so only the lookup needs retries here.
    const lookup = new RefreshLoop(
      { action: 'renew the token', onError, run: () => session.getToken().then(() => Infinity) },
      0,
    );
    this.#stopRenewal = () => {
      void lookup.stop();
      session.close();
    };
  }

  #restartIfChanged(): void {
    const { restart, log } = this.#options;
    if (restart === undefined || this.#process === undefined || this.#restarting !== undefined) return;
    if (this.#hasEnded || this.#stopSignal !== undefined) return;
    const changed = this.#updateVariables() ?? [];
    if (changed.length === 0) return;
    log(`restarting the command, because ${changed.join(', ')} changed`);
    this.#restarting = this.#process.stop(restart.stopTimeoutMs);
  }

  /** Returns the names of the changed variables. If the new fields do not fit, keeps the variables and returns undefined. */
  #updateVariables(): readonly string[] | undefined {
    const before = this.#variables;
    try {
      this.#variables = this.#buildVariables();
    } catch (error) {
      if (!(error instanceof MappingError)) throw error;
      this.#options.log(`the command keeps its variables: ${error.message}`);
      return undefined;
    }
    const names = new Set([...before.keys(), ...this.#variables.keys()]);
    return [...names].filter((name) => before.get(name) !== this.#variables.get(name));
  }

  #buildVariables(): ReadonlyMap<string, string> {
    return buildVariables(this.#options.mappings, (path) => this.#sources.get(path)?.revealFields() ?? {});
  }

  #warn({ action, message }: BackgroundError): void {
    if (performance.now() - (this.#warnedAtMs.get(action) ?? -Infinity) < warningIntervalMs) return;
    this.#warnedAtMs.set(action, performance.now());
    this.#options.log(message);
  }
}
