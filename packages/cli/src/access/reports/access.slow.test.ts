import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startTestNode } from '@lockstep/test/support/cluster/test-cluster';
import type { TestNode } from '@lockstep/test/support/cluster/test-node';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { createTerminal, runCli } from '../../program/run-cli.fixture.ts';
import type { Terminal } from '../../program/terminal.ts';

const home = mkdtempSync(join(tmpdir(), 'lockstep-access-'));
const policy = 'path "secret/data/orders/*" { capabilities = ["read", "delete"] }';
let node: TestNode;
let miaToken: string;

async function lockstep(line: string, { environment, ...others }: Partial<Terminal> = {}) {
  const variables = { VAULT_ADDR: node.http, VAULT_TOKEN: node.rootToken, ...environment };
  return await runCli(line, { ...createTerminal(home, variables), ...others });
}

async function succeed(line: string, terminal?: Partial<Terminal>): Promise<string> {
  const { code, out, err } = await lockstep(line, terminal);
  expect(code, out + err).toBe(0);
  return out;
}

const withToken = (token: string) => ({ environment: { VAULT_TOKEN: token } });
const withStdin = (text: string) => ({ readStdin: async () => text });
const answering = (answer: string) => ({ isInteractive: true, prompt: async () => answer });
const restorePolicy = () => node.data('POST', 'sys/policies/acl/orders', { policy });

function writeClusterFile(content: object): string {
  writeFileSync(join(home, 'cluster.json'), JSON.stringify(content));
  return `-f ${join(home, 'cluster.json')}`;
}

beforeAll(async () => {
  node = await startTestNode();
  await restorePolicy();
  const file = writeClusterFile({
    mounts: { secret: { type: 'kv-v2' } },
    auth: { userpass: { type: 'userpass' } },
    objects: { 'auth/userpass/users/mia': { password: 'password', token_policies: ['ordres'] } },
    identity: {
      'entities/mia': { aliases: { userpass: 'mia' } },
      'groups/shop': { policies: ['orders'], members: ['mia'] },
    },
    secrets: { 'secret/orders/stripe': { key: '1' }, 'secret/orders/db': { key: '1' }, 'secret/old': { key: '1' } },
  });
  await succeed(`apply ${file}`);
  miaToken = await succeed('write -field=token auth/userpass/login/mia password=password');
  for (const name of ['db', 'stripe']) await succeed(`kv get secret/orders/${name}`, withToken(miaToken));
});
afterAll(async () => {
  await node?.close();
  rmSync(home, { recursive: true });
});

