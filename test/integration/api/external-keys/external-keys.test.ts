import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { JsonFields, TestNode } from '../../../support/cluster/test-node.ts';
import { configs, expectToSign, mountWithKey, readError, readSignError } from './signing.fixture.ts';

// The node signs through the HTTP API of its own transit engine.
let node: TestNode;
let remote: JsonFields;

beforeAll(async () => {
  node = await startTestNode();
  await node.data('POST', 'sys/mounts/transit', { type: 'transit' });
  await node.data('POST', 'transit/keys/ec', { type: 'ecdsa-p256' });
  remote = { plugin: 'transit', address: node.http, token: node.rootToken };
  await node.data('POST', `${configs}/remote`, remote);
});
afterAll(() => node.close());

const ec = { name: 'ec', version: 1 };
const notGranted = /^400 .*does not exist or is not granted to this mount/;

test.each([
  ['ecdsa-p384', {}, {}],
  ['ecdsa-p521', { disable_prehashing: true }, {}],
  ['ed25519', {}, {}],
  ['rsa-2048', {}, { use_pss: true, signature_bits: 384 }],
])('signs with a transit key of the type %s', async (type, settings, options) => {
  await node.data('POST', `transit/keys/${type}`, { type });
  await mountWithKey(node, type, `remote:${type}`, { name: type, version: 1, ...settings });
  await node.data('POST', `transit/keys/${type}/rotate`);
  await expectToSign(node, type, `remote:${type}`, options);
  expect(await node.data('GET', `${configs}/remote/keys/${type}`)).toMatchObject({
    name: type,
    version: 1,
    ...settings,
  });
});

test('a grant follows its mount, and no other mount inherits it', async () => {
  await mountWithKey(node, 'first', 'remote:moved', ec);
  await node.data('POST', 'sys/remount', { from: 'first', to: 'second' });
  await expect
    .poll(async () => (await node.call('POST', 'sys/mounts/first', { body: { type: 'pki' } })).status)
    .toBe(204);
  expect(await node.data('LIST', `${configs}/remote/keys/moved/grants`)).toEqual({ keys: ['second/'] });
  expect(await readSignError(node, 'first', 'remote:moved')).toMatch(notGranted);
  await expectToSign(node, 'second', 'remote:moved');

  await node.data('DELETE', 'sys/mounts/second');
  await node.data('POST', 'sys/mounts/second', { type: 'pki' });
  expect(await readSignError(node, 'second', 'remote:moved')).toMatch(notGranted);
  await node.data('DELETE', `${configs}/remote/keys/moved`);
});

