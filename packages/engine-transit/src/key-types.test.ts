// Tests the key types that OpenBao does not support, and keys that other tools make.
import {
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  hash,
  type KeyObject,
  publicEncrypt,
  randomBytes,
  verify,
} from 'node:crypto';
import type { Call } from '@lockstep/contract/engine';
import { tryEngine } from '@lockstep/contract/try-engine';
import { secp256k1 } from '@noble/curves/secp256k1.js';
import { expect, test } from 'vitest';
import { wrapKey } from './ciphers.ts';
import { transit } from './engine.ts';

type Body = { readonly [name: string]: unknown };
const offloaded: string[] = [];
const trackOffloads = (call: Call): Call => ({
  ...call,
  offload: (work) => {
    offloaded.push(`${work.exportName}${work.isSlow === true ? ' (slow)' : ''}`);
    return call.offload(work);
  },
});
const routes = transit.routes.map((route): typeof route => ({
  ...route,
  handle: (call, request) => route.handle(trackOffloads(call), request),
}));
// The tests share one mount, because its RSA wrapping key is slow to generate.
const engine = tryEngine({ ...transit, routes }, { random: randomBytes });
const write = async (path: string, body?: Body): Promise<Body> =>
  (await engine.request('write', path, body)).data ?? {};
const read = async (path: string, body?: Body): Promise<Body> => (await engine.request('read', path, body)).data ?? {};
const exportableOptions = { exportable: true, allow_plaintext_backup: true };
const input = 'Aw==';
const hex = (text: string): Buffer => Buffer.from(text, 'hex');
const toPkcs8 = (key: KeyObject): Buffer => key.export({ format: 'der', type: 'pkcs8' });
const toPem = (key: KeyObject): string => key.export({ format: 'pem', type: 'spki' }).toString();

async function create(type: string): Promise<string> {
  const name = randomBytes(8).toString('hex');
  await write(`keys/${name}`, { type, ...exportableOptions });
  return name;
}

async function exportKey(path: string, format = ''): Promise<string> {
  return String(Object.values((await read(`export/${path}/latest`, { format }))['keys'] ?? {})[0]);
}

async function importKey(name: string, type: string, key: KeyObject | Buffer): Promise<void> {
  const inner = randomBytes(32);
  const head = publicEncrypt({ key: String((await read('wrapping_key'))['public_key']), oaepHash: 'sha256' }, inner);
  const ciphertext = Buffer.concat([head, wrapKey(Buffer.isBuffer(key) ? key : toPkcs8(key), inner)]);
  await write(`keys/${name}/import`, { type, ciphertext: ciphertext.toString('base64'), ...exportableOptions });
}

const curves = ['secp256k1', 'brainpoolp256r1', 'brainpoolp384r1', 'brainpoolp512r1'].map((curve) => `ecdsa-${curve}`);
const signers = ['ed448', ...curves, 'slh-dsa-sha2-128f'];

test.each(signers)('a rotated %s key still signs after a restore and after an import', async (type) => {
  const name = await create(type);
  await write(`keys/${name}/rotate`);
  await write(`restore/${name}-restored`, await read(`backup/${name}`));
  await importKey(`${name}-imported`, type, createPrivateKey(await exportKey(`signing-key/${name}`, 'pem')));
  await write(`keys/${name}-public/import`, { type, public_key: await exportKey(`public-key/${name}`, 'pem') });
  for (const signer of [name, `${name}-restored`, `${name}-imported`]) {
    const signature = String((await write(`sign/${signer}`, { input }))['signature']).replace(':v2:', ':v1:');
    const batch_input = [input, ''].map((message) => ({ input: message, signature }));
    expect(await write(`verify/${name}-public`, { batch_input })).toMatchObject({
      batch_results: [{ valid: true }, { valid: false }],
    });
  }
});

