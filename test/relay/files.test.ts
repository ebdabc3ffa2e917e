// One definition with a certificate and a relay in a file, in `lockstep run` and on a host.
import { createPrivateKey, generateKeyPairSync, sign, X509Certificate } from 'node:crypto';
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { SecretsCluster } from '../integration/workloads/agent/secrets-cluster.fixture.ts';
import {
  declareService,
  isReady,
  startHost,
  startServiceCluster,
  waitForService,
} from '../integration/workloads/agent/services.fixture.ts';
import { reservePorts } from '../support/cluster/ports.ts';
import { waitUntil } from '../support/wait.ts';
import { lockstep, type Program, programFolder, startProgram } from './program.fixture.ts';
import { findAccount } from './relay.fixture.ts';

const jobKeys = generateKeyPairSync('ec', { namedCurve: 'P-256' });
/** Prints its argument, the variable, and the file's lines, all on one line. */
const printConfig = [
  'sh',
  '-c',
  'echo "$1" "$(printenv LOCKSTEP_FILES)" $(cat "$1"); exec sleep 600',
  'sh',
  '$LOCKSTEP_FILES/app.conf',
];
const printFolder = ['sh', '-c', 'ulimit -c 0; printenv LOCKSTEP_FILES; exec sleep 600'];
const keyFile = { key: { from: 'secret/shop/api', field: 'key' } };
let cluster: SecretsCluster;
let memberToken: string;

beforeAll(async () => {
  cluster = await startServiceCluster();
  await cluster.write('sys/policies/acl/member', {
    policy: `path "secret/data/shop/*" { capabilities = ["read"] }
      path "sys/services/*" { capabilities = ["read"] }
      path "database/creds/*" { capabilities = ["read"] }
      path "pki/issue/web" { capabilities = ["update"] }`,
  });
  memberToken = await cluster.createToken({ policies: ['member'] });
  await declareService(cluster.node, 'small', { files: keyFile });
});
afterAll(() => cluster.close());

function getAccess(): NodeJS.ProcessEnv {
  return { LOCKSTEP_ADDR: cluster.node.http, LOCKSTEP_CACERT: cluster.node.caFile, LOCKSTEP_TOKEN: memberToken };
}

function start(args: readonly string[], variables: NodeJS.ProcessEnv = {}): Program {
  return startProgram([...lockstep, ...args], { ...getAccess(), XDG_RUNTIME_DIR: programFolder, ...variables });
}

const run = (options: string, command: readonly string[], variables?: NodeJS.ProcessEnv): Program =>
  start(['run', ...options.split(' '), '--', ...command], variables);

async function waitForLine(program: Program, index = 0): Promise<string> {
  await waitUntil(() => program.lines[index] ?? program.child.exitCode !== null);
  return program.lines[index] ?? expect.unreachable(program.errorLines.join('\n'));
}

async function declareApplication(name: string, settings: object = {}) {
  const relay = await cluster.createRole(name);
  const { http: port } = await reservePorts();
  const certificate = { from: 'pki/issue/web', common_name: 'chat.example.org' };
  const files = {
    'app.conf': {
      sources: { db: { relay, port }, api: 'secret/shop/api' },
      template:
        'postgresql://{{db.username}}:{{db.password}}@{{db.host}}:{{db.port}}/postgres\n$LOCKSTEP_FILES/tls.pem\n{{api.key}}\n',
    },
    'tls.pem': { ...certificate, field: 'chain' },
    'tls.key': { ...certificate, field: 'private_key' },
  };
  await declareService(cluster.node, name, {
    files,
    env: { KEY: { value: '${LOCKSTEP_FILES}/tls.key' } },
    ...settings,
  });
  return relay;
}

/** Checks what `printConfig` has printed for the service of `declareApplication`. */
async function checkApplication(program: Program, name: string) {
  const [config, folder = '', url = '', chainFile = '', key] = (await waitForLine(program)).split(' ');
  expect([config, chainFile, key]).toEqual([`${folder}/app.conf`, `${folder}/tls.pem`, 'hunter2']);
  const certificate = new X509Certificate(readFileSync(chainFile));
  expect(certificate.subject).toBe('CN=chat.example.org');
  expect(certificate.checkPrivateKey(createPrivateKey(readFileSync(`${folder}/tls.key`)))).toBe(true);
  expect(await findAccount(url)).toContain(name);
  await expect(findAccount(url.replace(/:\w+@/, ':wrong@'))).rejects.toThrow(/password/);
  const { password } = new URL(url);
  expect(password).toMatch(/^[\da-f]{32}$/);
  expect(cluster.node.audited + program.errorLines.join()).not.toContain(password);
  return { folder, url, password };
}

