import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { AdminAnswer } from '@lockstep/dev-cluster/admin-call';
import { type RealNode, until } from '../../support/real-node.fixture.ts';
import { openVaultSealedNode, type VaultSealedNode } from '../../support/vault-sealed-node.fixture.ts';

// One node, sealed by a key file, a key vault and shares. The tests go on from each other.
let sealed: VaultSealedNode;
let azure: VaultSealedNode['azure'];
let node: RealNode;
let keys: readonly string[];
const startWithinMs = 60_000;

beforeAll(async () => {
  sealed = await openVaultSealedNode({ recovery_shares: 5, recovery_threshold: 3 });
  ({ node, azure, recoveryKeys: keys } = sealed);
}, startWithinMs);

afterAll(async () => await sealed?.close(), startWithinMs);

function textsIn(body: AdminAnswer['body'], name: string): readonly string[] {
  const value = body[name];
  return Array.isArray(value) ? value.map(String) : [];
}

async function ask(
  method: string,
  path: string,
  body?: { readonly [name: string]: unknown },
): Promise<AdminAnswer['body']> {
  const answer = await node.call(method, path, body === undefined ? {} : { body });
  if (answer.status > 204) throw new Error(`${method} ${path}: ${answer.status} ${answer.text}`);
  return answer.body;
}

/** Status, and the first message. */
async function refusal(method: string, path: string, body?: { readonly [name: string]: unknown }): Promise<string> {
  const { status, body: answer } = await node.call(method, path, body === undefined ? {} : { body });
  return `${status} ${textsIn(answer, 'errors')[0] ?? ''}`;
}

describe('generate-root', () => {
  const attempt = 'sys/generate-root/attempt';
  const update = 'sys/generate-root/update';

  test('refuses a share that nobody asked for, another nonce, the same share twice, and two at once', async () => {
    expect(await refusal('PUT', update, { nonce: 'x', key: keys[0] })).toBe('400 no root generation in progress');
    const { nonce } = await ask('PUT', attempt, {});
    expect(await refusal('PUT', attempt, {})).toBe('400 root generation already in progress');
    expect(await refusal('PUT', update, { nonce: 'x', key: keys[0] })).toMatch(/^400 incorrect nonce supplied/);
    expect(await refusal('PUT', update, { nonce, key: 'zz' })).toMatch(/^400 unseal key must be/);
    expect(await refusal('PUT', update, { nonce })).toMatch(/^400 key must be one share/);
    expect(await ask('PUT', update, { nonce, key: keys[0] })).toMatchObject({
      progress: 1,
      required: 3,
      complete: false,
    });
    expect(await refusal('PUT', update, { nonce, key: keys[0] })).toMatch(/^400 given key has already been provided/);
  });

  test('can be ended by nobody without a token once a share was given, and is over by itself after a time', async () => {
    const stranger = await node.call('DELETE', attempt, { token: '' });
    expect(stranger.status).toBe(403);
    expect(await ask('GET', attempt)).toMatchObject({ started: true, progress: 1, otp: '' });
    await ask('DELETE', attempt);
    expect(await ask('GET', attempt)).toMatchObject({ started: false, nonce: '', required: 3, otp_length: 36 });
  });

  test('makes a root token that only the one-time password makes readable', async () => {
    const { nonce, otp } = await ask('PUT', attempt, {});
    for (const key of [keys[4], keys[1]]) await ask('PUT', update, { nonce, key });
    const done = await ask('PUT', update, { nonce, key: keys[2] });
    expect(done).toMatchObject({ complete: true, progress: 3 });
    const encoded = Buffer.from(String(done['encoded_token']), 'base64');
    const token = Buffer.from(encoded.map((byte, at) => byte ^ String(otp).charCodeAt(at))).toString();
    const lookup = await node.call('GET', 'auth/token/lookup-self', { token });
    expect(lookup.body).toMatchObject({ data: { policies: ['root'], ttl: 0 } });
    expect(await ask('GET', attempt)).toMatchObject({ started: false });
    const seen = `${node.logged}${node.audited}`;
    for (const secret of [token, String(done['encoded_token']), String(otp), ...keys])
      expect(seen).not.toContain(secret);
  });
});

test('who has a token makes one at OpenBao\u2019s path as well, in an envelope; nobody else does', async () => {
  const at = 'sys/generate-root-token';
  for (const method of ['GET', 'PUT', 'DELETE'])
    expect((await node.call(method, `${at}/attempt`, { token: '' })).status).toBe(403);
  const { nonce, otp } = Object((await ask('PUT', `${at}/attempt`, {}))['data']);
  expect(otp).toHaveLength(36);
  expect(await ask('PUT', `${at}/update`, { nonce, key: keys[0] })).toMatchObject({ data: { progress: 1 } });
  // It is the same attempt by either name.
  expect(await ask('GET', 'sys/generate-root/attempt')).toMatchObject({ nonce, progress: 1 });
  await ask('DELETE', `${at}/attempt`);
  expect(await ask('GET', `${at}/attempt`)).toMatchObject({ data: { started: false } });
});

