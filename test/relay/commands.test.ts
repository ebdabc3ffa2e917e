// `lockstep run` and `lockstep relay` on a laptop, on a host and in a pod. The pod needs root, for a mount namespace.
import { chownSync, existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { startApiServer } from '@lockstep/auth/kubernetes/api-server.fixture';
import { certificate } from '@lockstep/auth/signed-token/tls-server.fixture';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { repositoryRoot } from '../../scripts/source-tree.ts';
import type { SecretsCluster } from '../integration/workloads/agent/secrets-cluster.fixture.ts';
import {
  declareService,
  isReady,
  runLockstep,
  startHost,
  startServiceCluster,
  waitForService,
} from '../integration/workloads/agent/services.fixture.ts';
import { containPrincipal } from '../integration/access/containment/containment.fixture.ts';
import { reservePorts } from '../support/cluster/ports.ts';
import { waitUntil } from '../support/wait.ts';
import { lockstep, type Program, programFolder, startProgram } from './program.fixture.ts';
import { createAppRole, findAccount, openSession, openSocket } from './relay.fixture.ts';

let cluster: SecretsCluster;

beforeAll(async () => {
  cluster = await startServiceCluster();
  await cluster.write('sys/policies/acl/relay', { policy: 'path "database/creds/*" { capabilities = ["read"] }' });
});
afterAll(() => cluster.close());

const getAddress = () => ({ LOCKSTEP_ADDR: cluster.node.http, LOCKSTEP_CACERT: cluster.node.caFile });
const startAsRoot = (...args: readonly string[]): Program =>
  startProgram([...lockstep, ...args], { ...getAddress(), LOCKSTEP_TOKEN: cluster.node.rootToken });
const printUrl = ['sh', '-c', 'echo "$DATABASE_URL"; exec sleep 600'];
const urlPattern = /^postgresql:\/\/app:[\da-f]{32}@127\.0\.0\.1:\d+\/postgres\?sslmode=disable$/;

async function waitForLine(program: Program, index = 0): Promise<string> {
  await waitUntil(() => program.lines[index] ?? program.child.exitCode !== null);
  return program.lines[index] ?? expect.unreachable(program.errorLines.join('\n'));
}

/** Opens a connection with each of the next `count` accounts, and returns their names. */
async function collectAccounts(url: string, count: number): Promise<readonly string[]> {
  const accounts = new Set<string>();
  await expect.poll(async () => accounts.add(await findAccount(url)).size, { interval: 500 }).toBe(count);
  return [...accounts];
}

/** Limits the tokens of the team's services, so that they end long before their leases. */
async function limitTokens(place: object): Promise<void> {
  await cluster.node.client.write('sys/service-owners/shop', { runs_on: [place], token_max_ttl: '12s' });
  onTestFinished(async () => {
    await cluster.node.client.send('DELETE', 'sys/service-owners/shop');
  });
}

test("run gives psql a URL, and not the database's password", async () => {
  const path = await cluster.createRole('laptop');
  const script = 'psql -XAt "$URL" -c "SELECT session_user"; echo "$URL"; echo "$PORT $JDBC"';
  const { status, out, error } = await startAsRoot(
    'run',
    '--relay',
    `URL=${path}`,
    '--relay',
    `PORT=${path}#port`,
    '--relay',
    `JDBC=${path}#jdbc:postgresql://{{ host }}:{{ port }}/{{ database }}`,
    '--',
    'sh',
    '-c',
    script,
  ).ended;
  const [account, url = '', rest] = out.split('\n');
  expect({ status, error, account, url }).toEqual({
    status: 0,
    error: '',
    account: expect.stringMatching(/^v-.*laptop/),
    url: expect.stringMatching(urlPattern),
  });
  const { port, password } = new URL(url);
  expect(rest).toBe(`${port} jdbc:postgresql://127.0.0.1:${port}/postgres`);
  expect(await cluster.listLeases(path)).toEqual([]);
  await using running = startAsRoot('run', '--relay', `DATABASE_URL=${path}`, '--', ...printUrl);
  const second = await waitForLine(running);
  expect(second).not.toContain(password);
  await expect(cluster.postgresql.logIn(await findAccount(second), new URL(second).password)).rejects.toThrow();
});

test('run builds a URL for a direct connection from a template, with escaping', async () => {
  await cluster.write('sys/policies/password/awkward', {
    policy: 'length = 20\nrule "charset" { charset = "@/:?#%&" }',
  });
  const path = await cluster.createRole('direct', { credential_config: { password_policy: 'awkward' } });
  const login = '{{ username | url_encode }}:{{ password | url_encode }}';
  const mapping = `URL=${path}#postgresql://${login}@127.0.0.1:${cluster.postgresql.port}/postgres`;
  const script = 'psql -XAt "$URL" -c "SELECT session_user"';
  expect(await startAsRoot('run', '--env', mapping, '--', 'sh', '-c', script).ended).toMatchObject({
    status: 0,
    out: expect.stringMatching(/^v-.*direct/),
  });
});

test.for([
  ['run --relay database/creds/a -- true', 1, /needs a variable and a path/],
  ['run --relay A=secret/shop/api -- true', 1, /must be the credentials of a database role/],
  ['run --relay A=database/creds/a#user -- true', 1, /only the fields host, port/],
  ['run --relay A=database/creds/a --env A=secret/shop/api#key -- true', 1, /already sets A/],
  ['run --relay A=database/creds/absent -- true', 2, /--relay A: cannot read database\/creds\/absent/],
  ['run --only-relays -- true', 1, /needs --service/],
  ['run --env secret/shop/api --metrics-address 127.0.0.1:1 -- true', 1, /needs --relay or --service/],
  ['relay', 1, /give --service, or the credentials/],
  ['relay --metrics-address 9187 database/creds/a', 1, /must be a host and a port/],
  ['relay status 127.0.0.1:1', 2, /Start the relay with --metrics-address/],
] as const)('refuses "%s"', async ([line, status, reason]) => {
  expect(await startAsRoot(...line.split(' ')).ended).toEqual({
    status,
    out: '',
    error: expect.stringMatching(reason),
  });
});

test('relay refuses a password that another user has chosen', async () => {
  const file = join(programFolder, 'planted-password');
  writeFileSync(file, 'known-to-another-user-of-this-machine\n');
  chownSync(file, 65_534, 65_534);
  const relay = startAsRoot('relay', '--password-file', file, 'database/creds/absent');
  expect(await relay.ended).toMatchObject({ status: 1, error: expect.stringContaining('belongs to another user') });
});

test('relay keeps its port and password across restarts, and shows its status and metrics', async () => {
  const path = await cluster.createRole('client', { max_ttl: '24h' });
  const { http: port, grpc: metricsPort } = await reservePorts();
  const metrics = `127.0.0.1:${metricsPort}`;
  const args = ['relay', '--port', String(port), '--password-file', 'password', path];
  {
    await using first = startAsRoot(...args);
    expect(await waitForLine(first)).toBe(`postgresql://app@127.0.0.1:${port}/postgres?sslmode=disable`);
    expect(await startAsRoot(...args).ended).toMatchObject({ status: 1, error: expect.stringContaining('EADDRINUSE') });
  }
  const file = join(programFolder, 'password');
  expect(statSync(file).mode & 0o777).toBe(0o600);
  const url = `postgresql://app:${readFileSync(file, 'utf8').trim()}@127.0.0.1:${port}/postgres`;
  await using second = startAsRoot(...args, '--metrics-address', metrics);
  await waitForLine(second);
  const { account } = await openSession(url);

  const table = await startAsRoot('relay', 'status', metrics).ended;
  expect(table.out).toMatch(
    new RegExp(`^${path} at 127.0.0.1:${port}\nNext change: 2.*${account} +current +1 +2`, 's'),
  );
  const { relays } = JSON.parse((await startAsRoot('relay', 'status', '--format=json', metrics).ended).out);
  expect((Date.parse(relays[0].next_change) - Date.now()) / 3_600_000).toBeCloseTo(12, 1);
  const text = await (await fetch(`http://${metrics}/metrics`)).text();
  expect(text).toContain(`lockstep_relay_connections{path="${path}"} 1\n`);
  expect(text).not.toContain(account);
  second.child.kill();
  expect(await second.ended).toMatchObject({ status: 0, error: '' });
  expect(await cluster.listLeases(path)).toEqual([]);

  writeFileSync(file, 'short\n');
  expect(await startAsRoot(...args).ended).toMatchObject({ status: 1, error: expect.stringContaining('at least 16') });
});

test("run stops the command when the user's token has ended", async () => {
  const path = await cluster.createRole('ending');
  const LOCKSTEP_TOKEN = await cluster.createToken({ policies: ['relay'], explicit_max_ttl: '10s' });
  const command = [...lockstep, 'run', '--relay', `DATABASE_URL=${path}`, '--', ...printUrl];
  expect(await startProgram(command, { ...getAddress(), LOCKSTEP_TOKEN }).ended).toMatchObject({
    status: 2,
    error: expect.stringMatching(
      /cannot be extended beyond.*the command was stopped, because the relay has no account/s,
    ),
  });
});

test("run and relay report that the database refuses a static role's password", async () => {
  await cluster.query(cluster.postgresql.admin, 'CREATE ROLE stale LOGIN');
  await cluster.write('database/static-roles/stale', { db_name: 'test', username: 'stale', rotation_period: '24h' });
  await cluster.query(cluster.postgresql.admin, "ALTER ROLE stale PASSWORD 'changed-by-hand'");
  const path = 'database/static-creds/stale';
  const programs = [startAsRoot('run', '--relay', `URL=${path}`, '--', 'true'), startAsRoot('relay', path)];
  for (const { ended } of programs)
    expect(await ended).toMatchObject({ status: 2, error: expect.stringContaining('password authentication failed') });
});

test('run and its relay share a wrapped secret ID', async () => {
  const path = await cluster.createRole('wrapped');
  const { name, roleId } = await createAppRole(cluster.node.client);
  const secretIdPath = `auth/approle/role/${name}/secret-id`;
  const wrapping = cluster.node.client.with({ headers: { 'X-Vault-Wrap-TTL': '60s' } });
  writeFileSync(join(programFolder, 'wrapped'), await wrapping.write<string>(secretIdPath, {}, 'wrap_info.token'));
  const login = `approle,role_id=${roleId},secret_id_file=wrapped,secret_id_response_wrapping_path=${secretIdPath}`;
  const command = [...lockstep, 'run', '--login', login, '--relay', `A=${path}`, '--', 'true'];
  expect(await startProgram(command, getAddress()).ended).toEqual({ status: 0, out: '', error: '' });
});

test("the command inherits the limit on open files, which does not limit the relay's connections", async () => {
  const path = await cluster.createRole('files');
  const run = `${join(repositoryRoot, 'scripts/lockstep')} run --relay DATABASE_URL=${path}`;
  const script = `ulimit -Sn 100; exec ${run} -- sh -c 'ulimit -n; echo "$DATABASE_URL"; exec sleep 600'`;
  await using program = startProgram(['sh', '-c', script], { ...getAddress(), LOCKSTEP_TOKEN: cluster.node.rootToken });
  const url = await waitForLine(program, 1);
  expect(program.lines[0]).toBe('100');
  const readLimits = (): string => readFileSync(`/proc/${program.child.pid}/limits`, 'utf8');
  await expect.poll(readLimits).not.toMatch(/open files +100 /);
  for (let count = 0; count < 200; count++) await openSocket(Number(new URL(url).port));
  await findAccount(url);
});

test('with --restart, run follows the relays of a changed definition', async () => {
  const first = await cluster.createRole('first');
  const second = await cluster.createRole('second');
  await declareService(cluster.node, 'changing', { env: { DATABASE_URL: { relay: first } } });
  await using program = startAsRoot(
    'run',
    '--service',
    'changing',
    '--restart',
    '--poll-interval=1s',
    '--',
    ...printUrl,
  );
  expect(await findAccount(await waitForLine(program))).toContain('first');
  await declareService(cluster.node, 'changing', { env: { DATABASE_URL: { relay: second } } });
  expect(await findAccount(await waitForLine(program, 1))).toContain('second');
  await expect.poll(() => cluster.listLeases(first)).toEqual([]);
});

test('on a host, the relay outlives the tokens, is audited as the service on that host, and ends with a containment', async () => {
  await limitTokens({ hosts: 'web' });
  const path = await cluster.createRole('hosted');
  const env = { API: 'secret/shop/api', DATABASE_URL: { relay: path } };
  await declareService(cluster.node, 'hosted', { env, require: ['DATABASE_URL'] });
  const reloads = join(programFolder, 'reloads');
  await using machine = await startHost(cluster.node, 'web-1', {
    services: { hosted: { reload: ['sh', '-c', `echo >> ${reloads}`] } },
  });
  await waitForService(machine, 'hosted', isReady);
  expect(machine.read('run/hosted/env')).not.toContain('DATABASE_URL');
  expect(await cluster.listLeases(path)).toEqual([]);

  const options = ['--service', 'hosted', '--only-relays', '--agent-config', machine.configFile];
  await using program = startProgram([...lockstep, 'run', ...options, '--', ...printUrl], {});
  const url = await waitForLine(program);
  const firstToken = machine.read('run/hosted/token');
  const accounts = await collectAccounts(url, 4);
  // The agent has replaced the service's token meanwhile, and has not reloaded the program for that.
  expect(machine.read('run/hosted/token')).not.toBe(firstToken);
  expect(readFileSync(reloads, 'utf8')).toBe('\n');
  for (const input of accounts) {
    const hash = await cluster.node.client.write<string>('sys/audit-hash/file', { input }, 'data.hash');
    const line = cluster.node.audited.split('\n').find((one) => one.includes(`"username":"${hash}"`));
    expect(line).toMatch(/"spiffe_id":"spiffe:\/\/example.org\/service\/hosted","host":"host-web-1"/);
  }
  expect(await runLockstep(cluster.node, 'service replace-credentials hosted')).toMatchObject({ code: 0 });
  await expect.poll(() => readFileSync(reloads, 'utf8')).toBe('\n\n');

  const session = await openSession(url);
  await containPrincipal(cluster.node.client, 'web-1');
  await session.lost;
  await expect(findAccount(url)).rejects.toThrow();
  await expect.poll(() => cluster.listLeases(path)).toEqual([]);
});

test("with her own token, --write-env needs the user's consent to a definition's reserved variable", async () => {
  const path = await cluster.createRole('reserved');
  const env = { DATABASE_URL: { relay: path }, NODE_OPTIONS: { relay: path, template: '--require=./hers.js' } };
  await declareService(cluster.node, 'reserved', { env });
  await using relay = startAsRoot('relay', '--service', 'reserved', '--write-env', 'reserved.env');
  await waitUntil(() => relay.lines[0] ?? relay.child.exitCode !== null);
  expect(relay.lines).toEqual([]);
  await relay.ended;
  expect(relay.errorLines.join('\n')).toMatch(
    /would set NODE_OPTIONS[^]*consent add sys\/services\/reserved NODE_OPTIONS/,
  );
  expect(existsSync(join(programFolder, 'reserved.env'))).toBe(false);
  expect(await cluster.listLeases(path)).toEqual([]);
});

test("in a pod, the sidecar writes the service's variables, and outlives its tokens", async () => {
  const api = await startApiServer(Date.now);
  onTestFinished(() => api.close());
  await cluster.write('sys/auth/kubernetes', { type: 'kubernetes' });
  await cluster.write('auth/kubernetes/config', {
    kubernetes_host: api.url,
    kubernetes_ca_cert: certificate,
    token_reviewer_jwt: await api.accounts.token('kube-system/reviewer'),
  });
  await limitTokens({ kubernetes: 'shop/web' });
  const path = await cluster.createRole('cart');
  const env = {
    API: 'secret/shop/api',
    DATABASE_URL: { relay: path },
    PGPORT: { relay: path, template: '{{ port }}' },
  };
  await declareService(cluster.node, 'cart', { runs_on: { kubernetes: 'shop/web' }, env });
  const { http: port } = await reservePorts();
  const mount =
    'mount -n -t tmpfs none /run; mkdir -p /run/secrets/lockstep; echo $TOKEN > /run/secrets/lockstep/token';
  const relay = `${lockstep.join(' ')} relay --service cart --port ${port} --password-file pod/password --write-env pod/env`;
  const TOKEN = await api.accounts.token('shop/web', { audience: 'lockstep' });
  {
    await using sidecar = startProgram(['unshare', '--mount', 'sh', '-ec', `${mount}; exec ${relay}`], {
      ...getAddress(),
      TOKEN,
    });
    await waitForLine(sidecar);
    const loaded = await startProgram(['sh', '-ac', '. pod/env; printenv PGPORT DATABASE_URL API_KEY'], {}).ended;
    const [printedPort, url = '', ...others] = loaded.out.split('\n');
    expect([printedPort, url, others]).toEqual([String(port), expect.stringMatching(urlPattern), []]);
    await collectAccounts(url, 4);
    expect([...sidecar.lines, ...sidecar.errorLines].join()).not.toContain(new URL(url).password);
  }
  expect(await cluster.listLeases(path)).toEqual([]);
});
