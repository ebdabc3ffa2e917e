import { spawn } from 'node:child_process';
import { generateKeyPairSync, sign } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type JsonObject, requireApplied } from '@lockstep/client';
import { requireAppliedOutcome, requireText } from '@lockstep/client/rotation/responses';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { repositoryRoot } from '../../../../scripts/source-tree.ts';
import { docCommandEnv } from '../../../docs/page-commands.ts';
import { reservePorts } from '../../../support/cluster/ports.ts';
import { shortWaitTimeoutMs } from '../../../support/wait.ts';
import { SecretsCluster } from './secrets-cluster.fixture.ts';

const folder = mkdtempSync(join(tmpdir(), 'lockstep-run-'));
const cli = join(repositoryRoot, 'scripts/bundle/cli.cjs');
let cluster: SecretsCluster;
beforeAll(async () => {
  cluster = await SecretsCluster.start();
  await cluster.write('secret/data/app', { data: { password: 'hunter2', port: 5432 } });
});
afterAll(async () => {
  await cluster.close();
  rmSync(folder, { recursive: true });
});

/** Starts a program in a session of its own, so that it has no terminal even if the tests have one. */
function startProgram(program: string, args: readonly string[], variables: NodeJS.ProcessEnv = {}) {
  const { http, caFile, rootToken } = cluster.node;
  const settings = { LOCKSTEP_ADDR: http, LOCKSTEP_CACERT: caFile, LOCKSTEP_TOKEN: rootToken };
  const env = { ...docCommandEnv, HOME: folder, ...settings, ...variables };
  const child = spawn(program, args, { cwd: folder, env, detached: true });
  onTestFinished(() => void child.kill());
  const output = { out: '', error: '' };
  child.stdout.on('data', (chunk: Buffer) => (output.out += chunk.toString()));
  child.stderr.on('data', (chunk: Buffer) => (output.error += chunk.toString()));
  const ended = once(child, 'close').then(([code, signal]) => ({ status: code ?? signal, ...output }));
  const waitFor = (text: RegExp, stream: 'out' | 'error' = 'out'): Promise<void> =>
    expect.poll(() => output[stream]).toMatch(text);
  return { child, output, ended, waitFor };
}

function lockstep(line: string, command: readonly string[] = [], variables: NodeJS.ProcessEnv = {}) {
  return startProgram(process.execPath, [cli, ...line.split(' '), ...command], variables);
}

/** Runs a shell script, which can call `idle` to wait for signals. `idle` outlasts the deadline of a wait. */
function run(options: string, script: string, variables: NodeJS.ProcessEnv = {}) {
  const idle = 'idle() { for i in $(seq 3000); do sleep 0.05; done; } 2>/dev/null';
  return lockstep(`run ${options} -- sh -c`, [`${idle}; ${script}`], variables);
}

const expectNoLeases = (path: string): Promise<void> => expect.poll(() => cluster.listLeases(path)).toEqual([]);

describe('a .env file', () => {
  it.each(['\n', '\r\n'])('reaches npm start unchanged if its lines end with %j', async (end) => {
    const DATABASE_URL = 'postgres://app:p%40ss$1@localhost:5432/app?sslmode=disable&a=b';
    const text = `\uFEFF# Local settings\nexport PORT=3000 # HTTP\nNODE_ENV = production\n\nDATABASE_URL=${DATABASE_URL}
KEY="-----BEGIN KEY-----\nYQ==\n-----END KEY-----"\nESCAPED="a\\nb"\nJSON='{"a": "#é"}'\nEMPTY=\n`;
    writeFileSync(join(folder, '.env'), text.replaceAll('\n', end));
    const scripts = { start: 'node -p "JSON.stringify(process.env)"' };
    writeFileSync(join(folder, 'package.json'), JSON.stringify({ scripts }));
    expect(await lockstep('kv put secret/dotenv @.env').ended).toMatchObject({ status: 0, error: '' });
    const { out } = await lockstep('run --env secret/dotenv -- npm start --silent --no-update-notifier').ended;
    expect(JSON.parse(out)).toMatchObject({
      PORT: '3000',
      NODE_ENV: 'production',
      DATABASE_URL,
      KEY: '-----BEGIN KEY-----\nYQ==\n-----END KEY-----',
      ESCAPED: 'a\nb',
      JSON: '{"a": "#é"}',
      EMPTY: '',
    });
  });

  it.each(['put app a=b', 'get app', 'put app/staging a=b'])('needs a mount, as kv %s explains', async (line) => {
    expect((await lockstep(`kv ${line}`).ended).error).toContain('starts with its mount, as in secret/app');
  });
});

