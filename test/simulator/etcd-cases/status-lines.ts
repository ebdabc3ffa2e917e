import { isVoter } from '@lockstep/core/raft/quorum';
import type { EtcdTestNode } from './case-node.ts';
import { formatRole } from './observation.ts';

const stateNames = { probe: 'StateProbe', replicate: 'StateReplicate', snapshot: 'StateSnapshot' } as const;

/** Formats the leader's progress for each member as etcd does. */
export function formatProgressLines(node: EtcdTestNode): readonly string[] {
  return node.raft.status().progress.map((peer) => {
    let line = `${peer.node}: ${stateNames[peer.state]} match=${peer.match} next=${peer.next}`;
    if (peer.isLearner) line += ' learner';
    if (peer.isPaused) line += ' paused';
    if (peer.state === 'snapshot') line += ` pendingSnap=${peer.next - 1}`;
    if (!peer.isRecentlyActive && peer.node !== node.id) line += ' inactive';
    if (peer.inflightCount > 0) line += ` inflight=${peer.inflightCount}`;
    return peer.inflightCount >= node.options.inflightMax ? `${line}[full]` : line;
  });
}

export function formatRaftState(node: EtcdTestNode): string {
  const { id, role, term, leader, membership } = node.raft.status();
  const voters = { incoming: membership.voters, outgoing: membership.votersOutgoing };
  return `${id}: ${formatRole(role)} (${isVoter(voters, id) ? 'Voter' : 'Non-Voter'}) Term:${term} Lead:${leader}`;
}
