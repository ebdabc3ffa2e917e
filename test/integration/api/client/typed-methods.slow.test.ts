import { generateKeyPairSync, X509Certificate } from 'node:crypto';
import { rootCertificates } from 'node:tls';
import type { TypedMethods } from '@lockstep/client/api.generated';
import { createAuthenticatedClient } from '@lockstep/client/authenticated-client';
import type { ClientOptions, ErrorCode, Outcome } from '@lockstep/client/client';
import { type GrpcClient, openClient } from '@lockstep/client/grpc-client';
import { RequestError, requireApplied } from '@lockstep/client/request-error';
import type { ErrorCode as ServerErrorCode } from '@lockstep/contract/errors';
import { afterAll, beforeAll, describe, expect, expectTypeOf, onTestFinished, test } from 'vitest';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { startGrpcTestNode } from '../../node/listeners/grpc-node.fixture.ts';

let node: TestNode;
let client: GrpcClient;

beforeAll(async () => {
  node = await startGrpcTestNode();
  client = openClient({ addresses: [node.grpc], caFile: node.caFile, token: node.rootToken, deadlineMs: 30_000 });
});
afterAll(async () => {
  client.close();
  await node.close();
});

const applied = async <Data>(outcome: Promise<Outcome<Data>>): Promise<Data> => requireApplied(await outcome);

function openOtherClient(options: Partial<ClientOptions>): GrpcClient {
  const opened = openClient({ addresses: [node.grpc], caFile: node.caFile, deadlineMs: 30_000, ...options });
  onTestFinished(() => opened.close());
  return opened;
}

/** Checks that each field of a typed response is in the HTTP response with the same value, or is listed in `absent`. */
async function expectSameAsHttp(
  outcome: Promise<Outcome<object>>,
  path: string,
  absent: readonly string[] = [],
): Promise<void> {
  const typed = Object.entries(await applied(outcome)).filter(([name]) => !['warnings', ...absent].includes(name));
  const http = (await node.call('GET', path)).body['data'] as { readonly [name: string]: unknown };
  // The HTTP API returns null for some empty lists and maps.
  const expected = typed.map(([name, value]) => [
    name,
    http[name] === null ? (Array.isArray(value) ? [] : {}) : http[name],
  ]);
  expect(Object.fromEntries(typed)).toEqual(Object.fromEntries(expected));
}