describe('access', () => {
  test.each(['secret/orders/stripe', 'secret/data/orders/stripe'])(
    'names the path that it used for %s',
    async (path) => {
      const out = await succeed(`access ${path}`);
      expect(out).toMatch(/^secret\/orders\/stripe: .*\nPath: secret\/data\/orders\/stripe\n/);
      expect(out).toMatch(/^entity mia .*\n {2}group shop > policy orders: secret\/data\/orders\/\*/m);
      expect(out).toMatch(/^Evidence: .* no gaps/m);
    },
  );

  test('prints the step to another principal, in both directions', async () => {
    await succeed(
      'policy write helpdesk -',
      withStdin('path "auth/userpass/users/+/password" { capabilities = ["update"] }'),
    );
    await succeed('write identity/group/name/support policies=helpdesk');
    const step = 'can reset the password of auth/userpass/users/mia: auth/userpass/users/mia/password\n';
    const out = await succeed('access secret/orders/stripe');
    expect(out).toContain(step);
    expect(out).toContain('Note: Indirect access covers one step.');
    expect(await succeed('access support')).toContain(step);
    for (const path of ['identity/group/name/support', 'sys/policies/acl/helpdesk']) await node.call('DELETE', path);
  });

  test('lists the rules of the default policy only in its own report', async () => {
    const out = await succeed('access mia');
    expect(out).toContain('Can do (1)');
    expect(out).toMatch(/^The default policy adds \d+ rules/m);
    expect((await lockstep('access -limit=12 mia')).err).toBe('');
    expect((await lockstep('access -limit=12 -format=json mia')).err).toContain('Some lists are shortened');
    expect(await succeed('access -kind=policy default')).toContain('cubbyhole/*');
  });

  test('reads a token from stdin, and does not print it', async () => {
    const out = await succeed('access -', withStdin(`${miaToken}\n`));
    expect(out).toContain('secret/orders/stripe');
    expect(out + node.audited).not.toContain(miaToken);
  });

  test('does not call an object unused in a period that was not recorded', async () => {
    const out = await succeed('access unused -since=90d');
    expect(out).toMatch(/^.*the record has gaps/);
    expect(out).toMatch(/^Not recorded: /m);
    expect(out).not.toMatch(/ {2}unused/);
    expect(out).toMatch(/^ordres +auth\/userpass\/users\/mia$/m);
  });

  test('shortens a long list, and reads all of its pages on request', async () => {
    const rules = Array.from({ length: 600 }, (_, at) => `path "secret/${at}" { capabilities = ["read"] }`);
    for (const name of ['a', 'b']) await node.data('POST', `sys/policies/acl/${name}`, { policy: rules.join('\n') });
    await succeed('write identity/group/name/wide policies=a,b');
    const { out, err } = await lockstep('access wide');
    expect(out).toContain('Can do (first 20 of 1200)');
    expect(err).toContain('-limit=all');
    const { can } = JSON.parse(await succeed('access -limit=all -format=json wide'));
    expect(new Set(can.items.map((item: object) => JSON.stringify(item))).size).toBe(1_200);
  });

  test('tighten prints only a policy on stdout, which denies nobody', async () => {
    const { out, err } = await lockstep('access tighten orders');
    expect(out).not.toContain('"delete"');
    expect(err).toContain('Evidence: ');
    expect(await succeed('policy write -dry-run orders -', withStdin(out))).toContain(
      'no recorded use would be denied',
    );
  });

  test('only a dry run takes a period', async () => {
    const check = async (options: string) => (await lockstep(`kv delete ${options} secret/old`)).code;
    expect([await check('-dry-run'), await check('-dry-run -since=90d'), await check('-since=90d')]).toEqual([0, 3, 1]);
  });

  test('outdated has an exit code for each answer', async () => {
    const check = (options = '') => lockstep(`access outdated ${options}secret/orders/db`);
    await succeed('kv put secret/orders/db key=2');
    expect(await check()).toMatchObject({ code: 2, out: expect.stringMatching(/^1 caller may still lack [^]* mia /) });
    await succeed('kv get secret/orders/db', withToken(miaToken));
    expect((await check()).code).toBe(0);
    expect((await check('-since=90d ')).code).toBe(3);
    for (const path of ['secret/none', 'none/a']) expect((await lockstep(`access outdated ${path}`)).code).toBe(1);
  });

  test.each([
    ['access ti', 'tighten'],
    ['access mi', 'mia'],
    ['access -since 7d secret/orders/s', 'secret/orders/stripe'],
    ['access -kind=gr', '-kind=group'],
    ['access tighten or', 'orders'],
  ])('completes "%s"', async (line, expected) => {
    expect((await succeed(`__complete ${line}`)).replace(/\t.*/g, '').trimEnd()).toBe(expected);
  });
});

describe('a deletion', () => {
  test.each([
    'policy delete orders',
    'policy write orders -',
    'delete /v1/sys/policy/orders',
    'delete auth/userpass/users/mia',
    'delete identity/entity/name/mia',
    'delete identity/group/name/shop',
    'auth disable userpass',
    'secrets disable secret/',
    'kv delete secret/orders/stripe',
    'kv delete -versions=1 secret/orders/stripe',
    'kv destroy -versions=1 secret/orders/stripe',
    'kv metadata delete secret/orders/stripe',
  ])('%s names the caller, and changes nothing if declined or in a dry run', async (line) => {
    const stdin = withStdin('path "other" { capabilities = ["read"] }');
    const named = expect.stringMatching(/^mia .* read secret\/orders\/stripe +\d{4}-/m);
    expect(await lockstep(line, { ...stdin, ...answering('no') })).toEqual({ code: 1, out: '', err: named });
    expect(await lockstep(`${line} -dry-run`, stdin)).toEqual({ code: 2, out: named, err: '' });
    await succeed('kv get secret/orders/stripe', withToken(miaToken));
  });

  test.each([
    ['without a terminal', '', {}, /1 caller would be denied/],
    ['if confirmed', '', answering('yes'), /1 caller would be denied/],
    ['with -yes', ' -yes', answering('no'), /1 caller would be denied/],
    ['without a check', '', { ...answering('no'), environment: { LOCKSTEP_IMPACT: 'off' } }, /^$/],
  ])('continues %s', async (_, option, terminal, warning) => {
    const result = await lockstep(`policy delete orders${option}`, terminal);
    const { status } = await node.call('GET', 'sys/policies/acl/orders');
    await restorePolicy();
    expect(status).toBe(404);
    expect(result).toEqual({ code: 0, out: 'Success! Deleted policy: orders\n', err: expect.stringMatching(warning) });
  });

  test('stops a script that requires confirmation', async () => {
    expect((await lockstep('policy delete orders', { environment: { LOCKSTEP_IMPACT: 'confirm' } })).code).toBe(1);
  });

  test('is not checked for a preview', async () => {
    const result = await lockstep('policy delete -output-curl-string orders', answering('no'));
    expect(result).toEqual({ code: 0, out: expect.stringMatching(/^curl -X DELETE /), err: '' });
  });

  test.each(['-policy=cleaner', '-policy=cleaner -use-limit=1', '-use-limit=1'])(
    'says that it is unchecked, and succeeds, for a token with %s',
    async (options) => {
      await succeed('policy write cleaner -', withStdin('path "sys/policies/acl/*" { capabilities = ["delete"] }'));
      const token = await succeed(`token create -field=token ${options}`);
      const result = await lockstep('policy delete none', withToken(token));
      expect(result).toMatchObject({ code: 0, err: expect.stringMatching(/^Impact: not checked.*\n$/) });
    },
  );
});

