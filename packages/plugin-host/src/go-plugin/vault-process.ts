import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { type Server, status } from '@grpc/grpc-js';
import type { PluginFile } from '@lockstep/contract/plugin-file';
import { getErrorMessage, LockstepError } from '@lockstep/contract/errors';
import { redact } from '@lockstep/contract/redact';
import { concurrentPluginCallsMax, unresponsivePluginTimeoutMs, pluginStartTimeoutMs } from '../limits.ts';
import { copyVerifiedPluginFile } from '../pinned-file.ts';
import { createPluginUnavailableError, awaitPluginCall } from './await-plugin.ts';
import { PluginCallError, PluginGrpcClient } from './plugin-client.ts';
import { type PluginHandshake, type PluginProtocol, buildHandshakeEnvironment, parseHandshake } from './handshake.ts';
import { healthCheckMethod, type GrpcMethod, multiplexingSupportMethod, shutdownMethod } from './messages.ts';
import { generateClientIdentity } from './client-identity.ts';
import { PluginOutputLimitMonitor, SupervisedProcess } from './supervised-process.ts';

/** Time to wait for a plugin's exit status after its connection breaks, which usually means that it exited. */
const pluginExitStatusTimeoutMs = 1_000;

interface ProcessParts {
  readonly program: SupervisedProcess;
  readonly client: PluginGrpcClient;
  readonly isMultiplexed: boolean;
  readonly folder: string;
  /** The values of the plugin's environment variables. */
  readonly secrets: readonly string[];
  readonly quotesOutput: boolean;
}

/** The exit status, followed by the reason only if it is a message of Go's runtime, which quotes no data. */
const exitWithoutOutput = /^[^:]*(: panic: runtime error: .*)?/;

/** One running process of a Vault plugin. */
export class VaultPluginProcess {
  /** Whether the process can serve several instances. */
  readonly isMultiplexed: boolean;
  /** Resolves with a description of how the process exited. */
  readonly ended: Promise<string>;
  readonly #name: string;
  readonly #program: SupervisedProcess;
  readonly #client: PluginGrpcClient;
  readonly #folder: string;
  readonly #secrets: readonly string[];
  readonly #exitListeners = new Set<(reason: string) => void>();
  #exitReason: string | undefined;
  #serverCount = 0;
  #inFlight = 0;
  #isStopping = false;

