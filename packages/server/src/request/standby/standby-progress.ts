import { setTimeout } from 'node:timers/promises';
import type { NodeId } from '@lockstep/contract/ids';
import { findMemberHealth, type LeaderClusterView, type MemberHealth } from '@lockstep/core/members/members-view';
import type { Consensus, MembersQueryOutcome } from '@lockstep/core/port';
import type { Membership } from '@lockstep/core/raft/types';
import { listRegionMembers, listRegions } from '@lockstep/core/regions/regions';
import type { DeadlineTracker } from '../../apply/wait.ts';
import { standbyPollIntervalMs, standbySilentMsMax } from './limits.ts';

/**
 * Waits for standby regions by polling the leader's replication progress. It sends nothing while no request waits.
 *
 * A promotion chooses the most recent log of a majority of the region. So an entry survives if a majority has it, and also
 * has an entry at or after it that a leader committed in its own term (Raft paper, section 5.4.2). The wait is therefore
 * for a leader's commit index, not for the index of the request's entry.
 */
export class StandbyProgress {
  readonly #consensus: Pick<Consensus, 'status' | 'members'>;
  readonly #waits: DeadlineTracker;
  #nextView: Promise<LeaderClusterView | undefined> | undefined;

  constructor(consensus: Pick<Consensus, 'status' | 'members'>, waits: DeadlineTracker) {
    this.#consensus = consensus;
    this.#waits = waits;
  }

  /** See `LogWriter.waitForStandby`. */
  async wait(timeoutMs: number): Promise<readonly string[]> {
    const { membership, raft } = this.#consensus.status();
    let pending = listRegionsToAwait(membership);
    if (pending.length === 0) return pending;
    const startMs = performance.now();
    let isOver = false;
    const poll = async (): Promise<readonly string[]> => {
      let index: number | undefined;
      while (!isOver) {
        const view = await this.#fetchView();
        if (view === undefined || !view.isReady || view.commit < raft.commit) continue;
        index ??= view.commit;
        const { reports } = this.#consensus.status();
        const progress = checkStandbyProgress(view, { index, elapsedMs: performance.now() - startMs }, reports);
        pending = progress.pending;
        if (!progress.canSucceed || pending.length === 0) break;
      }
      return pending;
    };
    return await this.#waits.until<readonly string[]>(
      startMs + timeoutMs,
      (resolve, reject) => void poll().then(resolve, reject),
      (resolve) => {
        isOver = true;
        resolve(pending);
      },
    );
  }

  #fetchView(): Promise<LeaderClusterView | undefined> {
    this.#nextView ??= setTimeout(standbyPollIntervalMs)
      .then(() => new Promise<MembersQueryOutcome>((resolve) => this.#consensus.members(resolve)))
      .then((outcome) => (outcome.kind === 'members' ? outcome.view : undefined))
      .finally(() => {
        this.#nextView = undefined;
      });
    return this.#nextView;
  }
}

/**
 * Returns the regions that would need a promotion to serve alone: those without a majority of the voters. During a switch,
 * that can include the primary. A cluster that names no primary has none.
 */
export function listRegionsToAwait(membership: Membership): readonly string[] {
  if (membership.memberList?.primaryRegion === undefined) return [];
  const voterSets = [membership.voters, membership.votersOutgoing].filter((voters) => voters.length > 0);
  return listRegions(membership).filter((region) => {
    const nodes = listRegionMembers(membership, region).map(({ node }) => node);
    return !voterSets.every((voters) => isMajority(voters, (node) => nodes.includes(node)));
  });
}

/**
 * Returns the regions in which no majority has confirmed `index`, and whether waiting longer can help. A member must also
 * have responded during the wait. Otherwise an idle cluster would not notice that its standby has just failed.
 *
 * @param reports - The members from which this node has a recent status report.
 */
export function checkStandbyProgress(
  view: LeaderClusterView,
  { index, elapsedMs }: { readonly index: number; readonly elapsedMs: number },
  reports: Pick<ReadonlySet<NodeId>, 'has'>,
): { readonly pending: readonly string[]; readonly canSucceed: boolean } {
  const holdsForMajority = (region: string, test: (health: MemberHealth) => boolean): boolean =>
    isMajority(listRegionMembers(view.membership, region), ({ node }) => {
      const health = findMemberHealth(view, node);
      return health !== undefined && test(health);
    });
  const hasConfirmed = ({ match, silentMs = Number.POSITIVE_INFINITY }: MemberHealth): boolean =>
    match >= index && silentMs <= elapsedMs;
  // A new leader has had no contact with any member yet, so status reports count too.
  const isReplicating = ({ node, isBehindLog, silentMs = Number.POSITIVE_INFINITY }: MemberHealth): boolean =>
    !isBehindLog && (silentMs <= standbySilentMsMax || reports.has(node));
  const pending = listRegionsToAwait(view.membership).filter((region) => !holdsForMajority(region, hasConfirmed));
  return { pending, canSucceed: pending.every((region) => holdsForMajority(region, isReplicating)) };
}

function isMajority<T>(all: readonly T[], test: (one: T) => boolean): boolean {
  return all.filter(test).length * 2 > all.length;
}
