import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileRotationBytesMin } from '@lockstep/audit/limits';
import { queryAuditTrail } from '@lockstep/audit/query-trail';
import { parseHashChainLink, sortFilesOldestFirst } from '@lockstep/audit/read-trail';
import { type RecordedChainHead, verifyAuditTrail } from '@lockstep/audit/verify-trail';
import { readAuditChainHeads } from '@lockstep/engine-system/audit/records';
import { clusterMounts } from '@lockstep/storage/mounts';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestResponse } from '../../../support/test-client.ts';

/** Each file holds few lines, so that the test needs few requests. */
const rotation = {
  maxBytes: fileRotationBytesMin / 16,
  maxAgeMs: undefined,
  compress: false,
  keepFiles: 1,
  keepMs: undefined,
};
const node = await startTestNode({
  change: (config) => ({ ...config, audit: config.audit.map((device) => ({ ...device, rotation })) }),
});
afterAll(() => node.close());
const root = node.client;
const anonymous = root.with({ token: '' });

beforeAll(async () => {
  await root.write('sys/auth/approle', { type: 'approle' });
  await root.write('auth/approle/role/web', {
    role_id: 'web',
    bind_secret_id: false,
    token_bound_cidrs: '127.0.0.0/8',
  });
  await root.write('sys/mounts/ssh', { type: 'ssh' });
  await root.write('ssh/roles/otp', { key_type: 'otp', default_user: 'kim', cidr_list: '10.0.0.0/8' });
});

const logIn = (id: string): Promise<TestResponse> =>
  anonymous.call('POST', 'auth/approle/login', { body: { role_id: id } });

/** Lists the files as `audit.log*` does. */
function listFiles(): Promise<readonly string[]> {
  const folder = dirname(node.auditFile);
  const names = readdirSync(folder).filter((name) => name.startsWith('audit.log'));
  return sortFilesOldestFirst(names.map((name) => join(folder, name)));
}

/** Returns the type and path of each line that `send` adds to the main file. */
async function listMainLines(send: () => Promise<unknown>): Promise<readonly string[]> {
  const before = readFileSync(node.auditFile, 'utf8').length;
  await send();
  const lines = readFileSync(node.auditFile, 'utf8').slice(before).split('\n').slice(0, -1);
  return lines.map((text) => JSON.parse(text)).map(({ type, request }) => `${type} ${request.path}`);
}

test('a client without a valid credential adds no line to the main file', async () => {
  const wrapping = anonymous.with({ headers: { 'X-Vault-Wrap-TTL': '60' } });
  const lines = await listMainLines(async () => {
    await logIn('wrong');
    await anonymous.call('GET', 'sys/mounts');
    await root.with({ token: 'hvs.unknown' }).call('GET', 'sys/mounts');
    await root.with({ token: 'hvs.unknown' }).call('POST', 'sys/seal');
    await anonymous.with({ namespace: 'unknown' }).call('GET', 'sys/mounts');
    await anonymous.call('GET', 'a%00b');
    await anonymous.call('GET', 'ssh/public_key');
    await anonymous.call('POST', 'ssh/verify', { body: { otp: 'verify-echo-request' } });
    await anonymous.call('POST', 'sys/cluster/join');
    await wrapping.call('POST', 'identity/oidc/provider/default/token');
    const token = await wrapping.read('sys/internal/ui/mounts', 'wrap_info.token');
    await root.with({ token: String(token) }).write('sys/wrapping/unwrap', {});
  });
  expect(lines).toEqual([]);
});

test('the main file has both lines of a request that proves a credential', async () => {
  expect(await listMainLines(() => logIn('web'))).toEqual([
    'request auth/approle/login',
    'response auth/approle/login',
  ]);
  const otp = await root.write('ssh/creds/otp', { ip: '10.0.0.1' }, 'data.key');
  expect(await listMainLines(() => anonymous.write('ssh/verify', { otp }))).toEqual([
    'request ssh/verify',
    'response ssh/verify',
  ]);
});

test('a search finds each login once and in order, on pages of any size and in the files', async () => {
  for (const id of ['wrong', 'wrong', 'web', 'web', 'wrong']) {
    node.advance(5);
    await logIn(id);
  }
  const expected = ['refused', 'succeeded', 'refused', 'refused', 'succeeded', 'succeeded', 'refused'];
  for (const limit of [1, 2, 50]) {
    const outcomes: string[] = [];
    let after = '';
    do {
      const query = `path=auth/approle/login&limit=${limit}&after=${after}`;
      const page = (await root.read(`sys/audit-query?${query}`)) as { requests: { outcome: string }[]; next: string };
      outcomes.push(...page.requests.map(({ outcome }) => outcome));
      after = page.next;
    } while (after !== '');
    expect(outcomes.toReversed()).toEqual(expected);
  }
  const found: string[] = [];
  for await (const { outcome } of queryAuditTrail(await listFiles(), { path: 'auth/approle/login' }))
    found.push(outcome);
  expect(found).toEqual(expected);
});

test('a flood of failed logins deletes only its own kind, and the files still verify', async () => {
  await root.write('cubbyhole/evidence', { a: 'b' });
  await Promise.all(
    Array.from({ length: 4 }, async () => {
      for (let sent = 0; sent < 40; sent++) await logIn('wrong');
    }),
  );
  await expect.poll(() => node.logged).toContain('audit-file-deleted');
  const { data, warnings } = await root.send('GET', 'sys/audit-query?path=cubbyhole/evidence');
  expect(data).toMatchObject({ requests: [{ outcome: 'succeeded' }] });
  expect(warnings).toEqual([expect.stringContaining('lines of unauthenticated requests')]);

  // Polling the API would add lines to the main log, whose rotation could then delete one of the files.
  const { runtime } = node;
  const lastLine = readFileSync(`${node.auditFile}.unauthenticated`, 'utf8').trimEnd().split('\n').at(-1) ?? '';
  await expect
    .poll(() => readAuditChainHeads(runtime.state(clusterMounts.audit), Number(node.id)))
    .toContainEqual(
      expect.objectContaining({ device: 'file (unauthenticated)', sequence: parseHashChainLink(lastLine)?.sequence }),
    );
  const heads = (await root.read('sys/audit-heads', 'data.heads')) as readonly RecordedChainHead[];
  expect(heads).toHaveLength(2);
  const files = await listFiles();
  expect(await verifyAuditTrail(files, heads)).toMatchObject({ problems: [], startsAt: undefined });
  const { problems } = await verifyAuditTrail(
    files.filter((file) => !file.includes('unauthenticated')),
    heads,
  );
  expect(problems).toMatchObject([{ problem: expect.stringContaining('.unauthenticated') }]);

  const copy = join(dirname(node.auditFile), 'truncated');
  writeFileSync(copy, readFileSync(files.at(-1) ?? '', 'utf8').replace(/[^\n]*\n$/, ''));
  expect((await verifyAuditTrail(files.with(-1, copy), heads)).problems).toContainEqual(
    expect.objectContaining({ problem: expect.stringContaining('device file (unauthenticated)') }),
  );
});
