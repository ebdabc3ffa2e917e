import type { ApiClient } from '../../connection/api.ts';
import type { NodeResponse } from '../../connection/node-response.ts';
import { CliError, remoteErrorExitCode } from '../../program/failure.ts';

/** Enough attempts for a round-robin load balancer to select each node of a large cluster. */
const attemptsMax = 10;
/** A firewall may drop the packets to the leader's own address. */
const probeTimeoutMs = 5_000;

/**
 * Sends a request that only the leader serves. If the leader's own address is unreachable, repeats the request at
 * `api.address`, which may be a load balancer, for as long as followers redirect it.
 * A redirected request has no effect.
 */
export async function sendToLeader(
  api: ApiClient,
  send: (node: ApiClient) => Promise<NodeResponse>,
): Promise<NodeResponse> {
  const { data = {} } = await api.call('read', 'sys/leader');
  const leader = typeof data['leader_address'] === 'string' ? data['leader_address'] : '';
  const isDirect = leader !== '' && (await canBypass(api, leader));
  const address = isDirect ? leader : api.address;
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    try {
      // Use a new connection, because a load balancer may select the node once for each.
      return await send(api.atMember(address));
    } catch (error) {
      if (!(error instanceof CliError) || error.status !== 307) throw error;
    }
  }
  throw new CliError(
    remoteErrorExitCode,
    `${attemptsMax} requests to ${address} did not reach the leader${leader === '' ? '' : `, which was ${leader}`}`,
    "Nothing was changed. Run the command on the leader's machine, or where its address is reachable.",
  );
}

/**
 * Returns whether the leader's own address works. That address is better even if a load balancer has selected the
 * leader, because a node fails its health checks during a restore, and the load balancer then closes its connections.
 */
async function canBypass(api: ApiClient, leader: string): Promise<boolean> {
  const readClusterId = async (node: ApiClient): Promise<unknown> =>
    (await node.forLookup().call('read', 'sys/seal-status')).data?.['cluster_id'];
  try {
    const direct = api.atMember(leader).withToken(undefined).withTimeout(probeTimeoutMs);
    await direct.call('read', 'sys/leader');
    // Behind a forwarded port, a loopback address can belong to another cluster on this machine.
    const clusterId = await readClusterId(direct);
    return clusterId !== undefined && clusterId === (await readClusterId(api));
  } catch (error) {
    if (error instanceof CliError) return false;
    throw error;
  }
}
