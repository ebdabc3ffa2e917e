import { isIP, type Socket } from 'node:net';
import { isObject } from '@lockstep/contract/fields';
import { connectSocket } from '@lockstep/contract/outbound-network';
import type { Member } from '@lockstep/core/raft/types';
import { sendRequest } from '@lockstep/net/http-client';
import { upgradeToTls } from '@lockstep/net/upgrade-to-tls';

/** Timeout of a probe of one member. A node without a leader delays its health check for less than half of this. */
const memberProbeTimeoutMs = 5_000;
/** Maximum size of a member's response to a probe. A health response has about 500 bytes. */
const memberProbeResponseBytesMax = 16_384;

/**
 * What answers at a member's API address.
 * - `leader`: the cluster's leader.
 * - `follower`: a node that has just completed a read through a leader.
 * - `no-leader`: a member that is sealed or has no leader.
 * - `out-of-service`: a node that cannot vote, because it is fenced, quarantined or still joining.
 * - `no-answer`: nothing, or something that is not a node of this cluster.
 */
export type MemberCondition = 'leader' | 'follower' | 'no-leader' | 'out-of-service' | 'no-answer';

export interface MemberProbe {
  readonly member: Member;
  readonly condition: MemberCondition;
}

/**
 * Reads `sys/health` at each member's API address, concurrently.
 *
 * The probe does not use the peer protocol. A peer would take the connection for the node itself, and close its stream
 * to the running node of which this disk may be a copy.
 */
export async function probeMembers(members: readonly Member[], clusterId: string): Promise<readonly MemberProbe[]> {
  return await Promise.all(
    members.map(async (member) => {
      const health = await readHealth(member.apiAddress).catch(() => undefined);
      return { member, condition: getCondition(health, clusterId) };
    }),
  );
}

function getCondition(health: unknown, clusterId: string): MemberCondition {
  if (!isObject(health) || health['cluster_id'] !== clusterId) return 'no-answer';
  if (health['membership_status'] !== 'member' || health['quarantined'] === true) return 'out-of-service';
  if (health['standby'] === false) return 'leader';
  return health['ha_connection_healthy'] === true ? 'follower' : 'no-leader';
}

async function readHealth(apiAddress: string): Promise<unknown> {
  const url = new URL('/v1/sys/health', apiAddress);
  const signal = AbortSignal.timeout(memberProbeTimeoutMs);
  const socket = await connect(url, signal);
  try {
    const { body } = await sendRequest(url, {
      method: 'GET',
      socket,
      signal,
      responseBytesMax: memberProbeResponseBytesMax,
    });
    return JSON.parse(body.toString());
  } finally {
    socket.destroy();
  }
}

/**
 * Connects without verifying the server's certificate, whose CA this node may not know. The request holds no secret,
 * and a forged response can only prevent a recovery. A failed verification, in contrast, would hide a leader.
 */
async function connect(url: URL, signal: AbortSignal): Promise<Socket> {
  const host = url.hostname.replace(/^\[|\]$/g, '');
  const isSecure = url.protocol === 'https:';
  const socket = await connectSocket({ host, port: Number(url.port || (isSecure ? 443 : 80)) }, signal);
  if (!isSecure) return socket;
  const name = isIP(host) === 0 ? { servername: host } : {};
  return await upgradeToTls(socket, { ...name, rejectUnauthorized: false }, signal, undefined);
}
