// Invariants: each member can always use a key version that wraps the root key, and a healthy cluster ends up with only
// the newest version.
import type { NodeId } from '@lockstep/contract/ids';
import { SealError } from '@lockstep/contract/seal';
import { Secret } from '@lockstep/contract/secret';
import { createEnvelopeSeal, type KeyManagementService } from '@lockstep/seal/envelope-seal';
import { listKeyVersions } from '@lockstep/seal/wrappings';
import type { NodeContext } from '@lockstep/server/node/node-context';
import { getContext } from '../cluster.ts';
import { sleep } from '../platform/virtual-time.ts';
import type { Operation, Workload } from '../workload.ts';
import { inRoot } from '../world.ts';

const name = 'kms';
const type = 'transit';

export const workload: Workload = {
  setUp: async ({ cluster, write, settle, eventually, fail }) => {
    let newest = 1;
    /** The newest version with which a node may decrypt, if there is a limit. */
    const limits = new Map<NodeId, number>();
    const mayUse = (node: NodeId, version: string): boolean => Number(version) <= (limits.get(node) ?? newest);
    const connect = (node: NodeId): KeyManagementService => ({
      name,
      kind: type,
      encrypt: (key) => sleep(20).then(() => ({ keyId: `${newest}`, ciphertext: Buffer.from(key.reveal()) })),
      decrypt: async ({ keyId, ciphertext }) => {
        await sleep(20);
        if (!mayUse(node, keyId)) throw new SealError('forbidden', 'denied');
        return new Secret(Buffer.from(ciphertext));
      },
    });
    cluster.listExtraSeals = (node) => [
      { type, name, settings: {}, open: async ({ random }) => createEnvelopeSeal(connect(node), random) },
    ];
    for (const machine of cluster.machines) await cluster.stop(machine).then(() => cluster.start(machine));
    await settle();
    await write(`sys/seals/${name}`, {}, inRoot);
    const rotate: Operation = (random) => {
      const { id } = random.pick(cluster.machines).config.node;
      if (random.chance(0.3) && !limits.delete(id)) limits.set(id, newest);
      newest++;
      return sleep(random.pick([0, 600, 1_500]));
    };
    return {
      operations: { rotate },
      watch: (leader) => {
        for (const member of leader.consensus.status().members)
          if (!listStored(leader).some((version) => mayUse(member.node, version)))
            fail('rewrap/cannot-unseal', member.name);
      },
      check: async () => {
        limits.clear();
        const isDone = (): boolean =>
          cluster.machines.every((one) => listStored(getContext(one)).join() === `${newest}`);
        if (!(await eventually(isDone))) fail('rewrap/unfinished');
      },
    };
  },
};

function listStored(node: NodeContext | undefined): readonly string[] {
  return node?.sealController.configuration?.seals.filter((seal) => seal.name === name).flatMap(listKeyVersions) ?? [];
}
