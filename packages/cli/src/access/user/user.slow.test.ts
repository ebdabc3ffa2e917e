import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { startTestNode } from '@lockstep/test/support/cluster/test-cluster';
import { waitUntil } from '@lockstep/test/support/wait';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { decodeUserInvitation, encodeUserInvitation } from '../../workloads/host/enrollment-token.ts';
import { createTerminal, runCli } from '../../program/run-cli.fixture.ts';

const node = await startTestNode({ hasTls: true });
afterAll(() => node.close());
await node.data('POST', 'sys/auth/userpass', { type: 'userpass' });

/** Returns a function that runs commands in a new home folder, and types `answers` at the prompts. */
function createShell(environment: { readonly [name: string]: string } = {}) {
  const terminal = createTerminal(mkdtempSync(join(node.folder, 'home-')), environment);
  return (line: string, ...answers: string[]) =>
    runCli(line, { ...terminal, promptHidden: async () => answers.shift() ?? '' });
}
const admin = createShell({ LOCKSTEP_ADDR: node.http, LOCKSTEP_TOKEN: node.rootToken, LOCKSTEP_CACERT: node.caFile });

test('a user accepts an invitation, changes her password, logs in again and is removed', async () => {
  const mia = createShell();
  const invitation = (await admin('user invite Mia')).out.trim();
  expect((await admin('user list')).out).toMatch(/mia +invited/);
  expect((await mia(`login ${invitation}`, 'first-one', 'mistyped')).err).toContain('differ');
  expect((await mia(`login ${invitation}`, 'short', 'short')).err).toContain('at least 8');
  expect((await mia('context list')).out).toContain('no contexts');
  const login = await mia('login', invitation, 'first-one', 'first-one');
  expect(login.code, login.err).toBe(0);
  expect(login.out + login.err).not.toContain((await mia('print token')).out.trim());
  expect((await mia(`login ${invitation} password=another-one`)).err).toContain('was used');
  const earlier = (await mia('print token')).out.trim();
  expect(await mia('user password', 'first-one', 'second-one', 'second-one')).toMatchObject({ code: 0 });
  expect([(await admin(`token lookup ${earlier}`)).code, (await mia('token lookup')).code]).toEqual([2, 0]);
  expect([(await mia('login', 'first-one')).code, (await mia('login', 'second-one')).code]).toEqual([2, 0]);
  expect((await mia('policy list')).err).not.toMatch(/[\w-]{60}/);
  const [explain = ''] = /policy explain \S+/.exec((await mia('policy list --denial-id')).err) ?? [];
  expect((await admin(explain)).out).toContain('sys/policies/acl');
  expect((await admin('user remove mia')).out).toContain('Success!');
  expect(await mia('token lookup')).toMatchObject({ code: 2 });
  const next = (await admin('user invite mia')).out;
  expect(await mia('login', next, 'third-one', 'third-one')).toMatchObject({ code: 0 });
});

test('a user who has forgotten her password pastes a reset at the prompt', async () => {
  const ida = createShell();
  await ida('login', (await admin('user invite ida')).out, 'forgotten', 'forgotten');
  expect((await admin('user invite ida')).err).toContain('lockstep user reset ida');
  const { out: invitation } = await admin('user reset ida --ttl=1h');
  expect((await admin('user list')).out.match(/^ida .*/gm)).toEqual([expect.stringMatching(/active +\d{4}-/)]);
  expect(await ida('login', invitation, 'second-one', 'second-one')).toMatchObject({ code: 0 });
  expect([(await ida('login', 'forgotten')).code, (await ida('login', 'second-one')).code]).toEqual([2, 0]);
});

test('a dry run of a removal names the callers, and removes nobody', async () => {
  await node.data('POST', 'sys/policies/acl/lister', { policy: 'path "sys/mounts" { capabilities = ["read"] }' });
  const eva = createShell();
  await eva('login', (await admin('user invite eva --policy=lister')).out, 'first-one', 'first-one');
  await eva('read sys/mounts');
  expect(await admin('user remove eva --dry-run')).toMatchObject({
    code: 2,
    out: expect.stringMatching(/1 caller would be denied.*eva.*read sys\/mounts/s),
  });
  expect((await eva('token lookup')).code).toBe(0);
});

test('an invitation replaces no context, and is sent only to a node with its CA', async () => {
  const lee = createShell({ LOCKSTEP_SKIP_VERIFY: 'true' });
  const { link } = JSON.parse((await admin('user invite lee --format=json')).out);
  for (const trust of [{ kind: 'hash', value: '0'.repeat(64) }, { kind: 'system' }] as const) {
    const forged = encodeUserInvitation({ ...decodeUserInvitation(link), trust });
    expect(await lee(`login ${forged} password=first-one`)).toMatchObject({ code: 2 });
  }
  await lee('context set prod --address=https://127.0.0.1:1');
  expect((await lee(`login --context=prod ${link}`)).err).toContain('exists');
  writeFileSync(join(node.folder, 'link'), link);
  expect(await lee(`login --context=work @${node.folder}/link password=first-one`)).toMatchObject({ code: 0 });
  expect((await lee('context list')).out).toMatch(/\* +work/);
});

test('an expired invitation fails before the password prompt', async () => {
  const { out } = await admin('user invite late --ttl=1s');
  await waitUntil(async () => !(await admin('user list')).out.includes('late'), 'the expiry');
  expect((await createShell()('login', out, 'first-one', 'mistyped')).err).toContain('the invitation expired at');
});

test('other users cannot read an invitation in the arguments while login waits for the password', async () => {
  const invitation = (await admin('user invite kim')).out.trim();
  const program = join(import.meta.dirname, '../../../../../scripts/bundle/cli.cjs');
  const env = { HOME: mkdtempSync(join(node.folder, 'home-')), PATH: process.env['PATH'] };
  const child = spawn(process.execPath, [program, 'login', invitation, 'password=-'], { env });
  onTestFinished(() => void child.kill());
  await waitUntil(() => /^lockstep\0*$/.test(readFileSync(`/proc/${child.pid}/cmdline`, 'utf8')), 'the new title');
  child.stdin.end('first-one');
  expect(await once(child, 'exit')).toEqual([0, null]);
});

test('context set selects only the first context', async () => {
  const shell = createShell();
  for (const name of ['a', 'b']) await shell(`context set ${name} --address=${node.http}`);
  expect((await shell('context list')).out).toMatch(/\* +a /);
});

test('a user whom a restore has returned is listed without a password until her reset', async () => {
  await node.data('POST', 'auth/userpass/users/uma', { password: 'first-one' });
  const snapshot = join(node.folder, 'users.snap');
  expect(await admin(`snapshot save ${snapshot}`)).toMatchObject({ code: 0 });
  await admin('user remove uma');
  expect(await admin(`snapshot restore --yes ${snapshot}`)).toMatchObject({ code: 0 });
  expect(await admin('user list')).toMatchObject({
    out: expect.stringMatching(/^uma +no-password/m),
    err: expect.stringContaining('lockstep user reset'),
  });
  await createShell()('login', (await admin('user reset uma')).out, 'second-one', 'second-one');
  expect((await admin('user list')).out).toMatch(/^uma +active/m);
});
