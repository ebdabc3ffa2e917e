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
  callDeadlineMs,
  callsAtOnceMax,
  giveUpMs,
  heapMebibytesMax,
  pluginBytesMax,
  restartAfterMs,
} from '../limits.ts';
import { unavailable, within } from '../within.ts';
import { type Message, onMessages, sendMessage } from './messages.ts';

/** Destination of a plugin's stdout and stderr. Nodes use `ignore`, because the output may contain passwords. */
export type PluginOutput = 'ignore' | 'inherit';

/** Runs a script plugin in a child process, which is started on demand and restarted after a crash. */
export class PluginProcess {
  readonly #file: PluginFile;
  readonly #output: PluginOutput;
  #running: Promise<RunningPlugin> | undefined;
  #rested: Promise<void> = Promise.resolve();
  #isClosed = false;

  constructor(file: PluginFile, output: PluginOutput) {
    this.#file = file;
    this.#output = output;
  }

  /** Sends a request to the plugin. Rejects with `unavailable` if no response arrives before the deadline. */
  async ask(question: Message, signal: AbortSignal): Promise<Message> {
    const deadline = AbortSignal.any([signal, AbortSignal.timeout(callDeadlineMs)]);
    const running = await within(
      deadline,
      this.#file.name,
      this.#rested.then(() => this.#run()),
    );
    return await running.ask(question, deadline);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    const running = await this.#running?.catch(() => undefined);
    await running?.end();
  }

  async #run(): Promise<RunningPlugin> {
    if (this.#isClosed) throw unavailable(this.#file.name, 'is closed');
    this.#running ??= this.#start();
    return await this.#running;
  }

  async #start(): Promise<RunningPlugin> {
    try {
      const source = await readPinned(this.#file);
      return new RunningPlugin(this.#file, { source, output: this.#output }, () => {
        this.#running = undefined;
        this.#rested = new Promise((resolve) => {
          setTimeout(resolve, restartAfterMs).unref();
        });
      });
    } catch (error) {
      this.#running = undefined;
      throw error;
    }
  }
}

/** Reads the source and verifies its hash. The file is read only once, so the verified code is the code that runs. */
async function readPinned({ name, path, sha256 }: PluginFile): Promise<string> {
  const refuse = (why: string, cause?: unknown): LockstepError =>
    new LockstepError('failed-precondition', `the plugin "${name}" ${why}`, { cause });
  let bytes: Buffer;
  try {
    await using file = await open(path);
    if ((await file.stat()).size > pluginBytesMax) throw refuse(`has more than ${pluginBytesMax} bytes`);
    bytes = await file.readFile();
  } catch (error) {
    throw error instanceof LockstepError ? error : refuse("can't be read on this node", error);
  }
  const found = createHash('sha256').update(bytes).digest('hex');
  if (found !== sha256) throw refuse(`has the SHA-256 ${found} on this node, and its configuration pins ${sha256}`);
  return bytes.toString('utf8');
}

interface Waiting {
  readonly resolve: (answer: Message) => void;
  readonly reject: (error: LockstepError) => void;
}

/** One plugin process, from spawn to exit. */
class RunningPlugin {
  readonly #name: string;
  readonly #process: ChildProcess;
  readonly #stream: Duplex;
  readonly #ended: Promise<void>;
  readonly #waiting = new Map<unknown, Waiting>();
  #lastId = 0;

  constructor(
    { name, path }: PluginFile,
    { source, output }: { readonly source: string; readonly output: PluginOutput },
    onEnd: () => void,
  ) {
    this.#name = name;
    this.#process = startProcess(output);
    const stream = this.#process.stdio[3];
    if (!(stream instanceof Duplex)) throw unavailable(name, "can't be started");
    this.#stream = stream;
    const ended = Promise.withResolvers<void>();
    this.#ended = ended.promise;
    const end = (why: string): void => {
      ended.resolve();
      onEnd();
      for (const { reject } of this.#waiting.values()) reject(unavailable(name, why));
      this.#waiting.clear();
    };
    this.#process.once('error', () => end("can't be started"));
    let violation = '';
    // The pipe stays open until the kill. Closing it first lets the plugin exit with code 0 before the signal arrives.
    const onViolation = (reason: string): void => {
      violation = `violated the protocol (${reason}), `;
      this.#kill();
    };
    this.#process.once('exit', (code, signal) =>
      end(`${violation}exited (${signal ?? `exit code ${code}`}) and will be restarted`),
    );
    // No response can arrive once the pipe is broken, so kill the process.
    stream.on('error', () => this.#kill());
    stream.on('close', () => this.#kill());
    onMessages(
      stream,
      (answer) => {
        const asked = this.#waiting.get(answer['id']);
        this.#waiting.delete(answer['id']);
        if (asked === undefined) onViolation('a response matches no request');
        else asked.resolve(answer);
      },
      onViolation,
    );
    sendMessage(stream, { source, isTypeScript: path.endsWith('.ts') });
  }

  async ask(question: Message, signal: AbortSignal): Promise<Message> {
    if (this.#waiting.size >= callsAtOnceMax) throw unavailable(this.#name, `already has ${callsAtOnceMax} calls in flight`);
    if (!this.#stream.writable) throw unavailable(this.#name, 'has just exited');
    this.#lastId += 1;
    const id = this.#lastId;
    const answered = new Promise<Message>((resolve, reject) => {
      this.#waiting.set(id, { resolve, reject });
    });
    sendMessage(this.#stream, { ...question, id });
    try {
      return await within(signal, this.#name, answered);
    } finally {
      if (this.#waiting.has(id)) this.#giveUp(id);
    }
  }

  async end(): Promise<void> {
    this.#kill();
    await this.#ended;
  }

  #giveUp(id: number): void {
    sendMessage(this.#stream, { giveUp: id });
    setTimeout(() => {
      if (this.#waiting.has(id)) this.#kill();
    }, giveUpMs).unref();
  }

  #kill(): void {
    this.#process.kill('SIGKILL');
  }
}

/**
 * Spawns a plugin process with network access but no environment, child processes or threads. It can read only the
 * Lockstep packages that it needs.
 */
function startProcess(output: PluginOutput): ChildProcess {
  const own = dirname(dirname(dirname(fileURLToPath(import.meta.url))));
  const contract = dirname(dirname(createRequire(import.meta.url).resolve('@lockstep/contract/errors')));
  const options = [
    '--permission',
    `--allow-fs-read=${own}`,
    `--allow-fs-read=${contract}`,
    `--max-old-space-size=${heapMebibytesMax}`,
    '--disable-warning=ExperimentalWarning',
  ];
  const main = fileURLToPath(new URL('./main.ts', import.meta.url));
  return spawn(process.execPath, [...options, main], { env: {}, stdio: ['ignore', output, output, 'pipe'] });
}
