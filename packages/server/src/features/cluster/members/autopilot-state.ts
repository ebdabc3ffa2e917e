import { formatGoDuration } from '@lockstep/contract/duration';
import type { TimeMs } from '@lockstep/contract/ids';
import type { JsonObject } from '@lockstep/contract/json';
import {
  computeClusterHealth,
  type AutopilotMemberState,
  type AutopilotReport,
} from '@lockstep/core/autopilot/autopilot-state';
import { findMemberHealth, type LeaderClusterView } from '@lockstep/core/members/members-view';
import type { AutopilotQueryOutcome, Consensus } from '@lockstep/core/port';
import { findMemberById } from '@lockstep/core/raft/member-list';
import type { AutopilotSettings } from '@lockstep/engine-system/facts.generated';
import { toMembershipChangeError } from './member-errors.ts';

/** Fetches the autopilot state from the leader. Throws `no-leader` if no leader responds. */
export async function fetchAutopilotState(consensus: Pick<Consensus, 'autopilot'>): Promise<AutopilotSnapshot> {
  const outcome = await new Promise<AutopilotQueryOutcome>((resolve) => consensus.autopilot(resolve));
  if (outcome.kind === 'autopilot') return outcome;
  throw toMembershipChangeError(outcome);
}

export interface AutopilotSnapshot {
  readonly view: LeaderClusterView;
  readonly condition: AutopilotReport;
}

interface ReplyContext {
  readonly settings: AutopilotSettings;
  readonly now: TimeMs;
}

/**
 * Builds the response of `sys/storage/raft/autopilot/state` in Vault's format. Lockstep adds the reason that autopilot
 * is paused and the reason that a server is unhealthy.
 */
export function buildAutopilotReply({ view, condition }: AutopilotSnapshot, context: ReplyContext): JsonObject {
  const { voters, learners } = view.membership;
  const { isHealthy, failureTolerance } = computeClusterHealth(
    view.membership,
    condition.members.map(({ node, unhealthyReason }) => ({ node, isHealthy: unhealthyReason === '' })),
  );
  return {
    healthy: isHealthy,
    failure_tolerance: failureTolerance,
    leader: String(view.leader),
    voters: voters.map(String),
    non_voters: learners.map(String),
    servers: Object.fromEntries(
      condition.members.map((member) => [String(member.node), buildServerReply(view, member, context)]),
    ),
    paused_reason: condition.pauseReason,
  };
}

function buildServerReply(
  view: LeaderClusterView,
  condition: AutopilotMemberState,
  { settings, now }: ReplyContext,
): JsonObject {
  const { node, unhealthyReason, term, stableMs } = condition;
  const record = findMemberById(view.membership, node);
  const health = findMemberHealth(view, node);
  const isLeader = node === view.leader;
  const isVoter = view.membership.voters.includes(node);
  const silentMs = health?.silentMs ?? condition.sinceContactMs;
  const isAlive = health?.silentMs !== undefined && silentMs <= settings.lastContactSeconds * 1_000;
  return {
    id: String(node),
    name: record?.name ?? '',
    address: record?.peerAddress ?? '',
    node_status: isAlive ? 'alive' : 'failed',
    node_type: isVoter ? 'voter' : 'non-voter',
    status: isLeader ? 'leader' : isVoter ? 'voter' : 'non-voter',
    last_contact: formatGoDuration(silentMs / 1_000),
    last_term: isLeader ? view.term : term,
    last_index: isLeader ? view.lastIndex : (health?.match ?? 0),
    healthy: unhealthyReason === '',
    // If the server is not stable yet, report Go's zero time, as Vault does.
    stable_since: stableMs === undefined ? '0001-01-01T00:00:00Z' : new Date(now - stableMs).toISOString(),
    unhealthy_reason: unhealthyReason,
  };
}
