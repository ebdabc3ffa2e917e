import { computeBackoffMs } from '@lockstep/contract/backoff';
import { type AutoSeal, SealError, type SealFailureReason } from '@lockstep/contract/seal';
import { untilAborted } from '@lockstep/contract/until-aborted';
import { autoSealCallTimeoutMs } from './limits.ts';

/** Retry settings for calls to an auto seal. The backoff doubles after each attempt and totals about 1.5 seconds. */
export const autoSealCallAttemptsMax = 4;
export const autoSealRetryBackoffMs = 250;

/** Outcome and duration of one wrap or unwrap attempt. */
export interface AutoSealAttemptResult {
  readonly seal: string;
  readonly operation: 'wrap' | 'unwrap';
  readonly outcome: 'ok' | SealFailureReason;
  readonly seconds: number;
}

export interface SealRetryOptions {
  /** Returns monotonic time in milliseconds. */
  readonly nowMs: () => number;
  /** Resolves after `ms`, or rejects when the signal aborts. */
  readonly pause: (ms: number, signal: AbortSignal) => Promise<void>;
  /** Returns a random number in [0, 1), so that nodes that start together do not retry simultaneously. */
  readonly jitter: () => number;
  readonly onCall: (call: AutoSealAttemptResult) => void;
}

/** Failures that a retry may resolve. */
const transientFaults: ReadonlySet<SealFailureReason> = new Set(['unreachable', 'throttled', 'timeout']);

/** Adds per-attempt timeouts and retries with exponential backoff to a seal. Reports each attempt to `onCall`. */
export function createRetryingSeal(seal: AutoSeal, options: SealRetryOptions): AutoSeal {
  const { name, kind } = seal;
  const withRetries = async <T>(
    operation: AutoSealAttemptResult['operation'],
    attempt: (signal: AbortSignal) => Promise<T>,
    signal: AbortSignal,
  ): Promise<T> => {
    for (let tries = 1; ; tries++) {
      const startedMs = options.nowMs();
      const report = (outcome: AutoSealAttemptResult['outcome']): void =>
        options.onCall({ seal: name, operation, outcome, seconds: (options.nowMs() - startedMs) / 1000 });
      try {
        const result = await withTimeout(attempt, { name, signal });
        report('ok');
        return result;
      } catch (error) {
        if (!(error instanceof SealError)) throw error;
        report(error.fault);
        if (!transientFaults.has(error.fault) || tries >= autoSealCallAttemptsMax || signal.aborted) throw error;
      }
      await options.pause(computeBackoffMs(tries - 1, autoSealRetryBackoffMs) * (0.5 + options.jitter() / 2), signal);
    }
  };
  return {
    name,
    kind,
    wrap: (rootKey, context, signal) =>
      withRetries('wrap', (attemptSignal) => seal.wrap(rootKey, context, attemptSignal), signal),
    unwrap: (wrapped, context, signal) =>
      withRetries('unwrap', (attemptSignal) => seal.unwrap(wrapped, context, attemptSignal), signal),
  };
}

/** Runs one attempt and enforces its deadline, even if the callee ignores the abort signal. */
async function withTimeout<T>(
  attempt: (signal: AbortSignal) => Promise<T>,
  options: { readonly name: string; readonly signal: AbortSignal },
): Promise<T> {
  const attemptSignal = AbortSignal.any([options.signal, AbortSignal.timeout(autoSealCallTimeoutMs)]);
  const timeoutError = new SealError('timeout', `seal "${options.name}" did not answer in time`);
  if (attemptSignal.aborted) throw timeoutError;
  return await untilAborted(attempt(attemptSignal), attemptSignal).catch((error: unknown) => {
    throw attemptSignal.aborted ? timeoutError : error;
  });
}