describe('lockstep run', () => {
  it('passes variables, arguments, stdin and the exit code, but not the token', async () => {
    const script = 'echo "$APP_PASSWORD $APP_PORT $KEPT [$LOCKSTEP_TOKEN$VAULT_TOKEN] $*"; cat; exit 42';
    const variables = { APP_PORT: '1', KEPT: 'kept', VAULT_TOKEN: 'other' };
    const args = [script, 'sh', '-jar', '--format', '-h', '--'];
    const { child, ended } = lockstep('run -env APP=secret/app -- sh -c', args, variables);
    child.stdin.end('input');
    expect(await ended).toEqual({ status: 42, out: 'hunter2 5432 kept [] -jar --format -h --\ninput', error: '' });
    expect((await run('-keep-token -env secret/app', 'printf $LOCKSTEP_TOKEN').ended).out).toBe(cluster.node.rootToken);
  });

  it('maps fields of one lease from the default file, and ends the lease with only the default policy', async () => {
    const path = await cluster.createRole('narrow');
    const token = await cluster.createToken({ policies: [await cluster.createPolicy('narrow', [path])] });
    writeFileSync(join(folder, '.lockstep-env'), `PGUSER=${path}#username\nPGPASSWORD=${path}#password\n`);
    const script = 'echo "$PGUSER $PGPASSWORD"; cat';
    const { child, output, ended, waitFor } = lockstep('run -- sh -c', [script], { LOCKSTEP_TOKEN: token });
    await waitFor(/\n/);
    const [username, password] = output.out.trim().split(' ');
    await cluster.query({ username, password });
    child.stdin.end();
    expect(await ended).toMatchObject({ status: 0, error: 'lockstep: using .lockstep-env\n' });
    await expectNoLeases(path);
    await expect(cluster.query({ username, password })).rejects.toThrow();
    await cluster.write('auth/token/lookup', { token });
  });

  it('reads the default file beside a relay', async () => {
    const path = await cluster.createRole('beside');
    writeFileSync(join(folder, '.lockstep-env'), `APP=secret/app\nURL=secret/app#password\n`);
    const { out } = await run(`-relay URL=${path}`, 'echo $APP_PORT $URL').ended;
    expect(out).toMatch(/^5432 postgresql:/);
  });

  it('names every secret that it cannot read, starts nothing and revokes the other leases', async () => {
    const path = await cluster.createRole('partial');
    const policy = await cluster.createPolicy('partial', [path, 'secret/data/missing']);
    const LOCKSTEP_TOKEN = await cluster.createToken({ policies: [policy] });
    writeFileSync(join(folder, 'partial'), `DB=${path}\nA=secret/app\nB=secret/missing`);
    const { status, out, error } = await run('--denial-id -f partial', 'echo started', { LOCKSTEP_TOKEN }).ended;
    expect([status, out]).toEqual([2, '']);
    expect(error).toMatch(/partial:2: cannot read secret\/app: .*"read" capability on "secret\/data\/app"/);
    expect(error).toMatch(/partial:3: cannot read secret\/missing: .*does not exist/);
    const explained = await lockstep(/policy explain \S+/.exec(error)?.[0] ?? '').ended;
    expect(explained.out).toContain('secret/data/app');
    await expectNoLeases(path);
  });

  it.each([
    ['-- no-such-program', 127, 'no-such-program: command not found'],
    ['-- true&&false', 127, "use sh -c '…'"],
    ['-- /dev/null', 126, 'cannot execute /dev/null (EACCES)'],
    ['-env A=secret/app#pass -- true', 1, 'the field "pass" is missing or null; the secret has ["password","port"]'],
    ['-env A=auth/token/lookup-self#id -- true', 2, 'a token is not a secret that can be delivered'],
    ['-env A=secret/data/app -- true', 2, 'write the path without "data/"'],
    ['-env A=nowhere/app -- true', 2, 'no secrets engine is mounted at this path'],
    ['echo --namespace other', 1, 'put the options first, then --, then the command'],
  ])('fails with %s, and leaves no lease', async (rest, status, message) => {
    const path = await cluster.createRole('failing');
    const result = await lockstep(`run -env DB=${path} ${rest}`).ended;
    expect(result).toEqual({ status, out: '', error: expect.stringContaining(message) });
    expect(await cluster.listLeases(path)).toEqual([]);
  });

  it.each([
    ['', /No token was given/],
    ['hvs.expired', /check that the token has not expired/],
  ])('explains the token %j', async (LOCKSTEP_TOKEN, message) => {
    const result = await run('-env secret/app', 'echo started', { LOCKSTEP_TOKEN }).ended;
    expect(result).toEqual({ status: 2, out: '', error: expect.stringMatching(message) });
  });

  it('uses the namespace of the option or of the path', async () => {
    await cluster.write('sys/namespaces/shop');
    await cluster.write('shop/sys/mounts/kv', { type: 'kv-v2' });
    await cluster.write('shop/kv/data/app', { data: { KEY: 'shop' } });
    expect((await run('-namespace shop -env kv/app', 'echo $KEY').ended).out).toBe('shop\n');
    expect((await run('-env shop/kv/app', 'echo $KEY').ended).out).toBe('shop\n');
    expect((await run('-env shop/auth/token/lookup-self', 'echo $id').ended).out).toBe('');
  });

  it('ends a lease in a child namespace with only the permission to renew it', async () => {
    const { connectionUrl: connection_url, admin } = cluster.postgresql;
    const plugin = { plugin_name: 'postgresql-database-plugin', connection_url, ...admin, allowed_roles: '*' };
    const creation_statements = `CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}'`;
    await cluster.write('sys/namespaces/team');
    await cluster.write('sys/config/namespace-access/team', { allowed_addresses: ['127.0.0.1'] });
    await cluster.write('team/sys/mounts/db', { type: 'database' });
    await cluster.write('team/db/config/test', plugin);
    await cluster.write('team/db/roles/app', { db_name: 'test', creation_statements });
    const policy = `path "team/db/creds/app" { capabilities = ["read"] }
      path "team/sys/leases/renew" { capabilities = ["update"] }`;
    await cluster.write('sys/policies/acl/team', { policy });
    const LOCKSTEP_TOKEN = await cluster.createToken({ policies: ['team'] });
    for (const options of ['-env DB=team/db/creds/app', '-namespace team -env DB=db/creds/app'])
      expect(await run(options, 'test $DB_USERNAME', { LOCKSTEP_TOKEN }).ended).toMatchObject({ status: 0, error: '' });
    const list = () => cluster.admin.request('list', 'team/sys/leases/lookup/db/creds/app');
    await expect.poll(list).toMatchObject({ code: 'not-found' });
  });

  it("keeps the command's exit code if the cluster is down at the end, and starts nothing while it is down", async () => {
    const path = await cluster.createRole('outage');
    const { child, ended, waitFor } = run(`-env DB=${path}`, 'echo ready; cat; exit 3');
    await waitFor(/ready/);
    await cluster.node.stop();
    onTestFinished(() => cluster.node.open());
    child.stdin.end();
    const refused = run(`-env DB=${path}`, 'echo started').ended;
    expect(await ended).toMatchObject({ status: 3, error: expect.stringContaining(`revoke a lease from ${path}`) });
    expect(await refused).toEqual({ status: 2, out: '', error: expect.stringContaining('Is a node running') });
  });

  it('stops what the command leaves behind after SIGTERM, but lets the command stop its own children first', async () => {
    const child = (name: string): string => `(trap 'echo ${name}; exit' TERM; echo started; idle) &`;
    const script = `${child('worker')} trap "echo command; kill $!; wait $!; exit" TERM; ${child('left')} echo ready; idle`;
    const { child: program, ended, waitFor } = run('-env secret/app', script);
    await waitFor(/^((started|ready)\n){3}$/);
    program.kill('SIGTERM');
    expect((await ended).out).toMatch(/\ncommand\nworker\nleft\n$/);
  });

  it('passes signals on, and dies of the signal that ended the command', async () => {
    const path = await cluster.createRole('signals');
    const names = ['HUP', 'INT', 'QUIT', 'USR1', 'USR2'] as const;
    const traps = names.map((name) => `trap 'echo ${name}' ${name}`).join('; ');
    const { child, ended, waitFor } = run(`-env DB=${path}`, `${traps}; echo ready; idle`);
    await waitFor(/ready/);
    for (const name of names) {
      child.kill(`SIG${name}`);
      await waitFor(new RegExp(name));
    }
    child.kill('SIGTERM');
    expect(await ended).toEqual({ status: 'SIGTERM', out: `ready\n${names.join('\n')}\n`, error: '' });
    expect(await cluster.listLeases(path)).toEqual([]);
    expect((await run('-env secret/app', 'kill -USR1 $$').ended).status).toBe(138);
  });

  it('gives the command the terminal, and delivers Ctrl-C once', async () => {
    // The command reports each SIGINT. It then signals its parent, so that a forwarded SIGINT would precede SIGUSR2.
    const program = `
      process.on('SIGINT', () => { console.log('interrupted'); process.kill(process.ppid, 'SIGUSR2'); });
      process.on('SIGUSR2', () => process.exit(7));
      process.stdin.on('data', (line) => console.log('read', String(line).trim(), process.stdout.isTTY));
      console.log('ready');`;
    writeFileSync(join(folder, 'interactive.cjs'), program);
    const line = `exec node ${cli} run -env secret/app -- node interactive.cjs`;
    const { child, ended, waitFor } = startProgram('script', ['-qec', line, '/dev/null']);
    await waitFor(/ready/);
    child.stdin.write('text\n');
    await waitFor(/read text true/);
    child.stdin.write('\u0003');
    const { status, out } = await ended;
    expect([status, out.match(/interrupted/g)?.length]).toEqual([7, 1]);
  });

  it('revokes a lease that is being created when a signal arrives', async () => {
    const creation_statements = `CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}'; SELECT pg_sleep(1)`;
    const path = await cluster.createRole('slow', { creation_statements });
    const { child, ended } = run(`-env DB=${path}`, 'echo started');
    await expect.poll(() => cluster.listLeases(path)).toHaveLength(1);
    child.kill('SIGINT');
    expect(await ended).toMatchObject({ status: 'SIGINT', error: '' });
    expect(await cluster.listLeases(path)).toEqual([]);
  });

  it('renews a lease and its token', async () => {
    const path = await cluster.createRole('renewed', { default_ttl: 16 });
    const policies = [await cluster.createPolicy('renewed', [path])];
    const LOCKSTEP_TOKEN = await cluster.createToken({ policies, ttl: 20 });
    const start = cluster.node.audited.length;
    const { child, ended } = run(`-env DB=${path}`, 'cat', { LOCKSTEP_TOKEN });
    // A late renewal is sent too, so a slow machine only delays these lines. sources.slow.test.ts checks the effect of
    // a renewal.
    for (const renewal of ['sys/leases/renew', 'auth/token/renew-self'])
      await expect.poll(() => cluster.node.audited.slice(start)).toContain(`"path":"${renewal}"`);
    child.stdin.end();
    expect(await ended).toMatchObject({ status: 0 });
  });
});

