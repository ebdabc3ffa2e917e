import { defaultRaftLimits } from '@lockstep/core/raft/limits';
import { describe, expect, test } from 'vitest';
import { regionLinkDelayMs } from '../limits.ts';
import { type SimulatedRegions, switchFaults } from '../regions.ts';
import type { SimulatedRegion } from '../region-layout.ts';
import { ScenarioHarness } from './scenario-harness.fixture.ts';

/** Starts six nodes with the default timings and limits, and 80 ms for a round trip between the regions. */
function startTwoRegions(): ScenarioHarness {
  const harness = new ScenarioHarness(6, {
    tickMs: 100,
    heartbeatTicks: 1,
    electionTicks: 10,
    raft: defaultRaftLimits,
  });
  getRegions(harness).assertSettles();
  return harness;
}

function getRegions({ cluster }: ScenarioHarness): SimulatedRegions {
  return cluster.regions ?? expect.unreachable();
}

function startSwitch(harness: ScenarioHarness, region: SimulatedRegion): void {
  let isAccepted = false;
  getRegions(harness).requestSwitch(harness.leader(), region, () => {
    isAccepted = true;
  });
  harness.advanceUntil(() => isAccepted, 2_000);
}

/** Returns the time until a write on the node is applied, including retries. */
function timeWrite(harness: ScenarioHarness, id: number): number {
  const startedMs = harness.nowMs;
  harness.writeUntilApplied(harness.node(id), `at ${startedMs}`);
  return harness.nowMs - startedMs;
}

describe('a switch of regions', () => {
  const cases = (['promote', 'transfer', 'switch'] as const).flatMap((kind) =>
    switchFaults.map((fault) => [fault, kind] as const),
  );
  test.each(cases)('stays linearizable and finishes by itself after %s at the step %s', (fault, kind) => {
    using harness = startTwoRegions();
    const { cluster } = harness;
    const regions = getRegions(harness);
    let isInjected = false;
    regions.onStep = (step, leader) => {
      if (step.kind !== kind) return;
      regions.onStep = () => undefined;
      // The step's first message has reached the other region, and the reply is on its way.
      cluster.scheduler.after(1.5 * regionLinkDelayMs, () => {
        isInjected = true;
        regions.inject(fault, { step, leader, durationMs: 2_500 });
      });
    };
    let isOver = false;
    cluster.clients.start({ ...cluster.swarm, clients: 3, thinkMs: 150 }, () => isOver);
    startSwitch(harness, 'west');
    harness.advanceUntil(() => isInjected);
    harness.advance(3_000);
    isOver = true;
    harness.finish();
    expect(regions.findSettledPrimary()).toBe('west');
  });

  test.each([1, 5])('pauses the writes on node %i for less than a second, in both directions', (id) => {
    using harness = startTwoRegions();
    const durationsMs: number[] = [];
    for (const region of ['west', 'east'] as const) {
      startSwitch(harness, region);
      for (; getRegions(harness).findSettledPrimary() !== region; harness.advance(20))
        durationsMs.push(timeWrite(harness, id));
    }
    expect(Math.max(...durationsMs)).toBeLessThan(1_000);
  });
});

test('a slow or absent standby delays no write in the primary', () => {
  using harness = startTwoRegions();
  const east = harness.nodes.slice(0, 3);
  const west = harness.nodes.slice(3);
  const conditions = [
    () => undefined,
    () => west.map((node) => node.disk.stall()),
    () => harness.partition(east, west),
    () => west.map((node) => node.crash()),
  ];
  for (const impose of conditions) {
    impose();
    harness.advance(3_000);
    const durationsMs = Array.from({ length: 30 }, (_, count) => timeWrite(harness, 1 + (count % 3)));
    expect(Math.max(...durationsMs)).toBeLessThan(regionLinkDelayMs);
  }
  harness.finish();
});
