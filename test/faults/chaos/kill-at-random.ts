import type { TestCluster } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { pause, pickRandom } from '../../support/wait.ts';

/** Fraction of faults that target the leader. The rest target a random node. */
const leaderShare = 0.7;
/** Maximum time between kills, and maximum time that a killed node stays down. Each is about as long as an election. */
const betweenMsMax = 2_000;
const deadMsMax = 3_000;
/**
 * 40% of the faults pause a node instead of killing it. A pause lasts up to 12 s, long enough for a database credential
 * request to time out.
 */
const pausedShare = 0.4;
const pausedMsMax = 12_000;

export interface KillCounts {
  readonly kills: number;
  /** Number of kills and pauses that hit the leader. */
  readonly leaders: number;
}

/** Kills or pauses random nodes until `isDone` returns true. Each node recovers before the next fault. */
export async function killOrPauseRandomNodes(
  cluster: TestCluster,
  options: {
    readonly isDone: (kills: number) => boolean;
    readonly random: () => number;
    /** Returns a progress summary for the log. */
    readonly progress: () => string;
    readonly report: (line: string) => void;
  },
): Promise<KillCounts> {
  const { isDone, random, progress, report } = options;
  let kills = 0;
  let leaders = 0;
  while (!isDone(kills)) {
    await pause(random() * betweenMsMax);
    const leader = await cluster.waitForLeader();
    const node: TestNode = random() < leaderShare ? leader : pickRandom(cluster.nodes, random);
    kills++;
    if (node === leader) leaders++;
    const isPaused = random() < pausedShare;
    if (isPaused) {
      node.process.pause();
      await pause(random() * pausedMsMax);
      node.process.resume();
    } else {
      await node.process.kill();
      await pause(random() * deadMsMax);
      await node.open();
    }
    await node.waitUntilReady();
    report(`${kills}: ${node.name} was ${isPaused ? 'halted' : 'killed'}; ${progress()}`);
  }
  return { kills, leaders };
}