describe('typed methods', () => {
  test('the error codes are those of the server', () => {
    expectTypeOf<ErrorCode>().toEqualTypeOf<ServerErrorCode | 'cancelled'>();
  });

  test('KV: writes with check-and-set, and reads JSON', async () => {
    const put = { path: 'app/db', data: { user: 'a', ports: [1, null] }, options: { cas: 0 } };
    expect(await applied(client.kv.put(put))).toMatchObject({ version: 1, destroyed: false, custom_metadata: {} });
    expect(await client.kv.put(put)).toMatchObject({ kind: 'refused', code: 'failed-precondition' });
    await applied(client.kv.putMetadata({ path: 'app/db', rotate_by: '2030-01-01' }));
    expect(await applied(client.kv.getMetadata({ path: 'app/db' }))).toMatchObject({
      next_rotation_time: '2030-01-01T00:00:00.000Z',
      versions: { 1: { created_by: { actor: 'root', operation: 'create' } } },
    });
    expect(await applied(client.kv.get({ path: 'app/db' }))).toMatchObject({
      data: put.data,
      metadata: { version: 1 },
    });
    expect(await applied(client.kv.list())).toEqual({ keys: ['app/'] });
    expect(await client.kv.get({ path: 'none' })).toEqual({
      kind: 'refused',
      code: 'not-found',
      message: 'no value found at secret/data/none',
    });
  });

  test('transit: binary data is interchangeable with the base64 of the HTTP API', async () => {
    const name = 'orders';
    await expectSameAsHttp(client.transit.createKey({ name, derived: true }), 'transit/keys/orders');
    for (const plaintext of [Buffer.from([0, 0xff, 0xfe]), Buffer.alloc(0)]) {
      const { ciphertext } = await applied(client.transit.encrypt({ name, plaintext, context: 'é' }));
      const { body } = await node.call('POST', 'transit/decrypt/orders', { body: { ciphertext, context: 'w6k=' } });
      expect(body['data']).toEqual({ plaintext: plaintext.toString('base64') });
      expect((await applied(client.transit.decrypt({ name, ciphertext, context: 'é' }))).plaintext).toEqual(plaintext);
    }
    const { plaintext, ciphertext } = await applied(client.transit.generateDataKey({ name, context: 'c', bits: 128 }));
    await applied(client.transit.rotateKey({ name }));
    const rewrapped = await applied(client.transit.rewrap({ name, ciphertext, context: 'c' }));
    const decrypted = await applied(client.transit.decrypt({ name, ciphertext: rewrapped.ciphertext, context: 'c' }));
    expect([plaintext.length, rewrapped.key_version, decrypted.plaintext]).toEqual([16, 2, plaintext]);
    await applied(client.transit.configureKey({ name, deletion_allowed: true }));
    await applied(client.transit.deleteKey({ name }));
  });

  test('transit: the items of a batch fail independently', async () => {
    const name = 'batches';
    const encrypted = await applied(client.transit.encryptBatch({ name, batch_input: [{ plaintext: 'a' }] }));
    const batch_input = [...encrypted.batch_results.map(({ ciphertext }) => ({ ciphertext })), { ciphertext: 'x' }];
    expect((await applied(client.transit.decryptBatch({ name, batch_input }))).batch_results).toEqual([
      { plaintext: Buffer.from('a'), error: '' },
      { plaintext: Buffer.alloc(0), error: 'invalid ciphertext: no prefix' },
    ]);
  });

  test('transit: a key reports its convergence and size', async () => {
    await applied(client.transit.createKey({ name: 'index', derived: true, convergent_encryption: true }));
    expect(await applied(client.transit.getKey({ name: 'index' }))).toMatchObject({ convergent_encryption: true });
    const hmacKey = await applied(client.transit.createKey({ name: 'mac', type: 'hmac', key_size: 40 }));
    expect(hmacKey).toMatchObject({ key_size: 40 });
  });

  test('health reports the conditions that make a node unusable', async () => {
    const { server_time_utc: _time, ...health } = await applied(client.sys.health());
    expect((await node.call('GET', 'sys/health')).body).toMatchObject(health);
    expect(health).toMatchObject({ state: 'ok', membership_status: 'member', quarantined: false });
  });

  test('transit: signs and verifies', async () => {
    const name = 'releases';
    await applied(client.transit.createKey({ name, type: 'ed25519' }));
    await expectSameAsHttp(client.transit.getKey({ name }), 'transit/keys/releases');
    const { signature } = await applied(client.transit.sign({ name, input: 'v1' }));
    const { hmac } = await applied(client.transit.generateHmac({ name, input: 'v1' }));
    const checks = [
      { input: 'v1', signature },
      { input: 'v2', signature },
      { input: 'v1', hmac },
    ];
    const results = await Promise.all(checks.map((check) => applied(client.transit.verify({ name, ...check }))));
    expect(results.map(({ valid }) => valid)).toEqual([true, false, true]);
  });

  test('SPIFFE: mints SVIDs, and logs in with one', async () => {
    const setup = {
      'spiffe/config': { trust_domain: 'example.org', jwt_signing_algorithm: 'ES256' },
      'spiffe/role/any': { template: '/{{workload.name}}', allowed_workloads: '*' },
      'auth/spiffe/config': { trust_domain: 'example.org', profile: 'local', mount: 'spiffe', audience: 'a' },
      'auth/spiffe/role/all': { workload_id_patterns: '*' },
    };
    for (const [path, data] of Object.entries(setup)) requireApplied(await client.request('write', path, data));
    const key = String(generateKeyPairSync('ed25519').publicKey.export({ type: 'spki', format: 'pem' }));
    const input = { public_key: key, workload: { name: 'web' } };
    const id = 'spiffe://example.org/web';
    const { spiffe_id, sequence } = requireApplied(await client.spiffe.mintX509Svid({ role: 'any', ...input }));
    expect(spiffe_id).toBe(id);
    const { svids } = requireApplied(await client.spiffe.mintX509Svids({ role: 'any', requests: [input, input] }));
    expect(svids.map(({ certificate }) => new X509Certificate(certificate).subjectAltName)).toEqual([
      `URI:${id}`,
      `URI:${id}`,
    ]);
    expect(requireApplied(await client.spiffe.getBundleMap()).trust_domains).toMatchObject({
      'example.org': { spiffe_sequence: sequence },
    });
    const { token } = requireApplied(
      await client.spiffe.mintJwtSvid({ role: 'any', audience: ['a'], workload: input.workload }),
    );
    expect(requireApplied(await client.login.spiffeLogin({ jwt: token })).auth?.metadata).toMatchObject({
      spiffe_id: id,
    });
  });

  test('SSH: issues and signs certificates', async () => {
    await expectSameAsHttp(client.ssh.configureCa({ key_type: 'ed25519' }), 'ssh/config/ca');
    const role = {
      role: 'ops',
      key_type: 'ca',
      allow_user_certificates: true,
      allowed_users: 'ops',
      default_user: 'ops',
    };
    await applied(client.ssh.putRole({ ...role, ttl: '1h', default_extensions: { 'permit-pty': '' } }));
    await expectSameAsHttp(client.ssh.getRole({ role: 'ops' }), 'ssh/roles/ops');
    const issued = await applied(client.ssh.issueCertificate({ role: 'ops', key_type: 'ed25519' }));
    expect(issued.private_key).toContain('OPENSSH PRIVATE KEY');
    const { public_key } = await applied(client.ssh.getCa());
    expect((await applied(client.ssh.signKey({ role: 'ops', public_key }))).signed_key).toMatch(/^ssh-ed25519-cert/);
  });

  test('PKI: issues from a role that stores nothing, unless the caller requires an idempotency key', async () => {
    const { certificate, issuer_id } = await applied(client.pki.generateRoot({ common_name: 'CA', key_type: 'ec' }));
    await expectSameAsHttp(client.pki.listIssuers(), 'pki/issuers?list=true');
    expect(await applied(client.pki.getIssuer({ issuer_ref: issuer_id }))).toMatchObject({
      ca_chain: [`${certificate}\n`],
    });
    await applied(client.pki.putRole({ name: 'web', allow_any_name: true, key_type: 'ec', no_store: true, ttl: '1h' }));
    await expectSameAsHttp(client.pki.getRole({ name: 'web' }), 'pki/roles/web');
    const request = { role: 'web', common_name: 'a.example' };
    expect((await applied(client.pki.issueCertificate(request))).issuing_ca).toBe(certificate);
    expect(await client.pki.issueCertificate(request, { idempotencyKey: 'k' })).toMatchObject({
      field: 'idempotency-key',
    });
    const { results } = await applied(
      client.pki.issueCertificates({ role: 'web', requests: [{ common_name: 'a.example' }, {}] }),
    );
    expect(results.map(({ error_code }) => error_code)).toEqual(['', 'invalid-input']);
    await applied(client.authRole.putCertificateRole({ name: 'web', certificate, token_ttl: '5m' }));
    await expectSameAsHttp(client.authRole.getCertificateRole({ name: 'web' }), 'auth/cert/certs/web');
  });

  test('PKI: a certificate logs in, and a truncated list has a warning', async () => {
    const mount = 'clients';
    await applied(client.mount.enableEngine({ path: mount, type: 'pki' }));
    const { certificate } = await applied(client.pki.generateRoot({ mount, common_name: 'CA', key_type: 'ec' }));
    await applied(client.pki.putRole({ mount, name: 'shop', allow_any_name: true, key_type: 'ec', ttl: '1h' }));
    const issued = await applied(client.pki.issueCertificate({ mount, role: 'shop', common_name: 'shop' }));
    expect(issued).toMatchObject({ not_before: Date.parse(new X509Certificate(issued.certificate).validFrom) / 1000 });
    expect(await client.pki.listCertificates({ mount, limit: 1 })).toMatchObject({
      warnings: [expect.stringContaining('truncated')],
    });
    await applied(client.authRole.putCertificateRole({ name: 'shop', certificate }));
    const service = openOtherClient({ certPem: issued.certificate, keyPem: issued.private_key });
    const auth = { metadata: { common_name: 'shop' } };
    expect(await service.login.certificateLogin({ name: 'shop' })).toMatchObject({ auth, data: { auth } });
  });

  test('a failed TLS handshake is reported with its cause', async () => {
    expect(await openOtherClient({ caPem: rootCertificates.join('\n'), attemptsMax: 1 }).sys.health()).toMatchObject({
      code: 'unavailable',
      message: expect.stringMatching(/^cannot connect to .*certificate/),
    });
  });

  test('a token that is not a valid header value is refused without being quoted', async () => {
    expect(await client.kv.get({ path: 'a' }, { token: 'first\nsecond' })).toEqual({
      kind: 'refused',
      code: 'invalid-input',
      message: 'token must contain only printable ASCII characters',
      field: 'token',
    });
  });

  test('a closed client does not reconnect', async () => {
    const closed = openOtherClient({});
    closed.close();
    expect(await closed.sys.health()).toEqual({ kind: 'refused', code: 'cancelled', message: 'the client is closed' });
  });

  test('roles are read as over HTTP, and an empty list clears a setting', async () => {
    const terms = { token_policies: ['a'], token_ttl: '1h' };
    await applied(client.appRole.putRole({ role_name: 'r', ...terms }));
    await expectSameAsHttp(client.appRole.getRole({ role_name: 'r' }), 'auth/approle/role/r');
    await applied(client.appRole.putRole({ role_name: 'r', token_policies: [] }));
    expect(await applied(client.appRole.getRole({ role_name: 'r' }))).toMatchObject({
      token_policies: [],
      token_ttl: 3600,
    });
    const claims = { role_type: 'jwt', user_claim: 'sub', bound_claims: { org: ['a'] }, clock_skew_leeway: '-1' };
    await applied(client.authRole.putJwtRole({ name: 'r', ...claims, ...terms }));
    await expectSameAsHttp(client.authRole.getJwtRole({ name: 'r' }), 'auth/jwt/role/r');
    const account = { bound_service_account_names: ['a'], bound_service_account_namespaces: ['b'], audience: 'c' };
    await applied(client.authRole.putKubernetesRole({ name: 'r', ...account, ...terms }));
    await expectSameAsHttp(client.authRole.getKubernetesRole({ name: 'r' }), 'auth/kubernetes/role/r');
    const statements = { creation_statements: ['CREATE ROLE a, b'], credential_config: { password_policy: 'p' } };
    await applied(client.database.putRole({ name: 'r', db_name: 'db', max_ttl: '1h', ...statements }));
    await expectSameAsHttp(client.database.getRole({ name: 'r' }), 'database/roles/r');
  });

  test('mounts and policies', async () => {
    const config = { default_lease_ttl: '1h' };
    await applied(client.mount.enableEngine({ path: 'team/kv', type: 'kv', options: { version: '1' }, config }));
    await applied(client.mount.tuneEngine({ path: 'team/kv', description: 'old' }));
    const { mounts } = await applied(client.mount.listEngines());
    expect(mounts['team/kv/']).toMatchObject({ type: 'kv', description: 'old', config: { default_lease_ttl: 3600 } });
    expect(await client.kv.put({ mount: 'team/kv', path: 'a', data: {} })).toMatchObject({
      field: 'mount',
      message: 'mount must be the path of a mount of type kv-v2',
    });
    await applied(client.mount.disableEngine({ path: 'team/kv' }));
    await applied(client.mount.enableAuthMethod({ path: 'ci', type: 'jwt' }));
    await applied(client.mount.tuneAuthMethod({ path: 'ci', token_type: 'batch' }));
    expect((await applied(client.mount.listAuthMethods())).mounts['ci/']?.config.token_type).toBe('batch');
    await applied(client.policy.putPolicy({ name: 'p', policy: 'path "a" { capabilities = ["read"] }' }));
    await expectSameAsHttp(client.policy.getPolicy({ name: 'p' }), 'sys/policies/acl/p');
    await expectSameAsHttp(client.policy.listPolicies(), 'sys/policies/acl?list=true');
    expect((await applied(client.cluster.members())).members).toMatchObject([{ role: 'voter', is_leader: true }]);
  });

  test('wrapping: a value and a token are each retrieved once', async () => {
    const outcome = await client.wrapping.wrap({ data: { a: 1 }, wrap_ttl: '1m' });
    const { wrap_info } = requireApplied(outcome);
    expect(outcome).toMatchObject({ wrapped: { token: wrap_info.token, ttlSeconds: 60 } });
    const { token } = (await applied(client.wrapping.rewrapToken({ token: wrap_info.token }))).wrap_info;
    expect(await applied(client.wrapping.lookupWrapping({ token }))).toMatchObject({ creation_ttl: 60 });
    const unwrapped = await applied(client.wrapping.unwrap({}, { token }));
    expect([unwrapped.data, unwrapped.auth]).toEqual([{ a: 1 }, undefined]);
    expect(await client.wrapping.unwrap({ token })).toMatchObject({ kind: 'refused' });
    const created = await applied(client.token.create({ policies: ['default'], wrap_ttl: '1m' }));
    expect(created.auth.client_token).toBe('');
    const { auth } = await applied(client.wrapping.unwrap({ token: created.wrap_info?.token }));
    expect(auth?.accessor).toBe(created.wrap_info?.wrapped_accessor);
  });

  test.each<[string, object]>([
    ['nmae', { name: 'k', plaintext: '', nmae: 'k' }],
    ['key_version', { name: 'k', plaintext: '', key_version: -1 }],
    ['key_version', { name: 'k', plaintext: '', key_version: 2 ** 32 + 1 }],
    ['plaintext', { name: 'k', plaintext: 5 }],
    ['name', { name: null, plaintext: '' }],
  ])('refuses an invalid %s instead of coercing it', async (field, request) => {
    const outcome = await client.transit.encrypt(request as never);
    expect(outcome).toMatchObject({ kind: 'refused', code: 'invalid-input', field });
    expect(() => requireApplied(outcome)).toThrow(expect.objectContaining({ name: 'RequestError', field }));
  });

  test('a rate-limited request reports when to retry', async () => {
    await applied(client.mount.enableEngine({ path: 'limited', type: 'transit' }));
    await applied(client.request('write', 'sys/quotas/rate-limit/one', { path: 'limited/', rate: 1, interval: '1h' }));
    await client.transit.listKeys({ mount: 'limited' });
    expect(await client.transit.listKeys({ mount: 'limited' })).toMatchObject({
      code: 'rate-limited',
      retryAfterMs: 1000,
    });
  });

  test('a method that changes one node needs a client with one address', async () => {
    const several = openClient({ addresses: [node.grpc, node.grpc], caFile: node.caFile });
    await expect(several.cluster.leave()).rejects.toThrow("only that node's address");
    several.close();
  });
});

