import { randomInt } from 'node:crypto';
import { createServer } from 'node:net';
import { pause, pollIntervalMs } from '../wait.ts';

export interface MachineLock extends Disposable {
  /** The position of the lock's port in the list of candidates. */
  readonly index: number;
}

/**
 * Takes one of several locks that all test processes on this machine share. A lock is a listening loopback port, so the
 * kernel releases it when its holder dies. The wait has no deadline, because the holders have their own.
 */
export async function takeLock(ports: readonly number[]): Promise<MachineLock> {
  const first = randomInt(ports.length);
  for (let step = 0; ; step++) {
    const index = (first + step) % ports.length;
    const server = createServer((socket) => socket.destroy()).unref();
    const isListening = await new Promise<boolean>((resolve) => {
      server.once('error', () => resolve(false)).listen(ports[index], '127.0.0.1', () => resolve(true));
    });
    if (isListening) return { index, [Symbol.dispose]: () => void server.close() };
    if ((step + 1) % ports.length === 0) await pause(pollIntervalMs);
  }
}
