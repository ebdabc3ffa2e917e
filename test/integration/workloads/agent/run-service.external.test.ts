// `lockstep run -service` in each place, and the users of an agent's services.
// Some tests need root, for a mount namespace.
import { spawn } from 'node:child_process';
import { generateKeyPairSync, sign } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { startApiServer } from '@lockstep/auth/kubernetes/api-server.fixture';
import { certificate } from '@lockstep/auth/signed-token/tls-server.fixture';
import { PodService } from '@lockstep/agent/service/pod-service';
import { openAgentContext } from '@lockstep/agent/workload/context';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { repositoryRoot } from '../../../../scripts/source-tree.ts';
import { docCommandEnv } from '../../../docs/page-commands.ts';
import { reservePorts } from '../../../support/cluster/ports.ts';
import { createTemporaryFolder } from '../../../support/temporary-folder.ts';
import { HostMachine } from '../hosts/enrolled-host.fixture.ts';
import type { SecretsCluster } from './secrets-cluster.fixture.ts';
import {
  declareService,
  isReady,
  runAgentCommand,
  startHost,
  startServiceCluster,
  waitForService,
} from './services.fixture.ts';

const folder = createTemporaryFolder('lockstep-run-service-').path;
const lockstep = `${process.execPath} ${join(repositoryRoot, 'scripts/bundle/cli.cjs')}`;
const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 2_048 });
const env = { API: 'secret/shop/api' };
const repository = { repository: 'shop/orders', branch: 'main' };
const idle = 'for i in $(seq 3000); do sleep 0.05; done 2>/dev/null';
const isRoot = process.getuid?.() === 0;
let cluster: SecretsCluster;

beforeAll(async () => {
  cluster = await startServiceCluster();
  for (const mount of ['jwt', 'gitlab']) {
    await cluster.write(`sys/auth/${mount}`, { type: 'jwt' });
    const jwt_validation_pubkeys = publicKey.export({ type: 'spki', format: 'pem' }).toString();
    await cluster.write(`auth/${mount}/config`, { jwt_validation_pubkeys });
  }
});
afterAll(() => cluster.close());

/** Starts a shell script that knows the cluster's address, but has no token. */
function start(script: string, variables: NodeJS.ProcessEnv = {}, launcher: readonly string[] = []) {
  const { http: LOCKSTEP_ADDR, caFile: LOCKSTEP_CACERT } = cluster.node;
  const [program, ...args] = [...launcher, 'sh', '-ec', script];
  const options = {
    cwd: folder,
    env: { ...docCommandEnv, HOME: folder, LOCKSTEP_ADDR, LOCKSTEP_CACERT, ...variables },
  };
  const child = spawn(program, args, { ...options, detached: true });
  onTestFinished(() => void child.kill());
  const output = { out: '', error: '' };
  child.stdout.on('data', (chunk: Buffer) => (output.out += chunk.toString()));
  child.stderr.on('data', (chunk: Buffer) => (output.error += chunk.toString()));
  return {
    child,
    output,
    ended: once(child, 'close').then(([code, signal]) => ({ status: code ?? signal, ...output })),
  };
}

const run = (options: string, script: string, variables: NodeJS.ProcessEnv = {}) =>
  start(`exec ${lockstep} run ${options} -- sh -c '${script}'`, variables);
const success = (out: string) => ({ status: 0, out: `${out}\n`, error: '' });
const failure = (status: number, reason: RegExp) => ({ status, out: '', error: expect.stringMatching(reason) });

function signJwt(claims: object): string {
  const iat = Math.floor(Date.now() / 1_000);
  const parts = [{ alg: 'RS256' }, { sub: 'job', aud: 'lockstep', iat, exp: iat + 600, ...claims }];
  const body = parts.map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
  return `${body}.${sign('sha256', Buffer.from(body), privateKey).toString('base64url')}`;
}

const signGitLabJwt = (ref: string): string => signJwt({ project_path: 'shop/orders', ref, ref_type: 'branch' });

