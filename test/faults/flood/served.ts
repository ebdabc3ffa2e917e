import { adminCall, HttpClient } from '@lockstep/dev-cluster/admin-call';
import type { DevCluster, DevNode } from '@lockstep/dev-cluster/dev-cluster';

/** Request statistics of one authenticated client. */
export interface Served {
  readonly node: DevNode;
  readonly mode: ClientHabit;
  answered: number;
  refused: number;
  longestMs: number;
  /** The first few failure messages. */
  readonly reasons: string[];
}

/**
 * Whether a client reuses its connection or reconnects for each request. Reconnecting is the harder case during a
 * flood.
 */
export type ClientHabit = 'keeps its connection' | 'comes anew each time';
const clientHabits: readonly ClientHabit[] = ['keeps its connection', 'comes anew each time'];

const askEveryMs = 100;
/** Source address of authenticated clients, distinct from the attackers' address. */
const from = process.platform === 'linux' ? { localAddress: '127.0.0.2' } : {};

/** Writes and reads back secrets on every node, in both connection modes, until `signal` aborts. */
export async function askForSecrets(cluster: DevCluster, over: AbortSignal): Promise<readonly Served[]> {
  return await Promise.all(
    clientHabits.flatMap((mode) => cluster.nodes.map((node) => goOnAsking(cluster, { node, mode }, over))),
  );
}

async function goOnAsking(
  cluster: DevCluster,
  who: Pick<Served, 'node' | 'mode'>,
  over: AbortSignal,
): Promise<Served> {
  const served: Served = { ...who, answered: 0, refused: 0, longestMs: 0, reasons: [] };
  const agent = who.mode === 'keeps its connection' ? { agent: new HttpClient() } : {};
  for (let turn = 0; !over.aborted; turn += 1) {
    const startedMs = performance.now();
    const why = await whyNotServed(cluster, who, { turn, ...agent });
    served.longestMs = Math.max(served.longestMs, performance.now() - startedMs);
    if (why === undefined) served.answered += 1;
    else {
      served.refused += 1;
      if (served.reasons.length < 3) served.reasons.push(why);
    }
    await new Promise((resolve) => setTimeout(resolve, askEveryMs));
  }
  agent.agent?.destroy();
  return served;
}

async function whyNotServed(
  cluster: DevCluster,
  { node, mode }: Pick<Served, 'node' | 'mode'>,
  { turn, ...agent }: { readonly turn: number; readonly agent?: HttpClient },
): Promise<string | undefined> {
  const { files, rootToken: token } = cluster;
  const path = `secret/data/${node.name}-${clientHabits.indexOf(mode)}`;
  const call = { ...from, ...agent, address: node.http, caFile: files.caFile, path, token };
  try {
    const written = await adminCall({ ...call, method: 'POST', body: { data: { turn } } });
    if (written.status !== 200) return `write returned ${written.status}: ${written.text}`;
    const read = await adminCall({ ...call, method: 'GET' });
    if (read.status !== 200) return `read returned ${read.status}: ${read.text}`;
    return read.text.includes(`"turn":${turn}`) ? undefined : 'read did not return the written value';
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}
