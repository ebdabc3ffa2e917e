import { type ChildProcess, spawn } from 'node:child_process';
import type { Readable } from 'node:stream';
import { pluginOutputBytesPerWindowMax, pluginOutputWindowMs } from '../limits.ts';
import { StderrTail } from './stderr-tail.ts';

/** Maximum characters in the handshake line, including the certificate. */
const handshakeLineLengthMax = 16 * 1024;

export interface SupervisedProcessOptions {
  readonly path: string;
  readonly args: readonly string[];
  readonly env: { readonly [name: string]: string };
  /** Private working directory, deleted when the process exits. */
  readonly folder: string;
}

/**
 * Shell script that forks a watchdog, then execs the program. When the node exits, stdin closes and the watchdog
 * deletes the directory and kills the process group. The watchdog starts first, so the program is never unsupervised.
 */
const watchdogScript = `exec 3<&0
(read -r line <&3; PATH=/usr/bin:/bin rm -rf "$0"; kill -9 -$$) >/dev/null 2>&1 &
exec "$@" </dev/null 3<&-`;

/** A third-party process that is killed, along with its children, when the node exits or crashes. */
export class SupervisedProcess {
  /** The first line of stdout. Rejects if the process exits before printing one. */
  readonly firstLine: Promise<string>;
  /** Resolves on exit with a description such as `exited (exit code 1): no such option`. */
  readonly ended: Promise<string>;
  readonly #child: ChildProcess;

  constructor({ path, args, env, folder }: SupervisedProcessOptions) {
    const child = spawn('/bin/sh', ['-c', watchdogScript, folder, path, ...args], {
      env,
      cwd: folder,
      // Start a new process group.
      detached: true,
      stdio: 'pipe',
    });
    this.#child = child;
    child.stdin.on('error', () => undefined);
    const ended = Promise.withResolvers<string>();
    this.ended = ended.promise;
    child.once('error', (error) => ended.resolve(`can't be started: ${error.message}`));
    const stderrTail = new StderrTail(child.stderr);
    child.once('exit', () => {
      // Kill any remaining child processes, which could keep the output pipes open.
      this.kill();
      setTimeout(() => {
        child.stdout.destroy();
        child.stderr.destroy();
      }, 100).unref();
    });
    child.once('close', (code, signal) => {
      const exitDescription = `exited (${signal ?? `exit code ${code}`})`;
      ended.resolve(stderrTail.reason === '' ? exitDescription : `${exitDescription}: ${stderrTail.reason}`);
    });
    this.firstLine = readFirstLine(child.stdout, this.ended);
    // Avoid an unhandled rejection. The exit is also reported through `ended`.
    this.firstLine.catch(() => undefined);
    const meter = new PluginOutputLimitMonitor(() => this.kill());
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (piece: string) => meter.count(piece.length));
    child.once('close', () => meter.stop());
  }

  kill(): void {
    const { pid } = this.#child;
    if (pid === undefined) return;
    try {
      process.kill(-pid, 'SIGKILL');
    } catch {
      // The process group has already exited.
    }
  }
}

async function readFirstLine(stream: Readable, ended: Promise<string>): Promise<string> {
  const line = Promise.withResolvers<string>();
  let received = '';
  const onData = (piece: string): void => {
    received += piece;
    const end = received.indexOf('\n');
    if (end === -1 && received.length <= handshakeLineLengthMax) return;
    stream.off('data', onData);
    line.resolve(received.slice(0, end === -1 ? handshakeLineLengthMax : end));
    received = '';
  };
  stream.setEncoding('utf8');
  stream.on('data', onData);
  return await Promise.race([
    line.promise,
    ended.then((exitDescription) => {
      throw new Error(exitDescription);
    }),
  ]);
}

/** Calls `onFlood` if a plugin prints more than `pluginOutputBytesPerWindowMax` bytes within `pluginOutputWindowMs`. */
export class PluginOutputLimitMonitor {
  readonly #timer: NodeJS.Timeout;
  readonly #onFlood: () => void;
  #length = 0;

  constructor(onFlood: () => void) {
    this.#onFlood = onFlood;
    this.#timer = setInterval(() => {
      this.#length = 0;
    }, pluginOutputWindowMs);
    this.#timer.unref();
  }

  count(length: number): void {
    this.#length += length;
    if (this.#length > pluginOutputBytesPerWindowMax) this.#onFlood();
  }

  stop(): void {
    clearInterval(this.#timer);
  }
}
