import {
  createAuthenticatedClient,
  type JsonObject,
  manageCertificate,
  openClient,
  openHttpClient,
  requireApplied,
  watchSecret,
  withNamespace,
} from '@lockstep/client';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { CredentialRotationFixture } from './rotation.fixture.ts';

let cluster: CredentialRotationFixture;
beforeAll(async () => {
  cluster = await CredentialRotationFixture.start();
  await cluster.write('sys/namespaces/shop');
  await cluster.write('shop/sys/namespaces/dev');
  for (const namespace of ['', 'shop/', 'shop/dev/']) {
    await cluster.write(`${namespace}sys/mounts/secret`, { type: 'kv-v2' });
    await cluster.write(`${namespace}secret/data/app`, { data: { namespace } });
  }
});
afterAll(() => cluster.close());

test.each(['gRPC', 'HTTP'])(
  'selects the namespace of a client, a derived client or a request over %s',
  async (name) => {
    const { http, grpc, rootToken: token } = cluster.node;
    const client =
      name === 'gRPC'
        ? openClient({ addresses: [`http://${grpc}`], token, namespace: 'shop' })
        : openHttpClient({ addresses: [http], token, namespace: 'shop' });
    onTestFinished(client.close);
    const dev = withNamespace(client, 'shop/dev');
    const outcomes = await Promise.all([
      client.request('read', 'secret/data/app'),
      dev.request('read', 'secret/data/app'),
      withNamespace(dev, '').request('read', 'secret/data/app'),
      dev.request('read', 'secret/data/app', {}, { namespace: 'shop' }),
    ]);
    const expected = ['shop/', 'shop/dev/', '', 'shop/'].map((namespace) => ({ data: { data: { namespace } } }));
    expect(outcomes).toMatchObject(expected);
    expect(await withNamespace(client, 'missing').request('read', 'sys/mounts')).toMatchObject({ code: 'not-found' });
    expect(await withNamespace(client, 'a\nb').request('read', 'sys/mounts')).toMatchObject({ field: 'namespace' });
  },
);

test('logs in to a namespace, renews there, and rotates credentials in its child', async () => {
  const write = (path: string, data?: JsonObject): Promise<JsonObject> => cluster.write(`shop/${path}`, data);
  await write('dev/sys/mounts/pki', { type: 'pki' });
  await write('dev/pki/root/generate/internal', { common_name: 'Dev', key_type: 'ec' });
  await write('dev/pki/roles/web', { allow_any_name: true, key_type: 'ec' });
  const policy =
    'path "dev/*" { capabilities = ["read", "list", "update", "subscribe"], subscribe_event_types = ["*"] }';
  await write('sys/policies/acl/web', { policy });
  await write('sys/auth/approle', { type: 'approle' });
  await write('auth/approle/role/web', { role_id: 'web', token_policies: 'web', token_ttl: 4 });
  const { secret_id } = await write('auth/approle/role/web/secret-id');
  const connection = openClient({ addresses: [`http://${cluster.node.grpc}`], namespace: 'shop' });
  onTestFinished(connection.close);
  const login = { path: 'auth/approle/login', data: () => ({ role_id: 'web', secret_id }) };
  const client = createAuthenticatedClient(connection, login);
  const dev = withNamespace(client, 'shop/dev');

  const certificate = await manageCertificate(dev, { role: 'web', common_name: 'web.internal', ttl: '1h' });
  const secret = await watchSecret(dev, { path: 'app', refreshIntervalMs: 3_600_000 });
  expect(secret.value).toEqual({ namespace: 'shop/dev/' });
  const lookUp = async (): Promise<JsonObject> =>
    requireApplied(await client.request('read', 'auth/token/lookup-self'));
  const { accessor, expire_time: firstExpiry } = await lookUp();
  await expect.poll(async () => (await lookUp())['expire_time']).not.toBe(firstExpiry);
  await write('dev/secret/data/app', { data: { changed: true } });
  await expect.poll(() => secret.value).toEqual({ changed: true });

  await Promise.all([certificate.close(), secret.close()]);
  await dev.logOut();
  await expect(write('auth/token/lookup-accessor', { accessor })).rejects.toThrow(/accessor/);
});