describe('lockstep run -restart', () => {
  it('restarts for a new value, but not for an unusable one or an outage', async () => {
    const put = (data: { readonly [field: string]: string }) => cluster.write('secret/data/live', { data });
    await put({ key: 'hunter1' });
    const options = '-restart -poll-interval 1s -env KEY=secret/live#key';
    const { child, ended, waitFor } = run(options, 'echo $KEY; idle');
    await waitFor(/hunter1/);
    await put({ other: 'hunter2' });
    await waitFor(/keeps its variables/, 'error');
    await cluster.node.stop();
    await waitFor(/cannot read secret\/live/, 'error');
    await cluster.node.open();
    await put({ key: 'hunter3' });
    await waitFor(/hunter3/);
    child.kill();
    const { out, error } = await ended;
    expect(out).toBe('hunter1\nhunter3\n');
    expect(error).toContain('restarting the command, because KEY changed');
    expect(error).not.toContain('hunter');
  });

  it('restarts with a new account if the lease cannot be extended', async () => {
    const path = await cluster.createRole('short', { default_ttl: 2, max_ttl: 2 });
    const { child, ended, waitFor } = run(`-restart -env DB=${path}`, 'echo $DB_USERNAME; idle');
    await waitFor(/^(.+)\n(?!\1).+\n/);
    child.kill();
    await ended;
  });

  it('kills descendants that ignore SIGTERM', async () => {
    const path = await cluster.createRole('stubborn');
    await cluster.write('secret/data/stubborn', { data: { KEY: 'first' } });
    const script = `[ $KEY = first ] && { (trap '' TERM; echo first; idle) & echo $! > stubborn; }; echo $KEY; idle`;
    const options = `-restart -poll-interval 1s -stop-timeout 1s -env secret/stubborn -env DB=${path}`;
    const { child, output, ended, waitFor } = run(options, script);
    await waitFor(/first\nfirst\n/);
    await cluster.write('secret/data/stubborn', { data: { KEY: 'second' } });
    // With the default poll interval, the restart would follow after a minute.
    await expect.poll(() => output.out, { timeout: shortWaitTimeoutMs }).toMatch(/second/);
    const pid = readFileSync(join(folder, 'stubborn'), 'utf8').trim();
    const { out: state } = await startProgram('sh', ['-c', `cut -d' ' -f3 /proc/${pid}/stat`]).ended;
    expect(state).toMatch(/^Z?\n?$/);
    child.kill();
    await ended;
    expect(await cluster.listLeases(path)).toEqual([]);
  });
});

