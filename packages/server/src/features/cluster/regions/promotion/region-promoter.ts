import { LockstepError } from '@lockstep/contract/errors';
import type { NodeId } from '@lockstep/contract/ids';
import type { Consensus } from '@lockstep/core/port';
import { findMemberById } from '@lockstep/core/raft/member-list';
import { getMemberRegion, listRegionMembers } from '@lockstep/core/regions/regions';
import type { PromotionFiles } from '../../../../disk/promotion-files.ts';
import type { Logger } from '../../../../telemetry/log.ts';
import { createExcludedNodeError } from '../../members/excluded-node.ts';
import type { MemberQueries, MemberQuery } from '../../../../background/member-queries.ts';
import { pause } from '../../members/pause.ts';
import { PromotionElection, type VoteRequest } from './election.ts';
import { promotionPollIntervalMs } from './limits.ts';
import {
  describeRefusals,
  isMajority,
  planPromotion,
  type PromotionPlan,
  type StandbyReport,
  type StandbyResponse,
} from './plan-promotion.ts';

/** Timeout of a query to a member of the same region. A vote takes one fsync. */
const promotionQueryTimeoutMs = 3_000;

export interface RegionPromoterOptions {
  readonly consensus: Pick<Consensus, 'status' | 'callMember' | 'leaderContactMs'>;
  readonly memberQueries: MemberQueries;
  readonly files: PromotionFiles;
  /** Time without a heartbeat after which a node no longer hears a leader. It must outlast an election. */
  readonly silenceMs: number;
  readonly lastEntryMs: () => number;
  readonly wallMs: () => number;
  /** Closes the node and starts it again. */
  readonly restart: () => void;
  readonly log: Logger;
}

export interface PromotionSurvey {
  readonly region: string;
  readonly plan: PromotionPlan;
  readonly responses: readonly StandbyResponse[];
}

const done = { kind: 'done' } as const;

/**
 * Runs the forced promotion of this node's region. The members talk through member queries, so only unsealed nodes take
 * part. See docs/design/consensus.md.
 */
export class RegionPromoter {
  readonly election: PromotionElection;
  readonly #options: RegionPromoterOptions;
  readonly #startedMs = performance.now();
  readonly #queryReport: MemberQuery<object, StandbyReport>;
  readonly #queryVote: MemberQuery<VoteRequest, typeof done>;
  readonly #queryCampaign: MemberQuery<{ readonly by: string }, typeof done>;

