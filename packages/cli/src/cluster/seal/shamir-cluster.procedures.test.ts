import { X509Certificate } from 'node:crypto';
import { existsSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { TestCluster } from '@lockstep/test/support/cluster/test-cluster';
import type { TestNode } from '@lockstep/test/support/cluster/test-node';
import { waitUntil } from '@lockstep/test/support/wait';
import { type CliResult, createTerminal, runCli } from '../../program/run-cli.fixture.ts';

// Operates three Shamir-sealed `lockstep server` processes using only the CLI. Each test depends on the previous ones.
const program = join(import.meta.dirname, '../../program/server-command.fixture.ts');
const settings = { seal: { type: 'shamir' }, dev: undefined };
const cluster = await TestCluster.create({ nodes: 3, hasTls: true, program, settings });
const home = cluster.directory;
let shares: readonly string[];
let rootToken: string;

beforeAll(startAll);
afterAll(() => cluster.close());

async function startAll(): Promise<void> {
  await cluster.open();
  for (const node of cluster.nodes)
    await node.until('its status', async () => (await runOn(node, 'status')).code === 2);
}

function sendSignal(node: TestNode, signal: NodeJS.Signals): void {
  process.kill(node.process.pid ?? expect.unreachable(), signal);
}

/** Runs a space-separated command line against a node, in this process to avoid startup costs. */
function runOn(node: TestNode, line: string, stdin = ''): Promise<CliResult> {
  const terminal = createTerminal(home, { LOCKSTEP_ADDR: node.http, LOCKSTEP_CACERT: cluster.caFile });
  return runCli(line, { ...terminal, readStdin: async () => stdin });
}

async function mustRun(node: TestNode, line: string, stdin = ''): Promise<string> {
  const { code, out, err } = await runOn(node, line, stdin);
  if (code !== 0) throw new Error(`${node.name}: lockstep ${line} ended with ${code}: ${err}${out}`);
  return out;
}

/** Logs in through a node. The stored token is sent only to the addresses of the login, so it lists all nodes. */
function logIn(node: TestNode, token: string): Promise<string> {
  const addresses = new Set([node, ...cluster.nodes].map(({ http }) => http));
  return mustRun(node, `login --address=${[...addresses].join(',')} -`, token);
}

const nodeAt = (position: number): TestNode => cluster.getNode(position);
const share = (position: number): string => shares[position] ?? expect.unreachable();

async function unseal(node: TestNode, which: readonly number[]): Promise<string> {
  let last = '';
  for (const position of which) last = await mustRun(node, 'unseal -', `${share(position)}\n`);
  return last;
}

/** Returns the index of the leader, according to an unsealed node. */
async function findLeaderIndex(node: TestNode): Promise<number> {
  const { out } = await runOn(node, 'status');
  return cluster.nodes.findIndex(({ http }) => new RegExp(`^Active Node Address +${http}$`, 'm').test(out));
}

test('names only its own option for an unknown CA', async () => {
  const { err } = await runCli('status', createTerminal(home, { LOCKSTEP_ADDR: cluster.nodes[0]?.http }));
  expect(err).toContain('set LOCKSTEP_CACERT');
  expect(err).not.toContain('Node.js');
});

describe('a new cluster', () => {
  test('reports that it is not initialized', async () => {
    const status = await runOn(nodeAt(0), 'status');
    expect(status).toMatchObject({ code: 2, err: '' });
    expect(status.out).toMatch(/^Seal Type +shamir\nInitialized +false\nSealed +true$/m);
    expect(await runOn(nodeAt(1), 'init -status')).toMatchObject({
      code: 2,
      out: 'The cluster is not initialized\n',
    });
    expect(await runOn(nodeAt(2), 'unseal -', 'x')).toMatchObject({
      code: 2,
      err: expect.stringContaining('lockstep init'),
    });
    const read = await runOn(nodeAt(0), 'kv get secret/a');
    expect(read).toMatchObject({ code: 2, out: '', err: expect.stringContaining('Code: 503 (not-initialized)') });
  });

  test('is initialized once, with five shares and a threshold of three', async () => {
    let initResult: CliResult | undefined;
    // Initialize through all nodes concurrently. Only one may succeed.
    await waitUntil(async () => {
      const tries = await Promise.all(
        cluster.nodes.map((node) => runOn(node, 'init -key-shares=5 -key-threshold=3 -format=json')),
      );
      const [won, ...alsoWon] = tries.filter(({ code }) => code === 0);
      expect(alsoWon).toEqual([]);
      // A follower that is still connecting to the leader cannot know whether its proposal arrived.
      for (const { err } of tries.filter(({ code }) => code !== 0))
        expect(err).toMatch(
          won === undefined ? /\(no-leader\)/ : /\((no-leader|outcome-unknown)\)|already initialized/,
        );
      initResult = won;
      return won !== undefined;
    });
    const keys = JSON.parse(initResult?.out ?? '');
    expect(keys).toMatchObject({
      unseal_shares: 5,
      unseal_threshold: 3,
      root_token: expect.stringMatching(/^hvs\./),
    });
    shares = keys.unseal_keys_b64;
    rootToken = keys.root_token;
    expect(new Set(shares).size).toBe(5);
    for (const node of cluster.nodes) {
      await waitUntil(async () => (await runOn(node, 'init -status')).code === 0);
      expect((await runOn(node, 'init')).code).toBe(2);
      expect((await runOn(node, 'status')).out).toMatch(/^Sealed +true\n[^]*Unseal Progress +0\/3$/m);
    }
  });
});

describe('unsealing', () => {
  test('requires three distinct shares, rejects invalid ones, and supports reset', async () => {
    const node = nodeAt(1);
    expect(await runOn(node, 'unseal -', 'nonsense')).toMatchObject({
      code: 2,
      err: expect.stringContaining('unseal key must be'),
    });
    expect(await mustRun(node, 'unseal -', share(0))).toMatch(/Unseal Progress +1\/3/);
    expect(await mustRun(node, 'unseal -', share(0))).toMatch(/Unseal Progress +1\/3/);
    expect(await mustRun(node, `unseal ${share(1)}`)).toMatch(/Unseal Progress +2\/3/);
    expect(await mustRun(node, 'unseal -reset')).toMatch(/Unseal Progress +0\/3/);
    expect(await unseal(node, [4, 2, 0])).toMatch(/^Sealed +false$/m);
    expect(await runOn(node, 'status')).toMatchObject({ code: 0 });
  });

  test('makes the first unsealed node the leader, and the cluster serves requests', async () => {
    const node = nodeAt(1);
    expect(await logIn(node, rootToken)).toMatch(/^token_policies +\[root\]$/m);
    await waitUntil(async () => (await runOn(node, 'secrets enable -path=secret -version=2 kv')).code === 0);
    expect(await findLeaderIndex(node)).toBe(1);
    await mustRun(node, 'kv put secret/first a=1');
    for (const position of [0, 2]) {
      const refused = await runOn(nodeAt(position), 'kv get secret/first');
      expect(refused).toMatchObject({ code: 2, err: expect.stringContaining('Unseal the node: lockstep unseal.') });
      await unseal(nodeAt(position), [position, 3, 4]);
      expect(await mustRun(nodeAt(position), 'kv get -field=a secret/first')).toBe('1');
    }
  });
});

describe('secrets and certificates', () => {
  test('reads a secret that was written through another node', async () => {
    await mustRun(nodeAt(0), 'kv put secret/app/db user=app password=-', 'hunter2');
    expect(await mustRun(nodeAt(2), 'kv get -field=password secret/app/db')).toBe('hunter2');
    const printed = JSON.parse(await mustRun(nodeAt(1), 'kv get -format=json secret/app/db'));
    expect(printed.data).toMatchObject({ data: { user: 'app' }, metadata: { version: 1 } });
    expect(await mustRun(nodeAt(1), 'kv list secret')).toBe('Keys\n----\napp/\nfirst\n');
    expect(await runOn(nodeAt(1), 'kv get secret/none')).toMatchObject({ code: 2, out: '' });
    expect(await runOn(nodeAt(1), 'kv get')).toMatchObject({ code: 1, out: '' });
  });

  test('creates a ten-year CA and issues a certificate', async () => {
    await mustRun(nodeAt(0), 'secrets enable -max-lease-ttl=87600h pki');
    await mustRun(nodeAt(1), 'pki generate-root CA key_type=ec ttl=87600h');
    await mustRun(nodeAt(2), 'pki role put web allowed_domains=example.com allow_subdomains=true max_ttl=72h');
    const issued = await runOn(nodeAt(0), 'pki issue -format=json web common_name=a.example.com ttl=100h');
    const { data, warnings } = JSON.parse(issued.out);
    const ca = new X509Certificate(await mustRun(nodeAt(2), 'pki ca'));
    expect(new X509Certificate(data.certificate).verify(ca.publicKey)).toBe(true);
    expect(Date.parse(ca.validTo) - Date.now()).toBeGreaterThan(3_600_000 * 24 * 3649);
    expect(warnings).toEqual([expect.stringContaining('TTL "100h0m0s" is longer than permitted maxTTL "72h0m0s"')]);
    const refused = await runOn(nodeAt(1), 'pki issue web common_name=evil.com');
    expect(refused).toMatchObject({ code: 2, err: expect.stringContaining('evil.com not allowed by this role') });
    const wrong = await runOn(nodeAt(1), 'pki issue web common_name=a.example.com ttl=long');
    expect(wrong.err).toContain('Code: 400 (invalid-input, field ttl)');
  });

  test('limits a read-only token to reading its folder', async () => {
    await mustRun(nodeAt(0), 'policy write reader -', 'path "secret/data/app/*" { capabilities = ["read"] }');
    const token = await mustRun(nodeAt(0), 'token create -policy=reader -ttl=1h -field=token');
    await logIn(nodeAt(2), token);
    expect(await mustRun(nodeAt(2), 'kv get -field=user secret/app/db')).toBe('app');
    expect(await runOn(nodeAt(2), 'kv put secret/app/db user=me')).toMatchObject({ code: 2, out: '' });
    expect(await runOn(nodeAt(2), 'seal')).toMatchObject({ code: 2, out: '' });
    await logIn(nodeAt(0), rootToken);
  });
});

describe('sealing', () => {
  test('fails over from a sealed leader, which serves again once unsealed', async () => {
    const leader = await findLeaderIndex(nodeAt(0));
    const other = nodeAt((leader + 1) % 3);
    expect(await mustRun(nodeAt(leader), 'seal')).toBe('Success! The node is sealed.\n');
    expect(await runOn(nodeAt(leader), 'status')).toMatchObject({ code: 2 });
    const refused = await runOn(nodeAt(leader), 'kv get secret/app/db');
    expect(refused).toMatchObject({ code: 2, err: expect.stringContaining('Code: 503 (sealed)') });
    await waitUntil(async () => (await runOn(other, 'kv put secret/meanwhile b=2')).code === 0);
    expect(await findLeaderIndex(other)).not.toBe(leader);
    await unseal(nodeAt(leader), [1, 2, 3]);
    expect(await mustRun(nodeAt(leader), 'kv get -field=b secret/meanwhile')).toBe('2');
  });

  test('reopens a moved audit file on SIGHUP', async () => {
    const node = nodeAt(0);
    renameSync(node.auditFile, `${node.auditFile}.1`);
    sendSignal(node, 'SIGHUP');
    await waitUntil(async () => {
      await mustRun(node, 'kv get secret/first');
      return existsSync(node.auditFile) && node.audited !== '';
    });
    await mustRun(node, 'kv get secret/first');
    expect(node.audited).toContain('"path":"secret/data/first"');
  });

  test('retains acknowledged writes across a full restart and unseal', async () => {
    for (const node of cluster.nodes) {
      sendSignal(node, 'SIGTERM');
      expect(await node.waitForExit()).toBe(0);
    }
    await startAll();
    for (const node of cluster.nodes) await unseal(node, [0, 2, 4]);
    for (const node of cluster.nodes) {
      await waitUntil(async () => (await runOn(node, 'kv get -field=password secret/app/db')).out === 'hunter2');
      expect(await mustRun(node, 'pki list')).toMatch(/^Keys\n----\n[0-9a-f:]{59}\n/);
    }
  });
});
