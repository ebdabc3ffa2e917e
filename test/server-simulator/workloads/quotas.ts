// Invariants: a quota is never exceeded, and a lease count quota refuses nothing while it has room.
import type { Response } from '../client.ts';
import { createModelPool } from '../model-pool.ts';
import type { Workload } from '../workload.ts';
import { inRoot, requireOk } from '../world.ts';
import { createMount, issue } from './mounts.ts';

export const workload: Workload = {
  setUp: async (world) => {
    const { call, write, remove, cluster, namespace } = world;
    const prefix = namespace === undefined ? '' : `${namespace}/`;
    await write('sys/quotas/config', { rate_limit_exempt_paths: ['sys/health'] }, inRoot);
    const onQuota = createModelPool(world, async (random, id) => {
      const mount = await createMount(world, random.pick(['pki', 'approle'] as const), `limited-${id}`);
      const role = mount.type === 'approle' ? random.pick(['', 'item', 'Item']) : '';
      const path = `sys/quotas/lease-count/${id}`;
      const quota = { path: prefix + mount.path, role, max_leases: 2 };
      await write(path, quota, inRoot);
      const held: string[] = [];
      return { mount, path, quota, held };
    });
    return {
      operations: {
        issue: onQuota(async ({ mount, quota, held }, { expect }) => {
          const issued = listAdmitted(await Promise.all([1, 2, 3].map(() => issue(world, mount))));
          const room = Math.max(0, quota.max_leases - held.length);
          expect(issued.length <= room, 'quota/exceeded', issued.length);
          expect(issued.length >= room, 'quota/room-not-freed', issued.length);
          held.push(...issued.map(({ auth, lease_id }) => lease_id || auth.client_token));
        }),
        revoke: onQuota(async ({ mount, held }) => {
          for (const one of held.splice(0, 1))
            await (mount.type === 'pki'
              ? write('sys/leases/revoke', { lease_id: one, sync: true })
              : write('auth/token/revoke', { token: one }));
        }),
        resize: onQuota(({ path, quota }, { random }) => {
          quota.max_leases = random.pick([1, 2, 3]);
          return write(path, quota, inRoot);
        }),
        limitRate: onQuota(async ({ mount, quota }, { random, id, expect }) => {
          const path = `sys/quotas/rate-limit/${id}`;
          const machine = random.pick(cluster.machines);
          const item = mount.type === 'pki' ? 'roles/item' : 'role/item';
          const read = (): Promise<Response> => call('read', `${mount.path}/${item}`, {}, { machine });
          await write(
            path,
            { path: quota.path + random.pick(['', '/role*']), rate: 1, interval: '24h' },
            { ...inRoot, machine },
          );
          expect(listAdmitted(await Promise.all([read(), read()])).length === 1, 'quota/rate');
          await remove(path, {}, { ...inRoot, machine });
        }),
      },
    };
  },
};

/** Omits the responses that a quota refused. Any other failure ends the step. */
export function listAdmitted(responses: readonly Response[]): readonly Response[] {
  return responses.filter((one) => one.status !== 429 || !one.body.includes('quota')).map((one) => requireOk(one));
}
