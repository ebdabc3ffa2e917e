import { inspect } from 'node:util';
import { watchSecret } from '@lockstep/client';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { CredentialRotationFixture } from './rotation.fixture.ts';

let cluster: CredentialRotationFixture;
beforeAll(async () => {
  cluster = await CredentialRotationFixture.start();
  await cluster.write('sys/mounts/secret', { type: 'kv', options: { version: '2' } });
});
afterAll(() => cluster.close());

const put = (path: string, key: string) => cluster.write(`secret/data/${path}`, { data: { key } });
const policy = `path "sys/events/subscribe/*" { capabilities = ["read"] }
  path "secret/data/*" {
    capabilities = ["read", "list", "subscribe"]
    subscribe_event_types = ["kv-v2/*"]
  }`;

test('follows writes and deletion across a token revocation and a restart', async () => {
  await put('app', 'first-value');
  const client = await cluster.logIn('watcher', policy);
  const changes: unknown[] = [];
  const secret = await watchSecret(client, {
    path: 'app',
    onChange: (value) => changes.push(value?.['key']),
    refreshIntervalMs: 3_600_000,
    onError: () => undefined,
  });
  expect(secret.value).toEqual({ key: 'first-value' });
  expect(inspect(secret, { depth: 9 }) + JSON.stringify(secret)).not.toContain('first-value');
  const expectKey = (key: string | undefined) => expect.poll(() => secret.value?.['key']).toBe(key);

  await put('app', 'second');
  await expectKey('second');
  await cluster.admin.request('delete', 'secret/data/app');
  await expectKey(undefined);
  await client.request('write', 'auth/token/revoke-self');
  await put('app', 'third');
  await expectKey('third');
  await cluster.node.stop();
  await cluster.node.start();
  await put('app', 'fourth');
  await expectKey('fourth');
  await cluster.admin.request('delete', 'secret/metadata/app');
  await expectKey(undefined);
  await secret.close();
  expect(changes).toEqual(['second', undefined, 'third', 'fourth', undefined]);
  await client.logOut();
});

test('reports a denied subscription and a failing callback, and still reads periodically', async () => {
  await put('polled', 'first');
  const client = await cluster.logIn('reader', 'path "secret/data/*" { capabilities = ["read"] }');
  const errors: string[] = [];
  const secret = await watchSecret(client, {
    path: 'polled',
    refreshIntervalMs: 20,
    onChange: () => Promise.reject(new Error('callback bug')),
    onError: ({ message }) => void errors.push(message),
  });
  await put('polled', 'second');
  await expect.poll(() => secret.value).toEqual({ key: 'second' });
  await expect.poll(() => errors.join()).toContain('cannot watch secret/data/polled');
  expect(errors).toContain('cannot apply a change of secret/data/polled: callback bug');
  await secret.close();
  await client.logOut();
});

test('rejects a secret that does not exist', async () => {
  await expect(watchSecret(cluster.admin, { path: 'missing' })).rejects.toMatchObject({
    code: 'not-found',
    message: expect.stringContaining('cannot read secret/data/missing: '),
  });
});
