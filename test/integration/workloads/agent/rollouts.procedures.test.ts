import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseEnvFile } from '@lockstep/service/env-file/parse';
import type { JsonObject } from '@lockstep/client';
import { afterAll, beforeAll, it } from 'vitest';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { createTemporaryFolder } from '../../../support/temporary-folder.ts';
import { waitUntil } from '../../../support/wait.ts';
import { containPrincipal } from '../../access/containment/containment.fixture.ts';
import { findHost, type HostMachine, prepareForServices } from '../hosts/enrolled-host.fixture.ts';
import type { SecretsCluster } from './secrets-cluster.fixture.ts';
import {
  declareService,
  isReady,
  runLockstep,
  startHost,
  startServiceCluster,
  waitForService,
} from './services.fixture.ts';

// The tests wait for the agents' timers, so most run concurrently. Each has its own service and host group.
const folder = createTemporaryFolder('lockstep-rollouts-').path;
let cluster: SecretsCluster;
let node: TestNode;
beforeAll(async () => {
  cluster = await startServiceCluster();
  ({ node } = cluster);
});
afterAll(() => cluster.close());

/** Stands for a program that loads its variables, and rejects one value. */
const reload = ['sh', '-c', 'cd "$LOCKSTEP_DIRECTORY"; cat env >> ../../loaded; ! grep -q =bad env'];
const readLoaded = (machine: HostMachine) =>
  Object.fromEntries(
    machine
      .read('loaded')
      .split('\n')
      .flatMap((line) => [...parseEnvFile(line).variables]),
  );
const listKeys = (machines: readonly HostMachine[]) => machines.map((one) => readLoaded(one)['KEY']);
const put = (name: string, data: JsonObject, at = node) => at.data('POST', `secret/data/shop/${name}`, { data });
/** For polls that send requests, which would otherwise use more CPU time than the agents. */
const slowly = { interval: 250 };
const readRollout = (name: string, at = node) => at.data('GET', `sys/services/${name}/rollout`);
const waitForHalt = (name: string, at = node) =>
  waitUntil(async () => {
    const { state, updating } = await readRollout(name, at);
    return state === 'halted' && Array.isArray(updating) && updating.length === 0;
  }, `the rollout of ${name} to halt`);

/** Starts hosts that run one service. Disposing of the list stops their agents. */
async function startHosts(
  name: string,
  count: number,
  settings: JsonObject = {},
  at = node,
): Promise<HostMachine[] & AsyncDisposable> {
  await using starting = new AsyncDisposableStack();
  const start = async (_: unknown, index: number): Promise<HostMachine> => {
    const host = `${name}-${index}`;
    const config = { refresh_interval: '1s', services: { [name]: { reload } }, ...settings };
    const machine = starting.use(await startHost(at, host, config, name));
    await waitForService(machine, name, isReady);
    await waitUntil(async () => (await findHost(at, host))?.services[0]?.ready);
    return machine;
  };
  const machines = await Promise.all(Array.from({ length: count }, start));
  const started = starting.move();
  return Object.assign(machines, { [Symbol.asyncDispose]: () => started.disposeAsync() });
}

async function declare(name: string, env: JsonObject = {}, more: JsonObject = {}, at = node): Promise<void> {
  await declareService(at, name, {
    runs_on: { hosts: name },
    env: { KEY: `secret/shop/${name}#key`, ...env },
    ...more,
  });
}