it("logs in from the declared branch in GitHub Actions, and not with the job's other token", async () => {
  await declareService(cluster.node, 'github', { runs_on: { github: repository }, env });
  const server = createServer(({ url = '', headers }, response) => {
    const aud = new URLSearchParams(url.split('?')[1]).get('audience');
    const ref = headers.authorization?.replace('Bearer ', 'refs/heads/');
    response.end(JSON.stringify({ value: signJwt({ aud, repository: 'shop/orders', ref }) }));
  });
  const { http: port } = await reservePorts();
  await once(server.listen(port, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const runJob = (branch: string) =>
    run('-mask -service github', 'echo $API_KEY', {
      GITHUB_ACTIONS: 'true',
      ACTIONS_ID_TOKEN_REQUEST_URL: `http://127.0.0.1:${port}/token`,
      ACTIONS_ID_TOKEN_REQUEST_TOKEN: branch,
      LOCKSTEP_TOKEN: cluster.node.rootToken,
    }).ended;
  expect(await runJob('main')).toEqual({
    ...success('hunter2'),
    error: expect.stringContaining('::add-mask::hunter2'),
  });
  expect(await runJob('other')).toEqual(
    failure(2, /cannot log in at auth\/jwt\/login[^]*lockstep service status github[^]*lockstep service check github/),
  );
});

it("follows the definition and the secrets of a service with its own login, as a pod's volume does", async () => {
  const place = { runs_on: { gitlab: repository } };
  await declareService(cluster.node, 'volume', { ...place, env });
  const context = openAgentContext({
    connection: cluster.connection,
    now: Date.now,
    log: () => undefined,
    refreshIntervalMs: 200,
  });
  const directory = join(folder, 'volume');
  const service = new PodService(context, {
    name: 'volume',
    service: 'volume',
    mountPath: '/mnt/lockstep',
    access: { kind: 'agent' },
    directory,
    stateDirectory: `${directory}-state`,
    login: { kind: 'own', login: { method: 'jwt', role: 'service-volume', jwt: () => signGitLabJwt('main') } },
  });
  onTestFinished(() => service.stop({ revoke: true }).finally(context.client.close));
  const read = (file: string): string => readFileSync(join(directory, file), 'utf8');
  await service.ready;
  const before = ['token', 'svid.pem'].map(read);
  await cluster.write('secret/data/shop/volume', { data: { key: 'one' } });
  await declareService(cluster.node, 'volume', { ...place, env: { KEY: 'secret/shop/volume#key' } });
  await expect.poll(() => read('env')).toBe('KEY=one\n');
  await cluster.write('secret/data/shop/volume', { data: { key: 'two' } });
  await expect.poll(() => read('env')).toBe('KEY=two\n');
  expect(['token', 'svid.pem'].map(read)).toEqual(before);
  await declareService(cluster.node, 'volume', { ...place, files: { conf: { template: '$LOCKSTEP_FILES/svid.pem' } } });
  await expect.poll(() => read('env')).toBe('LOCKSTEP_FILES=/mnt/lockstep\n');
  expect(read('conf')).toBe('/mnt/lockstep/svid.pem');
});

it('logs in from GitLab CI at the mount that -login names', async () => {
  await declareService(cluster.node, 'gitlab', { runs_on: { gitlab: repository, mount: 'gitlab' }, env });
  const runJob = (options: string, branch: string) =>
    run(`-service gitlab ${options}`, 'echo $API_KEY$LOCKSTEP_ID_TOKEN', { LOCKSTEP_ID_TOKEN: signGitLabJwt(branch) })
      .ended;
  expect(await runJob('-login gitlab,mount=gitlab', 'main')).toEqual(success('hunter2'));
  expect(await runJob('-login gitlab,mount=gitlab', 'other')).toEqual(failure(2, /cannot log in/));
  expect(await runJob('', 'main')).toEqual(failure(2, /cannot log in at auth\/jwt\/login/));
});

it('passes a token that ends with the run, and restarts the command when the token is replaced', async () => {
  await declareService(cluster.node, 'client', { runs_on: { gitlab: repository } });
  const { child, output, ended } = run(
    '-service client -keep-token -restart -poll-interval 1s',
    `echo $VAULT_TOKEN; ${idle}`,
    { LOCKSTEP_ID_TOKEN: signGitLabJwt('main') },
  );
  const listTokens = (): readonly string[] => output.out.match(/\S+/g) ?? [];
  const send = async (action: string) =>
    (await cluster.node.call('POST', `auth/token/${action}-self`, { token: listTokens().at(-1) })).status;
  await expect.poll(listTokens).toHaveLength(1);
  expect(await send('revoke')).toBe(204);
  await expect.poll(listTokens).toHaveLength(2);
  expect(await send('renew')).toBe(200);
  child.kill();
  await ended;
  expect(await send('renew')).toBe(403);
});

it.each([
  [{ GITHUB_ACTIONS: 'true' }, /service "orders": .*id-token: write/],
  [{ GITLAB_CI: 'true' }, /service "orders": .*declare LOCKSTEP_ID_TOKEN/],
  [
    { KUBERNETES_SERVICE_HOST: '127.0.0.1' },
    /service "orders": .*audience "lockstep".*\/var\/run\/secrets\/lockstep\/token/,
  ],
])('says what is missing for a login with %j', async (variables, reason) => {
  expect(await run('-service orders', 'echo started', variables).ended).toEqual(failure(1, reason));
});

it('names enroll on a machine that has neither a login nor a token', async () => {
  expect(await run('-service orders', 'echo started', { LOCKSTEP_ADDR: 'https://127.0.0.1:1' }).ended).toEqual(
    failure(2, /cannot connect[^]*lockstep agent enroll/),
  );
});

it("logs in with a pod's projected token, and never sends the API server's", async (context) => {
  context.skip(!isRoot, 'a mount namespace requires root');
  const api = await startApiServer(Date.now);
  onTestFinished(() => api.close());
  await cluster.write('sys/auth/kubernetes', { type: 'kubernetes' });
  const token_reviewer_jwt = await api.accounts.token('kube-system/reviewer');
  await cluster.write('auth/kubernetes/config', {
    kubernetes_host: api.url,
    kubernetes_ca_cert: certificate,
    token_reviewer_jwt,
  });
  await declareService(cluster.node, 'pod', { runs_on: { kubernetes: 'shop/web' }, env });
  const runPod = (directory: string, TOKEN: string) => {
    const mount = `mount -n -t tmpfs none /run; mkdir -p /run/secrets/${directory}; echo $TOKEN > /run/secrets/${directory}/token`;
    const variables = { TOKEN, KUBERNETES_SERVICE_HOST: '127.0.0.1' };
    return start(`${mount}; ${lockstep} run -service pod -- printenv API_KEY`, variables, ['unshare', '--mount']).ended;
  };
  expect(await runPod('lockstep', await api.accounts.token('shop/web', { audience: 'lockstep' }))).toEqual(
    success('hunter2'),
  );
  expect(await runPod('kubernetes.io/serviceaccount', await api.accounts.token('shop/web'))).toEqual(
    failure(1, /projected volume/),
  );
});

it("uses a developer's own token, lets -env override a variable, and names the files that it cannot deliver", async () => {
  const files = { 'own.pem': { from: 'svid', format: 'pem' } };
  await declareService(cluster.node, 'laptop', { env: { ...env, URL: 'secret/shop/api#url' }, files });
  await declareService(cluster.node, 'empty');
  const variables = { LOCKSTEP_TOKEN: await cluster.createToken({ policies: ['shop'] }) };
  expect(await run('-service laptop -env URL=secret/shop/api#key', 'echo $API_URL $URL', variables).ended).toEqual({
    ...success('a b hunter2'),
    error: expect.stringMatching(/^lockstep: the file own.pem is not delivered, because .* SVID.*\n$/),
  });
  expect(await run('-service empty', 'echo started', variables).ended).toEqual(
    failure(1, /"empty": its definition has no env and no files/),
  );
  expect(await run('-service unknown', 'echo started', variables).ended).toEqual(
    failure(2, /cannot read the service "unknown"/),
  );
  expect(await run('-service ../mounts', 'echo started', variables).ended).toEqual(
    failure(1, /-service must be a name/),
  );
});

it("uses the token and the cluster of a host's agent, and leaves that token valid", async () => {
  const DB = await cluster.createRole('hosted');
  await declareService(cluster.node, 'hosted', { env: { ...env, DB } });
  await using machine = await startHost(cluster.node, 'web-1', { services: ['hosted'] });
  await waitForService(machine, 'hosted', isReady);
  const leases = await cluster.listLeases(DB);
  const runOnHost = (service: string) =>
    run(`-service ${service} -agent-config ${machine.configFile}`, 'echo $API_KEY', {
      LOCKSTEP_ADDR: 'https://127.0.0.1:1',
      LOCKSTEP_CACERT: '',
    }).ended;
  expect(await runOnHost('hosted')).toEqual(success('hunter2'));
  await expect.poll(() => cluster.listLeases(DB)).toEqual(leases);
  await cluster.write('auth/token/lookup', { token: machine.read('run/hosted/token') });
  expect(await runOnHost('other')).toEqual(
    failure(1, /cannot read \S+\/run\/other\/token; list the service under services/),
  );
});

it('restarts the command when the definition changes, and after a new login', async () => {
  const KEPT = await cluster.createRole('kept');
  const DROPPED = await cluster.createRole('dropped');
  const declare = (variables: object) =>
    declareService(cluster.node, 'server', { runs_on: { gitlab: repository }, env: { KEPT, ...variables } });
  await declare({ DROPPED });
  const script = `echo $KEPT_USERNAME,\${DROPPED_USERNAME:+dropped},$API_KEY; ${idle}`;
  const { child, output, ended } = run('-service server -restart -poll-interval 1s', script, {
    LOCKSTEP_ID_TOKEN: signGitLabJwt('main'),
  });
  await expect.poll(() => output.out).toMatch(/^v-.+,dropped,\n$/);
  const [account] = output.out.split(',');

  await declare({ API: 'secret/shop/later' });
  await expect.poll(() => output.error).toMatch(/env\.API: cannot read secret\/shop\/later/);
  expect(await cluster.listLeases(DROPPED)).toHaveLength(1);
  await cluster.write('secret/data/shop/later', { data: { key: 'new' } });
  await expect.poll(() => output.out).toBe(`${account},dropped,\n${account},,new\n`);
  await expect.poll(() => cluster.listLeases(DROPPED)).toEqual([]);

  await cluster.write('sys/leases/revoke-prefix/auth/jwt/login');
  await expect.poll(() => output.out.split('\n')[2]).toMatch(new RegExp(`^(?!${account},)v-.+,,new$`));
  child.kill();
  expect(await ended).toMatchObject({ status: 'SIGTERM' });
  await expect.poll(() => cluster.listLeases(KEPT)).toEqual([]);
});

it("gives a service's files to the user of its name only if that user has a group of its own", async (context) => {
  context.skip(!isRoot, 'a mount namespace requires root');
  const users = {
    root: 0,
    own: 61_001,
    joined: 61_002,
    primary: 61_003,
    guest: 61_003,
    renamed: 61_005,
    nobody: 61_006,
  };
  const passwd = Object.entries(users).map(
    ([name, gid], at) => `${name}:x:${at && 61_000 + at}:${gid}::/:/bin/false\n`,
  );
  writeFileSync(join(folder, 'passwd'), passwd.join(''));
  const groups = 'root:x:0:guest own:x:61001: joined:x:61002:guest primary:x:61003: users:x:61005: nobody:x:61006: ';
  writeFileSync(join(folder, 'group'), groups.replaceAll(' ', '\n'));
  const refused = ['root', 'joined', 'primary', 'renamed', 'nobody', '61001', 'absent'];
  for (const name of ['own', ...refused]) await declareService(cluster.node, name, { identity: ['svid'] });
  const host = await HostMachine.enroll(cluster.node, 'web-2', ['own', ...refused]);
  const { configFile, folder: machine } = host;
  const launch = (command: string) =>
    start(`for f in passwd group; do mount -n --bind $f /etc/$f; done; exec ${command} -config ${configFile}`, {}, [
      'unshare',
      '--mount',
    ]);

  const agent = launch(`${lockstep} agent`);
  const status = await runAgentCommand(host, 'status -wait=60s own root 61001 absent');
  expect(status.code, agent.output.error).toBe(0);
  const lockedOut = ['joined', 'primary', 'renamed', 'nobody'];
  await expect.poll(() => lockedOut.every((name) => existsSync(join(machine, 'run', name, 'env')))).toBe(true);
  const { code, out } = await runAgentCommand(host, 'status');
  expect([code, ...(out.match(/^\S+(?= +not ready )/gm) ?? [])]).toEqual([2, ...lockedOut]);
  expect(out).toContain(
    'joined: only the agent\'s user can read the files, because the primary group of the user "joined" may be shared',
  );
  expect(statSync(join(machine, 'run/own/svid.key'))).toMatchObject({ uid: 0, gid: 61_001, mode: 0o100640 });
  for (const name of refused)
    expect(statSync(join(machine, 'run', name)), name).toMatchObject({ uid: 0, mode: 0o40700 });
  agent.child.kill();
  await agent.ended;

  writeFileSync(join(folder, 'getent'), '#!/bin/sh\nexit 1\n', { mode: 0o755 });
  const blind = launch(`env PATH=${folder}:$PATH ${lockstep} agent`);
  await expect
    .poll(() => runAgentCommand(host, 'status own'))
    .toMatchObject({
      code: 2,
      out: expect.stringMatching(/own +access .*the lookup of the user .* failed.*set user or group/),
    });
  blind.child.kill();
  await blind.ended;

  const unprivileged = await launch(`unshare --map-user=61009 --map-group=61009 ${lockstep} agent validate`).ended;
  expect(unprivileged.out).toContain(
    "own: only the agent's user can read the files, because the agent is neither root nor a member",
  );
});
