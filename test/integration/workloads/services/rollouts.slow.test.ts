// The server's side of a rollout. The tests send the requests of the agents.
import { listRolloutChanges } from '@lockstep/reports/rollout-changes';
import type { RolloutAssignment, RolloutRequest } from '@lockstep/reports/rollout-reports';
import type { RolloutStatus } from '@lockstep/reports/rollout-status';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { getAt } from '../../../support/get-at.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { containPrincipal, startContainment } from '../../access/containment/containment.fixture.ts';
import { runLockstep } from '../agent/services.fixture.ts';
import { enrollHost, readCheck, readStatus, report } from './diagnosis.fixture.ts';
import { createTeam, logInOnHost, manageServices, prepareNamespace, rule } from './team.fixture.ts';

/** After a burst, a host may change its report only once in this time. */
const reportIntervalMs = 30_000;

let node: TestNode;
let root: TestClient;
let team: TestClient;
let serviceCount = 0;
beforeAll(async () => {
  node = await startTestNode();
  root = node.client;
  await prepareNamespace(root);
  team = await createTeam(root, 'shop', manageServices + rule('secret/data/shop/*', 'read'));
});
afterAll(() => node.close());

const describeAssignment = ({ is_trial: isTrial, secrets }: RolloutAssignment): string =>
  secrets.length === 0 ? 'keep' : `${isTrial ? 'try' : 'run'} ${secrets.map(({ version }) => version).join()}`;

/** Starts a host. Its functions return the next assignment, such as `try 2` for a slot with version 2 of the secret. */
async function startHost(service: string, name: string, group = 'web') {
  const session = await enrollHost(root, name, [], group);
  onTestFinished(async () => {
    await root.status('POST', `sys/hosts/groups/${group}/remove`, { body: { name } });
  });
  const state = { revision: '', trial: '', etag: '' };
  const send = async (request: Partial<RolloutRequest> = {}): Promise<string> => {
    const response = await session.send('POST', `sys/services/${service}/rollout`, {
      revision: state.revision,
      ...request,
    });
    const assignment = getAt(response, 'data') as RolloutAssignment;
    Object.assign(state, { [assignment.is_trial ? 'trial' : 'revision']: assignment.id, etag: assignment.etag });
    await report(session, [{ name: service, revision: state.revision }]);
    return describeAssignment(assignment);
  };
  await send();
  return {
    name,
    session,
    ask: () => send(),
    restart: () => send({ revision: '' }),
    pass: () => send({ revision: state.trial, trial: state.trial, result: 'passed' }),
    fail: () => send({ trial: state.trial, result: 'failed', error: 'it\u001bcrashed' }),
    isWoken: async (): Promise<boolean> => {
      const holders = [{ token: session.token, reads: { [`sys/services/${service}/rollout`]: state.etag } }];
      return JSON.stringify(await session.send('POST', 'sys/revalidate', { holders })).includes('/rollout');
    },
  };
}

/** Declares a service whose four hosts run version 1 of its secret. */
async function startService(settings: object = {}) {
  const name = `shop-${++serviceCount}`;
  const path = `sys/services/${name}`;
  const secret = `shop/${name}`;
  const put = (key: string) => root.send('POST', `secret/data/${secret}`, { data: { key } });
  const declare = (more: object = {}) =>
    team.send('POST', path, {
      owner: 'shop',
      runs_on: { hosts: 'web' },
      env: { A: `secret/${secret}` },
      ...settings,
      ...more,
    });
  await put('one');
  await declare();
  const start = (suffix: string) => startHost(name, `${name}-${suffix}`);
  const [a, b, c, d] = await Promise.all([start('a'), start('b'), start('c'), start('d')]);
  const read = async () => (await team.read(`${path}/rollout`)) as RolloutStatus;
  const halt = async (): Promise<void> => {
    await put('two');
    expect([await a.ask(), await a.fail(), await a.ask(), await b.ask()]).toEqual(['try 2', 'run 1', 'run 1', 'run 1']);
  };
  /** Returns the `retained` of a host that has the latest version. */
  const listLatest = async (): Promise<readonly string[]> => {
    const metadata = await root.read(`secret/data/${secret}`, 'data.metadata');
    const { version, created_time: time } = metadata as { version: number; created_time: string };
    return [`${version}:${Date.parse(time)}:secret/${secret}`];
  };
  return { name, path, secret, put, declare, read, halt, listLatest, a, b, c, d };
}