test("run delivers the files with a person's token, who may use only the named PKI path", async () => {
  const relay = await declareApplication('laptop');
  await using program = run('--service laptop', printConfig);
  const { folder } = await checkApplication(program, 'laptop');
  expect(dirname(dirname(folder))).toBe(programFolder);
  expect([folder, `${folder}/tls.key`].map((path) => statSync(path).mode & 0o777)).toEqual([0o700, 0o600]);
  program.child.kill();
  expect(await program.ended).toMatchObject({ status: 'SIGTERM', error: '' });
  expect(existsSync(dirname(folder))).toBe(false);
  await expect.poll(() => cluster.listLeases(relay)).toEqual([]);
});

test("run delivers the files with a CI job's identity, which may use only the derived PKI role", async () => {
  await cluster.write('sys/auth/jwt', { type: 'jwt' });
  const jwt_validation_pubkeys = jobKeys.publicKey.export({ type: 'spki', format: 'pem' }).toString();
  await cluster.write('auth/jwt/config', { jwt_validation_pubkeys });
  await declareApplication('job', { runs_on: { gitlab: { repository: 'shop/chat', branch: 'main' } } });
  const iat = Math.floor(Date.now() / 1_000);
  const claims = { sub: 'job', aud: 'lockstep', iat, exp: iat + 600 };
  const place = { project_path: 'shop/chat', ref: 'main', ref_type: 'branch', ref_path: 'refs/heads/main' };
  const parts = [{ alg: 'ES256' }, { ...claims, ...place }];
  const text = parts.map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
  const signature = sign('sha256', Buffer.from(text), { key: jobKeys.privateKey, dsaEncoding: 'ieee-p1363' });
  const LOCKSTEP_ID_TOKEN = `${text}.${signature.toString('base64url')}`;
  await using program = run('--service job', printConfig, { LOCKSTEP_ID_TOKEN, LOCKSTEP_TOKEN: '' });
  await checkApplication(program, 'job');
});

