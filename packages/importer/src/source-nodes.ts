// Finds out whether the source Vault has stopped. A standby would continue its rotations, so every node counts.
import { type HttpNodeConnectionPool, sendHttpRequest } from '@lockstep/client/http-exchange';
import { getObjectArrayField } from '@lockstep/contract/json';
import { sourceProbeTimeoutMs } from './limits.ts';
import { getStringField, type MigrationClient } from './migration-client.ts';

/** Only a seal proves that a node has stopped. A dead tunnel, a load balancer or a firewall also refuses connections. */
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
  const probesEachNode = new Set(addresses).size === listed.length;
  return async () => {
    const states = await Promise.all(nodes.map(probe));
    if (states.includes('running')) return { kind: 'running' };
    const unknown = addresses.filter((_, index) => !probesEachNode || states[index] === 'unknown');
    return unknown.length === 0 ? { kind: 'sealed' } : { kind: 'unknown', addresses: [...new Set(unknown)] };
  };
}

async function probe(node: HttpNodeConnectionPool): Promise<SourceState['kind']> {
  const request = { method: 'GET', target: '/v1/sys/seal-status', headers: {}, body: undefined };
  const result = await sendHttpRequest(node, { ...request, timeoutMs: sourceProbeTimeoutMs });
  if (result.kind !== 'response' || result.status !== 200) return 'unknown';
  return /"sealed":\s*true/.test(result.body.toString()) ? 'sealed' : 'running';
}