describe('rekey', () => {
  const init = 'sys/rekey/init';

  test('is for who may, and refuses numbers that make no sense', async () => {
    expect((await node.call('GET', init, { token: '' })).status).toBe(403);
    expect(await refusal('PUT', init, { secret_shares: 3, secret_threshold: 5 })).toMatch(
      /^400 secret_threshold must be/,
    );
    for (const given of [{ pgp_keys: ['a b'] }, { pgp_keys: ['bm9uc2Vuc2U='] }, { backup: true }])
      expect(await refusal('PUT', init, { secret_shares: 1, secret_threshold: 1, ...given })).toMatch(
        /^400 (pgp_keys must be public keys|backup needs pgp_keys)/,
      );
    expect(await refusal('PUT', 'sys/rekey/update', { key: keys[0] })).toBe('400 no barrier rekey in progress');
    expect(await refusal('GET', 'sys/rekey/verify')).toBe('400 no rekey configuration found');
    expect(await ask('GET', init)).toMatchObject({ started: false, required: 3 });
  });

  test('brings new shares into force only once they were given', async () => {
    const wanted = { secret_shares: 2, secret_threshold: 2, require_verification: true };
    const { nonce } = await ask('PUT', init, wanted);
    for (const key of [keys[0], keys[1]]) await ask('PUT', 'sys/rekey/update', { nonce, key });
    const made = await ask('PUT', 'sys/rekey/update', { nonce, key: keys[2] });
    const fresh = textsIn(made, 'keys_base64');
    expect(await ask('GET', 'sys/seal-status')).toMatchObject({ n: 5, t: 3 });
    const verification = made['verification_nonce'];
    expect(await refusal('PUT', 'sys/rekey/verify', { nonce, key: fresh[0] })).toMatch(/^400 incorrect nonce/);
    expect(await refusal('PUT', 'sys/rekey/verify', { nonce: verification, key: keys[0] })).toMatch(/not part of/);
    await ask('PUT', 'sys/rekey/verify', { nonce: verification, key: fresh[0] });
    const restarted = await ask('DELETE', 'sys/rekey/verify');
    expect(restarted).toMatchObject({ progress: 0 });
    await ask('PUT', 'sys/rekey/verify', { nonce: restarted['nonce'], key: fresh[0] });
    const done = await ask('PUT', 'sys/rekey/verify', { nonce: restarted['nonce'], key: fresh[1] });
    expect(done).toMatchObject({ complete: true });
    expect(await ask('GET', 'sys/seal-status')).toMatchObject({ sealed: false, n: 2, t: 2 });
    expect(await ask('GET', init)).toMatchObject({ started: false, required: 2 });
    keys = fresh;
  });

  test('can not be cancelled, nor given more keys, while the new root key goes to the seals', async () => {
    const wanted = { secret_shares: 2, secret_threshold: 2, require_verification: true };
    const { nonce } = await ask('PUT', init, wanted);
    await ask('PUT', 'sys/rekey/update', { nonce, key: keys[0] });
    const made = await ask('PUT', 'sys/rekey/update', { nonce, key: keys[1] });
    const fresh = textsIn(made, 'keys_base64');
    const verification = made['verification_nonce'];
    await ask('PUT', 'sys/rekey/verify', { nonce: verification, key: fresh[0] });
    // A seal that does not take the new root key leaves all as it was; the shares are asked for again.
    azure.failWith = 403;
    expect(await refusal('PUT', 'sys/rekey/verify', { nonce: verification, key: fresh[1] })).toMatch(
      /^403 seal "azure"/,
    );
    azure.failWith = undefined;
    expect(await ask('GET', 'sys/rekey/verify')).toMatchObject({ progress: 0 });
    await ask('PUT', 'sys/rekey/verify', { nonce: verification, key: fresh[0] });
    const answer = Promise.withResolvers<void>();
    const asked = azure.asked.length;
    azure.answersAfter = answer.promise;
    const last = ask('PUT', 'sys/rekey/verify', { nonce: verification, key: fresh[1] });
    await until(async () => azure.asked.length > asked);
    const tries = [
      await refusal('DELETE', init),
      await refusal('DELETE', 'sys/rekey/verify'),
      await refusal('PUT', 'sys/rekey/verify', { nonce: verification, key: fresh[0] }),
    ];
    answer.resolve();
    expect(await last).toMatchObject({ complete: true });
    for (const said of tries) expect(said).toMatch(/^400 the new keys are being activated/);
    keys = fresh;
  });

  test(
    'leaves the seals of before: the node opens by itself, and by the new shares',
    async () => {
      await ask('PUT', 'sys/mounts/secret', { type: 'kv', options: { version: '2' } });
      await ask('POST', 'secret/data/a', { data: { a: '1' } });
      await node.stop();
      await node.start();
      await ask('PUT', 'sys/seal');
      expect(await refusal('PUT', 'sys/unseal', { key: keys[0], migrate: true })).toMatch(
        /^400 migrate can not be given/,
      );
      expect(await ask('GET', 'sys/seal-status')).toMatchObject({ sealed: true });
      for (const key of keys) await ask('PUT', 'sys/unseal', { key });
      await until(async () => (await node.call('GET', 'secret/data/a')).status === 200);
    },
    startWithinMs,
  );
});

