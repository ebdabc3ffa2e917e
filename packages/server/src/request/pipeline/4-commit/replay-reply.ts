import type { Reply } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { IdempotentOutcome } from '../../../apply/idempotency.ts';
import { requireKeyReplicated, type StandbyWaiter } from '../../standby/await-standby.ts';

/** Rebuilds the original reply for an idempotent retry. The handler must not run again: the state has changed. */
export async function replayReply(host: StandbyWaiter, outcome: IdempotentOutcome, nowMs: number): Promise<Reply> {
  if (outcome.reply !== undefined) {
    const { hasKeyFact, ...reply } = JSON.parse(outcome.reply);
    // Clients retry an unknown outcome by themselves. The standby may still lack the key.
    if (hasKeyFact === true) await requireKeyReplicated(host, nowMs);
    return reply;
  }
  const first = outcome.results[0];
  if (outcome.isFromResult) return first === undefined ? {} : { data: first };
  throw new LockstepError(
    'failed-precondition',
    'an earlier request with this idempotency key was applied, and its reply contained a secret that is not stored; look the result up, or use a new key',
  );
}