test.each([
  [undefined, 1],
  ['2', 2],
  ['26%', 2],
  ['100%', 3],
])('the first host goes alone, and then max_parallel %s admits %i', async (limit, count) => {
  const { put, a, b, c, d } = await startService(limit === undefined ? {} : { rollout: { max_parallel: limit } });
  await put('two');
  expect([await a.ask(), await a.ask(), await b.ask(), await c.restart()]).toEqual([
    'try 2',
    'try 2',
    'run 1',
    'run 1',
  ]);
  expect(await b.isWoken()).toBe(false);
  expect([await a.pass(), await a.pass(), await b.isWoken()]).toEqual(['run 2', 'run 2', true]);
  const answers = await Promise.all([b.ask(), c.ask(), d.ask()]);
  expect(answers.filter((answer) => answer === 'try 2')).toHaveLength(count);
});

test('a failure halts the revision, fails the check, and a new revision starts again', async () => {
  const { name, put, halt, read, a, b, c, d } = await startService();
  await halt();
  expect([await c.restart(), await b.isWoken()]).toEqual(['run 1', false]);
  expect((await readCheck(team, name)).steps.filter(({ result }) => result === 'failed')).toMatchObject([
    { kind: 'rollout', message: `halted by ${a.name}: it crashed` },
  ]);
  expect((await readStatus(team, name)).rollout).toMatchObject({ state: 'halted', updated: [] });
  await put('three');
  for (const host of [a, b, c, d]) {
    expect((await read()).state).toBe('in-progress');
    expect([await host.ask(), await host.pass()]).toEqual(['try 3', 'run 3']);
  }
  expect([(await read()).state, (await readCheck(team, name)).ok]).toEqual(['complete', true]);
});

test("a bad shared key halts each service's rollout, and one rollback repairs all of them", async () => {
  const put = (key: string) => root.send('POST', 'secret/data/shop/shared-key', { data: { key } });
  await put('good');
  const services = [
    await startService({ env: { KEY: 'secret/shop/shared-key#key' } }),
    await startService({ env: {}, files: { key: { from: 'secret/shop/shared-key', field: 'key' } } }),
  ];
  const readStates = () => Promise.all(services.map(async ({ read }) => (await read()).state));
  await put('bad');
  for (const { a, b } of services)
    expect([await a.ask(), await a.fail(), await b.ask()]).toEqual(['try 2', 'run 1', 'run 1']);
  expect(await readStates()).toEqual(['halted', 'halted']);
  expect(await runLockstep(node, 'kv rollback --version=1 secret/shop/shared-key')).toMatchObject({ code: 0 });
  for (const { a, b, c, d } of services)
    for (const host of [a, b, c, d]) expect([await host.ask(), await host.pass()]).toEqual(['try 3', 'run 3']);
  expect(await readStates()).toEqual(['complete', 'complete']);
});

test('a new revision waits until the failed host has returned to its previous values', async () => {
  const { put, a, b } = await startService();
  await put('two');
  await a.ask();
  await put('three');
  expect([await b.ask(), await a.fail(), await b.ask(), await a.ask()]).toEqual(['run 1', 'run 1', 'run 1', 'try 3']);
});

test.each([
  [1, 'run 1'],
  [3, 'run 2'],
])('after %i of four hosts have passed and one has failed, a starting host must %s', async (count, expected) => {
  const { put, a, b, c, d } = await startService();
  await put('two');
  for (const host of [a, b, c].slice(0, count)) await host.ask().then(host.pass);
  await d.ask();
  expect([await d.fail(), await a.ask(), await b.restart()]).toEqual(['run 1', 'run 2', expected]);
});

test('a removed or contained host loses its slot, and a silent one halts the revision', async () => {
  const { put, read, a, b, c, d } = await startService();
  await put('two');
  await a.ask();
  await root.write('sys/hosts/groups/web/remove', { name: a.name });
  expect(await b.ask()).toBe('try 2');
  await startContainment(node.client, b.name);
  expect(await c.ask()).toBe('try 2');
  node.advance(301_000);
  await expect.poll(read).toMatchObject({ state: 'halted', halt: { host: c.name } });
  expect([await d.ask(), await c.pass()]).toEqual(['run 1', 'run 1']);
});