describe('a plan', () => {
  test('names the denied callers, and needs confirmation', async () => {
    const file = writeClusterFile({ policies: { orders: policy.replace('*', 'db') } });
    expect(await succeed(`plan ${file}`)).toMatch(/^mia .* read secret\/orders\/stripe +\d{4}-.* denied$/m);
    const uses = [{ caller: { name: 'mia' }, path: 'secret/data/orders/stripe', last_used: expect.any(String) }];
    expect(JSON.parse(await succeed(`plan -format=json ${file}`))).toMatchObject([
      { impact: { is_checked: true, uses, evidence: { is_complete: true } } },
    ]);
    expect(await lockstep(`apply ${file}`)).toMatchObject({ code: 1, err: expect.stringContaining('deny 1 caller') });
    await succeed('kv get secret/orders/stripe', withToken(miaToken));
    await succeed(`apply -yes ${file}`);
    expect((await lockstep('kv get secret/orders/stripe', withToken(miaToken))).code).toBe(2);
    await restorePolicy();
  });

  test('needs confirmation if it is too large to check', async () => {
    const policies = Object.fromEntries(
      [1, 2, 3, 4].map((at) => [`large-${at}`, `${policy}\n#${'a'.repeat(400_000)}`]),
    );
    const { code, err } = await lockstep(`apply ${writeClusterFile({ policies })}`);
    expect([code, err]).toEqual([1, expect.stringContaining('continue without an impact check')]);
  });

  test('sends no secret value', async () => {
    const file = writeClusterFile({
      objects: { 'auth/userpass/users/new': { password: 'not-for-impact', token_policies: ['visible'] } },
      secrets: { 'secret/orders/db': { key: 'not-for-impact' } },
    });
    await succeed(`plan ${file}`);
    const sent = node.audited.split('\n').findLast((line) => line.includes('sys/access/impact')) ?? '';
    expect(JSON.parse(sent).request.data.changes).toMatchObject([
      { fields: { password: null } },
      { fields: { key: null } },
    ]);
  });

  test.each([{ aliases: { userpass: 'tom' } }, { disabled: true }])(
    'marks %j as re-enabling an entity',
    async (tom) => {
      const disabled = { disabled: true, aliases: { userpass: 'tom' } };
      await succeed(`apply ${writeClusterFile({ identity: { 'entities/tom': disabled } })}`);
      const { code, out, err } = await lockstep(`apply ${writeClusterFile({ identity: { 'entities/tom': tom } })}`);
      expect(out).toMatch(/^! identity\/entity\/name\/tom\n +RE-ENABLES/);
      expect([code, err]).toEqual([1, expect.stringContaining('re-enable 1 disabled entity')]);
    },
  );
});

test('a cluster file manages an access rule, and ignores its temporary members', async () => {
  const rule = { requesters: ['shop'], approvers: ['shop'], auth_mount: 'userpass' };
  const declare = (fields: object): string =>
    writeClusterFile({
      identity: { 'groups/production': { members: [] } },
      objects: { 'sys/access-rules/production': { ...rule, ...fields } },
    });
  const file = declare({ emergency: ['shop'], max_ttl: '4h' });
  await succeed(`apply ${file}`);
  await node.data('POST', 'auth/userpass/users/ana', { password: 'password' });
  const { auth } = JSON.parse(await succeed('write -format=json auth/userpass/login/ana password=password'));
  await node.data('POST', 'identity/group/name/shop', { member_entity_ids: [auth.entity_id] });
  const ana = withToken(auth.client_token);
  expect(await succeed('access requests', ana)).toMatch(/^production +4h\S* +yes +yes/m);
  await succeed('access request -emergency -reason=outage production', ana);
  await succeed(`drift ${file}`);
  expect((await lockstep('export')).out).toContain('sys/access-rules/production');
  expect((await lockstep('doctor')).out).toContain('no approver has reviewed it');
  await succeed(`apply ${declare({ emergency: ['shop'], max_ttl: '2h' })}`);
  expect(await succeed('access requests', ana)).toMatch(/userpass-ana +production .* active .*NOT REVIEWED.* outage/);
  expect((await lockstep(`drift ${declare({})}`)).code).toBe(2);
  await succeed(`apply ${declare({})}`);
  expect(await succeed('access requests', ana)).toContain('the rule no longer covers the requester');
});
