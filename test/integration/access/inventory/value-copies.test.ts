import type { CopySearchReport } from '@lockstep/reports/access-reports';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { JsonFields, TestClient } from '../../../support/test-client.ts';
import { reportPath, rule, writePolicy } from './reports.fixture.ts';

const node = await startTestNode();
afterAll(() => node.close());
const root = node.client;
const key = 'p@ss/word-0123';

beforeAll(async () => {
  await root.write('sys/mounts/kv', { type: 'kv-v2' });
  await root.write('sys/mounts/plain', { type: 'kv' });
});

async function put(path: string, data: JsonFields): Promise<void> {
  await root.write(`kv/data/${path}`, { data });
}

/** Returns the copies as `PATH#FIELD`, and the gaps. */
async function search(client: TestClient, path: string, values = 'current'): Promise<readonly string[]> {
  const { items, gaps } = await client.read<CopySearchReport>(
    `sys/access/path?path=${path}&copies=${values}`,
    'data.copies',
  );
  return [...items.map((copy) => `${copy.path}#${copy.field}`), ...gaps];
}

async function createClient(name: string, ...rules: string[]): Promise<TestClient> {
  await writePolicy(root, name, rule('sys/access/path', 'read'), ...rules);
  return await root.createToken({ policies: [name] });
}

test('finds whole, embedded, encoded and nested copies in the top folder, and returns no value', async () => {
  await put('shop/mail', { password: key, own: `smtp://a:${key}@mail`, short: 'eleven-byte' });
  await put('shop', { whole: key });
  await put('shop/a/b', {
    encoded: `smtp://app:${encodeURIComponent(key)}@mail`,
    // The value crosses the end of the first part.
    long: `${'x'.repeat(8_185)}${key}${'x'.repeat(20_000)}`,
    nested: { list: [1, `Bearer ${key}`] },
    other: key.slice(0, -1),
    short: 'eleven-byte',
  });
  for (const outside of ['shopping/a', 'billing/a']) await put(outside, { key });
  for (const data of [{ key }, { key: 'replaced' }]) await put('shop/changed', data);
  await put('shop/deleted', { key });
  await root.send('DELETE', 'kv/data/shop/deleted');

  expect(await search(root, 'kv/shop/mail')).toEqual(
    ['', '/a/b', '/a/b', '/a/b'].map((rest, at) => `kv/shop${rest}#${['whole', 'encoded', 'long', 'nested'][at]}`),
  );
  const report = await reportPath(root, 'kv/shop/mail&copies=current');
  expect(report.copies?.folder).toBe('kv/shop/');
  expect(report.copies?.items[0]?.source).toMatchObject({ path: 'kv/shop/mail', version: 1 });
  expect(JSON.stringify(report)).not.toContain('word-0123');
  expect((await reportPath(root, 'kv/shop/mail')).copies).toBeUndefined();
});

test("finds the password of a source's URL, also in a mount without versions", async () => {
  await root.write('plain/shop/app', { url: `postgres://app:${encodeURIComponent(key)}@db/app` });
  await root.write('plain/shop/job', { password: key });
  expect(await search(root, 'plain/shop/app')).toEqual(['plain/shop/job#password']);
  expect(await search(root, 'plain/shop/app', 'replaced')).toEqual([]);
});

test('finds replaced values, but not those that were kept, renamed or extended', async () => {
  const same = { kept: 'a-value-that-stays', forgotten: `Bearer ${key}` };
  await put('old/mail', { ...same, key, url: 'https://example.com', before: 'a-renamed-value' });
  const changed = { ...same, key: 'the-second-password', url: 'https://example.com/v2', after: 'a-renamed-value' };
  await put('old/mail', changed);
  await put('old/mail', { ...changed, port: 25 });
  await put('old/reports', { kept: same.kept, key, name: 'a-renamed-value', url: 'https://example.com/v2/login' });
  expect(await search(root, 'kv/old/mail', 'replaced')).toEqual(['kv/old/mail#forgotten', 'kv/old/reports#key']);
  node.advance(120_000);
  expect(await search(root, 'kv/old/mail&since=1m', 'replaced')).toEqual([]);
  await root.write('kv/destroy/old/mail', { versions: [1] });
  expect(await search(root, 'kv/old/mail', 'replaced')).toEqual(['missing-version']);
});

