import type { DevCluster, DevNode } from '@lockstep/dev-cluster/dev-cluster';
import { pause, pick } from '../../support/wait.ts';

/** A kill in so many hits the leader; the others any node. */
const leaderShare = 0.7;
/** Between two kills, and how long a node stays dead: about what an election takes, and less. */
const [betweenMsMax, deadMsMax] = [2_000, 3_000];
/** Others are halted for a while instead, and go on in the middle of what they did. Longer than a lease waits for its account. */
const [haltedShare, haltedMsMax] = [0.4, 12_000];

export interface Kills {
  readonly kills: number;
  /** How many of them hit the leader. */
  readonly leaders: number;
}

/** Kills and halts one node after the other, each back before the next, until `isOver` says so. */
export async function killAtRandom(
  cluster: DevCluster,
  of: {
    readonly isOver: (kills: number) => boolean;
    readonly random: () => number;
    /** What has been done so far, for the reports. */
    readonly progress: () => string;
    readonly report: (line: string) => void;
  },
): Promise<Kills> {
  const { isOver, random, progress, report } = of;
  let [kills, leaders] = [0, 0];
  while (!isOver(kills)) {
    await pause(random() * betweenMsMax);
    const leader = await cluster.waitForLeader();
    const node: DevNode = random() < leaderShare ? leader : pick(cluster.nodes, random);
    kills++;
    if (node === leader) leaders++;
    const isHalted = random() < haltedShare;
    if (isHalted) {
      node.process.pause();
      await pause(random() * haltedMsMax);
      node.process.resume();
    } else {
      await node.process.kill();
      await pause(random() * deadMsMax);
      node.process.start({ nodeArguments: cluster.nodeArguments });
    }
    await cluster.waitUntilReady(node);
    report(`${kills}: ${node.name} was ${isHalted ? 'halted' : 'killed'}; ${progress()}`);
  }
  return { kills, leaders };
}
