// Invariant: a node whose lookups disagree with its scans finds that in the scrub, and fetches another node's state.
// `replicas.ts` then compares the nodes. A single node rebuilds a damaged state from its log, and the other workloads
// notice if it loses a write. A node saves no snapshot with a damaged record, even if its last snapshot had it intact.
import { existsSync, writeFileSync } from 'node:fs';
import { stateStorageKeyPrefix } from '@lockstep/storage/state-key';
import { snapshotPath } from '../faults/rollbacks.ts';
import { type Table, tables } from '../platform/memory-level.ts';
import { sleep } from '../platform/virtual-time.ts';
import type { Operation, Workload } from '../workload.ts';
import { inRoot, minuteMs } from '../world.ts';

export const workload: Workload = {
  setUp: async ({ cluster, call, fail }) => {
    const loseLookup: Operation = async (random) => {
      if (cluster.machines.length < 3 || cluster.settings.regions !== undefined) return;
      const machine = random.pick(cluster.machines);
      // The first scrub follows a start; see patches.ts.
      await cluster.stop(machine);
      await cluster.start(machine);
      const own = listOwnTables(machine.config.dataDirectory);
      for (const [, table] of own) table.lostPrefix = `${stateStorageKeyPrefix}root/${random.pick(['sys', 'token'])}/`;
      for (const deadlineMs = performance.now() + minuteMs; own.some(([path]) => existsSync(path)); await sleep(200))
        if (performance.now() > deadlineMs) return fail('scrub-misses-lookup', machine.name);
    };
    const damageSavedRecord: Operation = async (random) => {
      if (cluster.machines.length < 3 || cluster.settings.regions !== undefined) return;
      const machine = random.pick(cluster.machines);
      const save = async (): Promise<boolean> => (await call('read', snapshotPath, {}, { ...inRoot, machine })).ok;
      if (!(await save())) return;
      const [path, table] = listOwnTables(machine.config.dataDirectory).at(-1) ?? [];
      if (path === undefined || table === undefined) return;
      // A record without a value is only a version, of eight bytes.
      const keys = table.keys.filter(
        (key) => key.startsWith(stateStorageKeyPrefix) && table.values.get(key)?.length !== 8,
      );
      const key = random.pick(keys);
      const damaged = Buffer.from(table.values.get(key) ?? []);
      damaged.writeUInt8(damaged.readUInt8(damaged.length - 1) ^ 1, damaged.length - 1);
      table.set([key, damaged]);
      table.isDamaged = true;
      const isStillDamaged = (): boolean => existsSync(path) && table.values.get(key) === damaged;
      for (const deadlineMs = performance.now() + minuteMs; isStillDamaged(); await sleep(1_000)) {
        if ((await save()) && isStillDamaged()) return fail('snapshot-misses-damage', `${machine.name}: ${key}`);
        if (performance.now() > deadlineMs) return fail('damaged-state-is-kept', machine.name);
      }
    };
    const damageOnlyState: Operation = async () => {
      const [machine, other] = cluster.machines;
      const firstIndex = machine?.process?.node?.context.consensus.status().raft.firstIndex;
      if (machine === undefined || other !== undefined || firstIndex !== 1) return;
      await cluster.stop(machine);
      writeFileSync(`${machine.config.dataDirectory}/state/current`, 'damaged');
      await cluster.start(machine);
    };
    return { betweenRounds: { loseLookup, damageSavedRecord, damageOnlyState } };
  },
};

function listOwnTables(dataDirectory: string): readonly (readonly [path: string, table: Table])[] {
  return [...tables].filter(([path]) => path.startsWith(`${dataDirectory}/state/`) && existsSync(path));
}
