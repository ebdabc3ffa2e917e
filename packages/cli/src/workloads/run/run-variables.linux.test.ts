// What a command receives from `lockstep run`, and what needs a real process or terminal.
import { chownSync, existsSync, mkdirSync, mkdtempSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { startTestNode } from '@lockstep/test/support/cluster/test-cluster';
import { afterAll, describe, expect, test } from 'vitest';
import { startShell } from '../../program/shell.fixture.ts';

const node = await startTestNode({ hasKv: true });
afterAll(() => node.close());
const root = node.client;
await root.write('secret/data/shared', { data: { PORT: '1', LOG: 'sesame' } });
await root.write('secret/data/staging', { data: { PORT: '2', ENV: 'staging', GIT_COMMIT: 'abc' } });

const shell = (script: string, cwd = node.folder) => startShell(node, script, { cwd }).ended;

describe('layers', () => {
  const run = 'lockstep run --env secret/shared --env secret/staging';

  test("the later secret wins, and --preserve-env lets the user's own variable win", async () => {
    expect((await shell(`PORT=3 ${run} -- printenv PORT LOG ENV GIT_COMMIT`)).out).toBe('2\nsesame\nstaging\nabc\n');
    expect((await shell(`PORT=3 ${run} --preserve-env -- printenv PORT LOG`)).out).toBe('3\nsesame\n');
  });

  test('--explain shows the sources without values, and starts nothing', async () => {
    const { code, out } = await shell(`LOG=a ${run} --preserve-env --explain -- echo started`);
    expect(out).toMatch(/LOG +your environment +secret\/shared\nPORT +secret\/staging +secret\/shared\n$/);
    expect([code, /sesame|started/.test(out)]).toEqual([0, false]);
  });
});

test('one error names all reserved variables, and its commands consent to them for good', async () => {
  await root.write('secret/data/java', { data: { JAVA_OPTS: '-Xmx1g', CLASSPATH: 'lib' } });
  await root.write('secret/data/ruby', { data: { RUBYOPT: '-w' } });
  const run = 'lockstep run --env secret/java --env secret/ruby -- printenv JAVA_OPTS CLASSPATH RUBYOPT';
  const refusal = await shell(run);
  expect(refusal).toMatchObject({ code: 1, out: '' });
  await shell(refusal.err.match(/lockstep consent add .+/g)?.join('; ') ?? '');
  expect(await shell(run)).toEqual({ code: 0, out: '-Xmx1g\nlib\n-w\n', err: '' });

  await root.write('secret/data/ruby', { data: { JAVA_OPTS: '-javaagent:a.jar' } });
  expect((await shell(run)).err).toContain('secret/ruby would set JAVA_OPTS, which is reserved');
});

describe('--keep-token with --login', async () => {
  await root.write('sys/auth/approle', { type: 'approle' });
  await root.write('auth/approle/role/job', { bind_secret_id: false, token_bound_cidrs: ['127.0.0.1/32'] });
  await root.write('auth/approle/role/job/role-id', { role_id: 'job' });
  const login = '--login approle,role_id=job';
  const lost = 'http://127.0.0.1:1';

  test("passes the login's token instead of the user's, and needs no mapping", async () => {
    const lookup = 'lockstep read --field=path auth/token/lookup-self';
    const script = `LOCKSTEP_TOKEN=$VAULT_TOKEN lockstep run ${login} --keep-token -- ${lookup}`;
    expect(await shell(script)).toMatchObject({ code: 0, out: 'auth/approle/login' });
    expect((await shell(`lockstep run ${login} -- true`)).err).toContain('no secrets are mapped');
  });

  test("gives Vault's clients a node that serves, Lockstep all nodes, and neither an inherited address", async () => {
    const inherited = 'LOCKSTEP_ADDR=http://127.0.0.1:2 BAO_ADDR=http://127.0.0.1:2';
    const run = `lockstep run --address=${lost},${node.http} ${login} --keep-token`;
    const { out } = await shell(`${inherited} ${run} -- printenv VAULT_ADDR LOCKSTEP_ADDR BAO_ADDR`);
    expect(out).toBe(`${node.http}\n${lost},${node.http}\n`);
  });

  test("removes the address of a Vault agent, which Vault's clients prefer to VAULT_ADDR", async () => {
    const inherited = `VAULT_AGENT_ADDR=${lost} BAO_AGENT_ADDR=${lost}`;
    const command = 'printenv VAULT_ADDR VAULT_AGENT_ADDR BAO_AGENT_ADDR';
    expect((await shell(`${inherited} lockstep run ${login} --keep-token -- ${command}`)).out).toBe(`${node.http}\n`);
  });

  test('does not blame the service if no node can be reached', async () => {
    const { err } = await shell(`VAULT_CLIENT_TIMEOUT=1 lockstep run --address=${lost} ${login} --service job -- true`);
    expect(err).toContain('cannot connect');
    expect(err).not.toContain('lockstep service');
  });
});

describe('.lockstep-env', () => {
  function createProject(): { readonly outer: string; readonly project: string; readonly inner: string } {
    const outer = mkdtempSync(join(node.folder, 'outer-'));
    const inner = join(outer, 'project/src/web');
    mkdirSync(inner, { recursive: true });
    return { outer, project: join(outer, 'project'), inner };
  }
  const run = 'lockstep run -- printenv PORT';

  test("is found from a subfolder, but only up to a repository's root", async () => {
    const { outer, project, inner } = createProject();
    writeFileSync(join(outer, '.lockstep-env'), 'secret/shared');
    expect((await shell(run, inner)).err).toContain('no secrets are mapped');
    mkdirSync(join(project, '.git'));
    expect((await shell(run, inner)).err).toContain('no secrets are mapped');
    writeFileSync(join(project, '.lockstep-env'), 'secret/staging');
    expect(await shell(run, inner)).toEqual({ code: 0, out: '2\n', err: 'lockstep: using ../../.lockstep-env\n' });
  });

  test('of another user is read only with the suggested option', async () => {
    const { project } = createProject();
    const file = join(project, '.lockstep-env');
    if (process.getuid?.() === 0) {
      writeFileSync(file, '');
      chownSync(file, 65_534, 65_534);
    } else symlinkSync('/dev/null', file);
    const { code, err } = await shell(run, project);
    expect([code, err]).toEqual([1, expect.stringContaining('belongs to another user')]);
    const option = /-f \S+/.exec(err)?.[0];
    expect((await shell(`lockstep run ${option} --env secret/shared -- printenv PORT`, project)).out).toBe('1\n');
  });
});

test.each([
  ['sesame\r', 'sesame'],
  ['wrong\u0015sesamé\u007fe\r', 'sesame'],
  ['sesame\rsecond\r', 'sesame\nsecond\n'],
])('KEY=- reads %j from a terminal without echo', async (typed, stored) => {
  const { child, output, ended } = startShell(node, `script -qec 'lockstep kv put secret/typed KEY=-' /dev/null`);
  await expect.poll(() => output.out).toContain('Value of KEY (will be hidden): ');
  child.stdin.write(typed);
  expect(await ended).toMatchObject({ code: 0, out: expect.not.stringMatching(/sesam|Warning/) });
  expect(await root.read('secret/data/typed', 'data.data.KEY')).toBe(stored);
});

test.each(['SIGINT', 'SIGTERM', 'SIGHUP'] as const)('kv edit removes its file in memory after %s', async (signal) => {
  const { child, output, ended } = startShell(
    node,
    `EDITOR="sh -c 'echo \\$0; exec cat'" exec lockstep kv edit secret/shared`,
  );
  await expect.poll(() => output.out).toMatch(/^\/dev\/shm\/.*\n/);
  expect(existsSync(output.out.trim())).toBe(true);
  child.kill(signal);
  expect([(await ended).code, existsSync(dirname(output.out))]).toEqual([signal, false]);
});