test.each(['delete', 'destroy'])('%s of the old version ends the wait', async (action) => {
  const { secret, halt, a, b } = await startService();
  await halt();
  await root.write(`secret/${action}/${secret}`, { versions: [1] });
  expect([await b.isWoken(), await a.ask(), await b.ask()]).toEqual([true, 'run 2', 'run 2']);
});

test('a secret or service that is created again does not continue the rollout', async () => {
  const { path, secret, put, declare, halt, read, b } = await startService();
  await halt();
  await root.call('DELETE', `secret/metadata/${secret}`);
  await put('one').then(() => put('two'));
  expect([await b.ask(), await b.ask()]).toEqual(['run 0', 'try 2']);
  await put('three');
  await team.call('DELETE', path);
  await declare();
  expect([(await read()).halt, await b.ask()]).toEqual([null, 'run 3']);
});

test('running hosts keep a version that max_versions has removed, and starting hosts get the newest', async () => {
  const { secret, halt, c } = await startService();
  await root.write(`secret/metadata/${secret}`, { max_versions: 1 });
  await halt();
  expect(await c.restart()).toBe('run 2');
});

test('only an owner skips the slots, and only a host of the service takes one', async () => {
  const { name, path, halt, a, b } = await startService();
  await halt();
  await team.write('sys/services/shop-elsewhere', { owner: 'shop', runs_on: { hosts: 'other' } });
  const post = (session: TestClient, target: string, body: { now?: true }) =>
    node.call('POST', `${target}/rollout`, { token: session.token, body });
  const outsider = await createTeam(root, 'other', manageServices);
  const own = await logInOnHost(a.session, 'web', name);
  for (const session of [a.session, own, outsider]) expect((await post(session, path, { now: true })).status).toBe(403);
  expect([(await post(own, path, {})).status, (await post(team, path, {})).status]).toEqual([403, 400]);
  for (const other of ['sys/services/shop-elsewhere', 'sys/services/shop-missing']) {
    expect((await post(a.session, other, {})).text).toContain('is not that of a host on which the service');
    expect((await a.session.call('GET', `${other}/rollout`)).status).toBe(403);
  }
  await team.write(`${path}/rollout`, { now: true });
  expect([await b.isWoken(), await a.ask(), await b.ask()]).toEqual([true, 'run 2', 'run 2']);
});

test('only an owner replaces the credentials, on one host first, and a later write does not repeat that', async () => {
  const { name, path, declare, a, b } = await startService();
  const body = { owner: 'shop', runs_on: { hosts: 'web' }, replace_credentials: true };
  const outsider = await createTeam(root, 'third', manageServices);
  const own = await logInOnHost(a.session, 'web', name);
  for (const session of [a.session, own, outsider]) expect(await session.status('POST', path, { body })).toBe(403);
  await declare({ replace_credentials: true });
  expect([await a.ask(), await b.ask()]).toEqual(['try 1', 'run 1']);
  await declare();
  expect(await team.read(path)).toMatchObject({ version: 2, delivery: { credentials_generation: 1 } });
});

test('a check warns of a host whose report omits its versions', async () => {
  const { name, a } = await startService();
  await report(a.session, [{ name, retained: ['*'] }]);
  expect(JSON.stringify(await readCheck(team, name))).toContain('may keep earlier versions');
});

test("a deleted service's versions stay in a host's report until the host no longer lists it", async () => {
  const { name, path, listLatest, a } = await startService();
  const retained = await listLatest();
  const listServices = () => root.read(`sys/hosts?name=${a.name}`, 'data.hosts.0.services');
  await report(a.session, [{ name, retained }]);
  await team.call('DELETE', path);
  await report(a.session, [{ name, version: 0, ready: false, error: 'it does not exist' }]);
  expect(await listServices()).toMatchObject([{ name, retained }]);
  await report(a.session, []);
  expect(await listServices()).toEqual([]);
});

test('a contained host stays revoked after its release', async () => {
  const { a } = await startService();
  const operator = node.client;
  await operator.write('sys/containment/release', {
    principal: (await containPrincipal(operator, a.name)).containment.id,
  });
  expect(await root.read(`sys/hosts?name=${a.name}`, 'data.hosts.0.state')).toBe('revoked');
});