  constructor(name: string, parts: ProcessParts) {
    this.#name = name;
    this.#program = parts.program;
    this.#client = parts.client;
    this.#folder = parts.folder;
    this.isMultiplexed = parts.isMultiplexed;
    this.#secrets = parts.secrets;
    this.ended = parts.program.ended.then((description) => {
      const reason = this.redact(parts.quotesOutput ? description : (exitWithoutOutput.exec(description)?.[0] ?? ''));
      this.#exitReason = reason;
      for (const listener of this.#exitListeners) listener(reason);
      return reason;
    });
  }

  /** Whether the process has as many calls in flight as it may. */
  get isFull(): boolean {
    return this.#inFlight >= concurrentPluginCallsMax;
  }

  /** Calls `listener` when the process exits, or at once if it has. Returns a function that removes the listener. */
  onExit(listener: (reason: string) => void): () => void {
    if (this.#exitReason === undefined) this.#exitListeners.add(listener);
    else listener(this.#exitReason);
    return () => void this.#exitListeners.delete(listener);
  }

  /** Removes the values of the plugin's environment variables from its text. */
  redact(text: string): string {
    return redact(text, this.#secrets);
  }

  /** Whether `stop` was called, in which case an exit is not a crash. */
  get isStopping(): boolean {
    return this.#isStopping;
  }

  /**
   * Calls the plugin. Rejects with `PluginCallError` if it returns an error, or `unavailable` if it does not respond.
   */
  async call<Q, R>(
    method: GrpcMethod<Q, R>,
    request: Q,
    { signal, instance }: { readonly signal: AbortSignal; readonly instance: string | undefined },
  ): Promise<R> {
    if (this.isFull)
      throw createPluginUnavailableError(this.#name, `already has ${concurrentPluginCallsMax} calls in flight`);
    this.#inFlight += 1;
    try {
      return await awaitPluginCall(
        signal,
        this.#name,
        this.#withExitReason(this.#client.call(method, request, { signal, instance })),
      );
    } catch (error) {
      if (signal.aborted) void this.#killIfUnresponsive();
      throw error;
    } finally {
      this.#inFlight -= 1;
    }
  }

  /**
   * Starts `server` for calls from the plugin, and returns the ID under which the plugin can reach it. The socket is in
   * the process's directory, which has mode 0700, and the server accepts only the process's TLS certificate.
   */
  async serve(server: Server): Promise<number> {
    this.#serverCount += 1;
    const id = this.#serverCount;
    const address = join(this.#folder, `host${id}`);
    await new Promise<void>((resolve, reject) => {
      server.bindAsync(`unix:${address}`, this.#client.createServerCredentials(), (error) => {
        if (error === null) resolve();
        else reject(createPluginUnavailableError(this.#name, `has no socket for its storage: ${error.message}`));
      });
    });
    this.#client.announce({ id, network: 'unix', address });
    return id;
  }

  /** Ends the process at once. This counts as a crash. */
  kill(): void {
    this.#program.kill();
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    // Request a graceful shutdown, then kill the process regardless of the result.
    await this.#client
      .call(shutdownMethod, {}, { signal: AbortSignal.timeout(unresponsivePluginTimeoutMs) })
      .catch(() => undefined);
    this.#program.kill();
    await this.ended;
  }

  async #withExitReason<T>(response: Promise<T>): Promise<T> {
    try {
      return await response;
    } catch (error) {
      // If the connection broke, wait briefly for the process's exit status, which gives a more useful error.
      if (!(error instanceof PluginCallError) || error.status !== status.UNAVAILABLE) throw error;
      const exitDescription = await Promise.race([this.ended, pause(pluginExitStatusTimeoutMs)]);
      if (exitDescription === undefined) void this.#killIfUnresponsive();
      throw createPluginUnavailableError(this.#name, exitDescription ?? `can't be reached: ${error.message}`);
    }
  }

  /** Kills the process if it fails a health check. */
  async #killIfUnresponsive(): Promise<void> {
    try {
      await this.#client.call(
        healthCheckMethod,
        { name: 'plugin' },
        { signal: AbortSignal.timeout(unresponsivePluginTimeoutMs) },
      );
    } catch {
      this.#program.kill();
    }
  }
}

async function pause(ms: number): Promise<undefined> {
  await new Promise<void>((resolve) => {
    setTimeout(resolve, ms).unref();
  });
}

/**
 * Verifies the executable's hash, starts it and completes the handshake. Rejects if a step fails or `signal` aborts.
 */
export async function startVaultPluginProcess(
  file: PluginFile,
  protocol: PluginProtocol,
  signal: AbortSignal,
): Promise<VaultPluginProcess> {
  const folder = await mkdtemp(join(tmpdir(), 'lockstep-plugin-'));
  const removeFolder = (): Promise<void> => rm(folder, { recursive: true, force: true });
  try {
    const path = join(folder, basename(file.path));
    await copyVerifiedPluginFile(file, path);
    const identity = await generateClientIdentity();
    const configuredEnv = Object.fromEntries((file.env ?? []).map((setting) => splitSetting(setting)));
    const env = {
      ...configuredEnv,
      ...buildHandshakeEnvironment({ protocol, certificatePem: identity.certificate, folder }),
    };
    const program = new SupervisedProcess({ path, args: file.args ?? [], env, folder });
    const kill = (): void => program.kill();
    if (signal.aborted) kill();
    signal.addEventListener('abort', kill, { once: true });
    void program.ended.then(async () => {
      signal.removeEventListener('abort', kill);
      await removeFolder();
    });
    const abortStartup = (error: unknown): LockstepError => {
      program.kill();
      const text = redact(getErrorMessage(error), Object.values(configuredEnv));
      // The plugin's output follows the first colon. The log and the mount's clients get the message, but not the hint.
      const [reason, hint] = protocol.quotesOutput ? [text] : text.split(/: (.*)/s);
      return new LockstepError('unavailable', `the plugin "${file.name}" ${reason}`, { cause: error, hint });
    };
    try {
      const handshake = await awaitHandshake(program, folder, protocol);
      // The running process no longer needs the copy of its executable.
      await rm(path, { force: true });
      const client = new PluginGrpcClient(handshake, identity, protocol.responseBytesMax);
      void program.ended.then(() => client.close());
      drainOutput(program, client);
      const isMultiplexed = handshake.version >= protocol.multiplexingVersion && (await supportsMultiplexing(client));
      const secrets = Object.values(configuredEnv);
      const { quotesOutput } = protocol;
      return new VaultPluginProcess(file.name, { program, client, isMultiplexed, folder, secrets, quotesOutput });
    } catch (error) {
      throw abortStartup(error);
    }
  } catch (error) {
    await removeFolder();
    throw error;
  }
}

async function awaitHandshake(
  program: SupervisedProcess,
  folder: string,
  protocol: PluginProtocol,
): Promise<PluginHandshake> {
  const timeout = pause(pluginStartTimeoutMs);
  const line = await Promise.race([program.firstLine, timeout]);
  if (line === undefined) throw new Error(`did not complete the handshake within ${pluginStartTimeoutMs / 1_000} s`);
  return parseHandshake(line, folder, protocol);
}

function drainOutput(program: SupervisedProcess, client: PluginGrpcClient): void {
  const meter = new PluginOutputLimitMonitor(() => program.kill());
  client.drainOutput((length) => meter.count(length));
  void program.ended.then(() => meter.stop());
}

async function supportsMultiplexing(client: PluginGrpcClient): Promise<boolean> {
  try {
    const signal = AbortSignal.timeout(pluginStartTimeoutMs);
    return (await client.call(multiplexingSupportMethod, {}, { signal })).isSupported;
  } catch (error) {
    if (error instanceof PluginCallError && error.status === status.UNIMPLEMENTED) return false;
    throw error;
  }
}

function splitSetting(setting: string): readonly [string, string] {
  const index = setting.indexOf('=');
  return [setting.slice(0, index), setting.slice(index + 1)];
}