it.concurrent('restarts at most max_parallel hosts together while the leader and a slot holder are killed', async ({
  expect,
}) => {
  await using three = await TestCluster.start({ nodes: 3 });
  const leader = await three.waitForLeader();
  await prepareForServices(leader);
  await put('kill', { key: 'one' }, leader);
  await declare('kill', {}, { rollout: { max_parallel: 2 } }, leader);
  // A restart with the new value lasts until the test creates the host's file `started`.
  const script = `cd "$LOCKSTEP_DIRECTORY"; grep -q =two env || exit 0; cd ../..
    echo "+$PWD" >> ${folder}/log; until [ -e started ]; do sleep 0.1; done; echo "-$PWD" >> ${folder}/log`;
  const settings = {
    address: three.nodes.map(({ http }) => http),
    services: { kill: { reload: ['sh', '-c', script] } },
  };
  await using machines = await startHosts('kill', 5, settings, leader);
  let peak = 0;
  const listRestarting = (): readonly HostMachine[] => {
    const open = new Set<string>();
    for (const line of existsSync(`${folder}/log`) ? readFileSync(`${folder}/log`, 'utf8').split('\n') : []) {
      if (line.startsWith('+')) peak = Math.max(peak, open.add(line.slice(1)).size);
      else open.delete(line.slice(1));
    }
    return machines.filter((one) => open.has(one.folder));
  };
  const finish = (some: readonly HostMachine[]): void => {
    for (const one of some) writeFileSync(join(one.folder, 'started'), '');
  };
  await put('kill', { key: 'two' }, leader);
  await expect.poll(listRestarting).toHaveLength(1);
  finish(listRestarting());
  await expect.poll(listRestarting).toHaveLength(2);
  const [killed, ...others] = listRestarting();
  // A stopped agent kills its command and reports no result.
  await Promise.all([leader.process.kill(), killed?.agent?.stop()]);
  finish(others);
  const next = await three.waitForLeader();
  for (const updated of [2, 3]) {
    await expect
      .poll(() => readRollout('kill', next), slowly)
      .toMatchObject({ updated: { length: updated }, updating: { length: 2 } });
    await expect.poll(listRestarting).toHaveLength(2);
    finish(listRestarting().filter((one) => one !== killed));
  }
  finish(machines);
  await killed?.startAgent();
  await expect
    .poll(() => readRollout('kill', next), slowly)
    .toMatchObject({ state: 'complete', updated: { length: 5 } });
  expect([listRestarting(), peak]).toEqual([[], 2]);
});

it.concurrent('keeps the last good value of a secret that loses a field, and still replaces a revoked account', async ({
  expect,
}) => {
  const DB = await cluster.createRole('typo');
  await put('typo', { key: 'one' });
  await declare('typo', { DB });
  await using machines = await startHosts('typo', 1, { services: ['typo'] });
  for (const machine of machines) {
    const read = () => Object.fromEntries(parseEnvFile(machine.read('run/typo/env')).variables);
    await put('typo', { kye: 'two' });
    await waitForService(machine, 'typo', ({ items }) =>
      items.some(({ error }) => error?.includes('"key" is missing')),
    );
    await machine.agent?.stop();
    await machine.startAgent();
    const before = read()['DB_USERNAME'];
    await cluster.write(`sys/leases/revoke-prefix/${DB}`);
    await expect.poll(() => read()['DB_USERNAME']).not.toBe(before);
    expect([read()['KEY'], machine.agent?.status().workloads[0]?.isReady]).toEqual(['one', false]);
    await put('typo', { key: 'three' });
    await waitForService(machine, 'typo', (status) => status.isReady && read()['KEY'] === 'three');
  }
});

it.concurrent('gives each host an account of the corrected role, and drops the old one', async ({ expect }) => {
  const DB = await cluster.createRole('grant');
  await put('grant', { key: 'one' });
  await declare('grant', { DB });
  await using machines = await startHosts('grant', 2, { services: { grant: { reload, revocation_delay: '0s' } } });
  const before = await cluster.listLeases(DB);
  const readPrivileged = () =>
    Promise.all(
      machines.map(readLoaded).map(({ DB_USERNAME: username, DB_PASSWORD: password }) =>
        cluster.query({ username, password }, 'SELECT FROM pg_authid').then(
          () => true,
          () => false,
        ),
      ),
    );
  await cluster.postgresql.query('GRANT pg_read_all_data TO lockstep WITH ADMIN OPTION');
  const creation_statements = `CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}' IN ROLE pg_read_all_data`;
  await cluster.createRole('grant', { creation_statements });
  expect((await runLockstep(node, 'service rollout --now grant')).out).toContain('service replace-credentials grant');
  expect(await readPrivileged()).toEqual([false, false]);
  expect(await runLockstep(node, 'service replace-credentials grant')).toMatchObject({ code: 0 });
  await expect.poll(readPrivileged, slowly).toEqual([true, true]);
  const isNew = expect.not.toBeOneOf([...before]);
  await expect.poll(() => cluster.listLeases(DB), slowly).toEqual([isNew, isNew]);
  await expect
    .poll(async () => (await runLockstep(node, 'service check grant')).out, slowly)
    .toContain('passes every step');
});