test('a granted key cannot be deleted or replaced, and a deleted grant stops the mount', async () => {
  const key = `${configs}/remote/keys/used`;
  await node.data('POST', 'transit/keys/other', { type: 'ecdsa-p256' });
  await mountWithKey(node, 'used', 'remote:used', ec);
  expect(await readError(node, 'DELETE', key)).toMatch(/^400 .*cannot be deleted while it is granted to used\//);
  expect(await readError(node, 'DELETE', `${configs}/remote`)).toMatch(/^400 .*cannot be deleted while/);
  expect(await readError(node, 'POST', key, { name: 'other', version: 1 })).toMatch(/^400 .*cannot be replaced/);
  await node.data('POST', key, ec);
  await expectToSign(node, 'used', 'remote:used');
  await node.data('DELETE', `${key}/grants/used`);
  expect(await readSignError(node, 'used', 'remote:used')).toMatch(notGranted);
});

test('notices a key that was replaced in the service', async () => {
  await node.data('POST', 'transit/keys/swap', { type: 'ecdsa-p256' });
  await mountWithKey(node, 'swap', 'remote:swap', { name: 'swap', version: 1 });
  await node.data('POST', 'transit/keys/swap/config', { deletion_allowed: true });
  await node.data('DELETE', 'transit/keys/swap');
  await node.data('POST', 'transit/keys/swap', { type: 'ecdsa-p256' });
  expect(await readSignError(node, 'swap', 'remote:swap')).toMatch(
    /^400 .*"remote:swap": the signature does not match/,
  );
  expect((await node.data('GET', 'sys/external-keys/health'))['keys']).toContainEqual({
    key: 'remote:swap',
    grants: ['swap/'],
    errors: [{ node: node.name, error: expect.stringContaining('may have been replaced') }],
  });
  expect((await node.call('GET', 'sys/metrics')).text).toMatch(
    /lockstep_external_key_sign_seconds_count\{plugin="transit",outcome="misconfigured"\} 2/,
  );
  await node.data('DELETE', 'sys/mounts/swap');
});

test('the health check notices a key that was made exportable', async () => {
  await node.data('POST', 'transit/keys/loose', { type: 'ecdsa-p256' });
  await node.data('POST', `${configs}/remote/keys/loose`, { name: 'loose', version: 1 });
  await node.data('POST', 'transit/keys/loose/config', { exportable: true });
  expect((await node.data('GET', 'sys/external-keys/health'))['keys']).toContainEqual({
    key: 'remote:loose',
    grants: [],
    errors: [{ node: node.name, error: expect.stringContaining('must not be exportable') }],
  });
});

test('reports an outage as unavailable', async () => {
  await node.data('POST', `${configs}/down`, remote);
  await mountWithKey(node, 'down', 'down:ec', ec);
  const down = { ...remote, address: 'http://127.0.0.1:1' };
  expect(await readError(node, 'POST', `${configs}/down`, down)).toMatch(/^400 external key "down:ec": no answer/);
  await expectToSign(node, 'down', 'down:ec');
  await node.data('POST', `${configs}/down`, { ...down, verify: false });
  expect(await readSignError(node, 'down', 'down:ec')).toMatch(/^503 .*no answer from 127.0.0.1:1/);
});

test('never returns the credential, or sends it to another address', async () => {
  const path = `${configs}/patched`;
  const patch = (body: JsonFields) =>
    node.call('PATCH', path, { body, headers: { 'content-type': 'application/merge-patch+json' } });
  await node.data('POST', path, { ...remote, token: 'canary-token', mount_path: 'a' });
  expect((await patch({ address: 'http://127.0.0.1:1' })).text).toContain('token must be given again');
  expect((await patch({ mount_path: null, token: 'canary-token' })).status).toBe(204);
  expect((await patch({ address: node.http })).status).toBe(204);
  const read = await node.data('GET', path);
  expect(read).toEqual({ plugin: 'transit', address: node.http, token: '(redacted)' });
  expect(await readError(node, 'POST', path, read)).toMatch(/^400 token must be the real value/);
  expect(await readError(node, 'POST', `${path}/keys/ec`, ec)).toMatch(/^400 .*status 403/);
  expect(node.audited + node.logged).not.toContain('canary-token');
});

test('refuses unsuitable settings and keys, and stores nothing', async () => {
  await node.data('POST', 'transit/keys/aes');
  await node.data('POST', 'transit/keys/exportable', { type: 'ed25519', exportable: true });
  const { public_key: otherKey } = await node.data('GET', `${configs}/remote/keys/ed25519`);
  const aws = { plugin: 'awskms', region: 'eu-central-1' };
  const cases: readonly (readonly [string, JsonFields, string])[] = [
    ['bad', { plugin: 'other' }, 'plugin must be'],
    ['bad', { ...remote, pin: '1234' }, 'pin is not a setting of the plugin transit'],
    ['bad', { ...remote, mount_path: '../sys' }, 'mount_path must be a path'],
    ['bad', { ...remote, tls_skip_verify: true }, 'tls_skip_verify'],
    ['bad', { plugin: 'pkcs11', lib: '/usr/lib/a.so', token_label: 'a' }, 'not a path'],
    ['bad', { plugin: 'pkcs11', lib: 'none', token_label: 'a' }, 'has no library "none" in pkcs11_libraries'],
    ['bad', { ...aws, endpoint: 'http://127.0.0.1:1' }, 'endpoint requires access_key'],
    ['bad', { ...aws, region: 'a.localhost/' }, 'region must be'],
    ['a:b', remote, 'config must have only letters'],
    ['remote', aws, 'plugin cannot change'],
    ['remote/keys/bad', { name: 'ec' }, 'version is required'],
    ['remote/keys/bad', { name: 'ec', version: 9 }, 'has no version 9'],
    ['remote/keys/bad', { name: 'aes', version: 1 }, 'has the wrong type'],
    ['remote/keys/bad', { name: 'exportable', version: 1 }, 'must not be exportable'],
    ['remote/keys/bad', { ...ec, public_key: otherKey }, 'public_key does not match'],
    ['remote/keys/bad', { ...ec, verify: false }, 'public_key is required'],
    ['remote/keys/ed25519/grants/none', {}, 'enable it first'],
  ];
  for (const [path, body, message] of cases)
    expect(await readError(node, 'POST', `${configs}/${path}`, body)).toMatch(new RegExp(`^400 .*${message}`));
  expect(await readError(node, 'GET', `${configs}/bad`)).toBe('400 config "bad" not found');
  expect(await readError(node, 'GET', `${configs}/remote/keys/bad`)).toBe('400 key "bad" not found');
});

test("a tenant gets neither its parent's keys, nor libraries, nor the node's identity or network", async () => {
  await mountWithKey(node, 'shared', 'remote:shared', ec);
  await node.data('POST', 'sys/namespaces/team');
  await node.data('POST', 'team/sys/mounts/shared', { type: 'pki' });
  expect(await readSignError(node, 'team/shared', 'remote:shared')).toMatch(notGranted);
  expect(await readError(node, 'POST', `${configs}/remote/keys/shared/grants/team/shared`)).toMatch(
    /^400 mount must be/,
  );
  expect(await node.data('GET', 'team/sys/external-keys/health')).toMatchObject({ keys: [] });
  for (const body of [
    { plugin: 'pkcs11', lib: 'softhsm', token_label: 'a' },
    { plugin: 'awskms', region: 'eu-central-1' },
  ])
    expect(await readError(node, 'POST', `team/${configs}/own`, { ...body, verify: false })).toMatch(
      /^400 only the root/,
    );
  await node.data('POST', `team/${configs}/own`, remote);
  expect(await readError(node, 'POST', `team/${configs}/own/keys/ec`, ec)).toMatch(/may not connect to/);
});
