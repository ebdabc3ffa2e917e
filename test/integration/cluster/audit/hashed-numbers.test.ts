import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';

const node = await startTestNode();
afterAll(() => node.close());
const root = node.client;

const secret = { pin: 482913776501, card: { codes: [731904265, 0.625139] } };
const numbers = ['482913776501', '731904265', '0.625139'];
let hashed: unknown;

beforeAll(async () => {
  await root.write('sys/mounts/v1', { type: 'kv', options: { version: '1' } });
  await root.write('sys/mounts/v2', { type: 'kv-v2' });
  const [pin, ...codes] = await Promise.all(
    numbers.map((input) => root.write('sys/audit-hash/file', { input }, 'data.hash')),
  );
  hashed = { pin, card: { codes } };
});

/** Returns the `response.data` of the last line that `send` causes. No line may have one of the numbers. */
async function auditResponse(send: () => Promise<unknown>): Promise<unknown> {
  const before = node.audited.length;
  await send();
  const lines = node.audited.slice(before);
  for (const number of numbers) expect(lines).not.toContain(number);
  return JSON.parse(lines.trimEnd().split('\n').at(-1) ?? '').response.data;
}

test.each(['v1/a', 'cubbyhole/a'])('hashes the numbers of %s', async (path) => {
  await auditResponse(() => root.write(path, secret));
  expect(await auditResponse(() => root.read(path))).toEqual(hashed);
});

test('hashes the numbers of a versioned secret, but not its version', async () => {
  await root.write('sys/mounts/v2/tune', { audit_non_hmac_response_keys: 'pin,codes' });
  expect(await auditResponse(() => root.write('v2/data/a', { data: secret }))).toMatchObject({ version: 1 });
  expect(await auditResponse(() => root.read('v2/data/a'))).toMatchObject({ data: hashed, metadata: { version: 1 } });
  expect(await auditResponse(() => root.read('v2/metadata/a'))).toMatchObject({ current_version: 1 });
});

test('hashes the numbers of a wrapped response', async () => {
  const wrapping = root.with({ headers: { 'X-Vault-Wrap-TTL': '60' } });
  const unwrap = async (token: unknown): Promise<unknown> =>
    await auditResponse(() => root.write('sys/wrapping/unwrap', { token }));
  expect(await unwrap(await wrapping.write('sys/wrapping/wrap', secret, 'wrap_info.token'))).toEqual(hashed);
  await root.write('v2/data/b', { data: secret });
  const token = await wrapping.read('v2/data/b', 'wrap_info.token');
  expect(await auditResponse(() => root.write('sys/wrapping/lookup', { token }))).toMatchObject({ creation_ttl: 60 });
  expect(await unwrap(token)).toMatchObject({ data: hashed });
});
