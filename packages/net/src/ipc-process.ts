import { type ChildProcess, fork } from 'node:child_process';

/**
 * A Node.js child process that answers each IPC message with one message.
 * It starts on demand, is killed on any failure, and starts again for the next request.
 */
export class IpcProcess<Request extends object, Response> {
  readonly #options: IpcProcessOptions;
  #child: ChildProcess | undefined;
  #settle: ((outcome: IpcOutcome<Response>) => void) | undefined;

  constructor(options: IpcProcessOptions) {
    this.#options = options;
  }

  /** Sends a request, and never rejects. The caller must wait for the outcome before it sends another. */
  async send(request: Request): Promise<IpcOutcome<Response>> {
    const { promise, resolve } = Promise.withResolvers<IpcOutcome<Response>>();
    this.#settle = resolve;
    const timer = setTimeout(() => this.#fail({ kind: 'timeout' }), this.#options.timeoutMs);
    try {
      this.#child ??= this.#start();
      this.#child.send(request);
    } catch (cause) {
      this.#fail({ kind: 'error', cause });
    }
    const outcome = await promise;
    clearTimeout(timer);
    this.#settle = undefined;
    return outcome;
  }

  /** Kills the process. A request in flight ends as `stopped`. */
  stop(): void {
    this.#fail({ kind: 'stopped' });
  }

  #start(): ChildProcess {
    const { main, args, env, execArgv = [] } = this.#options;
    const child = fork(main, args, {
      // SIGUSR1 would open a debugger, through which any local user could read secrets and run code.
      execArgv: [...execArgv, '--disable-sigusr1'],
      env,
      // The output can contain secrets, such as a PIN in a library's debug log.
      stdio: 'ignore',
      serialization: 'advanced',
    });
    const fail = (failure: IpcFailure): void => (this.#child === child ? this.#fail(failure) : undefined);
    child.on('message', (response: Response) => {
      if (this.#child === child) this.#settle?.({ kind: 'response', response });
    });
    child.on('error', (cause) => fail({ kind: 'error', cause }));
    child.on('exit', (code, signal) => fail({ kind: 'exit', code, signal }));
    return child;
  }

  #fail(failure: IpcFailure): void {
    // A process that failed to spawn has no id.
    if (this.#child?.pid !== undefined) this.#child.kill('SIGKILL');
    this.#child = undefined;
    this.#settle?.(failure);
  }
}

interface IpcProcessOptions {
  /** The entry point. Packaging finds it only as a `new URL` of a string literal and `import.meta.url`. */
  readonly main: URL;
  readonly args: readonly string[];
  readonly execArgv?: readonly string[];
  /** The whole environment of the process. */
  readonly env: { readonly [name: string]: string };
  /** Timeout of each request, including the start of the process. */
  readonly timeoutMs: number;
}

/** Why a request has no response. `error` means that the process could not be started, or the request not sent. */
export type IpcFailure =
  | { readonly kind: 'timeout' | 'stopped' }
  | { readonly kind: 'error'; readonly cause: unknown }
  | { readonly kind: 'exit'; readonly code: number | null; readonly signal: NodeJS.Signals | null };

type IpcOutcome<Response> = { readonly kind: 'response'; readonly response: Response } | IpcFailure;
