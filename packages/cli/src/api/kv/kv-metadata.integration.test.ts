// Follows a secret's authors, rotation dates and audit lines from a real node to the CLI.
import { renameSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { startTestNode } from '@lockstep/test/support/cluster/test-cluster';
import type { TestNode } from '@lockstep/test/support/cluster/test-node';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createTerminal, runCli } from '../../program/run-cli.fixture.ts';

let node: TestNode;
let kim: { client_token: string; entity_id: string };
beforeAll(async () => {
  node = await startTestNode({ hasKv: true });
  await lockstep('namespace create shop');
  await lockstep('secrets enable -ns=shop -path=apps/kv kv-v2');
  await lockstep('auth enable -ns=shop userpass');
  const policy = `path "*" { capabilities = ["create", "read", "update", "patch"] }
    path "apps/kv/metadata/hidden" { capabilities = ["deny"] }`;
  await node.data('POST', 'shop/sys/policies/acl/staff', { policy });
  await lockstep('write shop/auth/userpass/users/kim password=pw policies=staff');
  kim = Object((await node.data('POST', 'shop/auth/userpass/login/kim', { password: 'pw' }))['auth']);
});
afterAll(() => node.close());

/** Returns stderr followed by stdout. */
async function lockstep(line: string, token = node.rootToken): Promise<string> {
  const terminal = createTerminal(node.folder, { VAULT_ADDR: node.http, VAULT_TOKEN: token });
  const { code, out, err } = await runCli(line, terminal);
  if (line !== 'doctor') expect(code, err + out).toBe(0);
  return err + out;
}

async function listDue(args: string, token?: string): Promise<readonly string[]> {
  const secrets: Record<string, string>[] = JSON.parse(await lockstep(`read -field=secrets ${args}`, token));
  return secrets.map(({ namespace, mount, name }) => `${namespace}${mount}${name}`);
}

async function scrape(): Promise<string | undefined> {
  const { text } = await node.call('GET', 'sys/metrics?format=prometheus');
  return text.match(/(?<=^lockstep_secret_rotations\S+ )\d+/gm)?.join();
}

test("shows each version's author, but not an ancestor's principal", async () => {
  await lockstep('kv put -ns=shop apps/kv/stripe key=a');
  await lockstep('kv patch -ns=shop apps/kv/stripe key=b', kim.client_token);
  const output = await lockstep('kv metadata get -ns=shop apps/kv/stripe', kim.client_token);
  expect(output.match(/(?<=created_by +)\S.*/g)).toEqual(['(ancestor namespace)', `kim (entity ${kim.entity_id})`]);
});

test('applies rotation settings from a cluster file without drift, and shows unknown policies', async () => {
  const file = join(node.folder, 'cluster.yaml');
  const objects = {
    'secret/metadata/mail': { rotation_period: '90d', rotate_by: '2020-01-01' },
    'auth/token/roles/web': { allowed_policies: ['ordres'] },
  };
  const identity = { 'groups/web': { policies: ['ordres', 'new'] } };
  const policies = { new: 'path "a" { capabilities = ["read"] }' };
  writeFileSync(
    file,
    JSON.stringify({ objects, identity, policies, secrets: { 'secret/mail': { key: { generate: 32 } } } }),
  );
  const output = await lockstep(`apply -yes -f ${file}`);
  expect(output.match(/WARNING! unknown policy: \S+ names "ordres";/g)).toHaveLength(2);
  expect(await listDue('sys/secret-rotations')).toEqual(['secret/mail']);
  await lockstep('kv put secret/mail key=new');
  expect(await lockstep(`plan -f ${file}`)).not.toContain('secret/');
  expect(await listDue('sys/secret-rotations')).toEqual([]);
});

test('reports due secrets of all namespaces to those who may see them, until the mount is disabled', async () => {
  await lockstep('kv put -ns=shop apps/kv/hidden key=a');
  await lockstep('kv metadata patch -ns=shop -rotation-period=1h apps/kv/stripe');
  await lockstep('kv metadata put -ns=shop -rotation-period=2d apps/kv/hidden');
  await lockstep('kv metadata patch -rotation-period=3d secret/mail');
  expect(await scrape()).toBe('0,3');
  node.advance(3_700_000);
  await expect.poll(() => listDue('sys/secret-rotations within=0s')).toEqual(['shop/apps/kv/stripe']);
  expect(await scrape()).toBe('1,2');
  expect(await lockstep('doctor')).toMatch(
    /warning +secrets are overdue for rotation: shop\/apps\/kv\/stripe \(\S+\)\n/,
  );
  expect(await listDue('shop/sys/secret-rotations')).toEqual(['apps/kv/stripe', 'apps/kv/hidden']);
  expect(await listDue('shop/sys/secret-rotations', kim.client_token)).toEqual(['apps/kv/stripe']);
  await lockstep('secrets disable -ns=shop apps/kv');
  expect(await listDue('sys/secret-rotations')).toEqual(['secret/mail']);
  await expect.poll(scrape).toBe('0,1');
});

test('finds audit lines by either spelling, in the cluster and in files', async () => {
  expect(await lockstep('audit query --path secret/mail')).toMatch(/^Searched for secret\/data\/mail, /);
  for (const files of ['', ` ${join(node.folder, 'audit.log')}`]) {
    const find = async (path: string): Promise<unknown> =>
      (await lockstep(`audit query --operation write --path ${path}${files}`)).match(/\S+(?= +succeeded)/g);
    const paths = ['shop/apps/kv/data/hidden', 'shop/apps/kv/metadata/hidden'];
    for (const path of ['apps/kv/hidden', 'shop/apps/kv/hid*', 'apps/+/hidden -ns=shop'])
      expect(await find(path), path).toEqual(paths);
    expect(await find('apps/kv/data/hidden')).toEqual([paths[0]]);
    expect(await lockstep(`audit query --path secret/none --since 30d${files}`)).toMatch(
      /No requests match\.\s+(searched node-1|Searched only these files.*) from \S+Z \(the start of the log\) to /,
    );
  }
});

test("leads from an audit result's accessor to the token's holder", async () => {
  const { accessor } = JSON.parse(
    await lockstep('audit query --user kim --operation patch --limit 1 -format=json').then(
      (text) => /^\{.*/m.exec(text)?.[0] ?? '',
    ),
  );
  expect(await lockstep(`access -ns=shop -format=json ${accessor}`)).toContain(kim.entity_id);
});

test('says when the limit shortens an audit query', async () => {
  const query = 'audit query --operation write --path apps/kv/hidden';
  expect(await lockstep(`${query} --limit 1`)).toContain('Showing only the latest 1');
  expect(await lockstep(query)).not.toContain('Showing');
});

test.for([
  ['renamed', (file: string) => renameSync(file, `${file}.1`)],
  ['truncated', truncateSync],
  ['deleted', rmSync],
] as const)('says that earlier lines were not searched after the audit file is %s', async ([, rotate]) => {
  rotate(node.auditFile);
  await expect.poll(async () => (await node.call('GET', 'sys/audit-query')).status, { timeout: 5_000 }).toBe(200);
  for (const filter of ['--path secret/mail', `--path secret/mail ${node.auditFile}`, '--operation read']) {
    const output = await lockstep(`audit query ${filter}`);
    expect(output).toMatch(/WARNING! .*earlier lines, from before \S+Z, were not searched/);
    expect(output).not.toContain('the start of the log');
  }
  expect(await lockstep('audit query --since 2100-01-01')).not.toContain('WARNING');
});
