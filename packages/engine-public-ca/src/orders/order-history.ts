// Limits the rate of orders. The history belongs to a set of names, as the CA's limits do, so deleting a certificate
// and declaring it again does not reset it.
import { hash } from 'node:crypto';
import { computeBackoffMs } from '@lockstep/contract/backoff';
import type { Account, OrderHistory } from '../facts.generated.ts';
import { historyPeriodMs, orderBackoffMsInitial, orderBackoffMsMax, requestedBackoffMsMax } from '../limits.ts';
import { getEarliestRenewalMs } from './renewal-window.ts';
import type { StepContext } from './step.ts';

export function getHistoryId({ directoryUrl }: Account, names: readonly string[]): string {
  return hash('sha256', JSON.stringify([directoryUrl, names.toSorted()]));
}

/** Returns what the next order must wait for, or undefined if it may start now. */
export function findOrderDelay(
  context: StepContext,
): { readonly untilMs: number; readonly waitingFor: string } | undefined {
  const { call, certificate, account, history, latest } = context;
  // The last certificate of the week is reserved for a stolen key.
  const limit = account.duplicateLimit - (latest?.isCompromised === true ? 0 : 1);
  const blockingMs = listRecentFinalizations(context).at(-limit);
  if (blockingMs !== undefined && !isRegularRenewal(context))
    return {
      untilMs: Math.min(blockingMs + historyPeriodMs, findRegularRenewalMs(context)),
      waitingFor: `the weekly limit on certificates for these names, which is the duplicate_limit of account "${account.name}"`,
    };
  const backoffMsMax = certificate.skipsBackoff ? requestedBackoffMsMax : orderBackoffMsMax;
  const doublings = 2 * Math.max(0, history.attempts - 1);
  const untilMs = history.attemptedMs + computeBackoffMs(doublings, orderBackoffMsInitial, backoffMsMax);
  return untilMs > call.now ? { untilMs, waitingFor: 'the end of the pause between two orders' } : undefined;
}

/** Returns the history with a certificate that the CA is about to issue, unless that is a regular renewal. */
export function countFinalization(context: StepContext): OrderHistory {
  const { call, history } = context;
  if (isRegularRenewal(context)) return history;
  return { ...history, finalizedMs: [...listRecentFinalizations(context), call.now] };
}

function listRecentFinalizations({ call, history }: StepContext): readonly number[] {
  return history.finalizedMs.filter((timeMs) => timeMs + historyPeriodMs > call.now);
}

/** The weekly limit never delays a regular renewal. The certificates' lifetime bounds their rate instead. */
function isRegularRenewal(context: StepContext): boolean {
  return findRegularRenewalMs(context) <= context.call.now;
}

function findRegularRenewalMs({ latest }: StepContext): number {
  return latest === undefined ? Infinity : getEarliestRenewalMs(latest);
}
