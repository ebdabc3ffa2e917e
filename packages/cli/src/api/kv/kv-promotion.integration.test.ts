// Comparing environments, promoting fields, undoing that, and finding where a value remains.
import { createShop } from '@lockstep/test/integration/access/teams/teams.fixture';
import { startTestNode } from '@lockstep/test/support/cluster/test-cluster';
import { grantPolicy } from '@lockstep/test/support/tenants.fixture';
import { afterAll, describe, expect, test } from 'vitest';
import { type CliResult, createTerminal, runCli } from '../../program/run-cli.fixture.ts';

const node = await startTestNode({ hasKv: true });
afterAll(() => node.close());
const root = node.client;

function lockstep(line: string, token = node.rootToken): Promise<CliResult> {
  return runCli(line, createTerminal(node.folder, { VAULT_ADDR: node.http, VAULT_TOKEN: token }));
}

const read = (name: string): Promise<unknown> => root.read(`secret/data/${name}`, 'data.data');
const readVersion = (name: string): Promise<unknown> => root.read(`secret/metadata/${name}`, 'data.current_version');
const write = (name: string, data: object, references?: object): Promise<unknown> =>
  root.write(`secret/data/${name}`, { data, references });

async function createToken(name: string, rules: { readonly [path: string]: string }): Promise<string> {
  const policy = Object.entries(rules).map(
    ([path, capabilities]) => `path "${path}" { capabilities = ${JSON.stringify(capabilities.split(' '))} }`,
  );
  return (await grantPolicy(root, name, policy.join('\n'))).token;
}

describe('kv diff', () => {
  test('compares only names for a client that may not read one side, and says so', async () => {
    await write('names/staging/app', { KEY: 'sesame', NEW: '1', NULL: null });
    await write('names/production/app', { KEY: 'live', NULL: 'a' });
    const member = await createToken('member', {
      'secret/data/names/staging/*': 'read',
      'secret/subkeys/names/*': 'read',
      'secret/metadata/names/*': 'list',
    });
    for (const secret of ['/app', '']) {
      const { code, out } = await lockstep(
        `kv diff secret/names/staging${secret} secret/names/production${secret}`,
        member,
      );
      expect([code, out]).toEqual([
        0,
        expect.stringMatching(/-\nNEW +only in secret\/names\/staging\/app\n\nFields in both: 2/),
      ]);
      expect(out).toContain(
        'Only the names were compared, because you may not read the values of secret/names/production/app.',
      );
    }
    const paths = 'secret/names/staging/app secret/names/production/app';
    expect(JSON.parse((await lockstep(`kv diff --format=json ${paths}`, member)).out)).toMatchObject({
      compared: 'names',
      differences: [{ field: 'NEW', change: 'removed' }],
    });
    expect(await lockstep(`kv diff --show-values ${paths}`, member)).toMatchObject({
      code: 2,
      out: '',
      err: expect.stringContaining('permission denied'),
    });
  });

  test('compares the secrets of two folders', async () => {
    await write('folders/a/same', { KEY: '1' });
    await write('folders/b/same', { KEY: '1' });
    await write('folders/a/deep/app', { KEY: 'sesame' });
    await write('folders/b/deep/app', { KEY: 'live' });
    await write('folders/b/extra', { KEY: '1' });
    const { out } = await lockstep('kv diff secret/folders/a secret/folders/b');
    expect(out).toMatch(
      /deep\/app:.*KEY +differs.*b\/extra exists, but secret\/folders\/a\/extra does not.*No field differs/s,
    );
    expect(out).not.toMatch(/sesame|live/);
    await write('folders/a', { KEY: '1' });
    const { secrets } = JSON.parse((await lockstep('kv diff -r --format=json secret/folders/a secret/folders/b')).out);
    expect(secrets).toMatchObject([{ to: { state: 'missing' } }, { compared: 'values' }, { compared: 'nothing' }, {}]);
    expect((await lockstep('kv diff secret/folders/x secret/folders/y')).err).toContain('neither secret/folders/x nor');
  });
});

