import type { TestNode } from '../../support/cluster/test-node.ts';
import { type ChaosHarness, tryCall } from './chaos-harness.ts';
import type { Fault, InjectedFault } from './fault.ts';
import type { ClockFault } from './fault-file.ts';
import { pollUntil, pickRandom } from '../../support/wait.ts';

const second = 1_000;
const hour = 3_600 * second;
/** Time allowed for a busy node to notice and apply an injected clock fault. */
const observeTimeoutMs = 5_000;

/** Faults that skew the wall clock. The monotonic clock is unaffected. */
export const clockFaults: readonly Fault[] = [
  createClockJumpFault('clock 10 s ahead', 10 * second),
  createClockJumpFault('clock 10 s behind', -10 * second),
  createClockJumpFault('clock an hour ahead', hour),
  createClockJumpFault('clock an hour behind', -hour),
  createClockJumpFault('clock a day ahead', 24 * hour),
  createClockJumpFault('clock a day behind', -24 * hour),
  // These are not mild, because a node that another fault restarts would trust its clock.
  { name: 'all clocks a year ahead', inject: (harness) => stepAllClocks(harness, 365 * 24 * hour) },
  { name: 'all clocks a year behind', inject: (harness) => stepAllClocks(harness, -365 * 24 * hour) },
  {
    name: 'clock strobe',
    isMild: true,
    inject: (harness) => skewClock(harness, { kind: 'strobe', byMs: 5 * second, everyMs: 200 }),
  },
];

function createClockJumpFault(name: string, byMs: number): Fault {
  return { name, isMild: true, inject: (harness) => skewClock(harness, { kind: 'off', byMs }) };
}

/** Imitates a wrong time source. If the cluster followed it forward, the workloads' tokens would be denied. */
async function stepAllClocks(harness: ChaosHarness, byMs: number): Promise<InjectedFault> {
  const faults = await Promise.all(harness.nodes.map((node) => skewClock(harness, { kind: 'off', byMs }, node)));
  return {
    target: 'all nodes',
    heal: async () => (await Promise.all(faults.map(({ heal }) => heal()))).find((effect) => effect !== undefined),
  };
}

async function skewClock(
  harness: ChaosHarness,
  clock: Exclude<ClockFault, { kind: 'accurate' }>,
  node: TestNode = pickRandom(harness.nodes, harness.random),
): Promise<InjectedFault> {
  harness.setFaults(node, { clock });
  let offsetMs: number | undefined;
  const wanted = clock.byMs;
  const isSeen = await pollUntil(observeTimeoutMs, async () => {
    offsetMs = await readClockOffsetMs(node);
    return offsetMs !== undefined && Math.abs(offsetMs - wanted) < 4 * second;
  });
  return {
    target: node.name,
    heal: async () => {
      harness.setFaults(node, {});
      const isRestored = await pollUntil(
        observeTimeoutMs,
        async () => Math.abs((await readClockOffsetMs(node)) ?? hour) < 4 * second,
      );
      return isSeen && isRestored ? `off by ${Math.round((offsetMs ?? 0) / second)} s` : undefined;
    },
  };
}

/** Returns how far the node's wall clock is ahead of this process's clock. */
async function readClockOffsetMs(node: TestNode): Promise<number | undefined> {
  const response = await tryCall(node, 'GET', 'sys/health?standbyok=true');
  const seconds = response?.body['server_time_utc'];
  return typeof seconds === 'number' ? seconds * second - Date.now() : undefined;
}
