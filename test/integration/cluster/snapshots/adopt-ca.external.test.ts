import { execFile } from 'node:child_process';
import { copyFileSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { repositoryRoot } from '../../../../scripts/source-tree.ts';
import { docCommandEnv } from '../../../docs/page-commands.ts';
import { type NodePorts, reservePorts } from '../../../support/cluster/ports.ts';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { waitUntil } from '../../../support/wait.ts';
import { findHost, HostMachine, prepareForServices } from '../../workloads/hosts/enrolled-host.fixture.ts';

// One cluster is lost, and others take its address while an agent keeps running.
// Each test continues from the previous one.
const opened = new AsyncDisposableStack();
const timeout = 240_000;
let ports: NodePorts;
let lost: TestNode;
let restored: TestCluster;
let hosts: Record<'running' | 'off' | 'late', HostMachine>;

async function run(node: TestNode, script: string): Promise<string> {
  const env = {
    ...docCommandEnv,
    HOME: lost.folder,
    CLI: join(repositoryRoot, 'scripts/bundle/cli.cjs'),
    LOCKSTEP_ADDR: node.http,
    LOCKSTEP_CACERT: node.caFile,
    LOCKSTEP_TOKEN: node.rootToken,
  };
  const args = ['-ec', `lockstep() { node "$CLI" "$@"; }\n${script}`];
  return (await promisify(execFile)('bash', args, { cwd: lost.folder, env })).stdout;
}

async function startReplacement(workers: number): Promise<TestCluster> {
  const settings = { node_certificate_names: ['lockstep.example.com'] };
  const cluster = opened.use(await TestCluster.create({ nodes: 0, workers, settings }));
  copyFileSync(join(lost.folder, '../seal.key'), join(cluster.directory, 'seal.key'));
  await cluster.bootstrap('node-1', { ports });
  return cluster;
}

async function restore({ first }: TestCluster, file: string): Promise<void> {
  await run(first, `lockstep snapshot restore --force ${file}`);
  first.rootToken = lost.rootToken;
  await first.waitUntilServing();
}

const readCa = (node: TestNode): string => readFileSync(node.caFile, 'utf8');
const writeSecret = (node: TestNode, key: string) => node.data('POST', 'secret/data/shop/orders', { data: { key } });
const waitForValue = (host: HostMachine, value: string) =>
  waitUntil(
    () => existsSync(join(host.folder, 'run/orders/env')) && host.read('run/orders/env').includes(value),
    `the value ${value}`,
  );

beforeAll(async () => {
  ports = await reservePorts();
  // This cluster never invites a node.
  lost = await opened.use(await TestCluster.create({ nodes: 0 })).bootstrap('node-1', { ports });
  await prepareForServices(lost);
  await writeSecret(lost, 'saved');
  const service = { owner: 'shop', runs_on: { hosts: 'web' }, env: { API: 'secret/shop/orders' } };
  await lost.data('POST', 'sys/services/orders', service);
  const enroll = (name: string) => HostMachine.enroll(lost, name, ['orders']);
  const running = await enroll('running');
  const off = await enroll('off');
  await run(lost, 'lockstep snapshot save lost.snapshot');
  // The snapshot lacks this host, this version and the agent's tokens.
  hosts = { running, off, late: await enroll('late') };
  await writeSecret(lost, 'unsaved');
  await running.startAgent();
  await waitForValue(running, 'unsaved');
  await lost.process.kill();
}, timeout);

afterAll(async () => {
  for (const host of Object.values(hosts)) await host.agent?.stop();
  await opened.disposeAsync();
});

test('hosts send nothing to a cluster that has not adopted their CA', { timeout }, async () => {
  const cluster = await startReplacement(0);
  const { first } = cluster;
  await expect(run(first, `lockstep cluster adopt-ca ${lost.caFile}`)).rejects.toThrow('is not a CA whose key');
  await restore(cluster, 'lost.snapshot');
  await first.stop();
  await first.start();
  await first.waitUntilReady();
  await hosts.off.startAgent();
  await expect.poll(() => hosts.off.logged.join()).toMatch(/self.signed|unknown authority/);
  await hosts.off.agent?.stop();
  expect(first.audited).not.toMatch(/auth\/approle|auth\/spiffe|sys\/hosts\/self|secret\/data/);
  expect(await findHost(first, 'running')).toMatchObject({ state: 'silent' });
  await run(first, 'lockstep snapshot save second.snapshot');
  await first.process.kill();
});

test('after a second restore, each node adopts the first CA, also one that was stopped', { timeout }, async () => {
  restored = await startReplacement(1);
  const first = restored.first;
  const learner = await restored.createNode('node-2');
  await learner.startWithToken(String((await first.data('POST', 'sys/cluster/invite', { non_voter: true }))['token']));
  await learner.waitUntilServing();
  await restore(restored, 'second.snapshot');
  await learner.stop();
  await first.data('POST', 'sys/leases/resume');
  const adopt = `lockstep cluster adopt-ca ${lost.caFile}`;
  await expect(run(first, adopt)).rejects.toThrow(/could not be verified with it: node-2/);
  await learner.open();
  await waitUntil(() => readCa(learner) === readCa(lost));
  expect(await run(first, adopt)).toContain('Success!');
  expect(existsSync(join(first.dataDirectory, 'identity/authority.key'))).toBe(false);
  expect(first.logged + learner.logged).not.toMatch(/certificate-re\w+-failed|state-corrupt/);
});

test('curl, OpenSSL and Go verify the HTTP and gRPC listeners with the first CA', async () => {
  for (const node of restored.nodes) {
    const output = await run(
      node,
      `curl -sSf --cacert ${lost.caFile} ${node.http}/v1/sys/seal-status
      bao status -address=${node.http} -ca-cert=${lost.caFile}
      openssl s_client -connect ${node.grpc} -alpn h2 -CAfile ${lost.caFile} -x509_strict -verify_hostname lockstep.example.com < /dev/null`,
    );
    expect(output).toContain('Verify return code: 0 (ok)');
  }
});

test("the snapshot's hosts reconnect by themselves, and the list shows which have", { timeout }, async () => {
  const { first } = restored;
  // This version has the number of the lost one that the agent delivers.
  await writeSecret(first, 'restored');
  await waitForValue(hosts.running, 'restored');
  await expect.poll(() => findHost(first, 'running')).toMatchObject({ state: 'enrolled', services: [{ ready: true }] });
  expect(await findHost(first, 'off')).toMatchObject({ state: 'silent' });
  await hosts.off.startAgent();
  await waitForValue(hosts.off, 'restored');
  await expect.poll(() => findHost(first, 'off')).toMatchObject({ state: 'enrolled' });
  expect((await hosts.late.tryLogIn()).status).toBe(400);
});

test('a later restore and a new member keep the adopted CA', { timeout }, async () => {
  await restore(restored, 'second.snapshot');
  await (await restored.createNode('node-3')).joinThrough(restored.first);
  expect(restored.nodes.map(readCa)).toEqual(restored.nodes.map(() => readCa(lost)));
  expect(restored.first.logged.match(/cluster-ca-adopted/g)).toHaveLength(1);
});
