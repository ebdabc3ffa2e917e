// Finds out whether the source Vault has stopped. A standby would continue its rotations, so every node counts.
import { hostname } from 'node:os';
import { type HttpNodeConnectionPool, sendHttpRequest } from '@lockstep/client/http-exchange';
import { getObjectArrayField, type JsonObject } from '@lockstep/contract/json';
import { sourceProbeTimeoutMs } from './limits.ts';
import { getStringField, type MigrationClient } from './migration-client.ts';

/** A node is `stopped` if it is sealed, or refuses connections at its own address. Any other may still be running. */
export type SourceState = 'running' | 'stopped' | 'unknown';

/** Returns a function that reads the state of the source's current nodes. */
export async function watchSourceNodes(
  source: MigrationClient,
  connect: (address: string) => HttpNodeConnectionPool,
): Promise<() => Promise<SourceState>> {
  const listed = getObjectArrayField(await source.request('GET', 'sys/ha-status'), 'nodes');
  const addresses = listed.length > 1 ? listed.map((node) => getStringField(node, 'api_address')) : [source.address];
  const nodes = addresses.map(connect);
  const probeAll = (): Promise<readonly SourceState[]> =>
    Promise.all(nodes.map((node, index) => probe(node, isDirect(node, listed[index]))));
  // A firewall also refuses connections, so a refusal counts only if the node was reachable before.
  const reachedAll = (await probeAll()).every((state) => state === 'running');
  const areDistinct = new Set(addresses).size === addresses.length;
  return async () => {
    const states = await probeAll();
    if (states.includes('running')) return 'running';
    return reachedAll && areDistinct && !states.includes('unknown') ? 'stopped' : 'unknown';
  };
}

/**
 * Reports whether `node` has the address that the source's node advertises. A tunnel or a load balancer also refuses connections
 * when it ends. A loopback address must be that of the same machine, because a port forward often keeps the port.
 *
 * @param listed - The node's entry in `sys/ha-status`.
 */
function isDirect({ address }: HttpNodeConnectionPool, listed: JsonObject | undefined): boolean {
  const [used, own] = [address.text, getStringField(listed, 'api_address')].map((text) =>
    URL.parse(text)?.host.replace(/^(?:localhost|127[.\d]+|0\.0\.0\.0|\[::1?\])(?=:|$)/, 'localhost'),
  );
  if (used === undefined || used !== own) return false;
  return !used.startsWith('localhost') || getStringField(listed, 'hostname') === hostname();
}

async function probe(node: HttpNodeConnectionPool, trustsRefusal: boolean): Promise<SourceState> {
  const request = { method: 'GET', target: '/v1/sys/seal-status', headers: {}, body: undefined };
  const result = await sendHttpRequest(node, { ...request, timeoutMs: sourceProbeTimeoutMs });
  if (result.kind === 'not-sent' && result.isRefused === true && trustsRefusal) return 'stopped';
  if (result.kind !== 'response' || result.status !== 200) return 'unknown';
  return /"sealed":\s*true/.test(result.body.toString()) ? 'stopped' : 'running';
}
