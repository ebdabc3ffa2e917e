import { requestDeadlineMs, requestDeadlineMsMax } from '../limits.ts';

/** Returns a request's deadline, in milliseconds on the monotonic clock. */
export function getRequestDeadline(request: { readonly deadlineMs: number | undefined }, nowMs: number): number {
  return nowMs + Math.min(request.deadlineMs ?? requestDeadlineMs, requestDeadlineMsMax);
}

type Settle<T> = (resolve: (value: T) => void, reject: (error: Error) => void) => void;

/** Applies deadlines to callback-based operations. A stopping node can shorten all of them. */
export class DeadlineTracker {
  /** One callback per pending wait. Calling it recomputes that wait's timeout. */
  readonly #open = new Set<() => void>();
  #waitMsMax = Number.POSITIVE_INFINITY;

  /**
   * Starts an operation with `start`. Calls `onTimeout` instead of waiting past `deadline` (milliseconds on the
   * monotonic clock). A result that arrives later is ignored.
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

  /** Shortens all timeouts: pending waits end within `ms` from now, and later waits within `ms` of their start. */
  shorten(ms: number): void {
    this.#waitMsMax = ms;
    for (const arm of this.#open) arm();
  }
}
