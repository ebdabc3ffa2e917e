import { type Gpg, openGpg } from '@lockstep/seal/gpg.fixture';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import type { JsonFields } from '../../../support/test-client.ts';

// Tests PGP-encrypted key shares and root tokens by decrypting them with GnuPG. The tests share state and run in order.
const gpg: Gpg | undefined = openGpg();
let publicKeys: readonly string[] = [];
let node: TestNode;
/** Decrypted key shares, in hex. */
let shares: readonly string[];

const getStrings = (body: JsonFields, name: string): readonly string[] => {
  const value = body[name];
  return Array.isArray(value) ? value.map(String) : [];
};
const decrypt = (encoded: string, encoding: 'hex' | 'base64' = 'base64'): string =>
  gpg?.decrypt(Buffer.from(encoded, encoding)) ?? '';

beforeAll(async () => {
  if (gpg === undefined) return;
  publicKeys = [gpg.createKey('ann'), gpg.createKey('rsa-bob')];
  const [ann = ''] = publicKeys;
  const init = { recovery_shares: 2, recovery_threshold: 2, recovery_pgp_keys: publicKeys, root_token_pgp_key: ann };
  node = await startTestNode({ init, readToken: decrypt });
  shares = getStrings(node.initResponse, 'recovery_keys').map((share) => decrypt(share, 'hex'));
});

afterAll(async () => {
  await node?.close();
  gpg?.close();
});

beforeEach((context) => {
  if (gpg === undefined) context.skip('gpg is not installed');
});

test('init returns PGP-encrypted shares and root token', async () => {
  expect(shares).toEqual([expect.stringMatching(/^[0-9a-f]{74}$/), expect.stringMatching(/^[0-9a-f]{74}$/)]);
  expect(await node.client.send('GET', 'auth/token/lookup-self')).toMatchObject({ data: { policies: ['root'] } });
});

test('rekey encrypts a share for each PGP key and stores a backup on request', async () => {
  const settings = { secret_shares: 2, secret_threshold: 2, pgp_keys: publicKeys, backup: true };
  const started = await node.client.send('PUT', 'sys/rekey/init', settings);
  const fingerprints = getStrings(started, 'pgp_fingerprints');
  expect(fingerprints).toEqual([expect.stringMatching(/^[0-9a-f]{40}$/), expect.stringMatching(/^[0-9a-f]{40}$/)]);
  const { nonce } = started;
  await node.client.send('PUT', 'sys/rekey/update', { nonce, key: shares[0] });
  const done = await node.client.send('PUT', 'sys/rekey/update', { nonce, key: shares[1] });
  expect(done).toMatchObject({ complete: true, backup: true, pgp_fingerprints: fingerprints });
  shares = getStrings(done, 'keys_base64').map((share) => decrypt(share));
  const keys = getStrings(done, 'keys');
  const backup = { nonce, keys: Object.fromEntries(fingerprints.map((name, at) => [name, [keys[at]]])) };
  expect(await node.client.send('GET', 'sys/rekey/backup')).toMatchObject({ data: backup });
  await node.client.send('DELETE', 'sys/rekey/backup');
  const gone = await node.call('GET', 'sys/rekey/backup');
  expect([gone.status, gone.body['errors']]).toEqual([400, ['no backed-up keys found']]);
});

test('generate-root encrypts the token for a PGP key', async () => {
  const { nonce, otp } = await node.client.send('PUT', 'sys/generate-root/attempt', { pgp_key: publicKeys[1] });
  expect(otp).toBe('');
  await node.client.send('PUT', 'sys/generate-root/update', { nonce, key: shares[0] });
  const done = await node.client.send('PUT', 'sys/generate-root/update', { nonce, key: shares[1] });
  const token = decrypt(String(done['encoded_token']));
  expect((await node.call('GET', 'auth/token/lookup-self', { token })).status).toBe(200);
});

test("OpenBao's rotate paths perform a rekey and use the response envelope", async () => {
  const started = await node.client.send('PUT', 'sys/rotate/root/init', { secret_shares: 1, secret_threshold: 1 });
  const { nonce } = started['data'] as { readonly nonce: string };
  await node.client.send('PUT', 'sys/rotate/root/update', { nonce, key: shares[0] });
  const done = await node.client.send('PUT', 'sys/rotate/root/update', { nonce, key: shares[1] });
  expect(done).toMatchObject({ data: { complete: true, keys: [expect.any(String)] } });
  expect(await node.client.send('GET', 'sys/seal-status')).toMatchObject({ n: 1, t: 1 });
});

test('rotates the root key without shares if only auto-unseal seals protect it', async () => {
  const refused = await node.call('POST', 'sys/rotate/root');
  expect([refused.status, refused.text]).toEqual([
    400,
    expect.stringContaining('key shares also protect the root key'),
  ]);
  await node.client.send('DELETE', 'sys/seals/shamir');
  await node.client.send('POST', 'sys/rotate/root');
  await node.stop();
  await node.start();
  expect(await node.client.send('GET', 'sys/seals')).toMatchObject({ data: { keys: ['static'] } });
});