test('a host stays ready by repeating the ID of its stored report, and of no other', async () => {
  const { name, a } = await startService();
  const send = (body: object) => a.session.status('POST', 'sys/hosts/self', { body: { agent_version: '1', ...body } });
  const listServices = () => root.read(`sys/hosts?name=${a.name}`, 'data.hosts.0.services');
  await send({ id: 'one', services: [{ name, version: 1, ready: true }] });
  node.advance(4 * 60_000);
  expect(await send({ repeats: 'two' })).toBe(400);
  expect(await send({ repeats: 'one', services: [{ name }] })).toBe(400);
  expect(await listServices()).toMatchObject([{ name, ready: false }]);
  expect(await send({ repeats: 'one' })).toBe(204);
  expect(await listServices()).toMatchObject([{ name, ready: true }]);
});

test('a host is not updated until its program has the versions of the revision', async () => {
  const { name, path, put, read, listLatest, a } = await startService();
  const retained = await listLatest();
  await put('two');
  await team.write(`${path}/rollout`, { now: true });
  const revision = (await read()).newest.id;
  await report(a.session, [{ name, revision, retained }]);
  expect((await read()).updated).toEqual([]);
  await report(a.session, [{ name, revision, retained: await listLatest() }]);
  expect((await read()).updated).toEqual([a.name]);
});

test.each([
  ['data', true, 2],
  ['data', false, 2],
  ['metadata', true, 1],
  ['metadata', false, 1],
])('one host tries a write that follows a deletion of the %s (noticed: %s)', async (kind, isNoticed, version) => {
  const { secret, put, a, b, c } = await startService();
  await root.send('DELETE', `secret/${kind}/${secret}`);
  if (isNoticed) await c.ask();
  await put('bad');
  expect([await a.ask(), await a.ask(), await b.ask()]).toEqual(['run 0', `try ${version}`, 'run 0']);
  expect([await a.fail(), await a.ask(), await c.ask()]).toEqual(['run 0', 'run 0', 'run 0']);
  expect(await c.restart()).toBe(`run ${version}`);
});

test('one host tries a write that directly follows the destruction of the running version', async () => {
  const { secret, put, a, b } = await startService();
  await root.write(`secret/destroy/${secret}`, { versions: [1] });
  await put('bad');
  expect([await a.ask(), await a.ask(), await b.ask()]).toEqual(['run 0', 'try 2', 'run 0']);
});

test('the first version of a missing secret needs no trial', async () => {
  const { a, b } = await startService({ env: { A: 'secret/shop/late' } });
  await root.write('secret/data/shop/late', { data: { key: 'one' } });
  expect([await a.ask(), await b.ask()]).toEqual(['run 1', 'run 1']);
});

test('silent hosts add no slots, and do not make one passed host a majority', async () => {
  const { name, put, a, b, c } = await startService({ rollout: { max_parallel: '50%' } });
  node.advance(3 * 60_000);
  await put('two');
  expect((await readStatus(team, name)).instances.filter((one) => one.report?.ready)).toEqual([]);
  await a.ask().then(a.pass);
  expect([await b.ask(), await c.ask()]).toEqual(['try 2', 'run 1']);
  expect([await b.fail(), await c.restart()]).toEqual(['run 1', 'run 1']);
});

test('removing a host group revokes only its own tokens and SVIDs, even if it is added again', async () => {
  const { name, secret, declare, a } = await startService({ runs_on: { hosts: ['web', 'jobs'] } });
  const { session } = await startHost(name, `${name}-job`, 'jobs');
  const mint = { audience: 'lockstep', workload: { name } };
  const jwt = await session.write('spiffe/role/hosts-jobs/mintjwt', mint, 'data.token');
  const tokens = [await logInOnHost(a.session, 'web', name), await logInOnHost(session, 'jobs', name)];
  const readAll = () => Promise.all(tokens.map((one) => one.status('GET', `secret/data/${secret}`)));
  await declare({ runs_on: { hosts: 'web' } });
  expect(await readAll()).toEqual([200, 403]);
  await declare();
  tokens.push(await logInOnHost(session, 'jobs', name));
  expect(await readAll()).toEqual([200, 403, 200]);
  await expect(root.with({ token: '' }).write('auth/spiffe/login', { role: `service-${name}`, jwt })).rejects.toThrow(
    'denied',
  );
});

