// Faults of machines and the network, maintenance, and the passing of time. Faults may overlap.
import type { SeededRandom } from '../../simulator/random.ts';
import { diskBytes, type Machine } from '../cluster.ts';
import { waitForWrite } from '../operator.ts';
import { sleep } from '../platform/virtual-time.ts';
import type { Operation, Operations, Workload } from '../workload.ts';
import { inRoot, type World } from '../world.ts';

type Change = (machine: Machine, random: SeededRandom) => unknown;

export const workload: Workload = {
  isAlways: true,
  setUp: async (world, choices) => {
    const { cluster } = world;
    const faults = { ...createMachineFaults(world), ...(cluster.machines.length > 1 && createPeerFaults(world)) };
    // These two matter only within a few milliseconds of a write, so some seeds repeat them.
    const repeated = choices.pick<string[]>([[], ['resetStreams'], ['resetStreams', 'powerCut']]);
    return {
      operations: { skipTime: (random) => (cluster.suspendedMs += 1_000 * random.pick([10, 60, 60, 300, 1_200])) },
      faults,
      eachRound: Object.fromEntries(Object.entries(faults).filter(([name]) => repeated.includes(name))),
    };
  },
};

function createMachineFaults(world: World): Operations {
  const { cluster, write } = world;
  const start: Change = (machine) => cluster.start(machine);
  return {
    crash: onMachine(world, [100, 1_000, 3_000], (machine) => cluster.crash(machine), start),
    restart: onMachine(world, [100], (machine) => cluster.stop(machine), start),
    powerCut: async (random) => {
      for (const machine of cluster.machines) machine.syncMs = 100;
      await waitForWrite(world, random);
      for (const machine of cluster.machines) {
        cluster.crash(machine);
        machine.syncMs = cluster.settings.syncMs;
      }
      // A quorum may elect a leader before the machine with the longest log is back.
      await Promise.all(
        cluster.machines.map((machine) => sleep(random.pick([50, 50, 2_500])).then(() => cluster.start(machine))),
      );
    },
    slowDisk: onMachine(
      world,
      [1_000, 4_000],
      (machine) => (machine.syncMs = 400),
      (machine) => (machine.syncMs = cluster.settings.syncMs),
    ),
    fullDisk: onMachine(
      world,
      [1_500, 3_000],
      (machine, random) => (machine.freeBytes = machine.config.disk.stopFreeBytes / random.pick([2, 8])),
      (machine) => {
        machine.freeBytes = diskBytes;
        // A node measures its disk once a second.
        return sleep(1_500);
      },
    ),
    // The errors remain, because a healthy cluster has them too.
    skewClocks: (random) => {
      for (const machine of cluster.machines) machine.clockErrorMs = Math.round(random.between(-2_000, 2_000));
    },
    rotateKey: () => write('sys/rotate', {}, inRoot),
    compact: () => compactLogs(world),
  };
}

function createPeerFaults(world: World): Operations {
  const { cluster, write } = world;
  const isolate: Change = (machine) => (machine.partition = machine.config.node.id);
  const reset: Change = (machine) => {
    for (const { config } of cluster.machines) cluster.network.reset(machine.config.node.id, config.node.id);
  };
  return {
    isolate: onMachine(world, [500, 4_000, 7_000], isolate, (machine) => (machine.partition = 0)),
    resetStreams: async (random, id) => {
      for (let count = 0; count < 3; count++) await onMachine(world, [1, 20], reset, reset)(random, id);
    },
    installSnapshot: onMachine(
      world,
      [3_000],
      (machine) => cluster.crash(machine),
      (machine) => compactLogs(world).then(() => cluster.start(machine)),
    ),
    stepDown: () => write('sys/step-down', {}, inRoot),
  };
}

/** Returns a fault that begins during a write, most often on the leader, and lasts for one of the durations. */
function onMachine(world: World, durationsMs: readonly number[], begin: Change, end: Change): Operation {
  return async (random) => {
    await waitForWrite(world, random);
    const drawn = random.pick(world.cluster.machines);
    const machine = random.chance(0.6) ? (world.cluster.leader ?? drawn) : drawn;
    await begin(machine, random);
    await sleep(random.pick(durationsMs));
    await end(machine, random);
  };
}

function compactLogs({ cluster, call }: World): Promise<unknown> {
  return Promise.all(
    cluster.running.map((machine) => call('write', 'sys/storage/raft/compact', {}, { ...inRoot, machine })),
  );
}