test("on a host, the relay gets the password of the agent's file, which outlives the agent", async () => {
  await declareApplication('hosted');
  const reloads = join(programFolder, 'file-reloads');
  await using machine = await startHost(cluster.node, 'web-1', {
    services: { hosted: { reload: ['sh', '-c', `echo "$LOCKSTEP_FILES" >> ${reloads}`] } },
  });
  await waitForService(machine, 'hosted', isReady);
  const options = `--service hosted --only-relays --agent-config ${machine.configFile}`;
  const loadEnv = ['sh', '-ac', `. ${dirname(machine.configFile)}/run/hosted/env; exec "$@"`, 'sh'];
  const program = startProgram([...loadEnv, ...lockstep, 'run', ...options.split(' '), '--', ...printConfig], {});
  onTestFinished(program[Symbol.asyncDispose]);
  const { folder, url, password } = await checkApplication(program, 'hosted');
  expect(machine.read('run/hosted/env')).toMatch(
    new RegExp(`^KEY='?${folder}/tls.key'?\nLOCKSTEP_FILES='?${folder}'?\n$`),
  );
  await machine.agent?.stop();
  await machine.startAgent();
  await waitForService(machine, 'hosted', isReady);
  expect(machine.read('run/hosted/app.conf')).toContain(url);
  expect(readFileSync(reloads, 'utf8')).toBe(`${folder}\n`);
  expect(JSON.stringify([machine.logged, machine.agent?.status(), cluster.node.audited])).not.toContain(password);
  program.child.kill();
  await program.ended;
  expect(existsSync(`${folder}/app.conf`)).toBe(true);

  // A pod's sidecar finds the same file through the variable.
  expect(await start(['relay', '--service', 'hosted']).ended).toMatchObject({
    status: 1,
    error: expect.stringMatching(/only the file's writer knows its password.*set LOCKSTEP_FILES/),
  });
  await using sidecar = start(['relay', '--service', 'hosted'], { LOCKSTEP_FILES: folder });
  expect(await waitForLine(sidecar)).not.toContain(password);
  expect(await findAccount(url)).toContain('hosted');
});

test("with --restart, another role takes over a file's port, and a port changes only with its file", async () => {
  const { http: port, grpc: nextPort } = await reservePorts();
  const template = 'postgresql://app:{{password}}@{{host}}:{{port}}/postgres';
  const declare = async (role: string) =>
    declareService(cluster.node, 'moving', {
      files: { 'app.conf': { relay: await cluster.createRole(role), port, template } },
    });
  await declare('before');
  await using program = run('--service moving --restart --poll-interval=1s', printConfig);
  const [, , url = ''] = (await waitForLine(program)).split(' ');
  expect(await findAccount(url)).toContain('before');
  await declare('after');
  await expect.poll(() => findAccount(url)).toContain('after');

  await declareService(cluster.node, 'moving', {
    files: {
      'app.conf': { relay: 'database/creds/after', port: nextPort, template },
      later: { from: 'secret/shop/later', format: 'json' },
    },
  });
  await expect.poll(() => program.errorLines.join()).toContain('cannot read secret/shop/later');
  expect(await findAccount(url)).toContain('after');
  await cluster.write('secret/data/shop/later', { data: { key: 'value' } });
  const [, , nextUrl = ''] = (await waitForLine(program, 1)).split(' ');
  expect([new URL(nextUrl).port, await findAccount(nextUrl)]).toEqual([
    `${nextPort}`,
    expect.stringContaining('after'),
  ]);
  await expect.poll(() => findAccount(url).catch(() => 'closed')).toBe('closed');
});

test.each([
  'HUP',
  'INT',
  'QUIT',
  'TERM',
  'USR1',
  'USR2',
  'ABRT',
  'ALRM',
  'VTALRM',
  'PROF',
  'IO',
  'PWR',
  'XCPU',
  'TRAP',
  'SYS',
  'STKFLT',
] as const)('the folder is removed after SIG%s, and --restart does not start the command again', async (name) => {
  const script = 'ulimit -c 0; echo $$ "$(printenv LOCKSTEP_FILES)"; exec sleep 600 >/dev/null 2>&1';
  await using program = run('--service small --restart', ['sh', '-c', script]);
  const [pid, folder = ''] = (await waitForLine(program)).split(' ');
  expect(readFileSync(`${folder}/key`, 'utf8')).toBe('hunter2');
  program.child.kill(`SIG${name}`);
  await program.ended;
  // These signals end only run.
  if (['TRAP', 'SYS', 'STKFLT'].includes(name)) process.kill(Number(pid));
  expect([existsSync(dirname(folder)), program.lines.length]).toEqual([false, 1]);
});

test('the next run removes the folder of a killed run, and not that of a running one', async () => {
  await using running = run('--service small', printFolder);
  const killed = run('--service small', ['sh', '-c', 'printenv LOCKSTEP_FILES; kill -KILL $PPID']);
  const folders = [await waitForLine(running), (await killed.ended).out];
  expect(folders.map((folder) => existsSync(`${folder}/key`))).toEqual([true, true]);
  await run('--env secret/shop/api', ['true']).ended;
  expect(folders.map((folder) => existsSync(dirname(folder)))).toEqual([true, false]);
});

test.each([
  [
    'a missing secret',
    { from: 'secret/shop/absent', format: 'json' },
    2,
    /files\.bad: cannot read secret\/shop\/absent/,
  ],
  ['a missing field', { from: 'secret/shop/api', template: '{{ absent }}' }, 1, /files\.bad: .*absent is missing/],
  [
    'a denied certificate',
    { from: 'pki/sign/web', common_name: 'a', format: 'pem' },
    2,
    /files\.bad: .*pki\/sign\/web/,
  ],
])('%s fails the delivery, and the command does not start', async (_, bad, status, message) => {
  await declareService(cluster.node, 'broken', { files: { ...keyFile, bad } });
  expect(await run('--service broken', ['echo', 'started']).ended).toEqual({
    status,
    out: '',
    error: expect.stringMatching(message),
  });
});

test('a running command keeps its last variables and files while a secret breaks either, and then restarts once', async () => {
  const put = (data: object) => cluster.write('secret/data/shop/live', { data: { ...data } });
  await put({ a: '1', b: '1' });
  await declareService(cluster.node, 'live', {
    env: { A: 'secret/shop/live#a' },
    files: { b: { from: 'secret/shop/live', field: 'b' } },
  });
  const script = 'echo "$A" "$(cat $LOCKSTEP_FILES/b)" $LOCKSTEP_FILES; exec sleep 600';
  await using program = run('--service live --restart --poll-interval=1s', ['sh', '-c', script]);
  const [, , folder] = (await waitForLine(program)).split(' ');
  for (const [data, problem] of [
    [{ a: '2' }, /keeps its last values: .*no field "b"/],
    [{ b: '3' }, /keeps its last values: .*"a" is missing/],
  ] as const) {
    await cluster.write('secret/data/shop/live', { data, options: { force: true } });
    await expect.poll(() => program.errorLines.join('\n')).toMatch(problem);
    expect([program.lines.length, readFileSync(`${folder}/b`, 'utf8')]).toEqual([1, '1']);
  }
  await put({ a: '4', b: '4' });
  await waitForLine(program, 1);
  await put({ a: '4', b: '5' });
  await waitForLine(program, 2);
  expect(program.lines).toEqual(['1 1', '4 4', '4 5'].map((values) => `${values} ${folder}`));
});

test('without --restart, a certificate is renewed in place, and a lease is shared with the variables', async () => {
  const path = await cluster.createRole('shared');
  await declareService(cluster.node, 'renewed', {
    env: { NAME: `${path}#username` },
    files: {
      name: { from: path, field: 'username' },
      'tls.pem': { from: 'pki/issue/web', common_name: 'a.example.org', ttl: '4s', format: 'pem' },
    },
  });
  await using program = run('--service renewed', ['sh', '-c', 'echo $NAME $LOCKSTEP_FILES; exec sleep 600']);
  const [name, folder] = (await waitForLine(program)).split(' ');
  const readSerial = (): string => new X509Certificate(readFileSync(`${folder}/tls.pem`)).serialNumber;
  const first = readSerial();
  await expect.poll(readSerial).not.toBe(first);
  expect([readFileSync(`${folder}/name`, 'utf8'), program.lines.length]).toEqual([name, 1]);
});

test('a command that needs its token only for its files outlives the token', async () => {
  const LOCKSTEP_TOKEN = await cluster.createToken({ policies: ['member'], ttl: 3, explicit_max_ttl: 5 });
  await using program = run('--service small', printFolder, { LOCKSTEP_TOKEN });
  const folder = await waitForLine(program);
  await expect.poll(() => program.errorLines.join()).toContain('the files are no longer renewed, because the token');
  expect([program.child.exitCode, readFileSync(`${folder}/key`, 'utf8')]).toEqual([null, 'hunter2']);
});

test('without a folder in memory, run uses a private one on disk, and removes it', async (context) => {
  context.skip(process.getuid?.() !== 0, 'needs root, for a mount namespace');
  const withoutMemory = ['unshare', '--mount', 'sh', '-ec', 'mount -n -t tmpfs -o ro none /dev/shm; exec "$@"', 'sh'];
  const script = 'stat -c "%a %n" $LOCKSTEP_FILES; cat $LOCKSTEP_FILES/key';
  const args = [...withoutMemory, ...lockstep, 'run', '--service', 'small', '--', 'sh', '-c', script];
  const { out, error } = await startProgram(args, { ...getAccess(), XDG_RUNTIME_DIR: '', TMPDIR: programFolder }).ended;
  const [mode, folder = '', key] = out.split(/\s/);
  expect([mode, dirname(dirname(folder)), key]).toEqual(['700', programFolder, 'hunter2']);
  expect(error).toContain('no folder in memory');
  expect(existsSync(dirname(folder))).toBe(false);
});

test('run warns of an argument in which a shell has already replaced the variable', async () => {
  expect(await run('--service small', ['true', '--config=/key']).ended).toMatchObject({
    status: 0,
    error: expect.stringContaining("write '$LOCKSTEP_FILES/key' in single quotes"),
  });
});

test('--restart starts a crashed command again, and ends when it succeeds', async () => {
  const counter = join(programFolder, 'starts');
  writeFileSync(counter, '');
  const script = `echo >> ${counter}; case $(wc -l < ${counter}) in 1) exit 3;; 2) kill -KILL $$;; esac`;
  expect(await run('--env secret/shop/api --restart', ['sh', '-c', script]).ended).toEqual({
    status: 0,
    out: '',
    error:
      'lockstep: the command exited with 3; restarting it in 0.5s\n' +
      'lockstep: the command was ended by SIGKILL; restarting it in 1s',
  });
});

test('Ctrl-C ends the wait for a restart', async () => {
  await using program = run('--service small --restart', ['sh', '-c', 'printenv LOCKSTEP_FILES; exit 1']);
  await expect.poll(() => program.errorLines.join()).toContain('restarting it in 2s');
  program.child.kill('SIGINT');
  expect(await program.ended).toMatchObject({ status: 'SIGINT' });
  expect(program.lines.map((folder) => existsSync(folder))).toEqual([false, false, false]);
});