test('the deletion of one secret does not deliver the halted change of another', async () => {
  const putSecond = (key: string) => root.send('POST', 'secret/data/shop/z', { data: { key } });
  await putSecond('one');
  const { path, secret, put, declare, read, a, b, c } = await startService();
  await declare({ env: { A: `secret/${secret}`, B: 'secret/shop/z' } });
  await team.write(`${path}/rollout`, { now: true });
  await Promise.all([a.ask(), b.ask()]);
  await put('bad').then(() => putSecond('two'));
  expect([await a.ask(), await a.fail(), await a.ask()]).toEqual(['try 2,2', 'run 1,1', 'run 1,1']);
  await root.write('secret/destroy/shop/z', { versions: [1] });
  expect([await b.isWoken(), await b.ask(), await c.restart()]).toEqual([true, 'run 1,2', 'run 1,2']);
  expect([(await read()).state, await b.isWoken(), await b.ask()]).toEqual(['halted', false, 'run 1,2']);
  await root.write('secret/delete/shop/z', { versions: [2] });
  expect(await b.ask()).toBe('run 1,0');
  await putSecond('three');
  expect([await b.ask(), await b.ask(), await c.ask()]).toEqual(['try 2,3', 'try 2,3', 'run 1,0']);
});

test('the first host of each group goes alone, and a percentage also applies to each group', async () => {
  const settings = { runs_on: { hosts: ['web', 'jobs'] }, rollout: { max_parallel: '50%' } };
  const { name, put, a } = await startService(settings);
  const start = (suffix: string) => startHost(name, `${name}-${suffix}`, 'jobs');
  const [w, x, y, z] = await Promise.all([start('w'), start('x'), start('y'), start('z')]);
  await put('two');
  await a.ask().then(a.pass);
  expect([await w.ask(), await x.ask(), await x.isWoken()]).toEqual(['try 2', 'run 1', false]);
  await w.pass();
  expect([await x.isWoken(), await x.ask(), await y.ask(), await z.ask()]).toEqual([true, 'try 2', 'try 2', 'run 1']);
});

test('hosts ask again if the slots are skipped before their first reports', async () => {
  const { path, put, a, b, c, d } = await startService();
  for (const { session } of [a, b, c, d]) await report(session, []);
  await team.write(`${path}/rollout`, { now: true });
  expect([await a.isWoken(), await a.ask(), await b.isWoken()]).toEqual([true, 'run 1', false]);
  await put('two');
  expect([await a.ask(), await b.ask()]).toEqual(['try 2', 'run 1']);
});

/** Restores a snapshot with version 1, after the hosts `a`, `b` and `c` have passed version 2. */
async function loseChange(settings: object = {}) {
  const service = await startService(settings);
  const { bytes } = await root.call('GET', 'sys/storage/raft/snapshot');
  await service.put('lost');
  for (const host of [service.a, service.b, service.c]) await host.ask().then(host.pass);
  await root.write('sys/storage/raft/snapshot', bytes);
  return service;
}

test('a version whose number is reused after a restore is a new revision', async () => {
  const { put, a, b, d } = await loseChange();
  await put('two');
  expect([await a.ask(), await b.ask(), await d.ask()]).toEqual(['try 2', 'keep', 'run 1']);
});

test("hosts whose revision a restore has lost try the snapshot's in turn", async () => {
  const { a, b, c, d } = await loseChange({ rollout: { max_parallel: 2 } });
  expect([await a.ask(), await b.ask(), await d.ask()]).toEqual(['try 1', 'keep', 'run 1']);
  expect([await a.pass(), await b.ask(), await c.ask()]).toEqual(['run 1', 'try 1', 'try 1']);
});

test("hosts keep a lost revision if the snapshot's fails its trial", async () => {
  const { read, a, b, c } = await loseChange();
  expect([await a.ask(), await a.fail(), await a.ask(), await b.ask()]).toEqual(['try 1', 'keep', 'keep', 'keep']);
  expect([(await read()).state, await c.restart()]).toEqual(['halted', 'run 1']);
});

test('hosts leave a lost revision at once if the slots are skipped', async () => {
  const { path, a, b } = await loseChange();
  await team.write(`${path}/rollout`, { now: true });
  expect([await a.ask(), await b.ask()]).toEqual(['run 1', 'run 1']);
});

