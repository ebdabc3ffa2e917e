import { requestDeadlineMs, requestDeadlineMsMax } from '../limits.ts';

/** Returns a request's deadline, in milliseconds on the monotonic clock. */
export function getRequestDeadline(request: { readonly deadlineMs: number | undefined }, nowMs: number): number {
  return nowMs + Math.min(request.deadlineMs ?? requestDeadlineMs, requestDeadlineMsMax);
}

type Settle<T> = (resolve: (value: T) => void, reject: (error: Error) => void) => void;

/** Applies deadlines to callback-based operations. A stopping node can shorten all of them. */
export class DeadlineTracker {
  /** Callbacks that reset the timer of each pending wait. */
  readonly #open = new Set<() => void>();
  #waitMsMax = Number.POSITIVE_INFINITY;

  /**
   * Runs `start`, and runs `onTimeout` if it has not settled by `deadline` (monotonic clock, ms). A later result is
   * ignored.
   */
  until<T>(deadline: number, start: Settle<T>, onTimeout: Settle<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      let timer: NodeJS.Timeout | undefined;
      const arm = (): void => {
        clearTimeout(timer);
        const waitMs = Math.min(this.#waitMsMax, Math.max(0, deadline - performance.now()));
        timer = setTimeout(onTimeout, waitMs, succeed, fail);
      };
      const end = (): void => {
        clearTimeout(timer);
        this.#open.delete(arm);
      };
      const succeed = (value: T): void => {
        end();
        resolve(value);
      };
      const fail = (error: Error): void => {
        end();
        reject(error);
      };
      this.#open.add(arm);
      arm();
      start(succeed, fail);
    });
  }

  /** Limits pending waits to `ms` from now, and future waits to `ms` from their start. */
  shorten(ms: number): void {
    this.#waitMsMax = ms;
    for (const arm of this.#open) arm();
  }
}