describe('lockstep run, when its credentials end,', () => {
  const script = `trap 'echo stopped; exit 0' TERM; echo $DB_USERNAME ready; idle`;

  it.each([
    ['-restart', { ttl: 8, explicit_max_ttl: 10 }],
    ['-stop-timeout 5s', { ttl: 10, renewable: false }],
  ])('warns and stops the command, with %s and the token %j', async (options, settings) => {
    const path = await cluster.createRole('ending');
    const policies = [await cluster.createPolicy('ending', [path])];
    const LOCKSTEP_TOKEN = await cluster.createToken({ policies, ...settings });
    expect(await run(`${options} -env DB=${path}`, script, { LOCKSTEP_TOKEN }).ended).toEqual({
      status: 2,
      out: expect.stringMatching(/ready\nstopped\n$/),
      error: expect.stringMatching(/token cannot be extended beyond 2[^]*was stopped, because the token has expired/),
    });
  });

  it('stops the command at the end of a lease that it cannot replace', async () => {
    const path = await cluster.createRole('capped', { default_ttl: 2, max_ttl: 2 });
    const { status, error } = await run(`-env DB=${path}`, script).ended;
    expect([status, error]).toEqual([2, expect.stringMatching(/cannot extend[^]*stopped, because the lease from/)]);
  });

  it('spends only one limited use of a token on checks, and notices when the token ends', async () => {
    const path = await cluster.createRole('limited');
    const token = await cluster.createToken({
      policies: [await cluster.createPolicy('limited', [path])],
      num_uses: 20,
    });
    const { ended, waitFor } = run(`-restart -poll-interval 1s -env DB=${path}`, script, { LOCKSTEP_TOKEN: token });
    await waitFor(/ready/);
    const start = cluster.node.audited.length;
    await expect.poll(() => cluster.node.audited.slice(start).split('"type":"response"').length).toBeGreaterThan(3);
    expect(await cluster.write('auth/token/lookup', { token })).toMatchObject({ num_uses: 18 });
    await cluster.write('auth/token/revoke', { token });
    expect(await ended).toMatchObject({ status: 2 });
  });

  it("starts nothing if the lookup at the start takes the token's last use", async () => {
    const path = await cluster.createRole('spent');
    const LOCKSTEP_TOKEN = await cluster.createToken({
      policies: [await cluster.createPolicy('spent', [path])],
      num_uses: 2,
    });
    expect(await run(`-env DB=${path}`, 'echo started', { LOCKSTEP_TOKEN }).ended).toMatchObject({
      status: 2,
      out: '',
    });
  });

  it('keeps the command through an outage, and stops it after a revocation', async () => {
    const policies = [await cluster.createPolicy('revoked', ['secret/data/app'])];
    const token = await cluster.createToken({ policies, no_default_policy: true });
    const { output, ended, waitFor } = run('-restart -poll-interval 1s -env secret/app', script, {
      LOCKSTEP_TOKEN: token,
    });
    await waitFor(/ready/);
    await cluster.node.stop();
    await waitFor(/cannot check the token/, 'error');
    await cluster.node.open();
    expect(output.out).toBe('ready\n');
    await cluster.write('auth/token/revoke', { token });
    expect(await ended).toMatchObject({ status: 2, out: 'ready\nstopped\n' });
  });
});