describe('subscriptions', () => {
  const write = (path: string): Promise<unknown> => node.call('POST', `secret/data/${path}`, { body: { data: {} } });

  /** Subscribes, and returns a function that waits for the next event's path. */
  async function subscribe(methods: TypedMethods, signal: AbortSignal): Promise<() => Promise<string | undefined>> {
    const stream = methods.event.subscribe({ event_types: 'kv-v2/data-write' }, { signal })[Symbol.asyncIterator]();
    expect((await stream.next()).value).toEqual({ position: expect.any(String) });
    return async () => {
      for (let next = await stream.next(); next.done !== true; next = await stream.next())
        if (next.value.event !== undefined) return next.value.event.path;
      return undefined;
    };
  }

  test('an authenticated client logs in again for calls and subscriptions, and misses no event', async () => {
    const policy = 'path "*" { capabilities = ["read", "list", "subscribe"] subscribe_event_types = ["*"] }';
    await applied(client.policy.putPolicy({ name: 'watch', policy }));
    await applied(client.appRole.putRole({ role_name: 'watch', role_id: 'watch', token_policies: ['watch'] }));
    const { secret_id } = await applied(client.appRole.generateSecretId({ role_name: 'watch' }));
    const service = createAuthenticatedClient(client, {
      path: 'auth/approle/login',
      data: () => ({ role_id: 'watch', secret_id }),
    });
    const revokeToken = async (): Promise<unknown> =>
      await applied(
        client.token.revokeAccessor({ accessor: (await applied(service.token.lookupSelf())).token.accessor }),
      );
    const stop = new AbortController();
    const nextPath = await subscribe(service, stop.signal);
    await revokeToken();
    await write('after-revocation');
    expect(await nextPath()).toBe('secret/data/after-revocation');
    await revokeToken();
    expect(await service.kv.get({ path: 'after-revocation' })).toMatchObject({ kind: 'applied' });
    const pending = nextPath();
    stop.abort();
    expect(await pending).toBeUndefined();
    service.close();
  });

  test('throws if the subscription is denied', async () => {
    const stream = client.event.subscribe({ event_types: '*' }, { token: 'hvs.unknown' });
    const error = await stream[Symbol.asyncIterator]()
      .next()
      .catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(RequestError);
    expect(error).toMatchObject({ code: 'denied' });
  });

  test('resumes after the node restarts, and ends when the client closes', async () => {
    const own = openClient({ addresses: [node.grpc], caFile: node.caFile, token: node.rootToken });
    const nextPath = await subscribe(own, new AbortController().signal);
    await node.stop();
    await node.start();
    await write('after-restart');
    expect(await nextPath()).toBe('secret/data/after-restart');
    const pending = nextPath();
    own.close();
    expect(await pending).toBeUndefined();
  });
});
