// Sources that take parameters, or that expire without a lease.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { parseVolumeAttributes } from '@lockstep/agent/csi/volume-attributes';
import { openSource } from '@lockstep/agent/sources/source';
import type { JsonObject } from '@lockstep/client';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { repositoryRoot } from '../../../../scripts/source-tree.ts';
import { Machine, startAgentCluster } from './agent.fixture.ts';
import type { SecretsCluster } from './secrets-cluster.fixture.ts';

let cluster: SecretsCluster;
let publicKey: JsonObject[string];
beforeAll(async () => {
  cluster = await startAgentCluster();
  for (const type of ['ssh', 'transit', 'totp', 'kv']) await cluster.write(`sys/mounts/my-${type}`, { type });
  publicKey = (await cluster.write('my-ssh/config/ca', { key_type: 'ed25519' }))['public_key'];
  await cluster.write('my-ssh/roles/host', {
    key_type: 'ca',
    allow_host_certificates: true,
    allowed_domains: '*',
    ttl: '1h',
  });
  await cluster.write('my-transit/keys/app');
  await cluster.write('pki/roles/unstored', { allow_any_name: true, key_type: 'ec', ttl: '1h', no_store: true });
  await cluster.write('spiffe/role/fixed', { template: '/fixed', jwt_ttl: '1h' });
  await cluster.write('auth/approle/role/hour', { secret_id_ttl: '1h' });
  await cluster.write('identity/oidc/key/web', { allowed_client_ids: '*', algorithm: 'ES256' });
  await cluster.write('sys/policies/acl/issued', {
    policy: `path "identity/oidc/token/*" { capabilities = ["read"] }
      path "my-transit/encrypt/app" { capabilities = ["update"] }`,
  });
});
afterAll(() => cluster.close());

async function start(name: string, files: JsonObject, refreshIntervalMs = 200): Promise<Machine> {
  const machine = await Machine.create(cluster, name, { token_policies: 'hosts,issued' });
  onTestFinished(() => machine.stop());
  machine.refreshIntervalMs = refreshIntervalMs;
  await machine.start({ app: { files } });
  await machine.waitUntilReady('app');
  return machine;
}

test('keeps issued values across refreshes and a restart', async () => {
  await cluster.write('identity/oidc/role/hour', { key: 'web', ttl: '1h' });
  await cluster.write('secret/data/shared/counter', { data: { count: '0' } });
  const issued = {
    jwt: { from: 'identity/oidc/token/hour', field: 'token' },
    ssh: {
      from: 'my-ssh/sign/host',
      public_key: publicKey,
      cert_type: 'host',
      valid_principals: 'web.shop.test',
      field: 'signed_key',
    },
    ciphertext: { from: 'my-transit/encrypt/app', parameters: { plaintext: 'YQ==' }, field: 'ciphertext' },
    pinned: { from: 'secret/shared/counter?version=1', field: 'count' },
  };
  const machine = await start('steady', { ...issued, counter: { from: 'secret/shared/counter', field: 'count' } });
  const read = (): readonly string[] => Object.keys(issued).map((name) => machine.read(`app/${name}`));
  const before = read();
  expect(before.join(' ')).toMatch(/^eyJ.* ssh-ed25519-cert-v01@openssh.com .* vault:v1:.* 0$/s);
  for (const count of ['1', '2', '3', '4']) {
    if (count === '3') await machine.start();
    await cluster.write('secret/data/shared/counter', { data: { count } });
    await machine.waitFor(() => machine.read('app/counter') === count);
  }
  expect(read()).toEqual(before);
  expect(cluster.node.audited.match(/^(?=.*"type":"response").*"path":"identity\/oidc\/token\/hour"/gm)).toHaveLength(
    1,
  );
});

