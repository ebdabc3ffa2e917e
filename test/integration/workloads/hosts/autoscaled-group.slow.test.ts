// What the commands show an operator about a group whose machines enroll themselves.
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RolloutAssignment } from '@lockstep/reports/rollout-reports';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { createTemporaryFolder } from '../../../support/temporary-folder.ts';
import type { JsonFields, TestClient } from '../../../support/test-client.ts';
import { configureAgent, declareService, runLockstep } from '../agent/services.fixture.ts';
import { enrollHost, report } from '../services/diagnosis.fixture.ts';
import { HostMachine, prepareForServices } from './enrolled-host.fixture.ts';
import { enroll, Platform, tryEnroll } from './self-enrollment.fixture.ts';

const platform = new Platform();
const rolloutPath = 'sys/services/orders/rollout';
let node: TestNode;
let root: TestClient;

beforeEach(async () => {
  node = await startTestNode({ hasTls: true });
  root = node.client;
  await prepareForServices(node);
  await platform.enable(root, 'cloud', ['web']);
  await root.write('sys/enrollment-rules/web', { auth_mount: 'cloud', role: 'web', max_hosts: 5 });
  await writeSecret('one');
  await declareService(node, 'orders', { env: { API: 'secret/shop/api' } });
});
afterEach(() => node.close());

const writeSecret = (key: string) => root.write('secret/data/shop/api', { data: { key } });
const addHost = async (name: string) => (await enroll(root, 'web', { jwt: platform.sign(name) })).client;
const print = async (line: string) => (await runLockstep(node, line)).out;

/** Sends the requests of an agent that takes part in rollouts. */
async function startAgent(host: TestClient) {
  const ask = async (request: JsonFields) => (await host.write<RolloutAssignment>(rolloutPath, request, 'data')).id;
  let revision = await ask({ revision: '' });
  const sendReport = () => report(host, [{ name: 'orders', revision }]);
  await sendReport();
  const takeSlot = () => ask({ revision });
  const finishTrial = async (trial: string, result: 'passed' | 'failed'): Promise<void> => {
    revision = await ask({ revision: result === 'passed' ? trial : revision, trial, result });
    await sendReport();
  };
  const runTrial = async (result: 'passed' | 'failed') => finishTrial(await takeSlot(), result);
  const stop = () => report(host, [{ name: 'orders', revision, ready: false, error: 'the agent has stopped' }]);
  return { sendReport, takeSlot, finishTrial, runTrial, stop };
}

const addAgent = async (name: string) => startAgent(await addHost(name));
const readStartingVersions = () => root.read(rolloutPath, 'data.starting.secrets');

async function waitUntilSilent(name: string, ms: number): Promise<void> {
  node.advance(ms);
  await expect.poll(() => root.read(`sys/hosts?name=${name}`, 'data.hosts.0.state')).toBe('silent');
}

test('a rollout skips a silent host that has enrolled itself, unless an outage may be the cause', async () => {
  const running = await startAgent(await addHost('running'));
  await startAgent(await addHost('gone'));
  await startAgent(await enrollHost(root, 'invited', []));
  await writeSecret('two');
  await running.runTrial('passed');
  expect(await root.read(rolloutPath, 'data.waiting')).toEqual(['gone', 'invited']);
  const status = await print('service status orders');
  expect(status).toContain('If a host keeps waiting');
  expect(status).not.toContain('service status');

  node.advance(200_000);
  await expect.poll(() => root.read('sys/hosts?name=running', 'data.hosts.0.state')).toBe('silent');
  expect(await root.read(rolloutPath, 'data.waiting')).toEqual(['gone', 'invited']);
  await running.sendReport();
  expect(await root.read(rolloutPath)).toMatchObject({ state: 'in-progress', waiting: ['invited'], skipped: ['gone'] });
  await root.write('sys/hosts/groups/web/remove', { name: 'invited' });
  expect(await runLockstep(node, 'service rollout --wait=1s orders')).toEqual({
    code: 0,
    out: expect.stringMatching(/is complete.*Skipped: +gone\n.*1 silent host/s),
  });

  await node.stop();
  await node.start();
  await node.waitUntilServing();
  expect(await root.read(rolloutPath)).toMatchObject({ state: 'in-progress', waiting: ['gone'] });
});

test.each([
  { isInvited: false, stops: 'in the trial', passed: 1, state: 'complete' },
  { isInvited: false, stops: 'in the trial', passed: 0, state: 'halted' },
  { isInvited: false, stops: 'before the trial', passed: 2, state: 'halted' },
  { isInvited: false, stops: 'never', passed: 2, state: 'halted' },
  { isInvited: true, stops: 'in the trial', passed: 2, state: 'halted' },
])('a machine disappears during its trial: %o', async ({ isInvited, stops, passed, state }) => {
  const gone = await startAgent(await (isInvited ? enrollHost(root, 'gone', []) : addHost('gone')));
  const others = await Promise.all(['a', 'b'].slice(0, passed).map(addAgent));
  await writeSecret('two');
  for (const agent of others) await agent.runTrial('passed');
  if (stops === 'before the trial') await gone.stop();
  node.advance(1_000);
  await gone.takeSlot();
  if (stops === 'in the trial') await gone.stop();
  await waitUntilSilent('gone', 301_000);
  for (const agent of others) await agent.sendReport();
  expect(await root.read(rolloutPath, 'data.state')).toBe(state);
  expect((await print('service rollout orders')).match(/: +gone/g)).toHaveLength(1);
});