test("hosts leave a lost revision at once if the snapshot's version is destroyed", async () => {
  const { put, secret, a, b, c } = await loseChange();
  await put('two');
  expect([await a.ask(), await a.pass()]).toEqual(['try 2', 'run 2']);
  await root.write(`secret/destroy/${secret}`, { versions: [1] });
  expect([await b.ask(), await c.ask()]).toEqual(['run 2', 'run 2']);
});

/** Restores a snapshot with an untried version 2, after `a`, `b` and `c` have passed it in a later definition. */
async function loseDefinition() {
  const service = await startService();
  await service.put('two');
  const { bytes } = await root.call('GET', 'sys/storage/raft/snapshot');
  await service.declare({ replace_credentials: true });
  for (const host of [service.a, service.b, service.c]) await host.ask().then(host.pass);
  await root.write('sys/storage/raft/snapshot', bytes);
  return service;
}

test.each([
  ['destroy', 'before'],
  ['delete', 'before'],
  ['destroy', 'after'],
])("after a restore, %s of the snapshot's untried version %s a request withdraws it", async (action, order) => {
  const { secret, a, b } = await loseDefinition();
  if (order === 'after') expect([await a.ask(), await a.fail(), await b.ask()]).toEqual(['try 2', 'keep', 'keep']);
  await root.write(`secret/${action}/${secret}`, { versions: [2] });
  expect(await b.ask()).toBe('run 1');
});

test('a version that was destroyed before the snapshot withdraws no lost revision', async () => {
  const { secret, put, halt, a, b, c } = await startService();
  await halt();
  await root.write(`secret/destroy/${secret}`, { versions: [2] });
  const { bytes } = await root.call('GET', 'sys/storage/raft/snapshot');
  await put('lost');
  for (const host of [a, b, c]) await host.ask().then(host.pass);
  await root.write('sys/storage/raft/snapshot', bytes);
  await put('three');
  expect([await a.ask(), await b.ask()]).toEqual(['try 3', 'keep']);
});

test('a starting host gets a write that follows a restore, until a host has passed a trial', async () => {
  const { put, a, b, c, d } = await loseChange();
  await put('two');
  expect([await c.restart(), await a.ask(), await b.ask()]).toEqual(['run 2', 'try 2', 'keep']);
  expect([await a.fail(), await a.ask(), await d.restart()]).toEqual(['keep', 'keep', 'run 2']);
  await put('three');
  expect([await d.restart(), await a.ask(), await a.pass()]).toEqual(['run 3', 'try 3', 'run 3']);
  await put('four');
  expect(await d.restart()).toBe('run 3');
});

test('a host leaves a write that it got as a starting host after a restore, if that is destroyed', async () => {
  const { secret, put, c, d } = await loseChange();
  await put('two');
  expect(await c.restart()).toBe('run 2');
  await put('three');
  expect(await d.restart()).toBe('run 3');
  await root.write(`secret/destroy/${secret}`, { versions: [2] });
  expect(await c.ask()).toBe('run 3');
});

test('a starting host gets no untried write if a restore has lost nothing', async () => {
  const { put, a, b } = await startService();
  const { bytes } = await root.call('GET', 'sys/storage/raft/snapshot');
  await root.write('sys/storage/raft/snapshot', bytes);
  expect(await a.ask()).toBe('run 1');
  await put('two');
  expect(await b.restart()).toBe('run 1');
});

test('the destruction of one secret does not return another that was written after a restore', async () => {
  const putSecond = (key: string) => root.send('POST', 'secret/data/shop/y', { data: { key } });
  await putSecond('one');
  const { path, secret, put, declare, a, b } = await startService();
  await declare({ env: { A: `secret/${secret}`, B: 'secret/shop/y' } });
  await team.write(`${path}/rollout`, { now: true });
  await Promise.all([a.ask(), b.ask()]);
  const { bytes } = await root.call('GET', 'sys/storage/raft/snapshot');
  await put('lost');
  for (const host of [a, b]) await host.ask().then(host.pass);
  await root.write('sys/storage/raft/snapshot', bytes);
  await put('two').then(() => putSecond('two'));
  await root.write('secret/destroy/shop/y', { versions: [1] });
  expect([await a.ask(), await b.ask()]).toEqual(['run 2,2', 'run 2,2']);
});

