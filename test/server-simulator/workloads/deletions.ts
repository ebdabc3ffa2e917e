// Invariant: an object's deletion removes all of its records from its mount, even beside writes of that object.
import type { Workload } from '../workload.ts';
import { dayMs } from '../world.ts';
import { listKeys } from './retention.ts';

interface Kind {
  readonly type: string;
  /**
   * Requests below the mount, where `#` is the object's name. The first creates the object, at the path of its
   * deletion.
   */
  readonly writes: readonly [Write, ...Write[]];
}

type Write = readonly [path: string, data?: object];

const kinds: readonly Kind[] = [
  {
    type: 'kv-v2',
    writes: [
      ['metadata/#/a', { max_versions: 2 }],
      ['data/#/a', { data: {} }],
      ['destroy/#/a', { versions: [1] }],
    ],
  },
  {
    type: 'approle',
    writes: [
      ['role/#'],
      ['role/#/secret-id'],
      ['role/#/secret-id', { ttl: '1h' }],
      ['role/#/role-id', { role_id: 'own' }],
    ],
  },
  { type: 'transit', writes: [['keys/#'], ['keys/#/rotate'], ['keys/#/config', { auto_rotate_period: '24h' }]] },
];

const names = ['one', 'two'];
const marker = 'never-deleted';
const getMount = ({ type }: Kind): string => `${type === 'approle' ? 'auth/' : ''}deletions-${type}`;

export const workload: Workload = {
  setUp: async (world) => {
    const { call, write, fail } = world;
    const getPath = (kind: Kind, name: string, [path] = kind.writes[0]) =>
      `${getMount(kind)}/${path.replace('#', name)}`;
    const send = (kind: Kind, name: string, one = kind.writes[0]) => write(getPath(kind, name, one), one[1]);
    const remove = async (kind: Kind, name: string): Promise<void> => {
      if (kind.type === 'transit') await call('write', `${getPath(kind, name)}/config`, { deletion_allowed: true });
      await call('delete', getPath(kind, name));
    };
    for (const kind of kinds) {
      await write(`sys/${kind.type === 'approle' ? '' : 'mounts/'}${getMount(kind)}`, { type: kind.type });
      await send(kind, marker);
    }
    // The markers show which storage belongs to these mounts. A key without a slash is a single record of its mount.
    const listMounts = () =>
      listKeys(world)
        .filter((key) => key.includes(marker))
        .flatMap((key) => /^s\/[^/]+\/[\da-f]{24}\//.exec(key)?.[0] ?? []);
    if (!(await world.eventually(() => new Set(listMounts()).size === kinds.length)))
      throw new Error('a marker is missing');
    const mounts = listMounts();
    const initial = new Set(listKeys(world));
    const listLeft = () =>
      listKeys(world).filter(
        (key) => !initial.has(key) && mounts.some((one) => key.startsWith(one) && key.includes('/', one.length)),
      );
    return {
      operations: {
        write: async (random) => {
          const kind = random.pick(kinds);
          const name = random.pick(names);
          await send(kind, name);
          await Promise.all([
            random.chance(0.3) && remove(kind, name),
            send(kind, name, random.pick(kind.writes.slice(1))),
          ]);
        },
      },
      finish: async () => {
        await Promise.all(kinds.flatMap((kind) => names.map((name) => remove(kind, name))));
        if (!(await world.eventually(() => listLeft().length === 0, dayMs)))
          fail('left-behind/in-mount', listLeft().join());
      },
    };
  },
};