describe('lockstep run -login', () => {
  /** Returns the options for a role that can read a database account. */
  async function createAppRole(name: string, settings: JsonObject = {}): Promise<string> {
    const path = await cluster.createRole(name);
    const token_policies = [await cluster.createPolicy(name, [path])];
    await cluster.write(`auth/approle/role/${name}`, { role_id: name, token_policies, ...settings });
    writeFileSync(
      join(folder, name),
      requireText(await cluster.write(`auth/approle/role/${name}/secret-id`), 'secret_id'),
    );
    return `-env DB=${path} -login approle,role_id=${name},secret_id_file=${name}`;
  }

  async function writeWrapped(file: string, path: string, data: JsonObject = {}): Promise<string> {
    const outcome = await cluster.admin.request('write', path, data, { wrapSeconds: 600 });
    const token = requireAppliedOutcome(outcome).wrapped?.token ?? '';
    writeFileSync(join(folder, file), token);
    return token;
  }

  const revokeLogins = () => cluster.write('sys/leases/revoke-prefix/auth/approle/login');

  it.each([
    ['ldap', /-login: method must be one of approle, .*gitlab/],
    ['approle,hunter2', /must have the form METHOD,KEY=VALUE/],
    ['approle,role_id=a,secret_id=hunter2', /-login: secret_id is unknown here/],
    ['approle,role_id=a,secret_id_response_wrapping_path=a/b', /-login: secret_id_file is required/],
    ['github-actions', /id-token: write/],
    ['gitlab', /declare LOCKSTEP_ID_TOKEN/],
  ])('rejects %s', async (login, message) => {
    const result = await run(`-env secret/app -login ${login}`, 'echo started').ended;
    expect(result).toEqual({ status: 1, out: '', error: expect.stringMatching(message) });
    expect(result.error).not.toContain('hunter2');
  });

  it('ignores an inherited token, and revokes its own', async () => {
    const options = await createAppRole('own');
    const listTokens = async () => requireApplied(await cluster.admin.request('list', 'auth/token/accessors'))['keys'];
    const before = await listTokens();
    expect(await run(options, 'test $DB_USERNAME').ended).toEqual({ status: 0, out: '', error: '' });
    expect(before).toEqual(expect.arrayContaining([await listTokens()].flat().map(String)));
    expect(await run(`${options} -env secret/app`, 'echo started').ended).toMatchObject({ status: 2, out: '' });
  });

  it("logs in again before the token's maximum TTL, with a secret ID that it has unwrapped once", async () => {
    const options = await createAppRole('wrapped', { token_ttl: 6, token_max_ttl: 6 });
    const path = 'auth/approle/role/wrapped/secret-id';
    await writeWrapped('wrapped', path);
    const line = `-restart ${options},secret_id_response_wrapping_path=${path}`;
    const { child, ended, waitFor } = run(line, 'echo $DB_USERNAME; idle');
    await waitFor(/^(.+)\n(?!\1).+\n/);
    rmSync(join(folder, 'wrapped'));
    await waitFor(/^(.+\n){3}/);
    child.kill();
    expect(await ended).toMatchObject({ status: 'SIGTERM' });
    await expectNoLeases('database/creds/wrapped');
  });

  it('refuses a secret ID that was wrapped again, or already unwrapped', async () => {
    const options = `${await createAppRole('stolen')},secret_id_response_wrapping_path=auth/approle/role/stolen/secret-id`;
    const secret_id = readFileSync(join(folder, 'stolen'), 'utf8');
    const token = await writeWrapped('stolen', 'sys/wrapping/wrap', { secret_id });
    const failure = (text: string) => ({ status: 2, out: '', error: expect.stringContaining(text) });
    expect(await run(options, 'echo started').ended).toEqual(failure('was created at "sys/wrapping/wrap"'));
    await cluster.write('sys/wrapping/unwrap', { token });
    expect(await run(options, 'echo started').ended).toEqual(failure('someone else has the secret ID'));
  });

  it('logs in again after a revocation, and stops the command once it cannot', async () => {
    const options = await createAppRole('twice', { secret_id_num_uses: 2 });
    const { output, ended, waitFor } = run(
      `-restart -poll-interval 1s ${options}`,
      'echo $DB_USERNAME $DB_PASSWORD; idle',
    );
    await waitFor(/\n/);
    await revokeLogins();
    await waitFor(/\n.+\n/);
    const [username, password] = output.out.split(/\s/).slice(2);
    await cluster.query({ username, password });
    await revokeLogins();
    expect(await ended).toMatchObject({
      status: 2,
      error: expect.stringMatching(/was stopped, because .*cannot log in/),
    });
  });

  it('renews its token without -restart, and stops the command at the maximum TTL', async () => {
    const { status, error } = await run(await createAppRole('single', { token_ttl: 6, token_max_ttl: 8 }), 'idle')
      .ended;
    expect([status, error]).toEqual([2, expect.stringMatching(/cannot be extended[^]*because the token has expired/)]);
  });
});