test.for([
  ['a denial', 'capabilities = ["deny"]'],
  ['required wrapping', 'capabilities = ["read"]\nmin_wrapping_ttl = "1m"'],
  ['a required parameter', 'capabilities = ["read"]\nrequired_parameters = ["version"]'],
] as const)('compares no secret that %s keeps from the client', async ([name, body]) => {
  for (const path of ['dev', 'staging', 'production']) await put(`guarded/${path}`, { key });
  const client = await createClient(
    name.replaceAll(' ', '-'),
    rule('kv/*', 'read', 'list'),
    `path "kv/data/guarded/production" { ${body} }`,
  );
  expect(await search(client, 'kv/guarded/dev')).toEqual(['kv/guarded/staging#key', 'unreadable-secrets']);
});

test('searches for no value of a source or version that the client may not read', async () => {
  for (const data of [{ key }, { key: 'the-second-password' }]) await put('closed/source', data);
  await put('closed/guess', { key, second: 'the-second-password' });
  const guess = rule('kv/data/closed/guess', 'read');
  const auditor = await createClient('auditor', rule('sys/access/path', 'sudo'), guess);
  expect(await search(auditor, 'kv/closed/source')).toEqual(['unreadable-source']);
  const latest = 'path "kv/data/closed/source" { capabilities = ["read"]\ndenied_parameters = { version = [] } }';
  expect(await search(await createClient('latest', latest, guess), 'kv/closed/source', 'replaced')).toEqual([
    'unreadable-source',
  ]);
  const limited = await root.createToken({ policies: ['latest'], num_uses: 5 });
  expect(await search(limited, 'kv/closed/source')).toEqual(['unreadable-source']);
});

test('calls a search complete only for a client that may list the folder', async () => {
  await put('listed/a', { key });
  const read = rule('kv/data/listed/*', 'read');
  expect(await search(await createClient('blind', read), 'kv/listed/a')).toEqual(['unreadable-secrets']);
  expect(await search(await createClient('lister', read, rule('kv/metadata/listed/*', 'list')), 'kv/listed/a')).toEqual(
    [],
  );
});

test('counts once toward a rate limit quota, and skips its secrets when it is used up', async () => {
  for (const path of ['source', 'slow/a', 'slow/b']) await put(`rated/${path}`, { key });
  await root.write('sys/quotas/rate-limit/slow', { path: 'kv/data/rated/slow/*', rate: 1, interval: '1h' });
  expect(await search(root, 'kv/rated/source')).toEqual(['kv/rated/slow/a#key', 'kv/rated/slow/b#key']);
  expect(await search(root, 'kv/rated/source')).toEqual(['quota']);
});

test('says when it has reached a limit', async () => {
  await put('many/source', { key });
  await put('many/copies', Object.fromEntries(Array.from({ length: 1_001 }, (_, at) => [`field${at}`, key])));
  expect((await reportPath(root, 'kv/many/source&copies=current')).copies).toMatchObject({
    total: 1_000,
    gaps: ['limit'],
  });
});

test('audits a read of each secret that it names, and records no use', async () => {
  for (const path of ['source', 'copy']) await put(`audited/${path}`, { key });
  await put('audited/other', { key: 'an-unrelated-value' });
  const client = await createClient('audited', rule('kv/*', 'read', 'list'));
  await search(client, 'kv/audited/source');
  const lines = node.audited
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  const reads = lines.filter(
    ({ type, request }) =>
      type === 'response' && request.operation === 'read' && request.path.startsWith('kv/data/audited/'),
  );
  expect(reads.map(({ request }) => String(request.path)).sort()).toEqual([
    'kv/data/audited/copy',
    'kv/data/audited/source',
  ]);
  expect(reads.map(({ auth }) => auth.policies.includes('audited'))).toEqual([true, true]);
  expect((await reportPath(root, 'kv/audited/')).did.items.flatMap(({ capability }) => capability)).not.toContain(
    'read',
  );
});