test("reloads a service once in an identity token's lifetime", async () => {
  await cluster.write('identity/oidc/role/reloading', { key: 'web', ttl: '1h' });
  const machine = await Machine.create(cluster, 'reloading', { token_policies: 'hosts,issued', token_ttl: '24h' });
  onTestFinished(() => machine.stop());
  const files = { jwt: { from: 'identity/oidc/token/reloading', field: 'token' } };
  const reload = ['sh', '-c', 'echo reload >> "$0"', machine.getPath('reloads')];
  const awaitRefreshes = async (): Promise<void> => {
    for (const count of ['1', '2', '3']) {
      await cluster.write('secret/data/shared/refreshes', { data: { count } });
      await machine.waitFor(() => machine.read('other/count') === count);
    }
  };
  await cluster.write('secret/data/shared/refreshes', { data: { count: '0' } });
  await machine.start({
    app: { files, reload },
    other: { files: { count: { from: 'secret/shared/refreshes', field: 'count' } } },
  });
  await machine.waitUntilReady('app', 'other');
  await awaitRefreshes();
  expect(machine.read('reloads')).toBe('reload\n');

  machine.clockOffsetMs = 50 * 60_000;
  await machine.start();
  await machine.waitFor(() => machine.read('reloads') !== 'reload\n');
  await awaitRefreshes();
  expect(machine.read('reloads')).toBe('reload\nreload\n');
});

test('replaces an identity token between refreshes, and fails agent status with an expired one', async () => {
  await cluster.write('identity/oidc/role/short', { key: 'web', ttl: '3s' });
  const machine = await start('short', { jwt: { from: 'identity/oidc/token/short', field: 'token' } }, 3_600_000);
  const args = [join(repositoryRoot, 'scripts/bundle/cli.cjs'), 'agent', 'status', '--config', machine.configFile];
  const readExitCode = async () => (await once(spawn(process.execPath, args, { stdio: 'ignore' }), 'exit'))[0];
  const readFile = () => machine.agent?.status().workloads[0]?.files[0];
  await cluster.write('identity/oidc/role/short', { key: 'web', ttl: '5m' });
  await machine.waitFor(() => (readFile()?.expiresMs ?? 0) > Date.now() + 60_000);
  expect(await readExitCode()).toBe(0);

  await cluster.node.data('DELETE', 'identity/oidc/role/short');
  machine.clockOffsetMs = 5 * 60_000;
  expect([readFile()?.state, await readExitCode()]).toEqual(['expired', 2]);
});

test("gives a template the issuer's certificate", async () => {
  const sources = { tls: { from: 'pki/issue/web', common_name: 'a.test' } };
  const machine = await start('issuer', {
    ca: { sources, template: '{{ tls.issuing_ca }}|{{ tls.ca_chain | last }}' },
  });
  const root = String((await cluster.node.data('GET', 'pki/cert/ca'))['certificate']).trim();
  expect(machine.read('app/ca')).toBe(`${root}|${root}`);
});

async function open(path: string, parameters?: JsonObject) {
  const timer = { delayMs: 0, offsetMs: 0, fire: (): void => undefined };
  const source = await openSource(cluster.admin, {
    path,
    parameters,
    now: () => Date.now() + timer.offsetMs,
    onChange: () => undefined,
    schedule: (delayMs, fire) => {
      Object.assign(timer, { delayMs, fire });
      return () => undefined;
    },
  });
  onTestFinished(() => source.close({ revoke: false }));
  return { source, timer };
}

const host = { cert_type: 'host', valid_principals: 'a.test' };
test.each<[string, JsonObject]>([
  ['my-ssh/issue/host', { ...host, key_type: 'ed25519' }],
  ['my-ssh/issue/host', { ...host, key_type: 'ec' }],
  ['my-ssh/issue/host', { ...host, key_type: 'rsa', key_bits: '2048' }],
  ['spiffe/role/fixed/mintjwt', { audience: 'a' }],
  ['pki/issue/web', { common_name: 'a.test', key_type: 'ec' }],
  ['pki/issue/unstored', { common_name: 'a.test' }],
  ['auth/approle/role/hour/secret-id', {}],
])('replaces the result of %s with %j after about half of its hour', async (path, parameters) => {
  const { source, timer } = await open(path, parameters);
  expect(((source.expiresAtMs ?? 0) - Date.now()) / 3_600_000).toBeCloseTo(1, 1);
  expect(timer.delayMs / 60_000).toSatisfy((minutes: number) => minutes > 20 && minutes < 40);
  const before = source.revealFields();
  timer.offsetMs = timer.delayMs + 1;
  timer.fire();
  await expect.poll(() => source.revealFields()).not.toEqual(before);
});

test('reads a TOTP code again when its period ends', async () => {
  await cluster.write('my-totp/keys/a', { generate: true, issuer: 'a', account_name: 'a', period: '1h' });
  const { source, timer } = await open('my-totp/code/a');
  const { expire_time: end, generated } = source.revealFields();
  expect(timer.delayMs / 1_000).toBeCloseTo(Number(end) - Number(generated), -1);
});