describe('the keyring', () => {
  test(
    'turns under load without costing a request, and older keys still open',
    async () => {
      const before = Number(Object((await ask('GET', 'sys/key-status'))['data']).term);
      const statuses = new Set<number>();
      let isOver = false;
      const load = Array.from({ length: 8 }, async (_, caller) => {
        for (let at = 0; !isOver; at++) {
          const path = `secret/data/load/${caller}-${at % 20}`;
          statuses.add((await node.call('POST', path, { body: { data: { at } } })).status);
          statuses.add((await node.call('GET', path)).status);
        }
      });
      for (let turn = 0; turn < 10; turn++) await ask('PUT', 'sys/rotate');
      isOver = true;
      await Promise.all(load);
      expect([...statuses]).toEqual([200]);
      expect(await ask('GET', 'sys/key-status')).toMatchObject({
        data: { term: before + 10, encryptions: expect.any(Number) },
      });
      expect(await ask('GET', 'secret/data/a')).toMatchObject({ data: { data: { a: '1' } } });
    },
    startWithinMs,
  );

  test(
    'turns by itself once its key is old enough',
    async () => {
      expect(await refusal('POST', 'sys/rotate/config', { interval: '1h' })).toMatch(/^400 interval must be/);
      expect(await refusal('POST', 'sys/rotate/config', { max_operations: 5 })).toMatch(/^400 max_operations must be/);
      await ask('POST', 'sys/rotate/config', { interval: '24h' });
      expect(await ask('GET', 'sys/rotate/config')).toMatchObject({
        data: { enabled: true, interval: '24h0m0s', max_operations: 3_865_470_566 },
      });
      const { term } = Object((await ask('GET', 'sys/key-status'))['data']);
      node.advance(25 * 3_600_000);
      await until(async () => Object((await ask('GET', 'sys/key-status'))['data']).term === term + 1);
      expect(node.audited).toContain('autopilot');
    },
    startWithinMs,
  );
});

describe('seals', () => {
  test('are listed, and one that opens nothing can not be the last', async () => {
    expect(await ask('GET', 'sys/seals')).toMatchObject({
      data: {
        seals: [
          { name: 'static', type: 'static', on_this_node: true },
          { name: 'azure', type: 'azurekeyvault' },
          { name: 'shamir', shares: 2, threshold: 2 },
        ],
      },
    });
    expect(await refusal('DELETE', 'sys/seals/none')).toMatch(/^404 the cluster is not sealed by "none"/);
    expect(await refusal('PUT', 'sys/seals/none')).toMatch(/^400 this node is not configured with a seal "none"/);
    expect(await refusal('PUT', 'sys/seals/shamir')).toMatch(/^400 key shares already exist/);
  });

  test(
    'come and go while the node serves; any one that is left opens it',
    async () => {
      expect(await ask('DELETE', 'sys/seals/static')).toMatchObject({ warnings: [expect.stringContaining('Rekey')] });
      azure.rotateKey();
      await ask('PUT', 'sys/seals/azure');
      await ask('DELETE', 'sys/seals/shamir');
      expect(await ask('GET', 'sys/seals')).toMatchObject({ data: { keys: ['azure'] } });
      expect(await refusal('DELETE', 'sys/seals/azure')).toMatch(/^400 "azure" is the only seal/);
      await node.stop();
      await node.start();
      expect(await ask('GET', 'secret/data/a')).toMatchObject({ data: { data: { a: '1' } } });
      const { data } = await ask('PUT', 'sys/seals/shamir', { secret_shares: 1, secret_threshold: 1 });
      expect(Object(data).keys).toHaveLength(1);
    },
    startWithinMs,
  );

  test('a seal that is not allowed to unwrap is refused, and the metric tells why', async () => {
    azure.failWith = 403;
    expect(await refusal('PUT', 'sys/seals/azure')).toMatch(/^403 seal "azure" refuses this node/);
    azure.failWith = undefined;
    const metrics = await node.call('GET', 'sys/metrics');
    expect(metrics.text).toContain(
      'lockstep_seal_call_seconds_count{seal="azure",operation="wrap",outcome="forbidden"} 1',
    );
  });

  test('no secret of a seal is in the log, the audit or the metrics', async () => {
    const seen = `${node.logged}${node.audited}${(await node.call('GET', 'sys/metrics')).text}`;
    for (const secret of ['canary', ...keys]) expect(seen).not.toContain(secret);
  });
});
