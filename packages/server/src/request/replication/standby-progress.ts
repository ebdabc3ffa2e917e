import { setTimeout } from 'node:timers/promises';
import type { NodeId } from '@lockstep/contract/ids';
import { findMemberHealth, type LeaderClusterView, type MemberHealth } from '@lockstep/core/members/members-view';
import type { Consensus, MembersQueryOutcome } from '@lockstep/core/port';
import type { Membership } from '@lockstep/core/raft/types';
import { listRegionMembers, listRegions } from '@lockstep/core/regions/regions';
import type { DeadlineTracker } from '../../apply/wait.ts';

/** Pause between two queries of the leader's replication progress. All waiting requests of a node share each query. */
const standbyPollIntervalMs = 10;
/** Time without contact with the leader after which no request waits for a member that also sends no status reports. */
const standbySilentMsMax = 2_000;

/** The waits that began during one query. They share each check, so its cost does not grow with their number. */
interface WaitGroup {
  /** This node's commit index when the last of the waits began, at `startMs`. */
  commit: number;
  startMs: number;
  pending: readonly string[];
  waiters: number;
}

/**
 * Waits for standby regions by polling the leader's replication progress. It sends nothing while no request waits.
 *
 * A promotion chooses the most recent log of a majority of the region. So an entry survives if a majority has it, and
 * also has an entry at or after it that a leader committed in its own term (Raft paper, section 5.4.2).
 * The wait is therefore for a leader's commit index, not for the index of the request's entry.
 */
export class StandbyProgress {
  readonly #consensus: Pick<Consensus, 'status' | 'members'>;
  readonly #waits: DeadlineTracker;
  #nextView: Promise<LeaderClusterView | undefined> | undefined;
  /** The group that has not received its first view yet. */
  #joinable: { readonly group: WaitGroup; readonly done: Promise<void> } | undefined;

  constructor(consensus: Pick<Consensus, 'status' | 'members'>, waits: DeadlineTracker) {
    this.#consensus = consensus;
    this.#waits = waits;
  }

  /** See `LogWriter.waitForStandby`. */
  async wait(timeoutMs: number): Promise<readonly string[]> {
    const { membership, raft } = this.#consensus.status();
    const pending = listRegionsToAwait(membership);
    if (pending.length === 0) return pending;
    const startMs = performance.now();
    const latest = { commit: raft.commit, startMs, pending };
    if (this.#joinable === undefined) {
      const created = { ...latest, waiters: 0 };
      this.#joinable = { group: created, done: this.#poll(created) };
    }
    const { group, done } = this.#joinable;
    Object.assign(group, latest, { waiters: group.waiters + 1 });
    await this.#waits
      .until<void>(
        startMs + timeoutMs,
        (resolve, reject) => void done.then(resolve, reject),
        (resolve) => resolve(),
      )
      .finally(() => {
        group.waiters -= 1;
      });
    return group.pending;
  }

  async #poll(group: WaitGroup): Promise<void> {
    let view = await this.#fetchView().finally(() => {
      this.#joinable = undefined;
    });
    for (let index: number | undefined; group.waiters > 0; view = await this.#fetchView()) {
      if (view === undefined || !view.isReady || view.commit < group.commit) continue;
      index ??= view.commit;
      const { reports } = this.#consensus.status();
      const progress = checkStandbyProgress(view, { index, elapsedMs: performance.now() - group.startMs }, reports);
      group.pending = progress.pending;
      if (!progress.canSucceed || progress.pending.length === 0) return;
    }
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
 * Returns the regions that would need a promotion to serve alone: those without a majority of the voters.
 * During a switch, that can include the primary. A cluster that names no primary has none.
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
 * Returns the regions in which no majority has confirmed `index`, and whether waiting longer can help. A member must
 * also have responded during the wait. Otherwise an idle cluster would not notice that its standby has just failed.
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
