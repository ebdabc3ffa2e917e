// What the commands show an operator about a group whose machines enroll themselves.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RolloutAssignment } from '@lockstep/reports/rollout-reports';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { createTemporaryFolder } from '../../support/temporary-folder.ts';
import type { JsonFields, TestClient } from '../../support/test-client.ts';
import { declareService, runLockstep } from '../agent/services.fixture.ts';
import { enrollHost, report } from '../services/diagnosis.fixture.ts';
import { prepareForServices } from './enrolled-host.fixture.ts';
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
  const runTrial = async (result: 'passed' | 'failed'): Promise<void> => {
    const trial = await ask({ revision });
    revision = await ask({ revision: result === 'passed' ? trial : revision, trial, result });
    await sendReport();
  };
  return { sendReport, runTrial };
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

test('a halted rollout does not list its failed host as updating', async () => {
  const agent = await startAgent(await addHost('first'));
  await writeSecret('two');
  await agent.runTrial('failed');
  const out = await print('service rollout orders');
  expect(out).toMatch(/Failed: +first/);
  expect(out).not.toContain('Updating');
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
  expect(refused.match(/groups\/web\/enroll/g)).toHaveLength(1);
});

test('a dry run of a removal mentions the bar, and host allow names a command that exists', async () => {
  await addHost('first');
  await enrollHost(root, 'invited', [], 'other');
  expect(await print('host remove --dry-run first')).toContain('The removal bars first');
  expect(await print('host remove --dry-run invited')).not.toContain('bars');
  expect(await print('host allow --group web first')).toContain('lockstep contain status');
});