describe('kv copy --field', () => {
  test('replaces the chosen fields whole, keeps the others, and writes nothing twice', async () => {
    const large = JSON.rawJSON?.('18446744073709551615');
    await write('copy/from', { URL: 'first', TREE: { a: null }, BIG: large, KEY: 'test' });
    await write('copy/from', { URL: 'second', KEY: 'test' });
    await write('copy/to', { URL: 'old', TREE: { b: 1 }, KEY: 'live' });
    const line = 'kv copy --field=URL --field=TREE --field=BIG --version=1 secret/copy/from secret/copy/to';
    expect((await lockstep(line)).out).toBe(
      'Copied URL, TREE, BIG from version 1, by root.\nWrote version 2 of secret/copy/to.\n',
    );
    expect(await read('copy/to')).toEqual({ URL: 'first', TREE: { a: null }, BIG: expect.anything(), KEY: 'live' });
    expect((await lockstep('kv get --field=BIG secret/copy/to')).out).toContain('18446744073709551615');
    expect((await lockstep(line)).out).toContain('Nothing was written.');
    expect(await readVersion('copy/to')).toBe(2);
    expect((await lockstep('kv copy --field=URL secret/copy/from secret/copy/new')).out).toContain(
      'Created secret/copy/new.',
    );
    expect(await read('copy/new')).toEqual({ URL: 'second' });
  });

  test('writes with check-and-set, and refuses what it cannot do', async () => {
    await write('refused/from', { URL: 'new' });
    await write('refused/to', { URL: 'old' });
    await root.write('secret/metadata/refused/to', { cas_required: true });
    const copy = (options: string) => lockstep(`kv copy ${options} secret/refused/from secret/refused/to`);
    for (const [options, message] of [
      ['--field=URL --field=TYPO', 'has no field TYPO'],
      ['--field=URL --version=2', 'version 2 of secret/refused/from does not exist'],
      ['--field=URL --cas=0', 'check-and-set failed'],
      ['--field=URL -r', 'cannot be combined'],
      ['--field=URL --output-curl-string', 'cannot be previewed'],
      ['--version=1', 'need --field'],
    ] as const)
      expect((await copy(options)).err).toContain(message);
    expect(await readVersion('refused/to')).toBe(1);
    expect((await copy('--field=URL')).code).toBe(0);
  });

  test("updates the target's followers, and copies a reference only with its fields", async () => {
    await write('linked/from', { HOST: 'new', KEY: 'test' }, { HOOK: 'https://${HOST}/${KEY}' });
    await write('linked/to', { HOST: 'old', KEY: 'live' }, { URL: 'https://${HOST}/' });
    const copy = (options: string) => lockstep(`kv copy ${options} secret/linked/from secret/linked/to`);
    expect((await copy('--field=HOOK --field=HOST')).err).toContain('nothing was copied, because HOOK follows KEY');
    expect((await copy('--field=HOST')).err).toContain(
      'followed the change, because they refer to a changed field: URL',
    );
    expect(await read('linked/to')).toEqual({ HOST: 'new', KEY: 'live', URL: 'https://new/' });
    await copy('--field=HOOK --field=HOST --field=KEY');
    await lockstep('kv patch secret/linked/to KEY=next');
    expect(await read('linked/to')).toMatchObject({ HOOK: 'https://new/next' });
  });

  test('stops at a stale copy in the target', async () => {
    await write('stale/from', { PASSWORD: 'second' });
    await write('stale/to', { PASSWORD: 'first', URL: 'db://app:first@db' });
    const line = 'kv copy --field=PASSWORD secret/stale/from secret/stale/to';
    expect((await lockstep(line)).err).toContain('URL has the old value of PASSWORD');
    await lockstep(`${line} --copies=follow`);
    expect(await read('stale/to')).toEqual({ PASSWORD: 'second', URL: 'db://app:second@db' });
  });
});

describe('kv rollback without a version', () => {
  test('goes back by one without read access, but not twice', async () => {
    for (const KEY of ['revoked', 'right', 'wrong']) await write('undo/app', { KEY });
    const writer = await createToken('writer', { 'secret/data/undo/*': 'update' });
    expect((await lockstep('kv rollback secret/undo/app', writer)).err).toContain('Restored version 2 as version 4.');
    const { code, err } = await lockstep('kv rollback secret/undo/app', writer);
    expect([code, err]).toEqual([
      2,
      expect.stringMatching(/version 4 of secret\/undo\/app is already a rollback.*kv history/s),
    ]);
    expect(await read('undo/app')).toEqual({ KEY: 'right' });
    expect(await root.read('secret/metadata/undo/app', 'data.versions.4.created_by.operation')).toBe('update');
  });

  test('skips no deleted or destroyed version', async () => {
    const rollBack = async (): Promise<string> => (await lockstep('kv rollback secret/undo/gone')).err;
    expect(await rollBack()).toContain('does not exist');
    await write('undo/gone', { KEY: 'first' });
    expect(await rollBack()).toContain('has no version before 1');
    for (const KEY of ['second', 'third']) await write('undo/gone', { KEY });
    await root.write('secret/delete/undo/gone', { versions: [2] });
    expect(await rollBack()).toContain('version 2 of secret/undo/gone is deleted');
    await root.write('secret/destroy/undo/gone', { versions: [2] });
    expect(await rollBack()).toContain('version 2 of secret/undo/gone was destroyed');
    expect(await readVersion('undo/gone')).toBe(3);
  });

  test("applies a rule's constraints to the restored data", async () => {
    for (const KEY of ['forbidden', 'allowed']) await write('undo/bound', { KEY });
    const policy =
      'path "secret/data/undo/bound" { capabilities = ["update"]\ndenied_parameters = { data = [{ KEY = "forbidden" }] } }';
    expect(
      (await lockstep('kv rollback secret/undo/bound', (await grantPolicy(root, 'bound', policy)).token)).code,
    ).toBe(2);
    expect(await read('undo/bound')).toEqual({ KEY: 'allowed' });
  });
});