it.concurrent('follows a failed health check, a correction and a destroyed version without a poll', async ({
  expect,
}) => {
  // The other tests' events must not wake these agents.
  await using own = await TestCluster.start({ isInProcess: true, hasTls: true });
  const quiet = own.first;
  await prepareForServices(quiet);
  await put('events', { key: 'one' }, quiet);
  await declare('events', {}, {}, quiet);
  const health = ['sh', '-c', '! grep -q =sick "$LOCKSTEP_DIRECTORY/env"'];
  const services = { events: { reload, health, health_timeout: '8s' } };
  await using machines = await startHosts('events', 2, { refresh_interval: '1h', services }, quiet);
  await put('events', { key: 'sick' }, quiet);
  await waitForHalt('events', quiet);
  await put('events', { key: 'three' }, quiet);
  await expect.poll(() => readRollout('events', quiet), slowly).toMatchObject({ state: 'complete' });
  expect(listKeys(machines)).toEqual(['three', 'three']);
  await put('events', { key: 'bad' }, quiet);
  await waitForHalt('events', quiet);
  await quiet.data('POST', 'secret/destroy/shop/events', { versions: [3] });
  await expect.poll(() => listKeys(machines)).toEqual(['bad', 'bad']);
});

it.concurrent('keeps the value of a passed trial if the cluster then refuses the secret', async ({ expect }) => {
  await put('denied', { key: 'one' });
  await declare('denied');
  const script = 'cd "$LOCKSTEP_DIRECTORY"; until grep -q =one env || [ -e ../../started ]; do sleep 0.1; done';
  await using machines = await startHosts('denied', 1, { services: { denied: { reload: ['sh', '-c', script] } } });
  const { id } = await node.data('POST', 'identity/lookup/entity', {
    alias_name: 'spiffe://example.org/service/denied',
    alias_mount_accessor: (await node.data('GET', 'sys/auth/spiffe'))['accessor'],
  });
  await cluster.write('sys/policies/acl/denied', {
    policy: 'path "secret/data/shop/denied" { capabilities = ["deny"] }',
  });
  for (const machine of machines) {
    await put('denied', { key: 'two' });
    await waitUntil(() => machine.read('run/denied/env').includes('=two'));
    await cluster.write(`identity/entity/id/${id as string}`, { policies: ['denied'] });
    writeFileSync(join(machine.folder, 'started'), '');
    await waitForService(machine, 'denied', ({ items }) => items.some(({ error }) => error?.includes('cannot read')));
    await machine.agent?.stop();
    expect(machine.read('run/denied/env')).toContain('=two');
  }
});

it.concurrent.for(['data', 'metadata'])(
  'stops a bad value at one host after a deletion of the %s',
  async (name, { expect }) => {
    const { created_time: time } = await put(name, { key: 'one' });
    await declare(name);
    await using machines = await startHosts(name, 2);
    const listReported = () =>
      Promise.all([0, 1].map(async (index) => (await findHost(node, `${name}-${index}`))?.services[0]?.retained));
    const first = [`1:${Date.parse(time as string)}:secret/shop/${name}`];
    expect(await listReported()).toEqual([first, first]);
    await node.call('DELETE', `secret/${name}/shop/${name}`);
    await put(name, { key: 'bad' });
    await waitForHalt(name);
    expect(listKeys(machines)).toEqual(['one', 'one']);
    expect(machines.filter((one) => one.read('loaded').includes('=bad'))).toHaveLength(1);
    expect(await listReported()).toEqual([first, first]);
    await put(name, { key: 'three' });
    await expect.poll(() => readRollout(name), slowly).toMatchObject({ state: 'complete' });
    expect(listKeys(machines)).toEqual(['three', 'three']);
  },
);

it.concurrent('keeps an earlier definition without its removed peers, until its account cannot be replaced', async ({
  expect,
}) => {
  const DB = await cluster.createRole('old');
  const other = await cluster.createRole('new');
  await put('moved', { key: 'one' });
  await declare('moved', { DB }, { peers: ['kept', 'removed'] });
  await using machines = await startHosts('moved', 2);
  await put('wrong', { key: 'bad' });
  await declare('moved', { DB, KEY: 'secret/shop/wrong#key' }, { peers: ['kept'] });
  await waitForHalt('moved');
  expect(listKeys(machines)).toEqual(['one', 'one']);
  for (const one of machines)
    await expect.poll(() => one.read('run/moved/peers')).toBe('spiffe://example.org/service/kept\n');
  await declare('moved', { DB: other, KEY: 'secret/shop/wrong#key' });
  await waitForHalt('moved');
  await cluster.write(`sys/leases/revoke-prefix/${DB}`);
  for (const one of machines) await expect.poll(() => readLoaded(one)['DB_USERNAME']).toContain('-new-');
});

