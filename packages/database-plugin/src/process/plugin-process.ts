import { type ChildProcess, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { open } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { dirname } from 'node:path';
import { Duplex } from 'node:stream';
import { fileURLToPath } from 'node:url';
import type { PluginFile } from '@lockstep/contract/plugin-file';
import { LockstepError } from '@lockstep/contract/errors';
import {
  pluginCallTimeoutMs,
  concurrentPluginCallsMax,
  unresponsivePluginTimeoutMs,
  pluginRestartDelayMs,
  pluginStartTimeoutMs,
} from '@lockstep/plugin-host/limits';
import { createPluginUnavailableError, awaitPluginCall } from '@lockstep/plugin-host/go-plugin/await-plugin';
import { type PluginMessage, readMessages, sendMessage } from './messages.ts';

/** Maximum size of a script plugin, including bundled drivers. */
const scriptPluginBytesMax = 4 * 1024 * 1024;
/** Heap limit of a script plugin's process. */
const pluginHeapMebibytesMax = 256;

export interface PluginOptions {
  /** Destination of a script plugin's stdout and stderr. Defaults to `ignore`, because they may contain passwords. */
  readonly output?: 'ignore' | 'inherit';
  /** Called when the plugin fails to start, crashes or is killed as hung. The reason contains no passwords. */
  readonly onFailure?: (reason: string) => void;
}

/** Runs a script plugin in a child process, which is started on demand and restarted after a crash. */
export class PluginProcess {
  readonly #file: PluginFile;
  readonly #options: Required<PluginOptions>;
  #running: Promise<RunningPlugin> | undefined;
  #restartDelay: Promise<void> = Promise.resolve();
  #isClosed = false;

  constructor(file: PluginFile, options: Required<PluginOptions>) {
    this.#file = file;
    this.#options = options;
  }

  /** Sends a request to the plugin. Rejects with `unavailable` if no response arrives before the deadline. */
  async call(request: PluginMessage, signal: AbortSignal): Promise<PluginMessage> {
    const deadline = AbortSignal.any([signal, AbortSignal.timeout(pluginCallTimeoutMs)]);
    const running = await awaitPluginCall(
      deadline,
      this.#file.name,
      this.#restartDelay.then(() => this.#ensureRunning()),
    );
    return await running.call(request, deadline);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    const running = await this.#running?.catch(() => undefined);
    await running?.stop();
  }

  async #ensureRunning(): Promise<RunningPlugin> {
    if (this.#isClosed) throw createPluginUnavailableError(this.#file.name, 'is closed');
    this.#running ??= this.#start();
    return await this.#running;
  }

  async #start(): Promise<RunningPlugin> {
    try {
      const source = await readVerifiedSource(this.#file);
      return new RunningPlugin(this.#file, { source, ...this.#options }, (error) => {
        if (!this.#isClosed) this.#options.onFailure(error.message);
        this.#running = undefined;
        this.#restartDelay = new Promise((resolve) => {
          setTimeout(resolve, pluginRestartDelayMs).unref();
        });
      });
    } catch (error) {
      this.#running = undefined;
      this.#options.onFailure(
        error instanceof LockstepError ? error.message : `the plugin "${this.#file.name}" can't be started`,
      );
      throw error;
    }
  }
}

/** Reads the source and verifies its hash. The file is read only once, so the verified code is the code that runs. */
async function readVerifiedSource({ name, path, sha256 }: PluginFile): Promise<string> {
  const pluginError = (reason: string, cause?: unknown): LockstepError =>
    new LockstepError('failed-precondition', `the plugin "${name}" ${reason}`, { cause });
  let bytes: Buffer;
  try {
    await using file = await open(path);
    if ((await file.stat()).size > scriptPluginBytesMax)
      throw pluginError(`has more than ${scriptPluginBytesMax} bytes`);
    bytes = await file.readFile();
  } catch (error) {
    throw error instanceof LockstepError ? error : pluginError("can't be read on this node", error);
  }
  const actualHash = createHash('sha256').update(bytes).digest('hex');
  if (actualHash !== sha256)
    throw pluginError(`has the SHA-256 ${actualHash} on this node, and its configuration pins ${sha256}`);
  return bytes.toString('utf8');
}

interface PendingCall {
  readonly resolve: (response: PluginMessage) => void;
  readonly reject: (error: LockstepError) => void;
}

/** One plugin process, from spawn to exit. */
class RunningPlugin {
  readonly #name: string;
  readonly #process: ChildProcess;
  readonly #stream: Duplex;
  readonly #ended: Promise<void>;
  readonly #waiting = new Map<unknown, PendingCall>();
  /** Resolves when the process has tried to load the plugin. Until then, it receives no calls. */
  readonly #loaded: Promise<void>;
  /**
   * Until the first response to a call, the time at which the start times out.
   * A plugin may load its driver in that call.
   */
  #startDeadlineMs = performance.now() + pluginStartTimeoutMs;
  #killReason: string | undefined;
  #lastId = 0;