test("kv move and kv destroy need only rights on the secrets' own paths", async () => {
  await write('own/a', { KEY: '1' });
  const token = await createToken('own', {
    'secret/data/own/*': 'create read',
    'secret/metadata/own/*': 'delete',
    'secret/destroy/own/*': 'update',
  });
  for (const line of ['kv move secret/own/a secret/own/b', 'kv destroy --versions=1 secret/own/b'])
    expect(await lockstep(line, token)).toMatchObject({ code: 0 });
  expect(await root.read('secret/metadata/own/b', 'data.versions.1.destroyed')).toBe(true);
});

test('access lists copies, and access outdated fails without waiting while an old value remains', async () => {
  const password = 'the-first-password';
  await write('mailer/mail', { password });
  await write('mailer/reports', { SMTP_PASS: password });
  expect((await lockstep('access secret/mailer/mail')).out).toMatch(
    /Copies in secret\/mailer\/ \(1\).*reports#SMTP_PASS +password/s,
  );
  await write('mailer/mail', { password: 'the-second-password' });
  const found = await lockstep('access outdated --wait=5m secret/mailer/mail');
  expect([found.code, found.out]).toEqual([
    2,
    expect.stringContaining('\nThe old value is still in secret/mailer/reports#SMTP_PASS.\n'),
  ]);
  expect(found.out).not.toContain(password);

  const reviewer = await createToken('reviewer', { 'sys/access/*': 'read update sudo' });
  expect(await lockstep('access outdated secret/mailer/mail', reviewer)).toMatchObject({
    code: 0,
    out: expect.stringContaining('The search for copies in secret/mailer/ skipped the values that you may not read.'),
  });
  await write('mailer/reports', { SMTP_PASS: 'the-second-password' });
  expect(await lockstep('access outdated secret/mailer/mail')).toMatchObject({
    code: 0,
    out: expect.stringContaining('No other secret in secret/mailer/ contains one of its old values.'),
  });
});

test("a team's lead promotes a field, and a member compares only what she may read", async () => {
  const { admin, lead, member } = await createShop(node, 'teams');
  const inTeam = (line: string, { token }: typeof lead) => lockstep(`${line} --namespace=teams`, token);
  const paths = 'secret/shop/staging/orders secret/shop/production/orders';
  await member.write('secret/data/shop/staging/orders', { data: { SEARCH_URL: 'https://search.example.com' } });
  await lead.write('secret/data/shop/production/orders', { data: { KEY: 'live' } });
  expect((await inTeam('kv diff secret/shop/staging secret/shop/production', member)).out).toContain('Only the names');
  expect((await inTeam(`kv copy --field=SEARCH_URL ${paths}`, member)).code).toBe(2);
  expect((await inTeam(`kv copy --field=SEARCH_URL ${paths}`, lead)).out).toMatch(
    /^Copied SEARCH_URL from version 1, by \S*mia\. Every member can read that source\.\n/,
  );
  const toOpen = await inTeam('kv copy --field=SEARCH_URL secret/shop/staging/orders secret/shop/dev/orders', member);
  expect(toOpen.out).toMatch(/mia\.\nCreated/);

  const listCopies = async (client: typeof lead): Promise<string> =>
    (await inTeam('access secret/shop/staging/orders', client)).out;
  expect(await listCopies(lead)).toMatch(/dev\/orders#SEARCH_URL.*production\/orders#SEARCH_URL/s);
  expect(await listCopies(lead)).not.toContain('skipped');
  expect(await listCopies(member)).toMatch(
    /Copies in teams\/secret\/shop\/ \(1\).*skipped any secrets that you may not read/s,
  );
  const { id } = await member.write<{ id: string }>('sys/access-requests', {
    group: 'shop-production',
    reason: 'Repair',
  });
  await lead.write(`sys/access-requests/${id}/approve`, {});
  expect(await listCopies(member)).toContain('production/orders#SEARCH_URL');
  await lead.write(`sys/access-requests/${id}/end`, {});
  expect(await listCopies(member)).not.toContain('production/orders');

  expect(await inTeam('kv rollback secret/shop/production/orders', lead)).toMatchObject({ code: 0 });
  for (const line of ['move secret/shop/dev/orders secret/shop/dev/api', 'destroy --versions=1 secret/shop/dev/api'])
    expect(await inTeam(`kv ${line}`, member)).toMatchObject({ code: 0 });
  expect(await admin.read('secret/data/shop/production/orders', 'data.data')).toEqual({ KEY: 'live' });
});
