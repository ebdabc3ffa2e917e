import type { JsonObject } from '@lockstep/contract/json';
import type { LeaderClusterView } from '@lockstep/core/members/members-view';
import type { NodeStatus } from '@lockstep/core/port';
import { listMemberIds } from '@lockstep/core/raft/membership';
import { findMemberById } from '@lockstep/core/raft/member-list';

/** Builds the response of `sys/storage/raft/configuration`, used by `vault operator raft list-peers`. */
export function buildRaftConfigurationReply({ membership, leader }: LeaderClusterView): JsonObject {
  return {
    config: {
      index: membership.memberList?.index ?? 0,
      servers: listMemberIds(membership).map((node) => ({
        node_id: String(node),
        address: findMemberById(membership, node)?.peerAddress ?? '',
        leader: node === leader,
        voter: membership.voters.includes(node) || membership.votersOutgoing.includes(node),
        protocol_version: '3',
      })),
    },
  };
}

/** Builds the response of `sys/ha-status`, used by `bao operator members`. */
export function buildHaStatusReply({
  membership,
  raft,
  reports,
}: Pick<NodeStatus, 'membership' | 'raft' | 'reports'>): JsonObject {
  return {
    nodes: listMemberIds(membership).map((node) => {
      const member = findMemberById(membership, node);
      return {
        hostname: member?.name ?? '',
        api_address: member?.apiAddress ?? '',
        cluster_address: member === undefined ? '' : `https://${member.peerAddress}`,
        active_node: node === raft.leader,
        last_echo: null,
        version: reports.get(node)?.build?.program ?? '',
      };
    }),
  };
}
