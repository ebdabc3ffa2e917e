// Invariant: a node whose lookups disagree with its scans finds that in the scrub, and fetches another node's state.
// `replicas.ts` then compares the nodes. A single node rebuilds a damaged state from its log, and the other workloads
// notice if it loses a write.
import { existsSync, writeFileSync } from 'node:fs';
import { stateStorageKeyPrefix } from '@lockstep/storage/state-key';
import { tables } from '../platform/memory-level.ts';
import { sleep } from '../platform/virtual-time.ts';
import type { Operation, Workload } from '../workload.ts';
import { minuteMs } from '../world.ts';

export const workload: Workload = {
  setUp: async ({ cluster, fail }) => {
    const loseLookup: Operation = async (random) => {
      if (cluster.machines.length < 3 || cluster.settings.regions !== undefined) return;
      const machine = random.pick(cluster.machines);
      // The first scrub follows a start; see patches.ts.
      await cluster.stop(machine);
      await cluster.start(machine);
      const own = [...tables].filter(
        ([path]) => path.startsWith(`${machine.config.dataDirectory}/state/`) && existsSync(path),
      );
      for (const [, table] of own) table.lostPrefix = `${stateStorageKeyPrefix}root/${random.pick(['sys', 'token'])}/`;
      for (const deadlineMs = performance.now() + minuteMs; own.some(([path]) => existsSync(path)); await sleep(200))
        if (performance.now() > deadlineMs) return fail('scrub-misses-lookup', machine.name);
    };
    const damageOnlyState: Operation = async () => {
      const [machine, other] = cluster.machines;
      const firstIndex = machine?.process?.node?.context.consensus.status().raft.firstIndex;
      if (machine === undefined || other !== undefined || firstIndex !== 1) return;
      await cluster.stop(machine);
      writeFileSync(`${machine.config.dataDirectory}/state/current`, 'damaged');
      await cluster.start(machine);
    };
    return { betweenRounds: { loseLookup, damageOnlyState } };
  },
};