test('an agent that stops during a trial, after its program, reports its stop and no failure', async () => {
  const first = await addAgent('first');
  await using machine = new HostMachine(node);
  writeFileSync(join(machine.folder, 'jwt'), platform.sign('gone'), { mode: 0o600 });
  // The program has stopped by the time of the trial's first health check.
  const health = ['sh', '-c', 'cd "$LOCKSTEP_DIRECTORY"; grep -q =two env || exit 0; touch ../../checked; exit 1'];
  configureAgent(machine, {
    address: node.http,
    ca_cert: node.caFile,
    refresh_interval: '1s',
    host_group: 'web',
    login: { method: 'jwt', jwt_file: 'jwt' },
    services: { orders: { reload: ['true'], health } },
  });
  await writeSecret('two');
  const trial = await first.takeSlot();
  await machine.startAgent();
  await expect.poll(() => machine.agent?.listServiceReports()[0]?.revision).toBeDefined();
  await first.finishTrial(trial, 'passed');
  await expect.poll(() => existsSync(join(machine.folder, 'checked'))).toBe(true);
  await machine.agent?.stop();
  expect(await root.read(rolloutPath)).toMatchObject({ state: 'in-progress', updating: ['gone'] });
  await waitUntilSilent('gone', 301_000);
  await first.sendReport();
  expect(await root.read(rolloutPath)).toMatchObject({ state: 'complete', skipped: ['gone'] });
});

test('a machine that shuts down after its trial has timed out does not undo the halt', async () => {
  const [a, stuck] = await Promise.all([addAgent('a'), addAgent('stuck')]);
  await writeSecret('two');
  await a.runTrial('passed');
  await stuck.takeSlot();
  await waitUntilSilent('stuck', 301_000);
  expect(await root.read(rolloutPath, 'data.state')).toBe('halted');
  await stuck.stop();
  expect(await root.read(rolloutPath)).toMatchObject({ state: 'halted', halt: { host: 'stuck' } });
});

test('a machine that crashes during its trial halts a rollout, although it reboots before the timeout', async () => {
  const [a, crashed] = await Promise.all([addAgent('a'), addAgent('crashed'), addAgent('waiting')]);
  await writeSecret('two');
  await a.runTrial('passed');
  await crashed.takeSlot();
  node.advance(60_000);
  await addAgent('crashed');
  expect(await root.read(rolloutPath)).toMatchObject({ state: 'halted', halt: { host: 'crashed' } });
  expect(await readStartingVersions()).toEqual({ 'secret/shop/api': 1 });
});

test('machines that have gone do not make a halt undo a change that most running hosts have', async () => {
  const [a, b, c] = await Promise.all([addAgent('a'), addAgent('b'), addAgent('c')]);
  for (const name of ['gone-1', 'gone-2']) await (await addAgent(name)).stop();
  await waitUntilSilent('gone-1', 200_000);
  for (const agent of [a, b, c]) await agent.sendReport();
  await writeSecret('two');
  for (const agent of [a, b]) await agent.runTrial('passed');
  await c.runTrial('failed');
  expect(await readStartingVersions()).toEqual({ 'secret/shop/api': 2 });
});

test('a halt undoes a change that one host has passed while the other agents were restarting', async () => {
  const [a, b, c] = await Promise.all([addAgent('a'), addAgent('b'), addAgent('c')]);
  for (const agent of [b, c]) await agent.stop();
  await writeSecret('two');
  await a.runTrial('passed');
  for (const agent of [b, c]) await agent.sendReport();
  await b.runTrial('failed');
  expect(await readStartingVersions()).toEqual({ 'secret/shop/api': 1 });
});

test('a change that stops one machine after another halts, although the first hosts have passed', async () => {
  const [a, b, c, d] = await Promise.all([addAgent('a'), addAgent('b'), addAgent('c'), addAgent('d')]);
  await writeSecret('two');
  for (const agent of [a, b]) await agent.runTrial('passed');
  await c.takeSlot();
  await waitUntilSilent('c', 301_000);
  await d.sendReport();
  await d.takeSlot();
  await waitUntilSilent('d', 301_000);
  expect(await root.read(rolloutPath)).toMatchObject({ state: 'halted', halt: { host: 'c' } });
  expect(await readStartingVersions()).toEqual({ 'secret/shop/api': 1 });
});