  constructor(options: RegionPromoterOptions) {
    const { consensus, memberQueries, files, log } = options;
    this.#options = options;
    this.election = new PromotionElection({
      id: consensus.status().id,
      files,
      getPosition: () => {
        const { lastTerm, lastIndex } = consensus.status().raft;
        return { lastTerm, lastIndex };
      },
      hearsLeader: () => this.#hearsLeader(),
    });
    const common = { timeoutMs: promotionQueryTimeoutMs };
    this.#queryReport = memberQueries.define(consensus, {
      ...common,
      topic: 'promotion-report',
      handle: () => this.#buildReport(),
    });
    this.#queryVote = memberQueries.define(consensus, {
      ...common,
      topic: 'promotion-vote',
      handle: (request: VoteRequest) => {
        this.election.vote(request);
        log.warn('promotion-vote-given', { candidate: request.candidate });
        return done;
      },
    });
    this.#queryCampaign = memberQueries.define(consensus, {
      timeoutMs: 2 * promotionQueryTimeoutMs,
      topic: 'promotion-campaign',
      handle: ({ by }: { readonly by: string }) => this.#campaign(by),
    });
  }

  /**
   * Queries the region's members and plans the promotion. If a leader has just gone silent, waits to see it stay so.
   */
  async survey(): Promise<PromotionSurvey> {
    const { consensus, silenceMs } = this.#options;
    const deadline = performance.now() + silenceMs + promotionQueryTimeoutMs;
    for (; ; await pause(promotionPollIntervalMs)) {
      const region = this.#requireRegion();
      const { membership } = consensus.status();
      const responses = await this.#queryReport(listRegionMembers(membership, region), () => ({}), undefined);
      const plan = planPromotion(membership, region, responses);
      const isHeard = responses.some((response) => response.kind === 'report' && response.hearsLeader);
      if (plan.state !== 'refused' || !isHeard || performance.now() > deadline) return { region, plan, responses };
    }
  }

  /**
   * Makes `survivor` campaign. Once it has won, it restarts as the only member.
   *
   * @throws {LockstepError} `failed-precondition` if it lost, in which case the region resumes replication.
   */
  async promote(survivor: StandbyResponse['node'], by: string): Promise<void> {
    const [response] = await this.#queryCampaign([survivor], () => ({ by }), undefined);
    // The winner may restart before its response arrives.
    if (response?.kind !== 'refused' || response.reason !== undefined) return;
    throw new LockstepError(
      'failed-precondition',
      `${survivor.name} was not promoted: ${response.message}; nothing was changed, try again`,
    );
  }

  /** Resumes replication if the node for which this node voted has given up. Call it periodically. */
  async releaseAbandonedVote(): Promise<void> {
    const isReleased = await this.election.releaseAbandonedVote(async (candidate: NodeId) => {
      const member = findMemberById(this.#options.consensus.status().membership, candidate);
      const [response] = await this.#queryReport(member === undefined ? [] : [member], () => ({}), undefined);
      return response?.kind === 'report' && response.candidate !== candidate;
    });
    if (isReleased) this.#options.log.info('promotion-vote-released');
  }

  async #campaign(by: string): Promise<typeof done> {
    const { consensus, log, restart } = this.#options;
    const region = this.#requireRegion();
    const { id, membership } = consensus.status();
    const others = listRegionMembers(membership, region).filter(({ node }) => node !== id);
    const hasWon = await this.election.campaign({ region, by }, async (request) => {
      const responses = await this.#queryVote(others, () => request, undefined);
      const votes = 1 + responses.filter(({ kind }) => kind === 'done').length;
      if (!isMajority(votes, 1 + others.length))
        throw new LockstepError('failed-precondition', `it lacks a majority (${describeRefusals(responses)})`);
    });
    if (hasWon) {
      log.warn('promotion-decided', { region, by });
      restart();
    }
    return done;
  }

  #requireRegion(): string {
    const { id, membership, membershipStatus } = this.#options.consensus.status();
    // A node that has voted is about to rejoin.
    if (membershipStatus !== 'member' && this.election.candidate === undefined)
      throw createExcludedNodeError(membershipStatus);
    const region = getMemberRegion(membership, id);
    if (region !== undefined && membership.memberList?.primaryRegion !== undefined) return region;
    throw new LockstepError(
      'failed-precondition',
      'this node is not in a standby region: after a loss of quorum, use lockstep cluster recover',
    );
  }

  /** A process that has just started counts as hearing a leader, because it may not have connected yet. */
  #hearsLeader(): boolean {
    const { consensus, silenceMs } = this.#options;
    const silentMs = performance.now() - (consensus.leaderContactMs() ?? this.#startedMs);
    return silentMs < silenceMs || consensus.status().raft.role === 'leader';
  }

  #buildReport(): StandbyReport {
    const { consensus, lastEntryMs, wallMs } = this.#options;
    const { lastTerm, lastIndex } = consensus.status().raft;
    const contactMs = consensus.leaderContactMs();
    return {
      kind: 'report',
      lastTerm,
      lastIndex,
      lastEntryMs: lastEntryMs(),
      lastContactMs: contactMs === undefined ? undefined : Math.round(wallMs() - (performance.now() - contactMs)),
      hearsLeader: this.#hearsLeader(),
      candidate: this.election.candidate,
    };
  }
}
