// Invariants: the first host tries a revision alone, and later at most `max_parallel` do. A halted revision reaches no further
// host, and no host keeps a deleted version. See docs/design/rollouts.md.
import type { RolloutAssignment, RolloutRequest } from '@lockstep/contract/rollout-reports';
import type { SeededRandom } from '../../simulator/random.ts';
import { startSequence } from '../access-oracle.ts';
import { allowTeam, enableServiceMounts, enrollHost, removeHosts } from '../service-client.ts';
import type { Workload } from '../workload.ts';
import { RequestFailure, type World } from '../world.ts';

/** What an agent knows from its last assignment. `version` is that of the secret. */
interface Replica {
  readonly token: string;
  revision: string;
  trial: string;
  version: number;
}

/** A service of one step, whose replicas run version 1 of a secret that has version 2. */
interface Deployment {
  readonly name: string;
  readonly limit: number;
  readonly replicas: readonly Replica[];
  readonly send: (some: readonly Replica[], result?: RolloutRequest['result']) => Promise<void>;
  /** All replicas ask at once. Returns those that have a slot, of which there must be `count`. */
  readonly compete: (rule: string, count: number) => Promise<readonly Replica[]>;
  readonly requireVersion: (rule: string, version: number) => void;
}

export const workload: Workload = {
  setUp: async (world) => {
    const { read, write, remove } = world;
    const mounts = [...(await enableServiceMounts(world)), 'sys/mounts/roll-kv'];
    await write('sys/mounts/roll-kv', { type: 'kv-v2' });
    await write('sys/policies/acl/roll', allowTeam('roll-kv/*'));
    await write('identity/group/name/roll', { policies: ['roll'] });
    const names: string[] = [];
    const start = (random: SeededRandom, id: number): Promise<Deployment> => {
      if (names.length >= 8) throw new RequestFailure('enough services have run');
      names.push(`roll-${id}`);
      return deploy(world, random, `roll-${id}`);
    };
    return {
      operations: {
        complete: async (random, id) => await complete(await start(random, id), 2),
        halt: async (random, id) => {
          const deployment = await start(random, id);
          const { name, replicas, send, compete, requireVersion } = deployment;
          await send(await compete('first-alone', 1), 'failed');
          random.pick(replicas).revision = '';
          await compete('halted', 0);
          requireVersion('last-good', 1);
          await read(`sys/services/${name}/rollout`);
          const remedy = random.pick(['write', 'now', 'delete', 'destroy']);
          if (remedy === 'write') return await putSecret(world, name, 3).then(() => complete(deployment, 3));
          if (remedy === 'now') await write(`sys/services/${name}/rollout`, { now: true });
          else await write(`roll-kv/${remedy}/${name}`, { versions: [1] });
          await compete('withdrawn', 0);
          requireVersion('withdrawn', 2);
        },
      },
      finish: async () => {
        for (const name of names) await remove(`sys/services/${name}`);
        await removeHosts(world, names);
        for (const path of [...mounts, 'identity/group/name/roll', 'sys/policies/acl/roll']) await remove(path);
      },
    };
  },
};

const putSecret = ({ write }: World, name: string, version: number): Promise<unknown> =>
  write(`roll-kv/data/${name}`, { data: { version }, options: { cas: version - 1 } });

async function complete(
  { limit, replicas, send, compete, requireVersion }: Deployment,
  version: number,
): Promise<void> {
  await send(await compete('first-alone', 1), 'passed');
  for (let waiting = replicas.length - 1; waiting > 0; waiting -= limit)
    await send(await compete('max-parallel', Math.min(limit, waiting)), 'passed');
  requireVersion('complete', version);
}

async function deploy(world: World, random: SeededRandom, name: string): Promise<Deployment> {
  // The step ends before a slot can time out.
  const expect = startSequence(world, 290);
  const limit = 1 + random.below(2);
  await putSecret(world, name, 1);
  const definition = { owner: 'roll', runs_on: { hosts: name }, env: { A: `roll-kv/${name}` } };
  await world.write(`sys/services/${name}`, { ...definition, rollout: { max_parallel: limit } });
  const hosts = await Promise.all(['a', 'b', 'c', 'd'].map((suffix) => enrollHost(world, name, `${name}-${suffix}`)));
  const replicas = hosts.map(({ token }): Replica => ({ token, revision: '', trial: '', version: 0 }));
  const exchange = async (replica: Replica, result?: RolloutRequest['result']): Promise<void> => {
    const { token, revision, trial } = replica;
    const body = { revision: result === 'passed' ? trial : revision, ...(result && { trial, result }) };
    const post = () => world.call<RolloutAssignment>('write', `sys/services/${name}/rollout`, body, { token });
    // An agent repeats a request whose outcome it has not learned.
    if (random.chance(0.3)) await post();
    const { data } = await expect('rollout', true, post());
    replica.trial = data.is_trial ? data.id : '';
    if (!data.is_trial) [replica.revision, replica.version] = [data.id, data.secrets[0]?.version ?? 0];
  };
  const check = (rule: string, holds: boolean): void => {
    if (holds) return;
    world.fail(`rollout/${rule}`, `${name}: ${replicas.map(({ version, trial }) => `${version} ${trial}`).join()}`);
    throw new RequestFailure(rule);
  };
  const send: Deployment['send'] = async (some, result) => {
    await Promise.all(some.map((replica) => exchange(replica, result)));
  };
  await send(replicas);
  await putSecret(world, name, 2);
  return {
    name,
    limit,
    replicas,
    send,
    compete: async (rule, count) => {
      await send(replicas);
      const holders = replicas.filter(({ trial }) => trial !== '');
      check(rule, holders.length === count);
      return holders;
    },
    requireVersion: (rule, version) =>
      check(
        rule,
        replicas.every((replica) => replica.version === version),
      ),
  };
}
