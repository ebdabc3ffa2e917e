// Faults of single machines, and the passing of time.
import type { Machine } from '../cluster.ts';
import { sleep } from '../platform/virtual-time.ts';
import type { Operation, Workload } from '../workload.ts';
import { inRoot, RequestFailure } from '../world.ts';

export const workload: Workload = {
  isAlways: true,
  setUp: async ({ cluster, write }) => {
    const faulty = new Set<Machine>();
    const onMachine =
      (begin: (machine: Machine) => unknown, end: (machine: Machine) => unknown): Operation =>
      async (random) => {
        const drawn = random.pick(cluster.machines);
        const machine = random.pick([cluster.leader ?? drawn, drawn]);
        if (faulty.has(machine)) throw new RequestFailure('the machine has a fault');
        faulty.add(machine);
        begin(machine);
        await sleep(random.pick([100, 2_000, 8_000]));
        await end(machine);
        faulty.delete(machine);
      };
    return {
      operations: { skipTime: (random) => (cluster.suspendedMs += 1_000 * random.pick([10, 60, 60, 300, 1_200])) },
      faults: {
        crash: onMachine(
          (machine) => cluster.crash(machine),
          (machine) => cluster.start(machine),
        ),
        isolate: onMachine(
          (machine) => (machine.partition = machine.config.node.id),
          (machine) => (machine.partition = 0),
        ),
        slowDisk: onMachine(
          (machine) => (machine.syncMs = 400),
          (machine) => (machine.syncMs = cluster.settings.syncMs),
        ),
        stepDown: () => write('sys/step-down', {}, inRoot),
      },
    };
  },
};