describe('lockstep run in CI', () => {
  const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 2_048 });
  const masks = '\n::add-mask::50%250A\n::add-mask::::error::second\n';
  function signJwt(aud: string | null): string {
    const parts = [{ alg: 'RS256' }, { sub: 'job', aud, exp: Math.floor(Date.now() / 1_000) + 120 }];
    const body = parts.map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
    return `${body}.${sign('sha256', Buffer.from(body), privateKey).toString('base64url')}`;
  }

  beforeAll(async () => {
    await cluster.write('secret/data/ci', { data: { KEY: '50%0A\r\n\n::error::second' } });
    symlinkSync('/bin/sh', join(folder, 'Runner.Worker'));
    await cluster.write('sys/auth/jwt', { type: 'jwt' });
    await cluster.write('auth/jwt/config', {
      jwt_validation_pubkeys: publicKey.export({ type: 'spki', format: 'pem' }).toString(),
    });
    const token_policies = [await cluster.createPolicy('ci', ['secret/data/ci'])];
    await cluster.write('auth/jwt/role/ci', {
      role_type: 'jwt',
      user_claim: 'sub',
      bound_audiences: 'lockstep',
      token_policies,
    });
  });

  it("logs in with GitLab's ID token, and withholds it from the command", async () => {
    const { ended } = run('-login gitlab,role=ci -env secret/ci', 'echo "[$VAULT_ID_TOKEN]"', {
      VAULT_ID_TOKEN: signJwt('lockstep'),
    });
    expect(await ended).toEqual({ status: 0, out: '[]\n', error: '' });
  });

  it("requests GitHub's ID token, and masks each line of a value", async () => {
    const server = createServer(({ url = '', headers }, response) => {
      const query = new URLSearchParams(url.split('?')[1]);
      if (headers.authorization !== 'Bearer job' || query.get('api-version') !== '2.0') response.writeHead(401).end();
      else response.end(JSON.stringify({ value: signJwt(query.get('audience')) }));
    });
    const { http: port } = await reservePorts();
    await once(server.listen(port, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    const runJob = (keys: string, token: string) =>
      run(`-mask -env secret/ci -login github-actions,${keys}`, 'echo started', {
        GITHUB_ACTIONS: 'true',
        ACTIONS_ID_TOKEN_REQUEST_URL: `http://127.0.0.1:${port}/token?api-version=2.0`,
        ACTIONS_ID_TOKEN_REQUEST_TOKEN: token,
      }).ended;
    expect(await runJob('role=ci', 'job')).toEqual({ status: 0, out: 'started\n', error: masks });
    expect(await runJob('role=ci,audience=other', 'job')).toMatchObject({ status: 2, out: '' });
    expect(await runJob('role=ci', 'other')).toMatchObject({ status: 2, error: expect.stringContaining('status 401') });
  });

  const notMasked = expect.stringMatching(/^lockstep: the values are not masked.*\nstarted$/);

  it.each([
    ['./Runner.Worker', '$RUN 2>&1 | tee log', `${masks}started`],
    ['./Runner.Worker', 'printf unfinished; $RUN > log 2>&1; true', `unfinished${masks.trimEnd()}`],
    ['./Runner.Worker', 'exec > >(tee log) 2>&1; $RUN', notMasked],
    ['sh', '$RUN 2>&1 | tee log', notMasked],
  ])('sends masks only to the runner, if %s starts the step %s', async (parent, STEP, out) => {
    const variables = { GITHUB_ACTIONS: 'true', STEP, RUN: `node ${cli} run -env secret/ci -- echo started` };
    const result = await startProgram(parent, ['-c', 'printf %s "$(bash -c "$STEP" 2>&1)"'], variables).ended;
    expect(readFileSync(join(folder, 'log'), 'utf8')).not.toContain('second');
    expect(result).toEqual({ status: 0, out, error: '' });
  });

  it('writes no masks to a file, or with -no-mask', async () => {
    const script = `node ${cli} run -mask -env secret/ci -- true 2> log; cat log; node ${cli} run -no-mask -env secret/ci -- true`;
    const result = await startProgram('sh', ['-c', script], { GITHUB_ACTIONS: 'true' }).ended;
    expect(result).toEqual({
      status: 0,
      out: expect.stringMatching(/^lockstep: the values are not masked.*\n$/),
      error: '',
    });
  });
});

