import { HttpClient } from '@lockstep/dev-cluster/admin-call';
import type { TestCluster } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';

/** Request statistics of one authenticated client. */
export interface ClientStats {
  readonly node: TestNode;
  readonly mode: ConnectionMode;
  succeeded: number;
  refused: number;
  longestMs: number;
  /** The first few failure messages. */
  readonly reasons: string[];
}

/**
 * Whether a client reuses its connection or reconnects for each request. Reconnecting is the harder case during a
 * flood.
 */
export type ConnectionMode = 'keeps its connection' | 'reconnects for each request';
const connectionModes: readonly ConnectionMode[] = ['keeps its connection', 'reconnects for each request'];

const requestIntervalMs = 100;
/** Source address of authenticated clients, distinct from the attackers' address. */
const source = process.platform === 'linux' ? { localAddress: '127.0.0.2' } : {};

/** Writes and reads back secrets on every node, in both connection modes, until `signal` aborts. */
export async function runAuthenticatedClients(
  cluster: TestCluster,
  signal: AbortSignal,
): Promise<readonly ClientStats[]> {
  return await Promise.all(
    connectionModes.flatMap((mode) => cluster.nodes.map((node) => runClient({ node, mode }, signal))),
  );
}

async function runClient(client: Pick<ClientStats, 'node' | 'mode'>, signal: AbortSignal): Promise<ClientStats> {
  const stats: ClientStats = { ...client, succeeded: 0, refused: 0, longestMs: 0, reasons: [] };
  const agent = client.mode === 'keeps its connection' ? { agent: new HttpClient() } : {};
  for (let turn = 0; !signal.aborted; turn += 1) {
    const startedMs = performance.now();
    const failure = await tryWriteAndRead(client, { turn, ...agent });
    stats.longestMs = Math.max(stats.longestMs, performance.now() - startedMs);
    if (failure === undefined) stats.succeeded += 1;
    else {
      stats.refused += 1;
      if (stats.reasons.length < 3) stats.reasons.push(failure);
    }
    await new Promise((resolve) => setTimeout(resolve, requestIntervalMs));
  }
  agent.agent?.destroy();
  return stats;
}

async function tryWriteAndRead(
  { node, mode }: Pick<ClientStats, 'node' | 'mode'>,
  { turn, ...agent }: { readonly turn: number; readonly agent?: HttpClient },
): Promise<string | undefined> {
  const path = `secret/data/${node.name}-${connectionModes.indexOf(mode)}`;
  const client = node.client.with({ ...source, ...agent, withinMs: 10_000 });
  try {
    const written = await client.call('POST', path, { body: { data: { turn } } });
    if (written.status !== 200) return `write returned ${written.status}: ${written.text}`;
    const read = await client.call('GET', path);
    if (read.status !== 200) return `read returned ${read.status}: ${read.text}`;
    return read.text.includes(`"turn":${turn}`) ? undefined : 'read did not return the written value';
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}
