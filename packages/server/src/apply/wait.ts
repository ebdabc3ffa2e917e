import { requestDeadlineMs, requestDeadlineMsMax } from '../limits.ts';

/** Until when a request may run, on the monotonic clock. */
export function deadlineOf(request: { readonly deadlineMs: number | undefined }, nowMs: number): number {
  return nowMs + Math.min(request.deadlineMs ?? requestDeadlineMs, requestDeadlineMsMax);
}

type Settle<T> = (resolve: (value: T) => void, reject: (error: Error) => void) => void;

/** Waits for callbacks, each with a deadline that a stopping node can move closer. */
export class Waits {
  /** One function for each open wait. It sets that wait's timer again. */
  readonly #open = new Set<() => void>();
  #waitMsMax = Number.POSITIVE_INFINITY;

  /** Runs `start`. Runs `late` if there is no answer by `deadline` (monotonic clock, ms); a later answer is dropped. */
  until<T>(deadline: number, start: Settle<T>, late: Settle<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      let timer: NodeJS.Timeout | undefined;
      const arm = (): void => {
        clearTimeout(timer);
        const waitMs = Math.min(this.#waitMsMax, Math.max(0, deadline - performance.now()));
        timer = setTimeout(late, waitMs, succeed, fail);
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

  /** Open waits end within `ms` from now, and new ones within `ms` from their start. */
  shorten(ms: number): void {
    this.#waitMsMax = ms;
    for (const arm of this.#open) arm();
  }
}
