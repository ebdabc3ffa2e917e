import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { TestCluster } from '@lockstep/test/support/cluster/test-cluster';
import type { TestNode } from '@lockstep/test/support/cluster/test-node';
import type { NodeConfig } from '@lockstep/server/node/config/config';
import { readTestConfig } from '@lockstep/server/node/config/config.fixture';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { haproxyProgram, readDocumentedProxySettings, startHaproxy } from '@lockstep/test/support/haproxy.fixture';
import { type CliResult, createTerminal, runCli } from '../../program/run-cli.fixture.ts';

// Plants faults on different nodes, and compares the diagnostic commands through HAProxy and through each node. The
// nodes advertise API addresses at which nothing listens, so no command can bypass the address that it was given.
// The tests share one cluster, and run in order.
const { proxy = {} } = readTestConfig({
  http: { address: '127.0.0.1:1', ...readDocumentedProxySettings('passthrough') },
}).http;
const change = (config: NodeConfig): NodeConfig => ({
  ...config,
  http: { ...config.http, proxy },
  members: config.members.map((member, index) => ({ ...member, apiAddress: `https://127.0.0.${index + 1}:1` })),
});
const resources = new AsyncDisposableStack();
const cluster = resources.use(await TestCluster.create({ nodes: 3, hasTls: true, isInProcess: true, change }));
const { directory, nodes } = cluster;
let balancer = '';
let bundleCount = 0;
const getNode = (number: number): TestNode => cluster.getNode(number - 1);

beforeEach(({ skip }) => {
  if (haproxyProgram === undefined) skip('haproxy is not installed');
});

beforeAll(async () => {
  if (haproxyProgram === undefined) return;
  await cluster.start();
  for (const node of nodes) await node.waitUntilReady();
  const backends = cluster.nodes.map(({ http, grpc }) => ({ http: new URL(http).host, grpc }));
  const editConfig = (config: string): string => config.replace('mode tcp', 'mode tcp\n    timeout check 30s');
  const haproxy = resources.use(await startHaproxy({ mode: 'passthrough', directory, nodes: backends, editConfig }));
  balancer = `https://${haproxy.http}`;
});

afterAll(() => resources.disposeAsync());

function lockstep(address: string, command: string, token = cluster.rootToken): Promise<CliResult> {
  const environment = { LOCKSTEP_ADDR: address, LOCKSTEP_TOKEN: token, LOCKSTEP_CACERT: cluster.caFile };
  return runCli(command, createTerminal(directory, environment));
}

/** Returns the findings as lines. It normalizes the measured times, which differ from run to run. */
function formatFindings(json: string): string {
  const findings: readonly { level: string; message: string }[] = JSON.parse(json);
  return findings
    .map(
      ({ level, message }) =>
        `${level}: ${message.replace(/ is (2[7-9]|3[0-2]) s off/, ' is 30 s off').replace(/ \(node-3: .*\)$/, '')}`,
    )
    .join('\n');
}

/** Runs each diagnostic command, and returns what it found. */
async function diagnose(address: string): Promise<{ readonly [name in 'doctor' | 'logins' | 'bundle']: string }> {
  const doctor = await lockstep(address, 'doctor -format=json');
  const logins = await lockstep(address, 'auth explain');
  const file = join(directory, `bundle-${bundleCount++}.tar.gz`);
  const debug = await lockstep(address, `debug -output=${file}`);
  const extract = (pattern: string): string =>
    execFileSync('tar', ['-xzOf', file, '--wildcards', `lockstep-debug/${pattern}`], { encoding: 'utf8' });
  const loggedBy = new Set(extract('nodes/*/log.jsonl').match(/"node":"node-\d"/g));
  const collected = [/from .*/.exec(debug.out), [...loggedBy].toSorted(), ...JSON.parse(extract('index.json')).files];
  return {
    doctor: `exit ${doctor.code}\n${formatFindings(doctor.out)}`,
    logins: logins.err + logins.out,
    bundle: [...collected, formatFindings(extract('doctor.json'))].join('\n'),
  };
}

/** Requires the same findings through the load balancer as through each of `serving`, and returns them. */
async function diagnoseEverywhere(serving: readonly TestNode[]): ReturnType<typeof diagnose> {
  // Wait until HAProxy's health checks have removed the other nodes.
  const checkEachBackend = async (): Promise<readonly number[]> => {
    const codes = [];
    for (const _ of nodes) codes.push((await lockstep(balancer, 'read sys/key-status')).code);
    return codes;
  };
  await expect.poll(checkEachBackend).toEqual([0, 0, 0]);
  const found = await diagnose(balancer);
  for (const { name, http } of serving) expect(await diagnose(http), name).toEqual(found);
  return found;
}

const waitForFinding = (text: string): Promise<void> =>
  expect.poll(async () => (await lockstep(getNode(1).http, 'doctor')).out).toContain(text);

async function failLogin(node: TestNode, namespace: string, user: string): Promise<void> {
  await node.call('POST', `${namespace}sys/auth/userpass`, { body: { type: 'userpass' } });
  await node.call('POST', `${namespace}auth/userpass/users/${user}`, { body: { password: 'right' } });
  await node.call('POST', `${namespace}auth/userpass/login/${user}`, { body: { password: 'wrong' } });
}