test('Ed448 returns the signature of RFC 8032 §7.4', async () => {
  const key = hex(
    'c4eab05d357007c632f3dbb48489924d552b08fe0c353a0d4a1f00acda2c463afbea67c5e8d2877c5e3bc397a659949ef8021e954e0a12274e',
  );
  const signature = hex(
    '26b8f91727bd62897af15e41eb43c377efb9c610d48f2335cb0bd0087810f4352541b143c4b981b7e18f62de8ccdf633fc1bf037ab7cd77980' +
      '5e0dbcc0aae1cbcee1afb2e027df36bc04dcecbf154336c19f0af7e0a6472905e799f1953d2a0ff3348ab21aa4adafd1d234441cf807c03a00',
  );
  await importKey('rfc', 'ed448', createPrivateKey({ key, format: 'raw-private', asymmetricKeyType: 'ed448' }));
  expect(await write('sign/rfc', { input })).toMatchObject({ signature: `vault:v1:${signature.toString('base64')}` });
  expect(await exportKey('signing-key/rfc')).toBe(key.toString('base64'));
});

const digest = { input: hash('sha256', Buffer.of(3), 'base64'), prehashed: true };

test.each(curves)('%s accepts a signature of a message for its hash, and the reverse', async (type) => {
  const name = await create(type);
  for (const [signed, verified] of [
    [digest, { input }],
    [{ input }, digest],
  ])
    expect(await write(`verify/${name}`, { ...(await write(`sign/${name}`, signed)), ...verified })).toEqual({
      valid: true,
    });
});

test.each([false, true])('secp256k1 signatures have a low s (prehashed: %s)', async (prehashed) => {
  const name = await create('ecdsa-secp256k1');
  const point = createPublicKey(await exportKey(`public-key/${name}`)).export({ format: 'raw-public' });
  for (const message of Array.from({ length: 16 }, () => randomBytes(32))) {
    const { signature } = await write(`sign/${name}`, { input: message.toString('base64'), prehashed });
    const bytes = Buffer.from(String(signature).replace('vault:v1:', ''), 'base64');
    expect(secp256k1.verify(bytes, message, point, { format: 'der', lowS: true, prehash: !prehashed })).toBe(true);
  }
});

test.each([
  ['x25519', 32],
  ['x448', 56],
] as const)('%s derives a shared key, and refuses a point of small order', async (type, bytes) => {
  const a = await create(type);
  const b = await create(type);
  await write(`restore/${a}-copy`, await read(`backup/${a}`));
  await importKey(`${b}-copy`, type, createPrivateKey(await exportKey(`encryption-key/${b}`, 'pem')));
  for (const [own, peer] of [
    [a, b],
    [b, a],
  ])
    await write(`derive-key/${own}-shared`, {
      base_key_name: `${own}-copy`,
      peer_public_key: await exportKey(`public-key/${peer}`, 'pem'),
    });
  expect(await write(`decrypt/${b}-shared`, await write(`encrypt/${a}-shared`, { plaintext: input }))).toEqual({
    plaintext: input,
  });
  const zero = createPublicKey({ key: Buffer.alloc(bytes), format: 'raw-public', asymmetricKeyType: type });
  await expect(write('derive-key/zero', { base_key_name: a, peer_public_key: toPem(zero) })).rejects.toThrow(
    'not valid for key agreement',
  );
});

const createBatch = (length: number): Body => ({ batch_input: Array.from({ length }, () => ({})) });

test.each([
  ['slh-dsa-sha2-128s', 22],
  ['slh-dsa-sha2-256f', 42],
  ['mldsa-87', 453],
])('a %s batch has at most %i items', async (type, itemsMax) => {
  const name = await create(type);
  expect((await write(`sign/${name}`, createBatch(itemsMax)))['batch_results']).toHaveLength(itemsMax);
  await expect(write(`sign/${name}`, createBatch(itemsMax + 1))).rejects.toThrow(`at most ${itemsMax} items`);
});

test.each([
  ['ed448', 'sign', 'does not support prehashed'],
  ['slh-dsa-shake-128f', 'sign', 'does not support prehashed'],
  ['x25519', 'sign', 'does not support signing'],
  ['x448', 'encrypt', 'not support'],
])('%s refuses to %s a hash', async (type, operation, message) => {
  await expect(write(`${operation}/${await create(type)}`, { ...digest, plaintext: input })).rejects.toThrow(message);
});

test('SLH-DSA never runs on the event loop', async () => {
  offloaded.length = 0;
  const name = await create('slh-dsa-sha2-128f');
  await write(`keys/${name}/csr`);
  await write(`verify/${name}`, await write(`sign/${name}`));
  expect(offloaded).toEqual([
    'generateAsymmetricKeyPair (slow)',
    'makeSignature (slow)',
    'makeSignature (slow)',
    'checkSignature',
  ]);
});

