import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import type { Readable, Writable } from 'node:stream';
import { datagramLineBytesMax, syslogHeaderBytesMax } from '../limits.ts';

type Logger = ChildProcessByStdio<Writable, null, Readable>;

const systemSockets: readonly string[] = ['/dev/log', '/var/run/syslog', '/var/run/log'];

/**
 * Creates a sender that pipes lines to the `logger` command, because Node.js does not support the Unix datagram sockets
 * that syslog uses. `socket` overrides the system's socket path.
 */
export function createLocalSyslogSender(
  options: { readonly facility: string; readonly tag: string; readonly socket?: string },
  timeoutMs: number,
): { readonly send: (lines: readonly string[]) => Promise<void>; readonly drop: () => Promise<void> } {
  let current: Logger | undefined;
  let errorOutput = '';
  const open = (): Logger => {
    const priority = `${options.facility.toLowerCase()}.info`;
    const socketArgs = options.socket === undefined ? [] : ['--socket', options.socket];
    const args = [
      '--priority',
      priority,
      '--tag',
      options.tag,
      '--size',
      `${datagramLineBytesMax + syslogHeaderBytesMax}`,
      '--socket-errors=on',
      ...socketArgs,
    ];
    const logger = spawn('logger', args, { stdio: ['pipe', 'ignore', 'pipe'] });
    errorOutput = '';
    logger.stderr.on('data', (text: Buffer) => {
      errorOutput = `${errorOutput}${text.toString()}`.slice(0, 200).trimEnd();
    });
    logger.on('error', (error) => {
      errorOutput = error.message;
    });
    logger.on('close', () => {
      if (current === logger) current = undefined;
    });
    // Ignore errors here, because the write callback reports them.
    logger.stdin.on('error', () => undefined);
    return logger;
  };
  const drop = async (): Promise<void> => {
    const logger = current;
    current = undefined;
    if (logger === undefined || logger.exitCode !== null || logger.pid === undefined) return;
    const closed = new Promise<void>((resolve) => {
      logger.once('close', () => resolve());
    });
    // At end of input, `logger` sends the remaining lines and exits.
    logger.stdin.end();
    const timer = setTimeout(() => logger.kill('SIGKILL'), timeoutMs);
    await closed;
    clearTimeout(timer);
  };
  return {
    send: async (lines) => {
      const sockets = options.socket === undefined ? systemSockets : [options.socket];
      if (!sockets.some((path) => existsSync(path))) throw new Error(`no syslog socket at ${sockets.join(', ')}`);
      const logger = (current ??= open());
      try {
        await writeToLogger(logger, lines.join(''), timeoutMs);
      } catch (error) {
        await drop();
        throw new Error(errorOutput === '' ? 'logger did not accept the lines' : errorOutput, { cause: error });
      }
    },
    drop,
  };
}

function writeToLogger(logger: Logger, text: string, timeoutMs: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`not accepted within ${timeoutMs} ms`)), timeoutMs);
    logger.stdin.write(text, (error) => {
      clearTimeout(timer);
      if (error === null || error === undefined) resolve();
      else reject(error);
    });
  });
}
