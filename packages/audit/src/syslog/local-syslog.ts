import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import type { Readable, Writable } from 'node:stream';
import { datagramLineBytesMax } from '../limits.ts';

type Logger = ChildProcessByStdio<Writable, null, Readable>;

const systemSockets: readonly string[] = ['/dev/log', '/var/run/syslog', '/var/run/log'];

/**
 * Sends by the system's `logger`, since Node knows no datagrams to a socket in the file system, which is what syslog listens at. `socket`
 * is another one than the system's own.
 */
export function localSyslog(
  of: { readonly facility: string; readonly tag: string; readonly socket?: string },
  timeoutMs: number,
): { readonly send: (lines: readonly string[]) => Promise<void>; readonly drop: () => Promise<void> } {
  let current: Logger | undefined;
  let said = '';
  const open = (): Logger => {
    const priority = `${of.facility.toLowerCase()}.info`;
    const at = of.socket === undefined ? [] : ['--socket', of.socket];
    const args = [
      '--priority',
      priority,
      '--tag',
      of.tag,
      '--size',
      `${datagramLineBytesMax}`,
      '--socket-errors=on',
      ...at,
    ];
    const logger = spawn('logger', args, { stdio: ['pipe', 'ignore', 'pipe'] });
    said = '';
    logger.stderr.on('data', (text: Buffer) => {
      said = `${said}${text.toString()}`.slice(0, 200).trimEnd();
    });
    logger.on('error', (error) => {
      said = error.message;
    });
    logger.on('close', () => {
      if (current === logger) current = undefined;
    });
    // Whoever writes hears of it there.
    logger.stdin.on('error', () => undefined);
    return logger;
  };
  const drop = async (): Promise<void> => {
    const logger = current;
    current = undefined;
    if (logger === undefined || logger.exitCode !== null || logger.pid === undefined) return;
    const isOver = new Promise<void>((resolve) => {
      logger.once('close', () => resolve());
    });
    // It sends what it was given, and ends.
    logger.stdin.end();
    const timer = setTimeout(() => logger.kill('SIGKILL'), timeoutMs);
    await isOver;
    clearTimeout(timer);
  };
  return {
    send: async (lines) => {
      const sockets = of.socket === undefined ? systemSockets : [of.socket];
      if (!sockets.some((path) => existsSync(path))) throw new Error(`nobody listens at ${sockets.join(', ')}`);
      const logger = (current ??= open());
      try {
        await written(logger, lines.join(''), timeoutMs);
      } catch (error) {
        await drop();
        throw new Error(said === '' ? 'logger does not take them' : said, { cause: error });
      }
    },
    drop,
  };
}

function written(logger: Logger, text: string, timeoutMs: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`not accepted within ${timeoutMs} ms`)), timeoutMs);
    logger.stdin.write(text, (error) => {
      clearTimeout(timer);
      if (error === null || error === undefined) resolve();
      else reject(error);
    });
  });
}