test('hosts keep a revision whose passes a restore has lost', async () => {
  const { put, a, b, c } = await startService();
  await put('two');
  await a.ask();
  const { bytes } = await root.call('GET', 'sys/storage/raft/snapshot');
  await a.pass();
  for (const host of [b, c]) await host.ask().then(host.pass);
  await root.write('sys/storage/raft/snapshot', bytes);
  await put('three');
  expect([await a.ask(), await b.ask(), await a.pass(), await c.ask()]).toEqual(['try 3', 'keep', 'run 3', 'try 3']);
});

/** Declares a service with two secrets. `lose` restores their versions 1, after all hosts have passed versions 2. */
async function startWithTwoSecrets(secondMetadata: object = {}) {
  const second = `shop/x-${serviceCount}`;
  const putSecond = (key: string) => root.send('POST', `secret/data/${second}`, { data: { key } });
  await root.write(`secret/metadata/${second}`, { max_versions: 20, ...secondMetadata });
  await putSecond('one');
  const service = await startService();
  const hosts = [service.a, service.b, service.c, service.d];
  await service.declare({ env: { A: `secret/${service.secret}`, B: `secret/${second}` } });
  await team.write(`${service.path}/rollout`, { now: true });
  await Promise.all(hosts.map((host) => host.ask()));
  const { bytes } = await root.call('GET', 'sys/storage/raft/snapshot');
  const lose = async (delayMs = 0): Promise<void> => {
    await service.put('lost').then(() => putSecond('lost'));
    for (const host of hosts) await host.ask().then(host.pass);
    node.advance(delayMs);
    await root.write('sys/storage/raft/snapshot', bytes);
  };
  const destroySecond = (version: number) => root.write(`secret/destroy/${second}`, { versions: [version] });
  return { ...service, putSecond, destroySecond, lose };
}

test.each(['before', 'after'])(
  "hosts keep a lost revision if the snapshot's version of one secret expires %s the restore",
  async (order) => {
    const { lose, a, b, c } = await startWithTwoSecrets({ delete_version_after: '2m' });
    await lose(order === 'before' ? 121_000 : 0);
    if (order === 'after') {
      expect([await a.ask(), await a.fail(), await a.ask()]).toEqual(['try 1,1', 'keep', 'keep']);
      node.advance(121_000);
    }
    expect([await a.ask(), await b.ask(), await c.ask()]).toEqual(['try 1,0', 'keep', 'keep']);
  },
);

test('hosts keep a lost revision if a secret that the snapshot lacks is written again', async () => {
  const { put, a, b } = await startService({ env: { A: `secret/shop/shop-${serviceCount + 1}`, B: 'secret/shop/w' } });
  const { bytes } = await root.call('GET', 'sys/storage/raft/snapshot');
  await root.write('secret/data/shop/w', { data: { key: 'lost' } });
  await Promise.all([a.ask(), b.ask()]);
  await put('lost');
  for (const host of [a, b]) await host.ask().then(host.pass);
  await root.write('sys/storage/raft/snapshot', bytes);
  await root.write('secret/data/shop/w', { data: { key: 'one' } });
  expect([await a.ask(), await b.ask()]).toEqual(['try 1,1', 'keep']);
});

test.each([1, 9])('a starting host gets a write that follows a restore and %i destructions', async (count) => {
  const { put, putSecond, destroySecond, lose, a, b, c } = await startWithTwoSecrets();
  await lose();
  for (let version = 1; version <= count; version++) {
    node.advance(reportIntervalMs);
    await putSecond('new').then(() => destroySecond(version));
    for (const host of [a, b]) expect(await host.ask()).toBe(`run 1,${version + 1}`);
  }
  await put('two');
  const latest = count + 1;
  expect(await c.restart()).toBe(`run 2,${latest}`);
  expect([await a.ask(), await b.ask()]).toEqual([`try 2,${latest}`, `run 1,${latest}`]);
});

test('hosts keep their revisions however many writes starting hosts get after a restore', async () => {
  const { putSecond, destroySecond, lose, a, b, c, d } = await startWithTwoSecrets();
  await lose();
  await putSecond('two');
  expect([await a.ask(), await c.restart()]).toEqual(['try 1,2', 'run 1,2']);
  for (let version = 3; version < 12; version++) {
    node.advance(reportIntervalMs);
    await putSecond('new').then(d.restart);
  }
  expect([await b.ask(), await c.ask()]).toEqual(['keep', 'keep']);
  await destroySecond(2);
  expect(await c.ask()).toBe('run 1,11');
});

