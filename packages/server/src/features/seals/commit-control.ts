import { LockstepError } from '@lockstep/contract/errors';
import type { Consensus } from '@lockstep/core/port';
import { requestDeadlineMs } from '../../limits.ts';
import type { PendingWrites } from '../../apply/pending-writes.ts';

/**
 * Has a control entry appended, and resolves once it is in force here. Rejects with `no-leader` where it certainly is not, and with
 * `outcome-unknown` otherwise. `what` stands in the messages: `the initialization`.
 */
export function commitControl(
  node: { readonly consensus: Pick<Consensus, 'proposeControl'>; readonly pendingWrites: PendingWrites },
  data: Uint8Array,
  what: string,
): Promise<void> {
  const unknown = new LockstepError(
    'outcome-unknown',
    `${what} was not confirmed: look at seal-status before trying again`,
  );
  const refused = (why: string): LockstepError =>
    new LockstepError('no-leader', `${why} ${what}; nothing was changed, try again`);
  return node.pendingWrites.waits.until<void>(
    performance.now() + requestDeadlineMs,
    (resolve, reject) =>
      node.consensus.proposeControl(data, (outcome) => {
        if (outcome.kind === 'refused') reject(refused('the cluster has no leader to take'));
        else if (outcome.kind === 'unknown') reject(unknown);
        else {
          node.pendingWrites.whenControl(outcome.index, outcome.term, (isOurs) => {
            if (isOurs) resolve();
            else reject(refused('another entry took the place of'));
          });
        }
      }),
    (_, reject) => reject(unknown),
  );
}
