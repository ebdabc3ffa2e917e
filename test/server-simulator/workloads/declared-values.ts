// Invariant: a comparison of a declared value reports the last recorded value of that object, and nothing after the
// object's deletion. It says `same` neither for an unconfirmed hash, nor for one that a restore has brought back.
// `retention` checks that no hash outlives its mount, and `secrecy` that no value is stored.
import { Register } from '../register.ts';
import type { Workload } from '../workload.ts';

const paths = ['declared/a', 'declared/b'];
const values = ['declared-value-one', 'declared-value-two'];
const unconfirmed = 'unconfirmed';

export const workload: Workload = {
  setUp: async (world) => {
    await world.write('sys/mounts/declared', { type: 'kv-v1' });
    for (const value of values) world.secrets.add(value);
    const objects = paths.map((path) => ({ path, recorded: new Register<string | undefined>(world, undefined) }));
    const toRequest = (path: string, value: string): object => ({ path, data: { pin: value }, fields: ['pin'] });

    const compare = async ({ path, recorded }: (typeof objects)[number], value: string): Promise<void> => {
      const response = await world.write<{ fields: { pin: string } }>(
        'sys/declared-values/compare',
        toRequest(path, value),
      );
      const isRestored = world.rollbacks.some((one) => one.kind === 'restore' && !recorded.isRewritten(one, response));
      const expected: string[] = recorded.listPossible(response).flatMap((one) => {
        if (one === unconfirmed || isRestored) return ['unknown', 'changed', ...(one === value ? ['same'] : [])];
        if (one === undefined) return ['unknown'];
        return [one === value ? 'same' : 'changed'];
      });
      const { pin } = response.data.fields;
      if (pin === 'same' && !recorded.keepAcrossRestores().listPossible(response).includes(value))
        world.fail('declared-values/restore', `${path} is the same, although another value was declared since`);
      if (!expected.includes(pin))
        world.fail('declared-values/compare', `${path} is ${pin}, not ${expected.join(' or ')}`);
    };

    return {
      operations: {
        record: async (random) => {
          const { path, recorded } = random.pick(objects);
          const value = random.pick(values);
          await recorded.write(value, () => world.call('write', 'sys/declared-values/record', toRequest(path, value)));
        },
        unconfirm: async (random) => {
          const { path, recorded } = random.pick(objects);
          const request = { path, data: { pin: '' }, other_fields: 'unconfirm' };
          await recorded.write(unconfirmed, () => world.call('write', 'sys/declared-values/record', request));
        },
        delete: async (random) => {
          const { path, recorded } = random.pick(objects);
          await recorded.write(undefined, () => world.call('delete', path));
        },
        compare: (random) => compare(random.pick(objects), random.pick(values)),
      },
      check: async () => {
        for (const object of objects) for (const value of values) await compare(object, value);
      },
    };
  },
};
