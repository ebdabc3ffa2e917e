import type { NodeId } from '@lockstep/contract/ids';
import { formatVotingConfig } from './check/membership-model.ts';
import { convergenceTimeoutSeconds, operationsPerLivenessCheck, electionTimeoutsToRecoverMax } from './limits.ts';
import type { SimulatedNode } from './simulated-node.ts';
import { withoutFaults, type FaultAndLoadConfig } from './swarm.ts';
import { assertInvariant } from './violation.ts';
import type { SimulatedClients } from './clients.ts';
import type { EventScheduler } from './event-scheduler.ts';
import type { InvariantChecker } from './check/checker.ts';
import type { NetworkLinks } from './network-links.ts';
import type { SimulatedOperators } from './operators.ts';
import type { SeededRandom } from './random.ts';
import type { SimulationTrace } from './trace.ts';

const emptyMembership = { voters: [], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };

const rule = '28 a healed cluster works';

/** What the recovery check uses of `SimulatedCluster`. */
interface FaultyCluster {
  readonly scheduler: EventScheduler;
  readonly checker: InvariantChecker;
  readonly nodes: readonly SimulatedNode[];
  readonly links: NetworkLinks;
  readonly trace: SimulationTrace;
  readonly swarm: FaultAndLoadConfig;
  readonly random: SeededRandom;
  readonly clients: SimulatedClients;
  readonly operators: SimulatedOperators;
  readonly setSwarmConfig: (swarm: FaultAndLoadConfig) => void;
  readonly advance: (ms: number, isDone?: () => boolean) => boolean;
}

/**
 * Removes all faults and checks liveness: a leader is elected, reads and writes succeed, and all members converge on
 * the committed state.
 */
export function clearFaultsAndAssertRecovery(cluster: FaultyCluster): void {
  const { nodes, random, links, scheduler, trace } = cluster;
  trace.record(scheduler.nowMs, 'heal');
  // Crash all nodes in half of the runs, to verify that acknowledged writes are durable.
  if (random.chance(0.5)) for (const node of nodes) node.crash();
  cluster.setSwarmConfig(withoutFaults(cluster.swarm));
  links.reconnectAll();
  const members = listMembers(cluster).map(({ id }) => id);
  for (const node of nodes) {
    // Restart a joining node whose known peers have all been removed. The restart gives it the current member list.
    if (node.isJoining && isStranded(node, members) && node.consensus?.status().membership.voters.length === 0)
      node.crash();
    // Shut down about half of the removed nodes. The rest keep running and must not disrupt the cluster. Do not shut
    // down a node until its removal is acknowledged, because its peers may still need its log.
    if (cluster.operators.isRemovalAcknowledged(node.id) && random.chance(0.5)) node.retire();
    else node.heal();
  }
  const lost = new Set(nodes.filter((node) => isStranded(node, members)).map(({ id }) => id));
  const { electionTicks, tickMs } = cluster.swarm;
  const leaderMs = electionTimeoutsToRecoverMax * 2 * electionTicks * tickMs;
  assertInvariant(
    rule,
    cluster.advance(leaderMs, () => findLeader(cluster) !== undefined),
    () => `no leader within ${leaderMs} ms`,
  );
  const { keys } = cluster.swarm;
  for (let count = 0; count < operationsPerLivenessCheck; count++) {
    retryUntilSuccess(cluster, { what: 'write', count, lost }, (node, done) => cluster.clients.write(node, keys, done));
    retryUntilSuccess(cluster, { what: 'read', count, lost }, (node, done) => cluster.clients.read(node, keys, done));
  }
  const isConverged = cluster.advance(
    convergenceTimeoutSeconds * 1000,
    () => findDivergence(cluster, lost) === undefined,
  );
  assertInvariant(rule, isConverged, () => `after ${convergenceTimeoutSeconds} s: ${findDivergence(cluster, lost)}`);
}

/** Retries an operation until it succeeds, because leader and membership changes may still be in progress. */
function retryUntilSuccess(
  cluster: FaultyCluster,
  params: { readonly what: string; readonly count: number; readonly lost: ReadonlySet<NodeId> },
  send: (node: SimulatedNode, done: (isDone: boolean) => void) => void,
): void {
  const { what, count, lost } = params;
  let isDone = false;
  let target: SimulatedNode | undefined;
  const attempt = (): void => {
    const members = listMembers(cluster).filter(({ id }) => !lost.has(id));
    target = members[count % members.length];
    if (target === undefined) return;
    send(target, (succeeded) => {
      isDone = succeeded;
      if (!succeeded) cluster.scheduler.after(100, attempt);
    });
  };
  attempt();
  assertInvariant(
    rule,
    cluster.advance(convergenceTimeoutSeconds * 1000, () => isDone),
    () => `${what} ${count} on node ${target?.id} did not succeed`,
  );
}

/**
 * Returns true if every peer that the node knows has been removed. Such a node cannot reach the cluster, which
 * continues without it.
 */
function isStranded(node: SimulatedNode, members: readonly NodeId[]): boolean {
  const others = members.filter((member) => member !== node.id);
  return others.length > 0 && !node.knownPeers.some((peer) => others.includes(peer));
}

/** Returns the members according to the committed log. */
function listMembers({ nodes, checker }: FaultyCluster): readonly SimulatedNode[] {
  const { committed } = checker;
  const voting = committed.votingAt(committed.lastIndex);
  const isMember = ({ id }: SimulatedNode): boolean =>
    voting !== undefined && [...voting.voters, ...voting.votersOutgoing, ...voting.learners].includes(id);
  return nodes.filter(isMember);
}

function findLeader(cluster: FaultyCluster): SimulatedNode | undefined {
  return listMembers(cluster).find((node) => node.consensus?.load().raft.role === 'leader');
}

/** Describes why the cluster has not converged, or returns undefined if it has. */
function findDivergence(cluster: FaultyCluster, lost: ReadonlySet<NodeId>): string | undefined {
  const { committed } = cluster.checker;
  const last = committed.lastIndex;
  const voting = committed.votingAt(last);
  if ((voting?.votersOutgoing.length ?? 0) > 0)
    return `the membership is joint: ${formatVotingConfig(voting ?? emptyMembership)}`;
  for (const node of listMembers(cluster)) {
    if (lost.has(node.id)) continue;
    const state = node.machine?.state;
    if (state?.index !== last) return `node ${node.id} is at ${state?.index}, committed is ${last}`;
    if (!committed.matchesState(last, state)) return `node ${node.id} has a divergent state at ${last}`;
    const raft = node.consensus?.status().raft;
    if (raft?.lastIndex !== last) return `the log of node ${node.id} ends at ${raft?.lastIndex}, committed is ${last}`;
    if (raft.commit !== last) return `node ${node.id} has commit index ${raft.commit}, expected ${last}`;
  }
  const stuck = findLeader(cluster)
    ?.consensus?.status()
    .raft.progress.find((peer) => !lost.has(peer.node) && (peer.state !== 'replicate' || peer.isPaused));
  return stuck === undefined
    ? undefined
    : `the leader has node ${stuck.node} in state ${stuck.state}, paused ${stuck.isPaused}`;
}
