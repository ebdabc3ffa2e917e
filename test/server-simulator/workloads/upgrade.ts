// The cluster starts at the fact version of 0.1.0-rc.2. Its nodes raise that to 14 before they acknowledge a write,
// even if one crashes meanwhile, and go no further until the operator finishes the upgrade.
import type { SeededRandom } from '../../simulator/random.ts';
import type { Response } from '../client.ts';
import { getContext, type Machine } from '../cluster.ts';
import { retry } from '../operator.ts';
import { sleep } from '../platform/virtual-time.ts';
import type { Workload } from '../workload.ts';
import { inRoot, type World } from '../world.ts';

const statusPath = 'sys/cluster/upgrade';
const writesPerNode = 20;

export const workload: Workload = {
  origin: { factVersion: 13, upgrade },
  setUp: async () => ({}),
};

async function upgrade(world: World, random: SeededRandom): Promise<void> {
  const { cluster, call, fail } = world;
  const responses = new Map<string, Response>();
  const writeThrough = async (machine: Machine): Promise<void> => {
    for (let count = 0; count < writesPerNode; count++) {
      const path = `sys/policies/acl/upgrade-${machine.name}-${count}`;
      const response = await call('write', path, { policy: '# empty' }, { ...inRoot, machine });
      responses.set(path, response);
      if (response.ok && getContext(machine)?.runtime.factVersion === 13) fail('upgrade/not-raised', path);
      await sleep(count * 20);
    }
  };
  const crashOne = async (): Promise<void> => {
    const machine = random.pick(cluster.machines);
    await sleep(random.pick([0, 1, 5, 50, 1_000]));
    cluster.crash(machine);
    await sleep(100);
    await cluster.start(machine);
  };
  await Promise.all([...cluster.machines.map(writeThrough), crashOne()]);
  await world.settle();

  for (const [path, { ok, isRefused }] of responses) {
    const { status } = await call('read', path, {}, inRoot);
    if (ok && status === 404) fail('upgrade/write-lost', path);
    if (isRefused && status === 200) fail('upgrade/refused-write-applied', path);
    await retry(() => world.remove(path, {}, inRoot));
  }
  const { data } = await world.read<{ fact_version: number }>(statusPath, {}, inRoot);
  if (data.fact_version !== 14) fail('upgrade/wrong-version', String(data.fact_version));
  await retry(() => world.write(statusPath, {}, inRoot));
}
