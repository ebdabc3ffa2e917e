import { execFileSync } from 'node:child_process';
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { TestCluster } from '@lockstep/test/support/cluster/test-cluster';
import type { TestNode } from '@lockstep/test/support/cluster/test-node';
import { waitUntil } from '@lockstep/test/support/wait';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { run } from '../../program/program.ts';

// Tests `monitor`, `auth explain` and `debug` on one cluster. The last tests stop its nodes.
const cluster = await TestCluster.create({ nodes: 3, isInProcess: true });
const { directory, nodes } = cluster;
const canary = 'canary-5d1e77b0';
const nodeAt = (index: number): TestNode => cluster.getNode(index);

beforeAll(() => cluster.start());
afterAll(() => cluster.close());

function startCli(args: readonly string[], environment: { readonly [name: string]: string } = {}) {
  const output = { out: '', err: '' };
  const exit = run(args, {
    print: (text) => {
      output.out += text;
    },
    printError: (text) => {
      output.err += text;
    },
    readStdin: async () => `${nodeAt(0).logged}password=${canary}\n{"type":"request","data":"${canary}"}\n`,
    promptHidden: undefined,
    environment: { LOCKSTEP_ADDR: nodeAt(0).http, LOCKSTEP_TOKEN: cluster.rootToken, ...environment },
    homeDirectory: directory,
  });
  return { output, exit };
}

async function runCli(args: readonly string[], environment: { readonly [name: string]: string } = {}): Promise<string> {
  const { output, exit } = startCli(args, environment);
  expect(await exit, output.err).toBe(0);
  return output.out;
}

/** Reads files from a bundle with the system's tar. */
const extract = (bundle: string, pattern: string): string =>
  execFileSync('tar', ['-xzOf', bundle, '--wildcards', `lockstep-debug/${pattern}`], { encoding: 'utf8' });

