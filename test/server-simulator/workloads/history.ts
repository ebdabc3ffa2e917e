// Invariants: an object's history has each of its changes once, in order and with its author. The health of services
// agrees with their secrets, and names only those that the client can read. See `server/features/workloads/history` and
// `services/health`.
import { isDeepStrictEqual } from 'node:util';
import type { ObjectHistory } from '@lockstep/reports/history-reports';
import type { ServiceHealth } from '@lockstep/reports/service-reports';
import type { SeededRandom } from '../../simulator/random.ts';
import { createLogin, type LogIn } from '../approle.ts';
import { startSequence } from '../model/oracle.ts';
import { allowTeam, enableJobs, toRunsOn } from '../service-client.ts';
import type { Workload } from '../workload.ts';
import { dayMs, type World } from '../world.ts';

const service = { owner: 'annals', runs_on: toRunsOn('acme/annals@main', 'annals') };
const sharedPolicy = 'sys/policies/acl/annals-shared';

/** For each kind of object, the folders that lead to it, and a body that contains `mark`. */
const kinds = [
  { folders: ['sys/policies/acl', 'sys/policy'], build: (mark: string) => ({ policy: `# ${mark}` }) },
  { folders: ['identity/group/name'], build: (mark: string) => ({ metadata: { mark } }) },
  { folders: ['sys/services'], build: (mark: string) => ({ ...service, peers: [mark] }) },
];

export const workload: Workload = {
  setUp: async (world, choices) => {
    const { write, read, remove } = world;
    await enableJobs(world, 'annals');
    await write('sys/mounts/annals', { type: 'kv' });
    await write('sys/policies/acl/annals', allowTeam('annals/*'));
    await write('identity/group/name/annals', { policies: ['annals'] });
    await write('sys/services/annals-hidden', service);
    await write(sharedPolicy, { policy: '# first' });
    const paths = kinds.flatMap(({ folders }) => folders.map((folder) => `${folder}/annals-own-*`));
    const logIn = await createLogin(world, 'annalist', ...paths);
    return {
      operations: {
        change: async (random, id) => await checkChanges(world, random, `annals-own-${id}`, logIn),
        race: (_, id) => Promise.all([1, 2].map((n) => write(sharedPolicy, { policy: `# ${id} ${n}` }))),
        breakService: async (_, id) => await checkHealth(world, `annals-own-${id}`, logIn),
      },
      check: async () => {
        const { policy } = (await read<{ policy: string }>(sharedPolicy)).data;
        const { versions } = (await read<ObjectHistory>('sys/history', { path: sharedPolicy })).data;
        if (versions[0]?.data?.['policy'] !== policy) world.fail('history/outdated', policy);
      },
      finish: async () => {
        if (world.cluster.machines.length > 1 || choices.chance(0.5)) return;
        // The timer fires, but a wrong clock could explain the gap.
        await remove(sharedPolicy);
        await world.settle(91 * dayMs);
        if ((await world.call('read', 'sys/history', { path: sharedPolicy })).status === 404)
          world.fail('history/expired-early');
      },
    };
  },
};

async function checkChanges(world: World, random: SeededRandom, name: string, logIn: LogIn): Promise<void> {
  const expect = startSequence(world, 3_600);
  const { folders, build } = random.pick(kinds);
  const { client_token: token, entity_id: entityId } = await logIn();
  const pickPath = (): string => `${random.pick(folders)}/${name}`;
  const expected: string[] = [];
  for (const mark of ['mark-a', ...[1, 2, 3].map(() => random.pick(['mark-a', 'mark-b', 'deleted']))]) {
    await (mark === 'deleted'
      ? world.remove(pickPath(), {}, { token })
      : world.write(pickPath(), build(mark), { token }));
    if (expected[0] !== mark) expected.unshift(mark);
  }
  const readHistory = (path: string) => world.call<ObjectHistory>('read', 'sys/history', { path }, { token });
  const { versions } = (await expect('history', true, readHistory(pickPath()))).data;
  const actual = versions.map(({ data, deleted }) => (deleted ? 'deleted' : /mark-\w/.exec(JSON.stringify(data))?.[0]));
  if (!isDeepStrictEqual(actual, expected)) world.fail('history/versions', `${actual.join()}, not ${expected.join()}`);
  if (versions.some(({ author }) => author.entity_id !== entityId)) world.fail('history/author', name);
  await expect('history', false, readHistory(sharedPolicy));
}

async function checkHealth(world: World, name: string, logIn: LogIn): Promise<void> {
  const expect = startSequence(world, 3_600);
  const { client_token: token } = await logIn();
  await world.write(`annals/${name}`, { key: name });
  await world.write(`sys/services/${name}`, { ...service, env: { KEY: `annals/${name}#key` } });
  for (const isBroken of [false, true]) {
    if (isBroken) await world.remove(`annals/${name}`);
    const pending = world.call<ServiceHealth>('read', 'sys/service-health', {}, { token });
    const { data, sentMs, receivedMs } = await expect('health', true, pending);
    if (data.services.some((one) => !one.name.startsWith('annals-own-'))) world.fail('health/revealed');
    const own = data.services.find((one) => one.name === name);
    // A request that runs out of time reports earlier results. Another workload can break a service through a shared
    // mount.
    if (receivedMs - sentMs >= 2_000 || own?.message.startsWith('derived ') === true) continue;
    if (own?.result !== (isBroken ? 'failed' : 'ok')) world.fail('health/result', JSON.stringify(own));
  }
  await world.remove(`sys/services/${name}`);
}
