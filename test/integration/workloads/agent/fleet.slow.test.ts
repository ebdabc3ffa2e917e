// The agent's subscription and its reports. The agents poll once a minute, so within these tests only an event can
// inform them.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { startAgent } from '@lockstep/agent/daemon/agent';
import { type JsonObject, requireApplied } from '@lockstep/client';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { enableSpiffe, Machine, startAgentCluster } from './agent.fixture.ts';
import type { SecretsCluster } from './secrets-cluster.fixture.ts';

const policy = `
path "+/role/hosts/mint*" { capabilities = ["update"] }
path "pki/sign/web" { capabilities = ["update"] }
path "pki/trust-bundle/report" { capabilities = ["update"] }
path "sys/events/subscribe/*" { capabilities = ["read"] }
${['secret/data/shared/*', 'pki/trust-bundle', '+/trust_bundle/web']
  .map((path) => `path "${path}" {\n capabilities = ["list", "subscribe"]\n subscribe_event_types = ["*"]\n}`)
  .join('\n')}`;

let cluster: SecretsCluster;
const machines: Machine[] = [];

beforeAll(async () => {
  cluster = await startAgentCluster();
  await cluster.write('sys/policies/acl/fleet', { policy });
});

afterAll(async () => {
  await Promise.all(machines.map((machine) => machine.stop()));
  await cluster.close();
});

async function start(name: string, workloads: JsonObject, hostPolicy = 'fleet'): Promise<Machine> {
  const machine = await Machine.create(cluster, name, { token_policies: hostPolicy });
  machines.push(machine);
  machine.writeConfig(workloads);
  // No periodic read occurs during a test, so only an event can deliver a change.
  machine.refreshIntervalMs = 600_000;
  machine.agent = await startAgent(machine.readConfig(), machine.environment);
  await machine.waitUntilReady(...Object.keys(workloads));
  await machine.waitFor(() => machine.logged.join().includes(' changes'));
  return machine;
}

describe.concurrent('an agent', () => {
  test('informs all workloads through one subscription, whose token cannot read their secret', async () => {
    await cluster.write('secret/data/shared/app', { data: { password: 'first' } });
    const workload = {
      spiffe: 'spiffe/role/hosts',
      files: { password: { from: 'secret/shared/app', field: 'password' } },
    };
    const machine = await start('secret', { orders: workload, billing: workload });
    await cluster.write('secret/data/shared/app', { data: { password: 'second' } });
    await machine.waitFor(() => ['orders', 'billing'].every((name) => machine.read(`${name}/password`) === 'second'));
    expect(machine.logged.filter((line) => line.includes('subscribed to changes'))).toHaveLength(1);
  });

  test('learns of a secret that is added to a folder, or removed from it', async () => {
    await cluster.write('secret/data/shared/folder/a', { data: { key: '1' } });
    const template = '{% for secret in all %}{{ secret[0] }}={{ secret[1].key }};{% endfor %}';
    const files = { all: { template, sources: { all: 'secret/shared/folder/' } } };
    const machine = await start('folder', { orders: { spiffe: 'spiffe/role/hosts', files } });
    await cluster.write('secret/data/shared/folder/b/c', { data: { key: '2' } });
    await machine.waitFor(() => machine.read('orders/all') === 'a=1;b/c=2;');
    await cluster.admin.request('delete', 'secret/metadata/shared/folder/a');
    await machine.waitFor(() => machine.read('orders/all') === 'b/c=2;');
  });

  test('replaces its SVID after a taint', async () => {
    await enableSpiffe(cluster, 'tainted');
    const machine = await start('taint', { orders: { spiffe: 'tainted/role/hosts', token: false } });
    const before = machine.read('orders/svid.pem');
    await cluster.write('tainted/rotation/taint');
    await machine.waitFor(() => machine.read('orders/svid.pem') !== before);
  });

  test('says that it polls if its policy allows no subscription', async () => {
    const machine = await start('denied', { orders: { spiffe: 'spiffe/role/hosts' } }, 'hosts');
    expect(machine.logged.join()).toContain('polling for changes instead of subscribing: no policy allows read');
  });

  test('is late for a rotation until every workload has reloaded the new root', async () => {
    await cluster.write('pki/config/rotation', { enabled: true, ttl: '720h' });
    const files = { 'ca.pem': { from: 'pki/issue/web', common_name: 'a.example.com', field: 'trust_bundle' } };
    const reload = ['sh', '-c', 'test ! -s "$LOCKSTEP_DIRECTORY/../../broken"'];
    const machine = await start('late', { orders: { files }, billing: { files, reload } });
    const readStatus = async (): Promise<JsonObject> =>
      requireApplied(await cluster.admin.request('read', 'pki/rotation'));
    const countRoots = (name: string): number => machine.read(`${name}/ca.pem`).split('BEGIN').length - 1;
    await machine.waitFor(async () => (await readStatus())['reporter_count'] === 1);

    writeFileSync(join(machine.folder, 'broken'), 'yes');
    await cluster.write('pki/rotation/start');
    await machine.waitFor(
      () => countRoots('orders') === 2 && (machine.findItem('billing', 'reload')?.failures ?? 0) >= 4,
    );
    expect(await readStatus()).toMatchObject({ late_reporters: [{ caller: 'late' }] });

    writeFileSync(join(machine.folder, 'broken'), '');
    await machine.waitFor(async () => (await readStatus())['late_reporter_count'] === 0);
  });
});