  constructor(
    { name, path }: PluginFile,
    { source, output, onFailure }: Required<PluginOptions> & { readonly source: string },
    onEnd: (error: LockstepError) => void,
  ) {
    this.#name = name;
    this.#process = startProcess(output);
    const stream = this.#process.stdio[3];
    if (!(stream instanceof Duplex)) throw createPluginUnavailableError(name, "can't be started");
    this.#stream = stream;
    const ended = Promise.withResolvers<void>();
    this.#ended = ended.promise;
    const end = (reason: string): void => {
      ended.resolve();
      onEnd(createPluginUnavailableError(name, reason));
      for (const { reject } of this.#waiting.values()) reject(createPluginUnavailableError(name, reason));
      this.#waiting.clear();
    };
    this.#process.once('error', () => end("can't be started"));
    // Kill the plugin without closing its pipe. If the pipe closed first, the plugin could exit with code 0 before the
    // signal arrives.
    const onViolation = (reason: string): void => this.#kill(`violated the protocol (${reason})`);
    this.#process.once('exit', (code, signal) => {
      const cause = this.#killReason === undefined ? '' : `${this.#killReason}, `;
      end(`${cause}exited (${signal ?? `exit code ${code}`}) and will be restarted`);
    });
    // No response can arrive once the pipe is broken, so kill the process.
    stream.on('error', () => this.#kill());
    stream.on('close', () => this.#kill());
    readMessages(
      stream,
      (response) => {
        const pending = this.#waiting.get(response['id']);
        this.#waiting.delete(response['id']);
        if (pending === undefined) onViolation('a response matches no request');
        else pending.resolve(response);
      },
      onViolation,
    );
    this.#loaded = this.#load({ source, isTypeScript: /\.[cm]?ts$/.test(path) }, onFailure);
    // The start can outlive its callers. `onEnd` reports its failure.
    this.#loaded.catch(() => undefined);
  }

  async call(request: PluginMessage, signal: AbortSignal): Promise<PluginMessage> {
    await awaitPluginCall(signal, this.#name, this.#loaded);
    if (this.#waiting.size >= concurrentPluginCallsMax)
      throw createPluginUnavailableError(this.#name, `already has ${concurrentPluginCallsMax} calls in flight`);
    if (!this.#stream.writable) throw createPluginUnavailableError(this.#name, 'has just exited');
    const { id, response } = this.#send(request);
    try {
      const message = await awaitPluginCall(signal, this.#name, response);
      this.#startDeadlineMs = 0;
      return message;
    } finally {
      if (this.#waiting.has(id)) this.#cancel(id);
    }
  }

  async stop(): Promise<void> {
    this.#kill();
    await this.#ended;
  }

  async #load(request: PluginMessage, onFailure: (reason: string) => void): Promise<void> {
    const reason = `did not start within ${pluginStartTimeoutMs / 1_000} s`;
    const timer = setTimeout(() => this.#kill(reason), pluginStartTimeoutMs);
    const { isLoaded } = await this.#send(request).response.finally(() => clearTimeout(timer));
    if (isLoaded !== true) onFailure(`the plugin "${this.#name}" failed to load; its requests return the reason`);
  }

  #send(request: PluginMessage): { readonly id: number; readonly response: Promise<PluginMessage> } {
    this.#lastId += 1;
    const id = this.#lastId;
    const response = new Promise<PluginMessage>((resolve, reject) => {
      this.#waiting.set(id, { resolve, reject });
    });
    sendMessage(this.#stream, { ...request, id });
    return { id, response };
  }

  #cancel(id: number): void {
    sendMessage(this.#stream, { cancel: id });
    const timeoutMs = Math.max(unresponsivePluginTimeoutMs, this.#startDeadlineMs - performance.now());
    setTimeout(() => {
      if (this.#waiting.has(id)) this.#kill('stopped responding');
    }, timeoutMs).unref();
  }

  #kill(reason?: string): void {
    this.#killReason ??= reason;
    this.#process.kill('SIGKILL');
  }
}

/**
 * Spawns a plugin process with network access but no environment, child processes or threads. It can read only the
 * Lockstep packages that it needs.
 */
function startProcess(output: PluginOptions['output']): ChildProcess {
  const packageRoot = dirname(dirname(dirname(fileURLToPath(import.meta.url))));
  const contract = dirname(dirname(createRequire(import.meta.url).resolve('@lockstep/contract/errors')));
  const options = [
    '--permission',
    '--allow-net',
    `--allow-fs-read=${packageRoot}`,
    `--allow-fs-read=${contract}`,
    // main.ts lists its descriptors here. Unlike /proc/self/fd, the directory has no links to other files.
    '--allow-fs-read=/proc/self/fdinfo',
    `--max-old-space-size=${pluginHeapMebibytesMax}`,
    '--disable-warning=ExperimentalWarning',
  ];
  const main = fileURLToPath(new URL('./main.ts', import.meta.url));
  return spawn(process.execPath, [...options, main], { env: {}, stdio: ['ignore', output, output, 'pipe'] });
}