it('lockstep agent opens no debugger on SIGUSR1', async () => {
  writeFileSync(join(folder, 'agent.yaml'), 'directory: run\nlogin: { method: approle, role_id: none }\nworkloads: {}');
  const { child, waitFor, ended } = lockstep('agent -config agent.yaml', [], { NODE_OPTIONS: '--inspect-port=0' });
  await waitFor(/"started"/, 'error');
  child.kill('SIGUSR1');
  child.kill('SIGHUP');
  await waitFor(/reloaded/, 'error');
  child.kill('SIGTERM');
  expect(await ended).toMatchObject({ status: 0, error: expect.not.stringMatching(/debugger|inspector/i) });
});

describe('lockstep kv', () => {
  it('copies a secret through .env text', async () => {
    const data = { lower_case: 'a b', PEM: 'one\ntwo\n', MIXED: `'"$\\n`, EMPTY: '' };
    await cluster.write('secret/data/original', { data });
    writeFileSync(join(folder, '.env'), (await lockstep('kv get -format=env -reader=shell secret/original').ended).out);
    expect(await lockstep('kv put secret/copy @.env').ended).toMatchObject({ status: 0 });
    expect(requireApplied(await cluster.admin.request('read', 'secret/data/copy'))['data']).toEqual(data);
  });

  it.each([
    ['kv put secret/binary value=@store.jks', 'the file store.jks', 'base64'],
    ['kv put secret/binary value=- < store.jks', 'stdin', 'base64'],
    ['kv put secret/binary @latin1.env', 'the file latin1.env', 'save it as UTF-8'],
    ['kv put secret/binary "value=$(cat store.jks)"', 'argument 4', 'base64'],
    ['policy write binary store.jks', 'the file store.jks', 'save it as UTF-8'],
    ['apply -f from-file.yaml', 'store.jks', 'base64'],
    ['apply -f from-variable.yaml', 'the variable STORE', 'base64'],
  ])('refuses bytes that are not UTF-8 in %s', async (line, source, advice) => {
    writeFileSync(join(folder, 'store.jks'), Buffer.from('feedfeed', 'hex'));
    writeFileSync(join(folder, 'latin1.env'), 'CITY=Zürich', 'latin1');
    writeFileSync(join(folder, 'from-file.yaml'), 'secrets: { secret/binary: { value: { file: store.jks } } }');
    writeFileSync(join(folder, 'from-variable.yaml'), 'secrets: { secret/binary: { value: { env: STORE } } }');
    const { status, error } = await startProgram('sh', ['-c', `STORE=$(cat store.jks) node ${cli} ${line}`]).ended;
    expect([status, error]).toEqual([1, expect.stringMatching(`${source} is not UTF-8 text[^]*${advice}`)]);
    expect(await cluster.admin.request('read', 'secret/data/binary')).toMatchObject({ code: 'not-found' });
  });

  it('drops the byte order mark of a file, and stores a replacement character as it is', async () => {
    const text = '\uFEFFa\uFFFD';
    writeFileSync(join(folder, 'text'), text);
    const { child, ended } = lockstep(`kv put secret/text file=@text stdin=- argument=${text}`);
    child.stdin.end(text);
    expect(await ended).toMatchObject({ status: 0 });
    const { data } = requireApplied(await cluster.admin.request('read', 'secret/data/text'));
    expect(data).toEqual({ file: 'a\uFFFD', stdin: 'a\uFFFD', argument: text });
  });

  it('does not print a binary response as text', async () => {
    await cluster.write('sys/mounts/pki', { type: 'pki' });
    await cluster.write('pki/root/generate/internal', { common_name: 'root', key_type: 'ec' });
    expect(await lockstep('read pki/ca').ended).toEqual({ status: 1, out: '', error: expect.stringContaining('PEM') });
  });

  it.each([
    ['', 'it has no values'],
    ['aHVudGVyMg==', 'it has no values'],
    ['A=1\nhunter2', 'line 2: expected NAME=value'],
  ])('refuses to put %j', async (text, message) => {
    const { child, ended } = lockstep('kv put secret/refused -');
    child.stdin.end(text);
    expect(await ended).toEqual({ status: 1, out: '', error: expect.stringContaining(message) });
  });
});
