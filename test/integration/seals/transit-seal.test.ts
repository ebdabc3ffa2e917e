import { randomBytes } from 'node:crypto';
import { Secret } from '@lockstep/contract/secret';
import { createEnvelopeSeal } from '@lockstep/seal/envelope-seal';
import { createTransitKeyService } from '@lockstep/seal/transit/transit';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';

const { signal } = new AbortController();
const associatedData = Buffer.from('cluster and set');
const rootKey = new Secret(Buffer.alloc(32, 7));
let other: TestNode;

beforeAll(async () => {
  other = await startTestNode();
  expect((await other.call('POST', 'sys/mounts/transit', { body: { type: 'transit' } })).status).toBe(204);
  expect((await other.call('POST', 'transit/keys/unseal', { body: {} })).status).toBeLessThan(300);
});
afterAll(async () => await other?.close());

const createSeal = (token: string) =>
  createEnvelopeSeal(
    createTransitKeyService({
      name: 'transit',
      address: other.http,
      token: Secret.fromText(token),
      keyName: 'unseal',
      mountPath: 'transit/',
      namespace: undefined,
      caPem: undefined,
    }),
    randomBytes,
  );

test("another cluster's transit engine wraps the root key and unwraps it after a key rotation", async () => {
  const seal = createSeal(other.rootToken);
  const wrapped = await seal.wrap(rootKey, associatedData, signal);
  expect((await other.call('POST', 'transit/keys/unseal/rotate', { body: {} })).status).toBeLessThan(300);
  expect((await seal.unwrap(wrapped, associatedData, signal)).equals(rootKey)).toBe(true);
});

test('a periodic token stays valid while the seal is used regularly', async () => {
  const { body } = await other.call('POST', 'auth/token/create', { body: { policies: ['root'], period: '1h' } });
  const seal = createSeal((body['auth'] as { readonly client_token: string }).client_token);
  const wrapped = await seal.wrap(rootKey, associatedData, signal);
  for (let round = 0; round < 3; round++) {
    other.advance(40 * 60_000);
    expect((await seal.unwrap(wrapped, associatedData, signal)).equals(rootKey)).toBe(true);
  }
  other.advance(70 * 60_000);
  await expect(seal.unwrap(wrapped, associatedData, signal)).rejects.toMatchObject({ fault: 'forbidden' });
});

test('rejects an unauthorized token without leaking it', async () => {
  const error: unknown = await createSeal('hvs.canary')
    .wrap(rootKey, associatedData, signal)
    .catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({
    fault: 'forbidden',
    message: expect.stringMatching(/^seal "transit" denied access/),
  });
  expect(String(Object(error).stack)).not.toContain('canary');
});
