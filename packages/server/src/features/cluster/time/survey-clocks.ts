import type { JsonObject } from '@lockstep/contract/json';
import type { Consensus } from '@lockstep/core/port';
import { internalMountId } from '@lockstep/storage/mounts';
import { rewindsStorageKey } from '@lockstep/storage/time-rewinds';
import { listTimeGaps, sumTimeGaps } from '../../../apply/cluster-time.ts';
import { memberDiagnosticsTimeoutMs, requestDeadlineMs } from '../../../limits.ts';
import type { LogWriter } from '../../../request/runtime-interfaces.ts';
import type { MemberQueries } from '../../../background/member-queries.ts';

/** The cluster time, compared with the voters' wall clocks. */
export interface ClockSurvey {
  readonly nowMs: number;
  /** See `ClusterTime.stableMs`. */
  readonly stableMs: number;
  /** Version of the record of rewinds at `nowMs`. */
  readonly rewindsVersion: number;
  /** The voters that responded, each with the lead of the cluster time over its clock. */
  readonly clocks: readonly { readonly name: string; readonly leadMs: number }[];
  /**
   * The greatest lead, or lag if negative, that a majority of the voters confirms. Undefined if no majority responded.
   */
  readonly leadMs: number | undefined;
}

export type ClockSurveyor = (signal: AbortSignal) => Promise<ClockSurvey>;

interface SurveyDependencies {
  readonly memberQueries: MemberQueries;
  readonly consensus: Pick<Consensus, 'status' | 'callMember'>;
  readonly wallMs: () => number;
}

/** Serves this node's unfiltered wall clock to the other members, and returns the function that reads all of them. */
export function defineClockSurvey(
  { memberQueries, consensus, wallMs }: SurveyDependencies,
  runtime: LogWriter,
): ClockSurveyor {
  const query = memberQueries.define(consensus, {
    topic: 'clock',
    timeoutMs: memberDiagnosticsTimeoutMs,
    handle: () => ({ kind: 'clock' as const, wallMs: wallMs() }),
  });
  return async (signal) => {
    const { members, membership } = consensus.status();
    const voters = members.filter(({ node }) => membership.voters.includes(node));
    const outcomes = await query(voters, () => ({}), signal);
    const nowMs = await runtime.confirmRead(performance.now() + requestDeadlineMs);
    const clocks = outcomes
      .filter((outcome) => outcome.kind === 'clock')
      .map((outcome) => ({
        name: outcome.node.name,
        leadMs: Math.round(nowMs - outcome.wallMs - (performance.now() - outcome.receivedAtMs)),
      }));
    const state = runtime.state(internalMountId);
    return {
      nowMs,
      stableMs: nowMs - sumTimeGaps(listTimeGaps(state, nowMs)),
      rewindsVersion: state.version(rewindsStorageKey),
      clocks,
      leadMs: findConfirmedLeadMs(clocks, membership.voters.length),
    };
  };
}

function findConfirmedLeadMs(clocks: ClockSurvey['clocks'], voterCount: number): number | undefined {
  const leads = clocks.map(({ leadMs }) => leadMs).sort((a, b) => a - b);
  const atMostMs = leads[voterCount >> 1];
  const atLeastMs = leads.toReversed()[voterCount >> 1];
  if (atMostMs === undefined || atLeastMs === undefined) return undefined;
  return atLeastMs > 0 ? atLeastMs : Math.min(atMostMs, 0);
}

export function formatClockSurvey({ nowMs, stableMs, clocks, leadMs }: ClockSurvey): JsonObject {
  return {
    cluster_time: new Date(nowMs).toISOString(),
    stable_time: new Date(stableMs).toISOString(),
    lead_seconds: leadMs === undefined ? null : Math.round(leadMs / 1000),
    clocks: clocks.map((clock) => ({ name: clock.name, time: new Date(nowMs - clock.leadMs).toISOString() })),
  };
}