describe('diagnostic commands', () => {
  test('monitor streams debug events until another node revokes its token', async () => {
    await nodeAt(0).call('PUT', 'sys/policies/acl/logs', {
      body: { policy: 'path "sys/monitor" { capabilities = ["read"] }' },
    });
    const token = (await runCli(['token', 'create', '-policy=logs', '-field=token'])).trim();
    expect(await startCli(['monitor', '-log-level=loud']).exit).toBe(2);
    expect((await nodeAt(0).call('GET', 'sys/monitor', { token: 'invalid' })).status).toBe(403);
    const { output, exit } = startCli(['monitor', '-log-level=debug'], { LOCKSTEP_TOKEN: token });
    await waitUntil(async () => {
      await nodeAt(0).call('GET', 'sys/health');
      return output.out.includes('[DEBUG] request: request-completed');
    });
    expect(nodeAt(0).logged).not.toContain('request-completed');
    await nodeAt(1).call('POST', 'auth/token/revoke', { body: { token } });
    expect(await exit).toBe(2);
    expect(output.out).toMatch(/monitor-ended: .*reason="permission denied"\n$/);
  });

  test('explain finds a login that failed on another node', async () => {
    await runCli(['auth', 'enable', 'userpass']);
    await runCli(['write', 'auth/userpass/users/ann', `password=${canary}`]);
    await nodeAt(2).call('POST', 'auth/userpass/login/ann', { body: { password: `${canary}-typo` } });
    await nodeAt(1).call('POST', `auth/userpass/login/${canary}`, { body: { password: 'ann' } });
    const failures = JSON.parse(await runCli(['auth', 'explain', '-user=Ann', '-format=json']));
    expect(failures).toMatchObject([{ node: nodeAt(2).name, reason: 'the password is wrong' }]);
    expect(await runCli(['policy', 'explain', failures[0].request])).toMatch(/^reason +the password is wrong$/m);
  });

  test('debug collects from every node, without secrets', async () => {
    await runCli(['secrets', 'enable', '-path=app', `-description=${canary}`, 'kv']);
    await runCli(['write', `app/${canary}`, `password=${canary}`]);
    await nodeAt(1).call('GET', `auth/token/lookup/${cluster.rootToken}`);
    const config = join(directory, 'secret-config.json');
    const seal = { type: 'transit', token: canary, address: `https://user:${canary}@127.0.0.1:1` };
    writeFileSync(
      config,
      JSON.stringify({ data_dir: 'data', seal, traces: { headers: { name: canary } }, future: canary }),
    );
    const bundle = join(directory, 'healthy.tar.gz');
    expect(await runCli(['debug', `-output=${bundle}`, `-config=${config}`, '-log-file=-'])).toContain('3 of 3 nodes');
    expect(JSON.parse(extract(bundle, 'index.json')).missing).toEqual([]);
    for (const { name } of nodes) expect(extract(bundle, 'nodes/*/log.jsonl')).toContain(`"node":"${name}"`);
    expect(extract(bundle, 'local/config.json')).toContain('"transit"');
    const everything = extract(bundle, '*');
    for (const secret of [canary, cluster.rootToken, 'PRIVATE KEY']) expect(everything).not.toContain(secret);
    expect(statSync(bundle).mode & 0o777).toBe(0o600);
    const before = readFileSync(bundle);
    expect(await startCli(['debug', `-output=${bundle}`]).exit).toBe(1);
    expect(readFileSync(bundle).equals(before)).toBe(true);
  });

  test('debug takes the cluster file, and omits its secrets and resources', async () => {
    const file = join(directory, 'cluster.yaml');
    const bundle = join(directory, 'from-cluster-file.tar.gz');
    const entries = nodes.map(({ name, http }) => [name, { http: { address: new URL(http).host } }]);
    const seal = { type: 'transit', token: canary };
    const cluster = { secret_file: 'secret', seal, nodes: Object.fromEntries(entries) };
    writeFileSync(file, JSON.stringify({ cluster, policies: { [canary]: '' } }));
    await runCli(['debug', `-output=${bundle}`, '-f', file, '-node-name=node-2']);
    expect(JSON.parse(extract(bundle, 'local/config.json'))).toMatchObject({ node: { name: 'node-2' } });
    expect(extract(bundle, '*')).not.toContain(canary);
  });

  test('doctor probes the members directly if its token may not read sys/diagnostics', async () => {
    const policy = ['cluster/members', 'cluster/upgrade', 'seals', 'leases']
      .map((path) => `path "sys/${path}" { capabilities = ["read", "sudo"] }`)
      .join('\n');
    await nodeAt(0).call('PUT', 'sys/policies/acl/doctor', { body: { policy } });
    const token = (await runCli(['token', 'create', '-policy=doctor', '-field=token'])).trim();
    const { output, exit } = startCli(['doctor'], { LOCKSTEP_TOKEN: token });
    await exit;
    expect(output.out).toMatch(/node-3 serves requests.*may not read sys\/diagnostics.*voter/s);
  });

  test.each(['audit', 'seals'])('a policy that denies sys/%s also denies the routes with its data', async (path) => {
    const policy = `path "sys/*" { capabilities = ["read", "sudo"] }\npath "sys/${path}" { capabilities = ["deny"] }`;
    await nodeAt(0).call('PUT', `sys/policies/acl/no-${path}`, { body: { policy } });
    const token = (await runCli(['token', 'create', `-policy=no-${path}`, '-field=token'])).trim();
    for (const route of ['sys/diagnostics/bundle/node-2', 'sys/diagnostics'])
      expect((await nodeAt(0).call('GET', route, { token })).status, route).toBe(403);
  });

  test('a stopping node ends its monitors, and logs no error', async () => {
    const { output, exit } = startCli(['monitor', '-log-level=debug'], { LOCKSTEP_ADDR: nodeAt(2).http });
    await waitUntil(async () => output.out !== '');
    await nodeAt(2).stop();
    await exit;
    expect(output.out).toContain('reason="the node is stopping"');
    expect(nodes.map(({ logged }) => logged).join('')).not.toContain('"level":"error"');
  });

  test('without a quorum, the node logs an error, and debug collects health, metrics and the local log', async () => {
    await nodeAt(1).stop();
    await expect.poll(() => nodeAt(0).logged).toMatch(/"level":"error".*"event":"quorum-lost"/);
    const bundle = join(directory, 'no-quorum.tar.gz');
    const tokenFile = join(directory, 'token-for-metrics');
    writeFileSync(tokenFile, nodeAt(0).metricsToken);
    const local = [`-config=${nodeAt(0).configFile}`, '-log-file=-', `-metrics-token-file=${tokenFile}`];
    expect(await runCli(['debug', `-output=${bundle}`, ...local], { LOCKSTEP_CLIENT_TIMEOUT: '2' })).toContain(
      '1 of 3 nodes',
    );
    expect(extract(bundle, 'nodes/*/metrics.txt')).toContain('vault_raft_state_leader');
    expect(extract(bundle, 'local/log.txt')).toContain('quorum-lost');
    expect(extract(bundle, 'index.json')).toContain('ECONNREFUSED');
    for (const secret of [canary, cluster.rootToken, nodeAt(0).metricsToken])
      expect(extract(bundle, '*')).not.toContain(secret);
  });
});
