// Invariant: a tenant's own containment and releases do not end an operator's containment of the same principal.
// A block also returns with a deleted namespace that a restore brings back.
import type { ContainmentStatus } from '@lockstep/reports/containment-reports';
import { restoreAfter } from '../faults/rollbacks.ts';
import { sleep } from '../platform/virtual-time.ts';
import type { Operation, Workload } from '../workload.ts';
import { allow, enterNamespace, inRoot, requireOk } from '../world.ts';
import { deleteNamespace } from './namespaces.ts';

const namespace = 'suspects';

export const workload: Workload = {
  setUp: async (outer) => {
    await outer.write(`sys/namespaces/${namespace}`, {}, inRoot);
    const world = enterNamespace(outer, namespace);
    const { call, write } = world;
    await write('sys/policies/acl/admin', allow('sys/containment/*'));
    const release: Operation = async (random, id) => {
      const { auth } = await write('auth/token/create', { policies: ['admin'] });
      const tenant = { token: auth.client_token };
      const body = { principal: `spiffe-id:spiffe://example.org/${id}` };
      const contain = async (options: object): Promise<string> =>
        (await write<ContainmentStatus>('sys/containment/contain', body, options)).data.containment.id;
      const own = random.chance(0.5) ? await contain(tenant) : undefined;
      const principal = await contain({});
      await sleep(2_500);
      if (own !== undefined) await write('sys/containment/release', { principal: own }, tenant);
      if ((await call('write', 'sys/containment/release', { principal }, tenant)).ok)
        world.fail('containment/released-by-tenant', principal);
    };
    const restoreDeleted: Operation = async (random) => {
      const principal = (await write('auth/token/create', { policies: ['admin'] })).auth.client_token;
      requireOk(await world.lookUp(principal));
      world.addToken('tenant token', principal, []);
      await restoreAfter(world, random, async () => {
        const contain = () => write('sys/containment/contain', { principal });
        await world.revoke(principal, { kind: 'deleted-namespace', survivesRestore: true }, contain);
        await deleteNamespace(world, namespace);
      });
    };
    return { operations: { release }, betweenRounds: { restoreDeleted } };
  },
};
