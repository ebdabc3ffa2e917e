import type { ApiClient, NodeResponse } from '../api.ts';
import { CliError, remoteErrorExitCode } from '../failure.ts';

/** Enough attempts for a round-robin load balancer to select each node of a large cluster. */
const attemptsMax = 10;

/**
 * Sends a request that only the leader serves. If the leader's own address is unreachable, repeats the request at
 * `api.address`, which may be a load balancer, for as long as followers redirect it. A redirected request has no effect.
 */
export async function sendToLeader(
  api: ApiClient,
  send: (node: ApiClient) => Promise<NodeResponse>,
): Promise<NodeResponse> {
  const { data = {} } = await api.call('read', 'sys/leader');
  const leader = typeof data['leader_address'] === 'string' ? data['leader_address'] : '';
  const isDirect = data['is_self'] !== true && leader !== '' && (await isReachable(api.atMember(leader)));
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

async function isReachable(node: ApiClient): Promise<boolean> {
  try {
    await node.call('read', 'sys/leader');
    return true;
  } catch (error) {
    if (error instanceof CliError) return false;
    throw error;
  }
}
