import { parentPort, Worker } from 'node:worker_threads';
import { assert, type ErrorCode, LockstepError } from '@lockstep/contract/errors';
import { getRootCauseMessage, isLevelDbCorruption } from '@lockstep/core/log/leveldb-error';

/** The functions that a thread serves. Each takes one argument. Arguments and results are copied between threads. */
type Methods<Api> = { readonly [Name in keyof Api]: (argument: never) => Promise<unknown> };

interface Call {
  readonly name: string;
  readonly argument: never;
}

type Reply =
  | { readonly kind: 'returned'; readonly result: never }
  | { readonly kind: 'threw'; readonly code: ErrorCode; readonly message: string };

/** A worker thread for bulk work on the state. It runs calls one at a time, in order. */
export class StorageThread<Api extends Methods<Api>> {
  readonly #worker: Worker;
  readonly #waiting: ((reply: Reply) => void)[] = [];
  #failure: Reply | undefined;

  /** @param main - A module that calls `serveCalls`. */
  constructor(main: URL) {
    this.#worker = new Worker(main);
    this.#worker.on('message', (reply: Reply) => this.#waiting.shift()?.(reply));
    this.#worker.on('error', (error) => this.#fail(`a storage thread failed: ${getRootCauseMessage(error)}`));
    this.#worker.on('exit', () => this.#fail('a storage thread has stopped'));
  }

  /** @throws {LockstepError} The method's error. LevelDB's corruption errors have the code `corrupt`. */
  async call<Name extends keyof Api & string>(
    name: Name,
    argument: Parameters<Api[Name]>[0],
  ): Promise<Awaited<ReturnType<Api[Name]>>> {
    const reply = await new Promise<Reply>((resolve) => {
      if (this.#failure !== undefined) return resolve(this.#failure);
      this.#worker.postMessage({ name, argument }, []);
      this.#waiting.push(resolve);
    });
    if (reply.kind === 'threw') throw new LockstepError(reply.code, reply.message);
    return reply.result;
  }

  /** Ends the thread. Let it close its database first. */
  async stop(): Promise<void> {
    await this.#worker.terminate();
  }

  #fail(message: string): void {
    this.#failure ??= { kind: 'threw', code: 'internal', message };
    for (const resolve of this.#waiting.splice(0)) resolve(this.#failure);
  }
}

/** Serves the calls of the `StorageThread` that started this thread. */
export function serveCalls(api: { readonly [name: string]: (argument: never) => Promise<unknown> }): void {
  const port = parentPort;
  assert(port !== null, 'this module runs only as a worker thread');
  const serve = async ({ name, argument }: Call): Promise<void> => {
    try {
      port.postMessage({ kind: 'returned', result: await api[name]?.(argument) }, []);
    } catch (error) {
      const isOwn = error instanceof LockstepError;
      const code = isLevelDbCorruption(error) ? 'corrupt' : isOwn ? error.code : 'internal';
      port.postMessage({ kind: 'threw', code, message: isOwn ? error.message : getRootCauseMessage(error) }, []);
    }
  };
  let last = Promise.resolve();
  port.on('message', (call: Call) => {
    last = last.then(() => serve(call));
  });
}
