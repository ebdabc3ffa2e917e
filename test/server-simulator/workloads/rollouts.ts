// Invariants: the first host tries a revision alone, and later at most `max_parallel` do. A halted revision reaches no
// further host, and no host keeps a deleted version. A write after a deletion has a trial, and adding or removing a
// host group stops no other. A silent host is not ready. Hosts whose revision a restore has lost try the snapshot's
// in turn. A pause marks no lease for the expiry of its token. `RolloutFleet` has the other invariants of rollbacks.
// See docs/design/rollouts.md.
import type { JsonObject } from '@lockstep/contract/json';
import type { RolloutAssignment, RolloutRequest } from '@lockstep/reports/rollout-reports';
import type { SeededRandom } from '../../simulator/random.ts';
import { restoreAfter } from '../faults/rollbacks.ts';
import { startChecks, startSequence } from '../model/oracle.ts';
import { RolloutFleet } from '../rollout-fleet.ts';
import { allowTeam, enableCa, enableServiceMounts, enrollHost, mintSvid } from '../service-client.ts';
import type { Workload } from '../workload.ts';
import { ignoreFailure, minuteMs, RequestFailure, requireOk, type World } from '../world.ts';
import type { ServiceStatus } from '@lockstep/reports/service-reports';
import { setTimeout as sleep } from 'node:timers/promises';

/** What an agent knows from its last assignment. `version` is that of the first secret. */
interface Replica {
  readonly token: string;
  revision: string;
  trial: string;
  version: number;
}

/**
 * A service of one step, whose replicas run version 1 of a secret that has version 2. Its second secret never changes.
 */
interface Deployment {
  readonly name: string;
  readonly definition: JsonObject;
  readonly limit: number;
  readonly replicas: readonly Replica[];
  readonly send: (some: readonly Replica[], result?: RolloutRequest['result']) => Promise<void>;
  /** All replicas ask at once. Returns those that have a slot, of which there must be `count`. */
  readonly compete: (rule: string, count: number) => Promise<readonly Replica[]>;
  readonly requireVersion: (rule: string, version: number) => void;
}

