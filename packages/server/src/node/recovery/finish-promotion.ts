import { LockstepError } from '@lockstep/contract/errors';
import { openPromotionFiles } from '../../disk/promotion-files.ts';
import type { Logger } from '../../telemetry/log.ts';
import type { NodeConfig } from '../config/config.ts';
import { recoverNode } from './recover-node.ts';

/**
 * Recovers this node if it has won the election of a promotion. Call it before the node opens its log.
 *
 * If the recovery is refused, the node starts unchanged, and its voters resume replication. A crash after the recovery
 * has the same effect on the next start, because the only voter cannot be recovered again.
 */
export async function finishPromotion(config: NodeConfig, log: Logger, nowMs: number): Promise<void> {
  const files = openPromotionFiles(config.dataDirectory);
  const promotion = files.read('promotion');
  if (promotion === undefined) return;
  const { region, by } = promotion;
  try {
    const { forced } = await recoverNode({
      target: { config },
      surviving: [],
      promotedRegion: region,
      isConfirmed: true,
      nowMs,
      command: 'lockstep region promote',
      by,
      uid: undefined,
    });
    log.warn('region-promoted', { region, last_index: forced.lastIndex, last_term: forced.lastTerm });
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error;
    log.error('promotion-refused', { region, reason: error.message });
  }
  files.write('promotion', undefined);
}
