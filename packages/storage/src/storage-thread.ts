import { parentPort, Worker } from 'node:worker_threads';
import { assert, type ErrorCode, getErrorMessage, LockstepError } from '@lockstep/contract/errors';

/** The functions that a thread serves. Each takes one argument. Arguments and results are copied between threads. */
type Methods<Api> = { readonly [Name in keyof Api]: (argument: never) => Promise<unknown> };

interface Call {
  readonly id: number;
  readonly name: string;
  readonly argument: never;
}

type Reply =
  | { readonly kind: 'returned'; readonly result: never }
  | { readonly kind: 'threw'; readonly code: ErrorCode; readonly message: string };

/** A worker thread for slow work on the state. It keeps the process alive only while a call is waiting. */
export class StorageThread<Api extends Methods<Api>> {
  readonly #worker: Worker;
  readonly #waiting = new Map<number, (reply: Reply) => void>();
  #lastId = 0;
  #stopReason: string | undefined;

  /** @param main - A module that calls `serveCalls`. */
  constructor(main: URL) {
    this.#worker = new Worker(main);
    this.#worker.on('message', ({ id, reply }: { id: number; reply: Reply }) => this.#settle(id, reply));
    this.#worker.on('error', (error) => this.#fail(`a storage thread failed: ${getErrorMessage(error)}`));
    this.#worker.on('exit', () => this.#fail('a storage thread has stopped'));
  }

  /** @throws {LockstepError} The method's error, or `internal` if the thread has stopped. */
  async call<Name extends keyof Api & string>(
    name: Name,
    argument: Parameters<Api[Name]>[0],
  ): Promise<Awaited<ReturnType<Api[Name]>>> {
    this.throwIfStopped();
    const reply = await new Promise<Reply>((resolve) => {
      this.#worker.postMessage({ id: ++this.#lastId, name, argument }, []);
      this.#waiting.set(this.#lastId, resolve);
      this.#worker.ref();
    });
    if (reply.kind === 'threw') throw new LockstepError(reply.code, reply.message);
    return reply.result;
  }

  get isRunning(): boolean {
    return this.#stopReason === undefined;
  }

  throwIfStopped(): void {
    if (this.#stopReason !== undefined) throw new LockstepError('internal', this.#stopReason);
  }

  /** Ends the thread. Let it close its database first. */
  async stop(): Promise<void> {
    this.#fail('a storage thread has stopped');
    await this.#worker.terminate();
  }

  #settle(id: number, reply: Reply): void {
    this.#waiting.get(id)?.(reply);
    this.#waiting.delete(id);
    if (this.#waiting.size === 0 && this.#stopReason === undefined) this.#worker.unref();
  }

  #fail(message: string): void {
    this.#stopReason ??= message;
    for (const id of this.#waiting.keys()) this.#settle(id, { kind: 'threw', code: 'internal', message });
  }
}

/**
 * Serves the calls of the `StorageThread` that started this thread. Calls start in order. If they are `serial`, each
 * waits until the previous one has ended. A method can add buffers of its result to `transferList`. They then move to
 * the caller without a copy, and become empty in this thread.
 */
export function serveCalls(
  api: { readonly [name: string]: (argument: never, transferList: ArrayBuffer[]) => Promise<unknown> },
  order: 'serial' | 'concurrent' = 'serial',
): void {
  const port = parentPort;
  assert(port !== null, 'this module runs only as a worker thread');
  const serve = async ({ id, name, argument }: Call): Promise<void> => {
    try {
      const transferList: ArrayBuffer[] = [];
      const result = await api[name]?.(argument, transferList);
      port.postMessage({ id, reply: { kind: 'returned', result } }, transferList);
    } catch (error) {
      const code = error instanceof LockstepError ? error.code : 'internal';
      port.postMessage({ id, reply: { kind: 'threw', code, message: getErrorMessage(error) } }, []);
    }
  };
  let last = Promise.resolve();
  port.on('message', (call: Call) => {
    last = order === 'serial' ? last.then(() => serve(call)) : serve(call);
  });
}
