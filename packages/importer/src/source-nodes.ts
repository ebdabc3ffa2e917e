// Finds out whether the source Vault has stopped. A standby would continue its rotations, so every node counts.
import { type HttpNodeConnectionPool, sendHttpRequest } from '@lockstep/client/http-exchange';
import { getObjectArrayField, getObjectField, tryParseJsonObject } from '@lockstep/contract/json';
import { sourceProbeTimeoutMs } from './limits.ts';
import { getStringField, type MigrationClient, ResponseError } from './migration-client.ts';

/**
 * Only a seal proves that a node has stopped. A dead tunnel, a load balancer or a firewall also refuses connections.
 */
export type SourceState =
  | { readonly kind: 'running' | 'sealed' }
  /** No node is known to run, and the nodes at `addresses` are not known to be sealed. */
  | { readonly kind: 'unknown'; readonly addresses: readonly string[] };

/** Returns a function that reads the state of the source's current nodes. */
export async function watchSourceNodes(
  source: MigrationClient,
  connect: (address: string) => HttpNodeConnectionPool,
): Promise<() => Promise<SourceState>> {
  const listed = getObjectArrayField(await source.request('GET', 'sys/ha-status'), 'nodes');
  const addresses = listed.length > 1 ? listed.map((node) => getStringField(node, 'api_address')) : [source.address];
  const nodes = addresses.map(connect);
  // One response says nothing about unlisted nodes, or about others that share the address.
  const probesEachNode = new Set(addresses).size === (await countMembers(source));
  return async () => {
    const states = await Promise.all(nodes.map(probe));
    if (states.includes('running')) return { kind: 'running' };
    const unknown = addresses.filter((_, index) => !probesEachNode || states[index] === 'unknown');
    return unknown.length === 0 ? { kind: 'sealed' } : { kind: 'unknown', addresses: [...new Set(unknown)] };
  };
}

/**
 * Returns the number of the source's nodes, or 0 if it is unknown, as with Consul storage. `sys/ha-status` omits sealed
 * nodes, and standbys that have not contacted the active node lately.
 */
async function countMembers(source: MigrationClient): Promise<number> {
  if ((await source.request('GET', 'sys/leader'))?.['ha_enabled'] === false) return 1;
  try {
    const raft = (await source.request('GET', 'sys/storage/raft/configuration')) ?? {};
    return getObjectArrayField(getObjectField(raft, 'config'), 'servers').length;
  } catch (error) {
    if (error instanceof ResponseError) return 0;
    throw error;
  }
}

async function probe(node: HttpNodeConnectionPool): Promise<SourceState['kind']> {
  const request = { method: 'GET', target: '/v1/sys/seal-status', headers: {}, body: undefined };
  const result = await sendHttpRequest(node, { ...request, timeoutMs: sourceProbeTimeoutMs });
  if (result.kind !== 'response' || result.status !== 200) return 'unknown';
  const { sealed, initialized } = tryParseJsonObject(result.body.toString()) ?? {};
  if (sealed !== true) return 'running';
  // An uninitialized server also reports a seal, but is not the member that had this address.
  return initialized === true ? 'sealed' : 'unknown';
}
