import { X509Certificate } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readSilenceCheck } from '@lockstep/auth/identity/hosts/records';
import { rootNamespaceMounts } from '@lockstep/storage/mounts';
import { expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { waitUntil } from '../../../support/wait.ts';
import { declareService, isReady, runAgentCommand, runLockstep, waitForService } from '../agent/services.fixture.ts';
import { containPrincipal } from '../../access/containment/containment.fixture.ts';
import { HostMachine, prepareForServices } from './enrolled-host.fixture.ts';
import { enroll, listHostNames, Platform, type SelfEnrolledHost, tryEnroll } from './self-enrollment.fixture.ts';

const platform = new Platform();
const minuteMs = 60_000;

async function startFleet(): Promise<TestNode> {
  const node = await startTestNode({ hasTls: true });
  onTestFinished(() => node.close());
  await prepareForServices(node);
  await platform.enable(node.client, 'cloud', ['web']);
  await node.client.write('sys/enrollment-rules/web', { auth_mount: 'cloud', role: 'web', remove_after: '15m' });
  await passTime(node, 0);
  return node;
}

const addHost = (node: TestNode, name: string): Promise<SelfEnrolledHost> =>
  enroll(node.client, 'web', { jwt: platform.sign(name) });

/** Advances the clock, and waits until the group's timer has run if it is due. */
async function passTime(node: TestNode, ms: number): Promise<void> {
  node.advance(ms);
  await waitUntil(async () => {
    const nowMs = await node.runtime.confirmRead(performance.now() + 5_000);
    const dueMs = readSilenceCheck(node.runtime.state(rootNamespaceMounts.identity), 'web')?.dueMs ?? 0;
    return dueMs > nowMs + 1;
  });
}

/** Lets minutes pass in a healthy cluster, in which `running` report. */
async function passMinutes(node: TestNode, count: number, running: readonly SelfEnrolledHost[]): Promise<void> {
  for (let minute = 0; minute < count; minute++) {
    for (const host of running) await host.report();
    await passTime(node, minuteMs);
  }
}

test('removes silent hosts with their records and bundle reports, and spares those that could not return', async () => {
  const node = await startFleet();
  const root = node.client;
  const running = await addHost(node, 'running');
  const gone = await addHost(node, 'gone');
  // They need a second transaction.
  for (let at = 0; at < 35; at++) await tryEnroll(root, 'web', { jwt: platform.sign(`gone-${at}`) });
  for (const name of ['contained', 'disabled']) await addHost(node, name);
  await HostMachine.enroll(node, 'invited');
  await containPrincipal(root, 'host:contained');
  await root.write('identity/entity/name/host-disabled', { disabled: true });
  for (const host of [running, gone]) await host.client.write('spiffe/trust_bundle/report', { name: 'a', sequence: 0 });

  await passMinutes(node, 14, [running]);
  expect(await listHostNames(root)).toHaveLength(40);
  await passMinutes(node, 3, [running]);
  const kept = ['contained', 'disabled', 'invited', 'running'];
  expect(await listHostNames(root)).toEqual(kept);
  expect((await root.send('LIST', 'identity/entity/name'))['data']).toEqual({ keys: kept.map((one) => `host-${one}`) });
  expect(await root.read('spiffe/rotation', 'data.reporter_count')).toBe(1);
  expect(await gone.client.status('GET', 'sys/hosts/self')).toBe(403);
  expect(node.logged.match(/"silent-host-removed"/g)).toHaveLength(36);
  expect(node.logged).toMatch(/"silent-host-removed".*"group":"web","host":"gone","last_contact":"2/);
  await (await addHost(node, 'gone')).report();
});

test('keeps a machine out that is contained after its removals for silence', async () => {
  const node = await startFleet();
  const root = node.client;
  const running = await addHost(node, 'running');
  await addHost(node, 'once');
  for (let count = 0; count < 2; count++) {
    await addHost(node, 'twice');
    await passMinutes(node, 17, [running]);
    expect(await listHostNames(root)).toEqual(['running']);
  }
  for (const name of ['once', 'twice']) {
    const { id } = (await containPrincipal(root, `host:${name}`)).containment;
    await expect(addHost(node, name)).rejects.toThrow(`lockstep contain release ${id}`);
    await root.write('sys/containment/release', { principal: id });
    await addHost(node, name);
  }
});

test('spares a disabled host whose secret ID was also revoked', async () => {
  const node = await startFleet();
  const root = node.client;
  await addHost(node, 'disabled');
  await root.write('identity/entity/name/host-disabled', { disabled: true });
  const role = 'auth/approle/role/hosts-web';
  const [accessor] = await root.read<readonly string[]>(`${role}/secret-id?list=true`, 'data.keys');
  await root.write(`${role}/secret-id-accessor/destroy`, { secret_id_accessor: accessor });
  await passMinutes(node, 17, [await addHost(node, 'running')]);
  await expect(addHost(node, 'disabled')).rejects.toThrow('is disabled');
});

test('gives a machine no further enrollments by removing it', async () => {
  const node = await startFleet();
  const running = await addHost(node, 'running');
  const countEnrollments = async (): Promise<number> => {
    let count = 0;
    while ((await tryEnroll(node.client, 'web', { jwt: platform.sign('eager') })).status === 200) count++;
    return count;
  };
  expect(await countEnrollments()).toBe(10);
  await passMinutes(node, 17, [running]);
  expect(await countEnrollments()).toBe(1);
});

const interruptions: Record<string, (node: TestNode, snapshot: Buffer) => Promise<unknown>> = {
  'an outage': async (node) => {
    await node.stop();
    node.advance(120 * minuteMs);
    await node.start();
    await node.waitUntilServing();
  },
  'a step of the clock': async (node) => node.advance(30 * 24 * 60 * minuteMs),
  'a restore': (node, snapshot) => node.client.write('sys/storage/raft/snapshot', snapshot),
};

test.each(Object.entries(interruptions))(
  'after %s, gives the hosts ten minutes to report',
  async (_name, interrupt) => {
    const node = await startFleet();
    const first = await addHost(node, 'first');
    const slow = await addHost(node, 'slow');
    await addHost(node, 'gone');
    await passMinutes(node, 14, [first]);
    await interrupt(node, (await node.call('GET', 'sys/storage/raft/snapshot')).bytes);
    await passMinutes(node, 8, [first]);
    expect(await listHostNames(node.client)).toEqual(['first', 'gone', 'slow']);
    await passMinutes(node, 5, [first, slow]);
    expect(await listHostNames(node.client)).toEqual(['first', 'slow']);
  },
);

test('waits for a day while no host can reach the cluster, and for ten minutes once one can', async () => {
  const node = await startFleet();
  const first = await addHost(node, 'first');
  const slow = await addHost(node, 'slow');
  await passMinutes(node, 30, []);
  await passMinutes(node, 8, [first]);
  await slow.report();
  expect(await listHostNames(node.client)).toEqual(['first', 'slow']);
  await passTime(node, 24 * 60 * minuteMs);
  await passMinutes(node, 11, []);
  expect(await listHostNames(node.client)).toEqual([]);
});

test('a restore of a snapshot from before the enrollment keeps a removed machine out', async () => {
  const node = await startFleet();
  const root = node.client;
  const { bytes } = await root.call('GET', 'sys/storage/raft/snapshot');
  await addHost(node, 'removed');
  await root.write('sys/hosts/groups/web/remove', { name: 'removed' });
  await root.write('sys/storage/raft/snapshot', bytes);
  await expect(addHost(node, 'removed')).rejects.toThrow('lockstep host allow --group web removed');
  await expect.poll(() => root.status('POST', 'sys/hosts/groups/web/allow', { body: { name: 'removed' } })).toBe(200);
  await addHost(node, 'removed');
});

test('a restore of a snapshot from before the enrollment keeps a contained machine out', async () => {
  const node = await startFleet();
  const root = node.client;
  const { bytes } = await root.call('GET', 'sys/storage/raft/snapshot');
  await addHost(node, 'stolen');
  await containPrincipal(root, 'host:stolen');
  await root.write('sys/storage/raft/snapshot', bytes);
  await expect(addHost(node, 'stolen')).rejects.toThrow('is contained');
});

test('a running agent returns after its host was removed for silence', async () => {
  const node = await startFleet();
  const root = node.client;
  await declareService(node, 'orders', { identity: ['svid'] });
  await using machine = new HostMachine(node);
  const jwtFile = join(machine.folder, 'instance-token');
  writeFileSync(jwtFile, platform.sign('i-1'));
  writeFileSync(machine.configFile, 'directory: run\nrefresh_interval: 1s\n');
  const line = `enroll --group web --address ${node.http} --ca-cert ${node.caFile} --service orders`;
  await runAgentCommand(machine, `${line} --login jwt,jwt_file=${jwtFile}`);
  await machine.startAgent();
  await waitForService(machine, 'orders', isReady);
  const readSerial = (): string => new X509Certificate(machine.read('run/orders/svid.pem')).serialNumber;
  const firstSerial = readSerial();
  const readEntityId = (): Promise<string> => root.read('sys/hosts?name=i-1', 'data.hosts.0.entity_id');
  const firstEntityId = await readEntityId();

  // The quota refuses the agent's reports, and the new hosts show that others can reach the cluster.
  await root.write('sys/quotas/rate-limit/reports', { path: 'sys/hosts/self', rate: 1, interval: '24h' });
  await root.status('POST', 'sys/hosts/self');
  for (let minute = 0; minute < 17; minute++) {
    await addHost(node, `new-${minute}`);
    await passTime(node, minuteMs);
  }
  await root.send('DELETE', 'sys/quotas/rate-limit/reports');
  await expect.poll(readSerial).not.toBe(firstSerial);
  await waitForService(machine, 'orders', isReady);
  expect(await readEntityId()).not.toBe(firstEntityId);
  expect(machine.logged.filter((one) => one.includes('enrolled as the host'))).toHaveLength(2);
});

test('an agent enrolls from its image, keeps that over a restart, and enrolls again after a removal', async () => {
  const node = await startFleet();
  const root = node.client;
  await root.write('secret/data/shop/api', { data: { key: 'hunter2' } });
  await declareService(node, 'orders', { env: { API: 'secret/shop/api' }, identity: ['svid'] });
  await using machine = new HostMachine(node);
  const jwtFile = join(machine.folder, 'instance-token');
  writeFileSync(machine.configFile, 'directory: run\nrefresh_interval: 1s\n');
  const line = `enroll --group web --address ${node.http} --ca-cert ${node.caFile} --service orders --login`;
  expect((await runAgentCommand(machine, `${line} jwt,jwt_file=${jwtFile},role=web`)).out).toContain('rule selects it');
  expect(await runAgentCommand(machine, `${line} jwt,jwt_file=${jwtFile}`)).toMatchObject({ code: 0 });
  const readSerial = (): string => new X509Certificate(machine.read('run/orders/svid.pem')).serialNumber;
  const countEnrollments = (): number => machine.logged.filter((one) => one.includes('enrolled as the host')).length;

  await machine.startAgent();
  await expect.poll(() => machine.logged.join()).toContain('instance-token');
  writeFileSync(jwtFile, platform.sign('i-1', 'another pool'));
  await expect.poll(() => machine.logged.join()).toMatch(/cannot enroll .*pool.*lockstep auth explain/);
  writeFileSync(jwtFile, platform.sign('i-1'));
  await waitForService(machine, 'orders', isReady);
  expect(machine.read('run/orders/env')).toContain('hunter2');
  const firstSerial = readSerial();
  await machine.agent?.stop();
  await machine.startAgent();
  await expect.poll(() => machine.agent?.status().isLoggedIn).toBe(true);
  await waitForService(machine, 'orders', isReady);
  expect([countEnrollments(), readSerial()]).toEqual([1, firstSerial]);

  expect((await runLockstep(node, 'host remove --yes i-1')).out).toContain('lockstep host allow i-1');
  await expect.poll(() => machine.logged.join()).toContain('lockstep host allow --group web i-1');
  expect(machine.logged.join('\n')).not.toMatch(/host allow.*auth explain/);
  expect(machine.read('run/orders/env')).toContain('hunter2');
  expect((await runLockstep(node, 'host list --barred')).out).toMatch(/i-1 +web/);
  expect(await runLockstep(node, 'host allow i-1')).toMatchObject({ code: 0 });
  await expect.poll(readSerial).not.toBe(firstSerial);
  await waitForService(machine, 'orders', isReady);
  expect(countEnrollments()).toBe(2);
  await expect
    .poll(async () => (await runLockstep(node, 'host list')).out)
    .toMatch(/i-1 +web +enrolled .*orders \(delivered/);
});
