// Invariants: an acknowledged write remains, a refused one has no effect, and a promotion loses no write that waited
// for the standby. The writes are in flight when faults begin. Each has its own key, so no later write hides a loss.
import { isConfirmedByStandby, type Response } from '../client.ts';
import type { Workload } from '../workload.ts';
import { allow, inRoot } from '../world.ts';

const ordinary = 'cubbyhole';
const waiting = 'sys/policies/acl';

export const workload: Workload = {
  isAlways: true,
  setUp: async ({ cluster, events, call, list, listRollbacks, fail }) => {
    const folders = cluster.settings.regions === undefined ? [ordinary] : [ordinary, waiting];
    const writes: { readonly folder: string; readonly name: string; readonly pending: Promise<Response> }[] = [];
    events.on('fault', () => {
      for (const machine of cluster.running)
        for (const folder of folders) {
          const name = `durable-${writes.length}`;
          const pending = call('write', `${folder}/${name}`, allow(name), { ...inRoot, machine });
          writes.push({ folder, name, pending });
        }
    });
    const listStored = async (): Promise<string[]> =>
      (await Promise.all(folders.map((folder) => list(`${folder}/`, inRoot)))).flat();
    return {
      check: async () => {
        const done = await Promise.all(writes.map(async (write) => ({ ...write, response: await write.pending })));
        const stored = await listStored();
        for (const { folder, name, response } of done) {
          const isReplicated = folder === waiting && isConfirmedByStandby(response);
          const isKept =
            response.ok && listRollbacks(response).every(({ kind }) => kind === 'promotion' && isReplicated);
          if (isKept && !stored.includes(name))
            fail(`lost-write/${isReplicated ? 'replicated' : 'acknowledged'}`, name);
          if (response.isRefused && stored.includes(name)) fail('refused-write-applied', `${name}: ${response.code}`);
        }
      },
    };
  },
};
