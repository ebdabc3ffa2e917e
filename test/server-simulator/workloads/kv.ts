// Invariant: a read returns the last acknowledged write, or one that ran beside it.
import { Register } from '../register.ts';
import type { Workload } from '../workload.ts';
import { requireOk } from '../world.ts';

export const workload: Workload = {
  setUp: async (world) => {
    const { call, write, remove, fail } = world;
    await write('sys/mounts/kv', { type: 'kv-v2' });
    const secrets = ['a', 'b', 'c'].map((name) => ({ name, register: new Register(world, '') }));
    const read = async ({ name, register }: (typeof secrets)[number]): Promise<void> => {
      const response = await call<{ data: { value: string } }>('read', `kv/data/${name}`);
      const value = response.status === 404 ? '' : requireOk(response).data.data.value;
      const possible = register.listPossible(response);
      if (!possible.includes(value)) fail('lost-write/kv', `${name} is "${value}", not one of ${possible.join()}`);
    };
    return {
      operations: {
        write: (random, id) => {
          const [{ name, register }, value] = [random.pick(secrets), `kv-secret-value-${id}`];
          world.secrets.add(value);
          return register.write(value, () => call('write', `kv/data/${name}`, { data: { value } }));
        },
        delete: (random) => {
          const { name, register } = random.pick(secrets);
          return register.write('', () => call('delete', `kv/${random.pick(['data', 'metadata'])}/${name}`));
        },
        read: (random) => read(random.pick(secrets)),
      },
      check: () => Promise.all(secrets.map(read)),
      finish: () => remove('sys/mounts/kv'),
    };
  },
};
