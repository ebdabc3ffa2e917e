import { LockstepError } from '@lockstep/contract/errors';
import type { Consensus } from '@lockstep/core/port';
import { requestDeadlineMs } from '../../../limits.ts';
import type { PendingWrites } from '../../../apply/pending-writes.ts';

/**
 * Proposes a control entry (an unencrypted log entry, such as a seal change) and resolves once it takes effect on this
 * node.
 *
 * @param description - Names the operation in error messages, such as `the initialization`.
 * @throws {LockstepError} `no-leader` if the entry was definitely not committed, otherwise `outcome-unknown`.
 */
export function commitControlEntry(
  node: { readonly consensus: Pick<Consensus, 'proposeControl'>; readonly pendingWrites: PendingWrites },
  data: Uint8Array,
  description: string,
): Promise<void> {
  const unknown = new LockstepError(
    'outcome-unknown',
    `${description} was not confirmed: check seal-status before trying again`,
  );
  const noLeaderError = (reason: string): LockstepError =>
    new LockstepError('no-leader', `${reason} ${description}; nothing was changed, try again`);
  return node.pendingWrites.waits.until<void>(
    performance.now() + requestDeadlineMs,
    (resolve, reject) =>
      node.consensus.proposeControl(data, (outcome) => {
        if (outcome.kind === 'refused') reject(noLeaderError('the cluster has no leader to accept'));
        else if (outcome.kind === 'unknown') reject(unknown);
        else {
          node.pendingWrites.whenControl(outcome.index, outcome.term, (isOurs) => {
            if (isOurs) resolve();
            else reject(noLeaderError('another log entry replaced'));
          });
        }
      }),
    (_, reject) => reject(unknown),
  );
}