test.each([
  ['has restarted', 'c'],
  ['had missed the change', 'd'],
] as const)("a host that %s does not confirm the snapshot's halted revision", async (_, name) => {
  const { put, a, b, c, [name]: host } = await loseChange();
  expect([await a.ask(), await a.fail(), await a.ask()]).toEqual(['try 1', 'keep', 'keep']);
  if (host === c) await c.restart();
  expect(await host.ask()).toBe('run 1');
  await put('two');
  expect(await b.restart()).toBe('run 2');
});

test('a host that repeats what it got as a starting host after a restore confirms nothing', async () => {
  const { put, b, c } = await loseChange();
  expect([await c.restart(), await c.ask()]).toEqual(['run 1', 'run 1']);
  await put('two');
  expect(await b.restart()).toBe('run 2');
});

test('a host with a lost revision undoes the confirmation by a host that had missed the change', async () => {
  const { put, a, b, d } = await loseChange();
  expect([await d.ask(), await a.ask(), await d.ask()]).toEqual(['run 1', 'try 1', 'run 1']);
  await put('two');
  expect(await b.restart()).toBe('run 2');
});

test('after a restore that has lost nothing, the destruction of one secret delivers no halted change', async () => {
  const { put, putSecond, destroySecond, a, b, c } = await startWithTwoSecrets();
  await root.write('sys/storage/raft/snapshot', (await root.call('GET', 'sys/storage/raft/snapshot')).bytes);
  expect(await a.ask()).toBe('run 1,1');
  await put('bad').then(() => putSecond('two'));
  expect([await a.ask(), await a.fail(), await a.ask()]).toEqual(['try 2,2', 'run 1,1', 'run 1,1']);
  await destroySecond(1);
  expect([await a.ask(), await b.ask(), await c.restart()]).toEqual(['run 1,2', 'run 1,2', 'run 1,2']);
});

test('a starting host gets a write that follows a restore, even if a later one is deleted', async () => {
  const { secret, put, c } = await loseChange();
  await put('two').then(() => put('mistake'));
  await root.write(`secret/delete/${secret}`, { versions: [3] });
  expect(await c.restart()).toBe('run 2');
});

test('after a restore, a host leaves a version that was destroyed during its trial', async () => {
  const { secret, put, a, c } = await loseChange();
  await put('two');
  expect([await c.restart(), await a.ask()]).toEqual(['run 2', 'try 2']);
  await put('three');
  await root.write(`secret/destroy/${secret}`, { versions: [2] });
  expect([await c.ask(), await a.pass()]).toEqual(['run 3', 'run 3']);
});

test('a host leaves a destroyed version that it got after the restore of a halted rollout', async () => {
  const { secret, put, halt, a, c, d } = await startService();
  await root.write(`secret/metadata/${secret}`, { max_versions: 20 });
  await halt();
  await root.write('sys/storage/raft/snapshot', (await root.call('GET', 'sys/storage/raft/snapshot')).bytes);
  await put('leaked');
  expect(await c.restart()).toBe('run 3');
  for (let version = 4; version <= 12; version++) {
    node.advance(reportIntervalMs);
    await put('new').then(d.restart);
  }
  expect([await a.ask(), await c.ask()]).toEqual(['try 12', 'keep']);
  await root.write(`secret/destroy/${secret}`, { versions: [3] });
  expect(await c.ask()).toBe('run 12');
});

test('the status of a halted definition that has dropped a secret names the change', async () => {
  await root.write('secret/data/shop/mail', { data: { key: 'one' } });
  const env = { A: `secret/shop/shop-${serviceCount + 1}` };
  const { declare, read, a } = await startService({ env: { ...env, B: 'secret/shop/mail' } });
  await declare({ env });
  await a.ask().then(a.fail);
  expect(listRolloutChanges(await read())).toEqual([{ from: 1, to: 2 }]);
});

test('the status of a halted secret names no version that is no longer kept', async () => {
  const { secret, put, read, a } = await startService();
  await root.write(`secret/metadata/${secret}`, { max_versions: 1 });
  await put('two');
  await a.ask().then(a.fail);
  expect([(await read()).state, listRolloutChanges(await read())]).toEqual(['halted', []]);
});
