import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import type { Readable, Writable } from 'node:stream';
import { fieldError } from '@lockstep/contract/errors';
import { datagramLineBytesMax } from '../limits.ts';
import { computePriority } from './facilities.ts';

/** Maximum size of the header that `logger` puts before a line. It splits a message that exceeds the size of both. */
const syslogHeaderBytesMax = 507;

const systemSockets: readonly string[] = ['/dev/log', '/var/run/syslog', '/var/run/log'];

/**
 * Creates a sender that pipes lines to util-linux's `logger`, because Node.js does not support the Unix datagram
 * sockets that syslog uses. `send` resolves once the socket has taken every line, and its calls must not overlap.
 * `socket` overrides the system's socket path.
 *
 * @throws {LockstepError} `invalid-input` for the facility `KERN`, which `logger` would replace with `USER`.
 */
export function createLocalSyslogSender(
  options: { readonly facility: string; readonly tag: string; readonly socket?: string },
  timeoutMs: number,
): { readonly send: (lines: readonly string[]) => Promise<void>; readonly drop: () => Promise<void> } {
  if (options.facility === 'KERN')
    throw fieldError('facility', 'cannot be KERN for the local syslog; use USER, or set address');
  // `logger` has no names for some facilities, but reads any as a number from the start of a line.
  const priority = `<${computePriority(options.facility)}>`;
  const sockets = options.socket === undefined ? systemSockets : [options.socket];
  const args = [
    '--prio-prefix',
    `--tag=${options.tag}`,
    `--size=${datagramLineBytesMax + syslogHeaderBytesMax}`,
    '--socket-errors=on',
    '--stderr',
    ...(options.socket === undefined ? [] : [`--socket=${options.socket}`]),
  ];
  let current: LoggerProcess | undefined;
  const drop = async (): Promise<void> => {
    const logger = current;
    current = undefined;
    await logger?.stop();
  };
  return {
    send: async (lines) => {
      if (!sockets.some((path) => existsSync(path))) throw new Error(`no syslog socket at ${sockets.join(', ')}`);
      if (current?.hasExited !== false) current = new LoggerProcess(args, priority);
      try {
        await current.send(lines, timeoutMs);
      } catch (error) {
        await drop();
        throw error;
      }
    },
    drop,
  };
}

/**
 * A running `logger --stderr`. It copies each message to its standard error after the attempt to send it. If the
 * attempt fails, it first prints an error there, and may then exit with any status or continue. A copy that no error
 * precedes therefore confirms that the socket has taken the message.
 */
class LoggerProcess {
  hasExited = false;
  readonly #child: ChildProcessByStdio<Writable, null, Readable>;
  readonly #closed: Promise<void>;
  readonly #priority: string;
  #pending: { unconfirmed: number; readonly resolve: () => void; readonly reject: (error: Error) => void } | undefined;

  constructor(args: readonly string[], priority: string) {
    this.#priority = priority;
    this.#child = spawn('logger', args, { stdio: ['pipe', 'ignore', 'pipe'] });
    this.#child.on('error', (error) => this.#pending?.reject(error));
    // A write fails only if the process has exited, and its output then gives the reason.
    this.#child.stdin.on('error', () => undefined);
    // `readline` would also split a line at U+2028, which JSON does not escape.
    let rest = '';
    this.#child.stderr.setEncoding('utf8').on('data', (chunk: string) => {
      const lines = (rest + chunk).split('\n');
      rest = lines.pop() ?? '';
      for (const text of lines) this.#readOutput(text);
    });
    this.#closed = new Promise((resolve) => {
      this.#child.on('close', () => {
        this.hasExited = true;
        this.#pending?.reject(new Error('logger exited before it had sent the lines'));
        resolve();
      });
    });
  }

  async send(lines: readonly string[], timeoutMs: number): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    this.#pending = { unconfirmed: lines.length, resolve, reject };
    const timer = setTimeout(() => reject(new Error(`not accepted within ${timeoutMs} ms`)), timeoutMs);
    this.#child.stdin.write(lines.map((line) => this.#priority + line).join(''));
    try {
      await promise;
    } finally {
      clearTimeout(timer);
      this.#pending = undefined;
    }
  }

  /** Kills the process. It holds no line that `send` has confirmed. */
  async stop(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#closed;
  }

  #readOutput(text: string): void {
    const pending = this.#pending;
    if (pending === undefined) return;
    if (!text.startsWith('<')) return pending.reject(new Error(text.slice(0, 200)));
    pending.unconfirmed--;
    if (pending.unconfirmed === 0) pending.resolve();
  }
}
