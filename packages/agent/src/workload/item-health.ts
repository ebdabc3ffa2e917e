import { RefreshLoop } from '@lockstep/client/rotation/refresh-loop';
import { getErrorMessage } from '@lockstep/contract/errors';

/** Writes one log line. The message must hold no secret. */
export type Log = (level: 'info' | 'warn', message: string, fields?: { readonly [name: string]: string }) => void;

/** The last error and the failure count of something that is retried. */
export class ItemHealth {
  readonly #onChange: (error: string | undefined) => void;
  error: string | undefined;
  failures = 0;
  /** Whether an attempt has succeeded or failed. */
  hasResult = false;

  /** @param onChange - Called when the error changes. */
  constructor(onChange: (error: string | undefined) => void) {
    this.#onChange = onChange;
  }

  readonly fail = (error: unknown): void => {
    this.failures += 1;
    this.#set(getErrorMessage(error));
  };

  succeed(): void {
    this.#set(undefined);
  }

  /**
   * Starts a loop at once, and records the result of each run. `run` returns the delay before the next, in
   * milliseconds.
   */
  startLoop(action: string, run: (signal: AbortSignal) => Promise<number>, getRemainingMs?: () => number): RefreshLoop {
    const runAndRecord = async (signal: AbortSignal): Promise<number> => {
      const delayMs = await run(signal);
      this.succeed();
      return delayMs;
    };
    return new RefreshLoop({ action, onError: this.fail, run: runAndRecord, getRemainingMs }, 0);
  }

  #set(error: string | undefined): void {
    const isRepeated = removeDenialId(error) === removeDenialId(this.error);
    this.error = error;
    this.hasResult = true;
    if (!isRepeated) this.#onChange(error);
  }
}

/** Each denial has a new ID, so its message would otherwise differ after every retry. */
const removeDenialId = (error: string | undefined): string | undefined => error?.replace(/policy explain [\w-]+/, '');

/** Returns a health that logs each new error, and the end of the failure. */
export function createLoggedHealth(
  log: Log,
  fields: { readonly [name: string]: string },
  onChange?: () => void,
): ItemHealth {
  return new ItemHealth((error) => {
    log(error === undefined ? 'info' : 'warn', error ?? 'recovered', fields);
    onChange?.();
  });
}