test('an RSA key never signs on the event loop', async () => {
  const name = await create('rsa-2048');
  offloaded.length = 0;
  await write(`verify/${name}`, await write(`sign/${name}`));
  expect(offloaded).toEqual(['makeSignature']);
});

test('an SLH-DSA key whose halves do not match is refused', async () => {
  const type = 'slh-dsa-sha2-128f';
  const key = createPrivateKey({ key: randomBytes(64), format: 'raw-private', asymmetricKeyType: type });
  await expect(importKey('broken', type, key)).rejects.toThrow('halves do not match');
  const name = await create(type);
  const restoreWithFirstSeedChanged = async (): Promise<Body> => {
    const backup = atob(String((await read(`backup/${name}`))['backup'])).replace(/("key":".{28}).{8}/, '$1AAAAAAAA');
    return await write('restore/broken', { backup: btoa(backup) });
  };
  await expect(restoreWithFirstSeedChanged()).rejects.toThrow('halves do not match');
  await write(`keys/${name}/rotate`);
  await restoreWithFirstSeedChanged();
  await expect(write('sign/broken', { input, key_version: 1 })).rejects.toThrow('halves do not match');
});

test('a key of another curve with the same size is refused', async () => {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
  await expect(importKey('other', 'ecdsa-secp256k1', privateKey)).rejects.toThrow('not of type');
});

/** The key of RFC 8032, section 7.1, test 1. */
const seed = '9d61b19deffd5a60ba844af492ec2cc44449c5697b326919703bac031cae7f60';
const point = 'd75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a';

test.each([
  ['with padding', `302e020100300506032b657004220420${seed}0000`],
  ['with its public key (RFC 5958)', `3051020101300506032b657004220420${seed}812100${point}`],
  ['as NSS exports it', `3042020100301406072a8648ce3d020106092b06010401da470f01042730250201010420${seed}`],
])('imports an Ed25519 key %s', async (_form, der) => {
  const name = randomBytes(8).toString('hex');
  await importKey(name, 'ed25519', hex(der));
  expect(await read(`keys/${name}`)).toMatchObject({ keys: { 1: { public_key: hex(point).toString('base64') } } });
});

test('imports an RSA-PSS key, which then signs', async () => {
  const { privateKey, publicKey } = generateKeyPairSync('rsa-pss', { modulusLength: 2048, hashAlgorithm: 'sha256' });
  await expect(importKey('pss', 'rsa-3072', privateKey)).rejects.toThrow('not of type rsa-3072');
  await importKey('pss', 'rsa-2048', privateKey);
  const signature = String((await write('sign/pss', { input, salt_length: 'hash' }))['signature']).split(':')[2];
  expect(verify('sha256', Buffer.from(input, 'base64'), publicKey, Buffer.from(signature ?? '', 'base64'))).toBe(true);
});

test('restores a hand-written RSA backup, which signs but has no HMAC key until it is rotated', async () => {
  const { privateKey, publicKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const { n, e, d, p, q } = privateKey.export({ format: 'jwk' });
  const [N, E, D, ...Primes] = [n, e, d, p, q].map((number = '') =>
    JSON.rawJSON(BigInt(`0x${Buffer.from(number, 'base64url').toString('hex')}`).toString()),
  );
  const keys = { 1: { hmac_key: null, rsa_key: { N, E, D, Primes } } };
  const policy = { name: 'written', type: 3, latest_version: 1, exportable: true, keys };
  const backup = btoa(JSON.stringify({ policy, archived_keys: { keys: [] } }));
  await write('restore', { backup });
  const signed = await write('sign/written', { input, signature_algorithm: 'pkcs1v15' });
  const signature = Buffer.from(String(signed['signature']).split(':')[2] ?? '', 'base64');
  expect(verify('sha256', Buffer.from(input, 'base64'), publicKey, signature)).toBe(true);
  const missing = 'no HMAC key exists for that key version';
  await expect(write('hmac/written', { input })).rejects.toThrow(missing);
  await expect(write('verify/written', { input, hmac: 'vault:v1:AAAA' })).rejects.toThrow(missing);
  await expect(read('export/hmac-key/written')).rejects.toThrow(missing);
  await write('keys/written/rotate');
  expect((await write('hmac/written', { input }))['hmac']).toMatch(/^vault:v2:/);
});