// The remaining tests request access reports, which can time out while many agents share the node's event loop.
it('stops a bad value at one host, and replaces a revoked account on every host during the halt', async ({
  expect,
}) => {
  const DB = await cluster.createRole('halt');
  await put('halt', { key: 'one' });
  await declare('halt', { DB });
  await using machines = await startHosts('halt', 3);
  const listHeldBack = () =>
    Promise.all(
      machines.map(async ({ configFile }) =>
        (await runLockstep(node, `agent status -config=${configFile}`)).out.includes('lockstep service rollout halt'),
      ),
    );
  expect(await listHeldBack()).toEqual([false, false, false]);
  await put('halt', { key: 'bad' });
  await waitForHalt('halt');
  expect(listKeys(machines)).toEqual(['one', 'one', 'one']);
  await expect.poll(listHeldBack, slowly).toEqual([true, true, true]);
  expect(await runLockstep(node, 'service rollout --wait=1h halt')).toMatchObject({
    code: 2,
    out: expect.stringMatching(/sh exited with status 1.*kv rollback --version=1 secret\/shop\/halt/s),
  });
  expect(await node.data('GET', 'sys/access/path?path=secret/shop/halt')).toMatchObject({
    current_version: { not_read_by: { total: 3 } },
  });

  const revoked = machines.map((one) => readLoaded(one)['DB_USERNAME']);
  await cluster.write(`sys/leases/revoke-prefix/${DB}`);
  for (const [index, machine] of machines.entries()) {
    await waitUntil(() => !revoked.includes(readLoaded(machine)['DB_USERNAME']));
    // The revocation can also reach an account that was issued while it ran. The host then replaces that one too.
    const logIn = async (): Promise<boolean> => {
      const { DB_USERNAME: username, DB_PASSWORD: password } = readLoaded(machine);
      await cluster.query({ username, password });
      return true;
    };
    await expect.poll(logIn, slowly).toBe(true);
    await machine.agent?.stop();
    expect(await readRollout('halt')).toMatchObject({ waiting: expect.arrayContaining([`halt-${index}`]) });
    // A reboot also loses the agent's state.
    if (index > 0) rmSync(join(machine.folder, 'run'), { recursive: true });
    await machine.startAgent();
    await waitForService(machine, 'halt', isReady);
  }
  expect(listKeys(machines)).toEqual(['one', 'one', 'one']);
  expect(machines.filter((one) => one.read('loaded').includes('=bad'))).toHaveLength(1);

  expect(await runLockstep(node, 'service rollout -now halt')).toMatchObject({ code: 0 });
  await expect.poll(() => listKeys(machines)).toEqual(['bad', 'bad', 'bad']);
  await expect.poll(listHeldBack, slowly).toEqual([false, false, false]);
});

it.for([
  ['files', { kye: 'two' }, {}],
  ['revision', { kye: 'two' }, { reload }],
  ['program', { key: 'bad' }, { reload }],
] as const)(
  'lists a host as outdated while an exposed value remains in its %s',
  async ([name, data, settings], { expect }) => {
    await put(name, { key: 'one' });
    await declare(name);
    await using machines = await startHosts(name, 2, { services: { [name]: settings } });
    const [stolen] = machines;
    await stolen?.agent?.stop();
    const operator = node.client;
    await containPrincipal(operator, `${name}-0`);
    const read = async () => ({
      version: (await node.data('GET', `sys/access/path?path=secret/shop/${name}`))['current_version'],
    });
    await put(name, data);
    await cluster.write(`secret/destroy/shop/${name}`, { versions: [1] });
    await waitUntil(async () => (await findHost(node, `${name}-1`))?.services[0]?.ready === false);
    expect(await read()).toMatchObject({ version: { not_read_by: { total: 1 } } });
    await put(name, { key: 'three' });
    await expect.poll(read, slowly).toMatchObject({ version: { not_read_by: { total: 0 } } });
  },
);

it('fails a wait for a rollout until a host has a reload command', async ({ expect }) => {
  await put('untried', { key: 'one' });
  await declare('untried');
  const wait = () => runLockstep(node, 'service rollout --wait=1m untried');
  expect(await wait()).toMatchObject({ code: 3, out: expect.stringContaining('add reload and health') });
  await using _machines = await startHosts('untried', 1);
  await expect.poll(wait, slowly).toMatchObject({ code: 0 });
  expect(await runLockstep(node, 'service check --wait=1m')).toMatchObject({ code: 1 });
  expect(await runLockstep(node, 'service check --wait=1m untried')).toMatchObject({ code: 0 });
});