test("the passes in one group do not excuse the loss of another group's machines", async () => {
  await platform.enable(root, 'batch', ['jobs']);
  await root.write('sys/enrollment-rules/jobs', { auth_mount: 'batch', role: 'jobs' });
  await declareService(node, 'orders', { env: { API: 'secret/shop/api' }, runs_on: { hosts: ['web', 'jobs'] } });
  const addWorker = async (name: string) =>
    startAgent((await enroll(root, 'jobs', { jwt: platform.sign(name, 'jobs') })).client);
  const passing = await Promise.all([addAgent('a'), addAgent('b'), addWorker('first')]);
  const lost = await addWorker('lost');
  await writeSecret('two');
  for (const agent of passing) await agent.runTrial('passed');
  await lost.takeSlot();
  await waitUntilSilent('lost', 301_000);
  expect(await root.read(rolloutPath)).toMatchObject({ state: 'halted', halt: { host: 'lost' } });
});

test('a machine that still reports, but never finishes its trial, halts a rollout', async () => {
  const [a, b, stuck] = await Promise.all([addAgent('a'), addAgent('b'), addAgent('stuck')]);
  await writeSecret('two');
  for (const agent of [a, b]) await agent.runTrial('passed');
  await stuck.takeSlot();
  await waitUntilSilent('stuck', 200_000);
  await stuck.sendReport();
  node.advance(101_000);
  await expect.poll(() => root.read(rolloutPath)).toMatchObject({ halt: { host: 'stuck' } });
});

test('a machine that was cut off during its trial halts a rollout when it reports the failure', async () => {
  const [a, b, cut] = await Promise.all([addAgent('a'), addAgent('b'), addAgent('cut')]);
  await writeSecret('two');
  for (const agent of [a, b]) await agent.runTrial('passed');
  const trial = await cut.takeSlot();
  await waitUntilSilent('cut', 301_000);
  await cut.finishTrial(trial, 'failed');
  expect(await root.read(rolloutPath)).toMatchObject({ state: 'halted', halt: { host: 'cut' } });
});

test('a halt undoes a change that one host has passed while the others were cut off', async () => {
  const [a, b, c] = await Promise.all([addAgent('a'), addAgent('b'), addAgent('c')]);
  await waitUntilSilent('b', 200_000);
  await a.sendReport();
  await writeSecret('two');
  await a.runTrial('passed');
  for (const agent of [b, c]) await agent.sendReport();
  await b.runTrial('failed');
  expect(await readStartingVersions()).toEqual({ 'secret/shop/api': 1 });
});

test('a halted rollout does not list its failed host as updating', async () => {
  const agent = await startAgent(await addHost('first'));
  await writeSecret('two');
  await agent.runTrial('failed');
  const out = await print('service rollout orders');
  expect(out).toMatch(/Failed: +first/);
  expect(out).not.toContain('Updating');
  expect(out).toContain('A host that starts now gets the earlier values.');
});

test('doctor warns of a nearly full group and a host that enrolls often, and the audit log has the refusals', async () => {
  for (const name of ['a', 'b', 'twin', 'twin', 'twin', 'twin', 'twin']) await addHost(name);
  expect(await print('doctor')).not.toMatch(/unusually|host group web/);
  for (const name of ['c', 'twin']) await addHost(name);
  const out = await print('doctor');
  expect(out).toContain('1 host enrolled unusually often, such as twin');
  expect(out).toContain('host group web has 4 hosts, and refuses new machines at 5');

  await addHost('d');
  await tryEnroll(root, 'web', { jwt: platform.sign('e') });
  const file = join(createTemporaryFolder('lockstep-audit-').path, 'audit.log');
  writeFileSync(file, node.audited);
  const refused = await print(`audit query --path sys/hosts/groups/+/enroll --outcome refused ${file}`);
  expect(refused.match(/groups\/web\/enroll .*/g)).toEqual([expect.stringContaining('host "e"')]);
  const twins = await print(`audit query --path sys/hosts/groups/+/enroll --user twin ${file}`);
  expect(twins.match(/user=twin role=web .* succeeded/g)).toHaveLength(6);
});

test('a dry run of a removal mentions the bar, and host allow names a command that exists', async () => {
  await addHost('first');
  await enrollHost(root, 'invited', [], 'other');
  expect(await print('host remove --dry-run first')).toContain('The removal bars first');
  expect(await print('host remove --dry-run invited')).not.toContain('bars');
  expect(await print('host allow --group web first')).toContain('lockstep contain status');
});

describe('known limits', () => {
  // See "Limits" in docs/design/rollouts.md.
  test.fails('a machine that was scaled in during its trial halts nothing when it enrolls again', async () => {
    const [a, gone] = await Promise.all([addAgent('a'), addAgent('gone')]);
    await writeSecret('two');
    await a.runTrial('passed');
    await gone.takeSlot();
    await gone.stop();
    await waitUntilSilent('gone', 301_000);
    await addAgent('gone');
    expect(await root.read(rolloutPath, 'data.state')).not.toBe('halted');
  });
});
