import { adminCall, HttpClient } from '@lockstep/dev-cluster/admin-call';
import type { DevCluster, DevNode } from '@lockstep/dev-cluster/dev-cluster';

/** One client's answers. */
export interface Served {
  readonly node: DevNode;
  readonly habit: ClientHabit;
  answered: number;
  refused: number;
  longestMs: number;
  /** The first few reasons. */
  readonly reasons: string[];
}

/** Whether a client keeps its connection, as programs do, or makes a new one for each request, as scripts do: the hardest way to be let in. */
export type ClientHabit = 'keeps its connection' | 'comes anew each time';
const clientHabits: readonly ClientHabit[] = ['keeps its connection', 'comes anew each time'];

const askEveryMs = 100;
/** Not where the strangers come from. */
const from = process.platform === 'linux' ? { localAddress: '127.0.0.2' } : {};

/** Clients with a token, at every node, that write and read back until it is over. */
export async function askForSecrets(cluster: DevCluster, over: AbortSignal): Promise<readonly Served[]> {
  return await Promise.all(
    clientHabits.flatMap((habit) => cluster.nodes.map((node) => goOnAsking(cluster, { node, habit }, over))),
  );
}

async function goOnAsking(
  cluster: DevCluster,
  who: Pick<Served, 'node' | 'habit'>,
  over: AbortSignal,
): Promise<Served> {
  const served: Served = { ...who, answered: 0, refused: 0, longestMs: 0, reasons: [] };
  const agent = who.habit === 'keeps its connection' ? { agent: new HttpClient() } : {};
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
  { node, habit }: Pick<Served, 'node' | 'habit'>,
  { turn, ...agent }: { readonly turn: number; readonly agent?: HttpClient },
): Promise<string | undefined> {
  const { files, rootToken: token } = cluster;
  const path = `secret/data/${node.name}-${clientHabits.indexOf(habit)}`;
  const call = { ...from, ...agent, address: node.http, caFile: files.caFile, path, token };
  try {
    const written = await adminCall({ ...call, method: 'POST', body: { data: { turn } } });
    if (written.status !== 200) return `a write was answered ${written.status}: ${written.text}`;
    const read = await adminCall({ ...call, method: 'GET' });
    if (read.status !== 200) return `a read was answered ${read.status}: ${read.text}`;
    return read.text.includes(`"turn":${turn}`) ? undefined : 'a read gave something else than was written';
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}