test.each(['my-kv/creds/a', 'cubbyhole/creds/a'])(
  'neither expires nor overwrites the stored secret %s',
  async (path) => {
    await cluster.write(path, { token: 'a', ttl: 5 });
    await expect(open(path, { ttl: '1h' })).rejects.toThrow('takes no parameters');
    const { source } = await open(path);
    expect([source.revealFields(), source.expiresAtMs]).toEqual([{ token: 'a', ttl: 5 }, undefined]);
  },
);

test.each<[string, JsonObject | undefined, string]>([
  ['sys/policies/acl/a', { policy: '#' }, 'takes no parameters'],
  ['identity/entity', {}, 'takes no parameters'],
  ['auth/token/create', {}, 'a token is not a secret'],
  ['my-kv/a?version=1', undefined, 'has no versions'],
  ['secret/a?verison=1', undefined, 'the only parameter of a KV secret is version'],
])('refuses %s with %j', async (path, parameters, message) => {
  await expect(open(path, parameters)).rejects.toThrow(message);
});

test("lets a pod write only the keys of a role's credentials", () => {
  const parse = (source: string): unknown =>
    parseVolumeAttributes({ role: 'a', files: `a: { ${source}, format: json }` }, { spiffe: undefined });
  expect(parse('from: aws/sts/a, ttl: 12h')).toMatchObject({ files: [{ sources: [{ parameters: { ttl: '12h' } }] }] });
  expect(() => parse('from: aws/sts/a, parameters: {}')).toThrow("only in an agent's configuration");
  expect(() => parse('from: aws/roles/a, role_arn: a')).toThrow('does not apply');
});

test('reports the expiry of a value that it must not replace', async () => {
  const errors: string[] = [];
  const timer = { delayMs: 0, offsetMs: 0, fire: (): void => undefined };
  const source = await openSource(cluster.admin, {
    path: 'spiffe/role/fixed/mintjwt',
    parameters: { audience: 'a' },
    now: () => Date.now() + timer.offsetMs,
    onError: ({ message }) => errors.push(message),
    schedule: (delayMs, fire) => {
      Object.assign(timer, { delayMs, fire });
      return () => undefined;
    },
  });
  onTestFinished(() => source.close({ revoke: false }));
  const before = source.revealFields();
  expect(timer.delayMs / 3_600_000).toBeCloseTo(1, 1);
  timer.offsetMs = timer.delayMs + 1;
  timer.fire();
  await expect.poll(() => errors).toEqual([expect.stringMatching(/mintjwt.*expired/)]);
  expect(source.revealFields()).toEqual(before);
});

test('leaves one lease if it must repeat a write', async () => {
  await cluster.write('my-ssh/roles/otp', { key_type: 'otp', default_user: 'a', cidr_list: '127.0.0.0/8' });
  const state = { writes: 0, fire: (): void => undefined };
  const source = await openSource(cluster.admin, {
    path: 'my-ssh/creds/otp',
    parameters: { ip: '127.0.0.1' },
    now: Date.now,
    onChange: () => undefined,
    onError: () => undefined,
    checkFields: () => {
      if ([2, 3].includes(++state.writes)) throw new Error('too large');
    },
    schedule: (_, fire) => {
      state.fire = fire;
      if ([2, 3].includes(state.writes)) setImmediate(fire);
      return () => undefined;
    },
  });
  onTestFinished(() => source.close({ revoke: false }));
  await cluster.write('sys/leases/revoke', { lease_id: source.leaseId, sync: true });
  state.fire();
  await expect.poll(() => state.writes).toBe(4);
  await expect
    .poll(async () => (await cluster.node.data('GET', 'sys/leases/lookup/my-ssh/creds/otp?list=true'))['keys'])
    .toHaveLength(1);
});

test("sends parameters with the workload's token, although its host may write to the path", async () => {
  const machine = await Machine.create(cluster, 'shared', { token_policies: 'hosts,issued' });
  onTestFinished(() => machine.stop());
  const files = { a: { from: 'my-transit/encrypt/app', parameters: { plaintext: 'YQ==' }, field: 'ciphertext' } };
  await machine.start({ orders: { spiffe: 'spiffe/role/hosts', files } });
  await machine.waitFor(() => /the token needs.*update.*my-transit/.test(machine.logged.join()));
});
