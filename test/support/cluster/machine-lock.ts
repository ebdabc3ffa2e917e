import { randomInt } from 'node:crypto';
import { createServer } from 'node:net';

export interface MachineLock extends Disposable {
  /** The position of the lock's port in the list of candidates. */
  readonly index: number;
}

/**
 * Takes one of several locks that all test processes on this machine share. A lock is a listening loopback port, so the
 * kernel releases it when its holder dies.
 *
 * @returns Undefined if every lock is taken.
 */
export async function tryLock(ports: readonly number[]): Promise<MachineLock | undefined> {
  const first = randomInt(ports.length);
  for (let step = 0; step < ports.length; step++) {
    const index = (first + step) % ports.length;
    const server = createServer((socket) => socket.destroy()).unref();
    const isListening = await new Promise<boolean>((resolve) => {
      server.once('error', () => resolve(false)).listen(ports[index], '127.0.0.1', () => resolve(true));
    });
    if (isListening) return { index, [Symbol.dispose]: () => void server.close() };
  }
  return undefined;
}
