import type { ConsensusNode } from '@lockstep/core/node';
import type { Logger } from '../../telemetry/log.ts';

/** Timeout for a leadership transfer. Without it, shutdown would hang when all nodes stop at once. */
const waitMsMax = 1_000;

/** Transfers leadership before a node stops. Never rejects: the node stops whether or not another one takes over. */
export async function stepDown(consensus: ConsensusNode, log: Logger): Promise<void> {
  if (consensus.status().raft.role !== 'leader') return;
  const outcome = await new Promise<string>((resolve) => {
    setTimeout(resolve, waitMsMax, 'timed-out').unref();
    consensus.requestLeaderTransfer(undefined, ({ kind }) => resolve(kind));
  });
  log.named('raft').info('leadership-transfer', { outcome });
}