export const workload: Workload = {
  setUp: async (world, choices) => {
    const { read, write } = world;
    await enableServiceMounts(world);
    await write('sys/mounts/roll-kv', { type: 'kv-v2' });
    await write('sys/policies/acl/roll', allowTeam('roll-kv/*'));
    await write('identity/group/name/roll', { policies: ['roll'] });
    await putSecret(world, 'shared', 1);
    const fleet = new RolloutFleet(world, choices);
    await fleet.setUp();
    let count = 0;
    const addName = (id: number): string => {
      if (++count > 8) throw new RequestFailure('enough services have run');
      return `roll-${id}`;
    };
    const start = (random: SeededRandom, id: number): Promise<Deployment> => deploy(world, random, addName(id));
    return {
      operations: {
        complete: async (random, id) => {
          const deployment = await start(random, id);
          await complete(deployment, 2);
          await write(`sys/services/${deployment.name}`, { ...deployment.definition, replace_credentials: true });
          await deployment.compete('first-alone', 1);
        },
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
        deleteAndWrite: async (random, id) => await deleteAndWrite(world, random, await start(random, id)),
        removeGroup: (random, id) => removeGroup(world, random, addName(id)),
      },
      betweenRounds: {
        restore: (random, id) => {
          const restore = () => loseChange(world, random, fleet, `roll-lost-${id}`);
          return random.chance(0.5) ? restore() : pauseRestores(world, fleet, restore);
        },
      },
      check: () => fleet.checkConvergence(),
      finish: () => checkDeadHost(world, 'roll-dead'),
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

async function deleteAndWrite(world: World, random: SeededRandom, deployment: Deployment): Promise<void> {
  const { name, replicas, send, requireVersion } = deployment;
  await complete(deployment, 2);
  const kind = random.pick(['data', 'metadata']);
  await world.remove(`roll-kv/${kind}/${name}`);
  const noticed = random.below(replicas.length);
  await send(replicas.slice(0, noticed));
  // The times of the deletion and the write must differ.
  await sleep(5);
  const version = kind === 'data' ? 3 : 1;
  await putSecret(world, name, version);
  await send(replicas.slice(noticed));
  requireVersion('untried-write', 0);
  await complete(deployment, version);
}

/** The hosts pass version 2 of a secret, and a restore returns to version 1. */
async function loseChange(world: World, random: SeededRandom, fleet: RolloutFleet, name: string): Promise<void> {
  const path = `sys/services/${name}/rollout`;
  await putSecret(world, name, 1);
  const definition = { owner: 'roll', runs_on: { hosts: name }, env: { A: `roll-kv/${name}` } };
  await world.write(`sys/services/${name}`, { ...definition, rollout: { max_parallel: 2 } });
  const hosts = await Promise.all(['a', 'b'].map((suffix) => enrollHost(world, name, `${name}-${suffix}`)));
  const ask = async (token: string, body: JsonObject): Promise<RolloutAssignment> =>
    requireOk(await world.call<RolloutAssignment>('write', path, body, { token }), path).data;
  let revision = '';
  const start = async (): Promise<void> => {
    for (const { token } of hosts) revision = (await ask(token, {})).id;
  };
  const hasStarted = random.chance(0.7);
  if (hasStarted) await start();
  await restoreAfter(world, random, async () => {
    if (random.chance(0.8)) await fleet.change();
    if (!hasStarted) await start();
    await putSecret(world, name, 2);
    const first = revision;
    for (const { token } of hosts) {
      revision = (await ask(token, { revision: first })).id;
      await ask(token, { revision, trial: revision, result: 'passed' });
    }
  });
  await sleep(0.001);
  const check = startChecks(world, 'rollout');
  const isDestroyed = hasStarted && random.chance(0.3);
  if (isDestroyed) await world.write(`roll-kv/destroy/${name}`, { versions: [1] });
  const answers = await Promise.all(hosts.map(({ token }) => ask(token, { revision })));
  const trialCount = answers.filter((one) => one.is_trial).length;
  const keptCount = answers.filter(({ id }) => id === revision).length;
  if (isDestroyed) check(trialCount + keptCount === 0, 'withdrawn', name);
  else check(trialCount === 1 && keptCount === 1, 'lost-revision', name);
}

/** Makes the restores of `restore` pause the cluster. The token of a lease expires during the first pause. */
async function pauseRestores(world: World, fleet: RolloutFleet, restore: () => Promise<void>): Promise<void> {
  const { afterRollback, read, write, fail } = world;
  // platform/patches.ts treats this mount as a plugin's.
  const mount = 'roll-paused';
  await enableCa(world, mount);
  await write(`${mount}/roles/leased`, { allow_any_name: true, key_type: 'ec', generate_lease: true, ttl: '1h' });
  await write(`sys/policies/acl/${mount}`, allowTeam(`${mount}/*`));
  const { client_token: token } = (await write('auth/token/create', { policies: [mount], ttl: '1m' })).auth;
  const { lease_id: leaseId } = await write(`${mount}/issue/leased`, { common_name: 'a' }, { token });
  let hasExpired = false;
  const expireToken = async (): Promise<void> => {
    if (hasExpired || !(await world.lookUp(token)).ok) return;
    hasExpired = true;
    // The cleanup takes one round for the token, and one for its leases.
    await world.settle(minuteMs);
    await world.settle();
    await world.settle();
    if ((await world.lookUp(token)).ok) fail('rollout/paused-token-works');
    type Found = { leases: readonly { revoking: boolean }[] };
    const { leases } = (await read<Found>('sys/leases/search', { prefix: leaseId })).data;
    if (leases[0]?.revoking !== false) fail('rollout/paused-lease-ends', leaseId);
  };
  const inPause = (): Promise<void> => expireToken().catch(ignoreFailure);
  afterRollback.push(inPause);
  fleet.isPaused = true;
  try {
    await restore();
  } finally {
    fleet.isPaused = false;
    afterRollback.splice(afterRollback.indexOf(inPause), 1);
    await world.remove(`sys/mounts/${mount}`);
  }
}

async function removeGroup(world: World, random: SeededRandom, name: string): Promise<void> {
  const expect = startSequence(world, 290);
  const path = `sys/services/${name}`;
  const jobs = `${name}-jobs`;
  const place = (...hosts: readonly string[]) => world.write(path, { owner: 'roll', runs_on: { hosts } });
  const start = async (group: string) => {
    const host = await enrollHost(world, group, group);
    const svid = await mintSvid(world, {
      token: host.token,
      role: `hosts-${group}`,
      service: name,
      isX509: random.chance(0.5),
    });
    const { client_token: token } = requireOk(await svid.logIn(), 'service login').auth;
    return [() => svid.logIn(), () => world.call('read', path, {}, { token })];
  };
  await place(name, ...random.pick([[], [jobs]]));
  const kept = await start(name);
  await place(name, jobs);
  for (const use of kept) await expect('added-group', true, use());
  const removed = await start(jobs);
  await place(name);
  if (random.chance(0.5)) await place(name, jobs);
  for (const use of kept) await expect('remaining-group', true, use());
  for (const use of removed) await expect('removed-group', false, use());
}

/** A host sends one report, and repeats its ID. It then stays silent. */
async function checkDeadHost(world: World, name: string): Promise<void> {
  const { read, write, fail } = world;
  const path = `sys/services/${name}`;
  await write(path, { owner: 'roll', runs_on: { hosts: name } });
  const { token } = await enrollHost(world, name, name);
  const services = [{ name, version: 1, ready: true, healthy: true }];
  await write('sys/hosts/self', { agent_version: '1', id: 'first', services }, { token });
  await write('sys/hosts/self', { agent_version: '1', repeats: 'first' }, { token });
  await world.settle(200_000);
  const { instances } = (await read<ServiceStatus>(`${path}/status`)).data;
  if (instances.some(({ report }) => report?.ready === true || report?.healthy === true))
    fail('rollout/dead-host-ready');
}

async function deploy(world: World, random: SeededRandom, name: string): Promise<Deployment> {
  // The step ends before a slot can time out.
  const expect = startSequence(world, 290);
  const check = startChecks(world, 'rollout');
  const limit = 1 + random.below(2);
  await putSecret(world, name, 1);
  const definition = {
    owner: 'roll',
    runs_on: { hosts: name },
    env: { A: `roll-kv/${name}`, B: 'roll-kv/shared' },
    rollout: { max_parallel: limit },
  };
  await world.write(`sys/services/${name}`, definition);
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
    if (!data.is_trial) {
      replica.revision = data.id;
      replica.version = data.secrets[0]?.version ?? 0;
    }
  };
  const describe = (): string => `${name}: ${replicas.map(({ version, trial }) => `${version} ${trial}`).join()}`;
  const allHave = (version: number): boolean => replicas.every((replica) => replica.version === version);
  const send: Deployment['send'] = async (some, result) => {
    await Promise.all(some.map((replica) => exchange(replica, result)));
  };
  await send(replicas);
  await putSecret(world, name, 2);
  return {
    name,
    definition,
    limit,
    replicas,
    send,
    compete: async (rule, count) => {
      await send(replicas);
      const holders = replicas.filter(({ trial }) => trial !== '');
      check(holders.length === count, rule, describe());
      return holders;
    },
    requireVersion: (rule, version) => check(allHave(version), rule, describe()),
  };
}
