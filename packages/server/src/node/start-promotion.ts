import { defaultRaftTimings } from '@lockstep/core/clocks/timings';
import { findMemberById } from '@lockstep/core/raft/member-list';
import { isStandbyMember, listRegionMembers } from '@lockstep/core/regions/regions';
import type { NodeStateMachine } from '../apply/state-machine.ts';
import { openPromotionFiles } from '../disk/promotion-files.ts';
import { requireMovableNodeData } from '../disk/set-aside.ts';
import { encodeJoinToken } from '../features/cluster/members/join-token.ts';
import type { postWithPinnedCa } from '../features/cluster/members/pinned-request.ts';
import type { MemberQueries } from '../background/member-queries.ts';
import { promotionPollIntervalMs } from '../features/cluster/regions/promotion/limits.ts';
import { RegionPromoter } from '../features/cluster/regions/promotion/region-promoter.ts';
import { deriveRejoinKeys } from '../features/cluster/members/auto-join/rejoin-keys.ts';
import { logTaskFailure } from '../telemetry/log.ts';
import { requestRejoinToken } from './bootstrap/auto-join.ts';
import type { NodeContext } from './node-context.ts';

/** Maximum delay between an excluded node's requests to join again. Each request is audited. */
const rejoinRetryDelayMsMax = 30_000;

interface PromotionDependencies extends Pick<NodeContext, 'config' | 'consensus' | 'log' | 'wallMs'> {
  readonly machine: Pick<NodeStateMachine, 'lastClusterTimeMs' | 'memberSealer'>;
  readonly memberQueries: MemberQueries;
  readonly postToMember: typeof postWithPinnedCa;
  readonly restart: () => void;
  readonly opened: AsyncDisposableStack;
}

/**
 * Lets the node take part in the promotion of its region, and rejoin the cluster if another node was recovered. Call it
 * before the consensus node processes a message, because a stored vote stops replication.
 */
export function startPromotion(dependencies: PromotionDependencies): RegionPromoter {
  const { config, consensus, machine, opened } = dependencies;
  const log = dependencies.log.named('raft');
  const promoter = new RegionPromoter({
    ...dependencies,
    files: openPromotionFiles(config.dataDirectory),
    silenceMs: (config.raftTimings ?? defaultRaftTimings).leaderWaitMs,
    lastEntryMs: machine.lastClusterTimeMs,
    log,
  });
  consensus.stopReplicationWhile(() => promoter.election.candidate !== undefined);
  let timer: NodeJS.Timeout | undefined;
  let isClosed = false;
  const poll = async (delayMs: number): Promise<void> => {
    const isExcluded = consensus.membershipStatus() === 'excluded' && machine.memberSealer() !== undefined;
    try {
      if (!isExcluded) await promoter.releaseAbandonedVote();
      else if (await prepareRejoin(dependencies, promoter)) return dependencies.restart();
    } catch (error) {
      logTaskFailure(log, 'promotion-step-failed', error);
    }
    const nextMs = isExcluded ? Math.min(rejoinRetryDelayMsMax, 1.5 * delayMs) : promotionPollIntervalMs;
    if (!isClosed) timer = setTimeout(() => void poll(nextMs), nextMs).unref();
  };
  if (config.region !== undefined) void poll(promotionPollIntervalMs);
  opened.defer(() => {
    isClosed = true;
    clearTimeout(timer);
  });
  return promoter;
}

/** Asks the region's other nodes for an invitation, and stores it for the next start. Returns whether there is one. */
async function prepareRejoin(
  { config, consensus, machine, log, postToMember }: PromotionDependencies,
  { election }: RegionPromoter,
): Promise<boolean> {
  const { id, membership } = consensus.status();
  const { region, apiAddress: address = '' } = findMemberById(membership, id) ?? {};
  // A node of the old primary keeps its data for `lockstep region failback`.
  if (region === undefined || (election.candidate === undefined && !isStandbyMember(membership, id))) return false;
  requireMovableNodeData(config.dataDirectory);
  const nodes = listRegionMembers(membership, region).flatMap((member) =>
    member.node === id ? [] : member.apiAddress,
  );
  const result = await requestRejoinToken(
    { nodes, keys: deriveRejoinKeys(machine.memberSealer()) },
    { node: id, address },
    postToMember,
  );
  if (typeof result === 'string') {
    log.info('rejoin-waiting', { unreachable: result });
    return false;
  }
  openPromotionFiles(config.dataDirectory).write('rejoin', { node: id, joinToken: encodeJoinToken(result) });
  return true;
}
