import { type AutoSeal, SealError, type SealFault } from '@lockstep/contract/seal';
import { untilAborted } from '@lockstep/contract/until-aborted';
import { sealPauseMs, sealTriesMax, sealTryMs } from './limits.ts';

/** Outcome and duration of one wrap or unwrap attempt. */
export interface SealCall {
  readonly seal: string;
  readonly operation: 'wrap' | 'unwrap';
  readonly outcome: 'ok' | SealFault;
  readonly seconds: number;
}

export interface Patience {
  /** Returns monotonic time in milliseconds. */
  readonly nowMs: () => number;
  /** Resolves after `ms`, or rejects when the signal aborts. */
  readonly pause: (ms: number, signal: AbortSignal) => Promise<void>;
  /** Returns a random number in [0, 1), so that nodes that start together do not retry simultaneously. */
  readonly chance: () => number;
  readonly onCall: (call: SealCall) => void;
}

/** Failures that a retry may resolve. */
const passing: ReadonlySet<SealFault> = new Set(['down', 'throttled', 'slow']);

/** Adds per-attempt timeouts and retries with exponential backoff to a seal. Reports each attempt to `onCall`. */
export function patientSeal(seal: AutoSeal, by: Patience): AutoSeal {
  const { name, kind } = seal;
  const often = async <T>(
    operation: SealCall['operation'],
    once: (signal: AbortSignal) => Promise<T>,
    signal: AbortSignal,
  ): Promise<T> => {
    for (let tries = 1; ; tries++) {
      const startedMs = by.nowMs();
      const ended = (outcome: SealCall['outcome']): void =>
        by.onCall({ seal: name, operation, outcome, seconds: (by.nowMs() - startedMs) / 1000 });
      try {
        const result = await within(once, { name, signal });
        ended('ok');
        return result;
      } catch (error) {
        if (!(error instanceof SealError)) throw error;
        ended(error.fault);
        if (!passing.has(error.fault) || tries >= sealTriesMax || signal.aborted) throw error;
      }
      await by.pause(sealPauseMs * 2 ** (tries - 1) * (0.5 + by.chance() / 2), signal);
    }
  };
  return {
    name,
    kind,
    wrap: (rootKey, context, signal) => often('wrap', (tried) => seal.wrap(rootKey, context, tried), signal),
    unwrap: (wrapped, context, signal) => often('unwrap', (tried) => seal.unwrap(wrapped, context, tried), signal),
  };
}

/** Runs one attempt and enforces its deadline, even if the callee ignores the abort signal. */
async function within<T>(
  once: (signal: AbortSignal) => Promise<T>,
  of: { readonly name: string; readonly signal: AbortSignal },
): Promise<T> {
  const tried = AbortSignal.any([of.signal, AbortSignal.timeout(sealTryMs)]);
  const slow = new SealError('slow', `seal "${of.name}" did not answer in time`);
  if (tried.aborted) throw slow;
  return await untilAborted(once(tried), tried).catch((error: unknown) => {
    throw tried.aborted ? slow : error;
  });
}
