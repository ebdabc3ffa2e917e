import type { DevCluster, DevNode } from '@lockstep/dev-cluster/dev-cluster';
import { type Answer, tryUse, type Use } from '../grants/use.ts';
import { clientOf, type Door, doors } from '../../support/pki-cluster.ts';

export interface Asker {
  readonly node: DevNode;
  readonly door: Door;
  readonly ask: (use: Use, deadlineMs?: number) => Promise<Answer>;
  readonly close: () => void;
}

/** Longer than two elections, so that a paused or lagging node has time to respond. */
const answerWithinMs = 15_000;

/**
 * Opens one client per node and transport. Retries are disabled, so that each response comes from the intended node.
 */
export function openAskers(cluster: DevCluster): readonly Asker[] {
  return cluster.nodes.flatMap((node) =>
    doors.map((door) => {
      const client = clientOf(cluster, node, door, { attemptsMax: 1 });
      return {
        node,
        door,
        ask: (use, deadlineMs = answerWithinMs) => tryUse(client, use, deadlineMs),
        close: () => client.close(),
      };
    }),
  );
}