describe('diagnosis through HAProxy alone', () => {
  test('finds no fault in a healthy cluster, and notices its first snapshot', async () => {
    await waitForFinding('3 voters, of which 1 more may fail');
    const { doctor, bundle } = await diagnoseEverywhere(nodes);
    expect(doctor).toMatch(/^exit 0\n(ok: node-\d serves requests .*\n){3}/);
    expect(doctor).toContain('warning: no snapshot was ever saved from the current nodes');
    expect(bundle).toContain('from 3 of 3 nodes.\n"node":"node-1","node":"node-2","node":"node-3"\n');
    await lockstep(getNode(2).http, `snapshot save ${join(directory, 'first.snapshot')}`);
    expect((await lockstep(balancer, 'doctor')).out).toMatch(/^ok +a snapshot was saved at/m);
  });

  test('shows a tenant its failed logins from all nodes, and no others', async () => {
    for (const name of ['shop', 'bank']) await lockstep(balancer, `namespace create ${name}`);
    await failLogin(getNode(1), '', 'ann');
    await failLogin(getNode(2), 'shop/', 'bob');
    await failLogin(getNode(3), 'shop/', 'cem');
    await failLogin(getNode(3), 'bank/', 'dan');
    const policy = 'path "*" { capabilities = ["read", "sudo"] }';
    await getNode(1).call('PUT', 'shop/sys/policies/acl/admin', { body: { policy } });
    const token = (await lockstep(balancer, 'token create -namespace=shop -policy=admin -field=token')).out.trim();
    const { out, err } = await lockstep(balancer, 'auth explain -namespace=shop -format=json', token);
    expect(err).toBe('');
    expect(JSON.parse(out)).toMatchObject([
      { user: 'bob', node: 'node-2' },
      { user: 'cem', node: 'node-3' },
    ]);
    for (const path of ['sys/diagnostics', 'sys/diagnostics/bundle/node-2', 'sys/login-failures all_nodes=true'])
      expect((await lockstep(balancer, `read ${path}`, token)).err).toContain('permission denied');
    expect((await lockstep(balancer, 'read -namespace=shop sys/diagnostics', token)).code).toBe(2);
  });

  test('restores a snapshot although the address of the leader is unreachable', async () => {
    const file = join(directory, 'second.snapshot');
    await lockstep(balancer, `snapshot save ${file}`);
    const leads = await Promise.all(nodes.map(async (node) => (await node.call('GET', 'sys/leader')).body['is_self']));
    const refused = await lockstep(getNode(leads.indexOf(false) + 1).http, `snapshot restore ${file}`);
    expect(refused.err).toMatch(/did not reach the leader.*Nothing was changed\. Run the command on the leader/s);
    const { code, err } = await lockstep(balancer, `snapshot restore ${file}`);
    expect(code, err).toBe(0);
    for (const node of nodes) await node.waitUntilServing();
  });

  test('audits a query on the node that received it, and on no other', async () => {
    const countLines = (): readonly number[] => nodes.map(({ audited }) => audited.split('bundle/node-3').length - 1);
    expect((await getNode(1).call('GET', 'sys/diagnostics/bundle/node-3')).text).toContain('process_cpu');
    expect(countLines()).toEqual([2, 0, 0]);
  });

  test('finds a different fault on each node', async () => {
    getNode(1).advance(30_000);
    const certificate = join(directory, 'node-2', 'listener.pem');
    writeFileSync(certificate, readFileSync(join(directory, 'node-1', 'listener.pem')));
    await getNode(2).server.reloadCertificates();
    getNode(3).freeBytes = 900 * 1024 ** 2;
    await waitForFinding('its disk is low');
    const { doctor, logins } = await diagnoseEverywhere(nodes);
    expect(doctor).toMatch(/^exit 2\n/);
    expect(doctor).toContain('problem: node-1: its clock is 30 s off');
    expect(doctor).toContain("problem: node-2 can't reload its http certificate");
    expect(doctor).toContain('warning: node-3: its disk is low');
    const failures = [...logins.matchAll(/^\S+ +\S*auth\/\S+ +(\w+) +\S+ +(node-\d) /gm)];
    expect(failures.flatMap((match) => match.slice(1)).join(' ')).toBe('ann node-1 bob node-2 cem node-3 dan node-3');
  });

  test('names a sealed node', async () => {
    await getNode(3).call('PUT', 'sys/seal');
    await waitForFinding('node-3 is sealed');
    const { doctor, logins, bundle } = await diagnoseEverywhere(nodes.slice(0, 2));
    expect(doctor).toContain('problem: node-3 is sealed');
    expect(doctor).toContain('warning: node-3: its disk is low');
    expect(logins).toContain('node-3 was not searched: the node is sealed');
    expect(bundle).toContain('from 2 of 3 nodes');
  });

  test('names a node that is down', async () => {
    await getNode(3).stop();
    await waitForFinding('node-3 is down');
    await waitForFinding('one more voter failure');
    const { doctor, logins } = await diagnoseEverywhere(nodes.slice(0, 2));
    expect(doctor).toContain("problem: node-2 can't reload");
    expect(logins).toContain('node-3 was not searched: the node is unreachable');
  });

  test('without a quorum, doctor probes the nodes of a cluster file', async () => {
    await getNode(2).call('PUT', 'sys/seal');
    await getNode(1).stop();
    const entries = nodes.map(({ name, http }) => [name, { http: { address: new URL(http).host } }]);
    const file = join(directory, 'cluster.yaml');
    writeFileSync(file, JSON.stringify({ cluster: { nodes: Object.fromEntries(entries) } }));
    const { code, out, err } = await lockstep(balancer, `doctor -f ${file}`);
    expect(code).toBe(2);
    expect(err).toContain('no local files were checked');
    expect(out).toContain(`${getNode(2).http} is sealed`);
    for (const number of [1, 3]) expect(out).toContain(`${getNode(number).http} does not answer`);
  });
});
