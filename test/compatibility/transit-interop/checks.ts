// Interoperability checks for one transit key. The server `from` creates the key, ciphertexts and signatures, and the
// server `to` must accept them.
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { generateKeyPairSync, hash, X509Certificate } from 'node:crypto';
import type { Json } from '@lockstep/client/client';
import type { AdminClient } from '../../support/targets/admin-client.ts';

type Body = { readonly [field: string]: Json };
type KeyKind = {
  readonly type: string;
  readonly derived?: boolean;
  readonly convergent_encryption?: boolean;
  readonly key_size?: number;
};
export type InteropCheck = readonly [name: string, run: () => Promise<void>];

interface SharedKey {
  readonly name: string;
  readonly kind: KeyKind;
  readonly from: AdminClient;
  readonly to: AdminClient;
  /** The OpenBao server, which is either `from` or `to`. It also signs CSRs. */
  readonly openBao: AdminClient;
}

const ciphers = ['aes128-gcm96', 'aes256-gcm96', 'chacha20-poly1305', 'xchacha20-poly1305'];
const signers = [
  'ed25519',
  ...[256, 384, 521].map((bits) => `ecdsa-p${bits}`),
  ...[2048, 3072, 4096].map((bits) => `rsa-${bits}`),
  ...[44, 65, 87].map((level) => `mldsa-${level}`),
];
export const transitKeyKinds: readonly KeyKind[] = [
  ...ciphers.flatMap((type) => [
    { type },
    { type, derived: true },
    { type, derived: true, convergent_encryption: true },
  ]),
  ...signers.map((type) => ({ type })),
  { type: 'ed25519', derived: true },
  { type: 'hmac', key_size: 48 },
];

const hashes = ['sha1', ...[224, 256, 384, 512].flatMap((bits) => [`sha2-${bits}`, `sha3-${bits}`])];
const message = btoa('a message');
const buildContext = ({ derived }: KeyKind): Body => (derived === true ? { context: btoa('tenant'.repeat(200)) } : {});

export async function createKeyOnBothServers({ name, kind, from, to, openBao }: SharedKey): Promise<void> {
  await from.request('POST', `transit/keys/${name}`, {
    ...kind,
    exportable: true,
    allow_plaintext_backup: true,
    auto_rotate_period: '8760h',
  });
  await from.request('POST', `transit/keys/${name}/rotate`);
  await to.request('POST', 'transit/restore', {
    backup: await from.requestField('backup', 'GET', `transit/backup/${name}`),
  });
  // Reload the transit mount to work around a bug in OpenBao 2.7.2. Without the reload, OpenBao panics when it uses a
  // restored ML-DSA key.
  if (kind.type.startsWith('mldsa'))
    await openBao.request('POST', 'sys/plugins/reload/backend', { mounts: 'transit/' });
}

export function* generateInteropChecks(key: SharedKey): Generator<InteropCheck> {
  const { name, kind } = key;
  for (const algorithm of hashes)
    yield [`HMAC ${algorithm}`, () => checkSameResponse(key, `hmac/${name}`, { algorithm, input: message })];
  for (const path of listExportPaths(key)) yield [path, () => checkSameResponse(key, path)];
  yield ['wrapped import', () => checkImport(key)];
  for (const options of encryptionOptions(kind.type))
    yield [`encrypt ${JSON.stringify(options)}`, () => checkDecrypt(key, options)];
  if (kind.convergent_encryption === true)
    yield [
      'convergent',
      () => checkSameResponse(key, `encrypt/${name}`, { ...buildContext(kind), plaintext: message }),
    ];
  if (!signers.includes(kind.type)) return;
  for (const options of signatureOptions(kind.type))
    yield [`sign ${JSON.stringify(options)}`, () => checkVerify(key, options)];
  if (kind.derived !== true) yield ['certificate', () => checkCertificate(key)];
  if (kind.type.startsWith('ecdsa')) for (const type of ciphers) yield [`ECDH ${type}`, () => checkDerive(key, type)];
}

async function checkSameResponse({ from, to }: SharedKey, path: string, body?: Body): Promise<void> {
  const request = [body === undefined ? 'GET' : 'POST', `transit/${path}`, body] as const;
  deepEqual(await to.request(...request), await from.request(...request));
}

const exportType = ({ type }: KeyKind): string =>
  signers.includes(type) ? 'signing-key' : type === 'hmac' ? 'hmac-key' : 'encryption-key';

function listExportPaths({ name, kind }: SharedKey): readonly string[] {
  if (!signers.includes(kind.type)) return [`export/${exportType(kind)}/${name}`];
  return ['signing-key', 'public-key'].flatMap((part) =>
    ['', 'der', 'pem'].map((format) => `export/${part}/${name}?format=${format}`),
  );
}

async function readFirstVersion(server: AdminClient, path: string): Promise<string> {
  const [text]: unknown[] = Object.values((await server.request('GET', `transit/${path}/1`))['keys'] ?? {});
  if (typeof text !== 'string') throw new Error(`${path} returned no key`);
  return text;
}

async function checkImport({ name, kind, from, to }: SharedKey): Promise<void> {
  const ciphertext = await readFirstVersion(from, `byok-export/peer/${name}`);
  await to.request('POST', `transit/keys/${name}-copy/import`, { type: kind.type, ciphertext, exportable: true });
  const path = `export/${exportType(kind)}/${name}`;
  equal(await readFirstVersion(to, `${path}-copy`), await readFirstVersion(from, path));
}

function encryptionOptions(type: string): readonly Body[] {
  const common: readonly Body[] = [{}, { key_version: 1 }, { plaintext: '' }];
  if (type.startsWith('rsa')) return common;
  return ciphers.includes(type) ? [...common, { associated_data: btoa('row 7') }] : [];
}

async function checkDecrypt({ name, kind, from, to }: SharedKey, options: Body): Promise<void> {
  const body = { plaintext: message, ...buildContext(kind), ...options };
  const decrypt = (server: AdminClient, ciphertext: string): Promise<string> =>
    server.requestField('plaintext', 'POST', `transit/decrypt/${name}`, { ...body, ciphertext });
  const ciphertext = await from.requestField('ciphertext', 'POST', `transit/encrypt/${name}`, body);
  equal(await decrypt(to, ciphertext), body.plaintext);
  const { batch_results: results } = await to.request('POST', `transit/decrypt/${name}`, {
    batch_input: [{ ...body, ciphertext, reference: 'r' }],
  });
  deepEqual(results, [{ plaintext: body.plaintext, reference: 'r' }]);
  const dataKey = await from.request('POST', `transit/datakey/plaintext/${name}`, body);
  equal(await decrypt(to, String(dataKey['ciphertext'])), dataKey['plaintext']);
  // OpenBao cannot rewrap with associated data.
  if ('associated_data' in options)
    return await rejects(
      to.request('POST', `transit/decrypt/${name}`, { ...buildContext(kind), ciphertext }),
      /authentication failed/,
    );
  const rewrapped = await to.requestField('ciphertext', 'POST', `transit/rewrap/${name}`, { ...body, ciphertext });
  equal(await decrypt(from, rewrapped), body.plaintext);
}

function signatureOptions(type: string): readonly Body[] {
  const pkcs1 = { signature_algorithm: 'pkcs1v15' };
  const isRsa = type.startsWith('rsa');
  const paddings: readonly Body[] = isRsa ? [pkcs1, { salt_length: 'hash' }, { salt_length: '17' }] : [];
  const schemes: readonly Body[] = [{}, { marshaling_algorithm: 'jws' }, ...paddings];
  const all = hashes.flatMap((hash_algorithm) =>
    schemes.flatMap((scheme) => [false, true].map((prehashed) => ({ ...scheme, hash_algorithm, prehashed }))),
  );
  return [{}, { key_version: 1 }, ...all, ...(isRsa ? [{ ...pkcs1, hash_algorithm: 'none', prehashed: true }] : [])];
}

async function checkVerify({ name, kind, from, to }: SharedKey, options: Body): Promise<void> {
  const digest = hashes.find((one) => one === options['hash_algorithm'])?.replace('sha2-', 'sha') ?? 'sha256';
  const body = (text: string): Body => ({ ...buildContext(kind), ...options, input: hash(digest, text, 'base64') });
  const signature = await from.requestField('signature', 'POST', `transit/sign/${name}`, body('signed'));
  deepEqual(await to.request('POST', `transit/verify/${name}`, { ...body('signed'), signature }), { valid: true });
  deepEqual(await to.request('POST', `transit/verify/${name}`, { ...body('forged'), signature }), { valid: false });
}

async function checkCertificate(key: SharedKey): Promise<void> {
  const { name, from, openBao } = key;
  const template = await from.requestField('csr', 'POST', 'pki/intermediate/generate/exported', {
    common_name: 'app.test',
    key_type: 'ec',
  });
  const csr = await from.requestField('csr', 'POST', `transit/keys/${name}/csr`, { csr: template });
  const leaf = await openBao.requestField('certificate', 'POST', 'pki/sign-verbatim', {
    csr,
    ttl: '1h',
    basic_constraints_valid_for_non_ca: true,
  });
  equal(new X509Certificate(leaf).subject, 'CN=app.test');
  const root = await openBao.requestField('certificate', 'GET', 'pki/cert/ca');
  await checkSameResponse(key, `keys/${name}/set-certificate`, { certificate_chain: `${leaf}\n${root}` });
  await checkSameResponse(key, `export/certificate-chain/${name}/latest`);
}

async function checkDerive({ name, kind, from, to }: SharedKey, type: string): Promise<void> {
  const { publicKey } = generateKeyPairSync('ec', { namedCurve: kind.type.replace('ecdsa-p', 'P-') });
  const body = {
    base_key_name: name,
    derived_key_type: type,
    peer_public_key: publicKey.export({ format: 'pem', type: 'spki' }).toString(),
  };
  for (const server of [from, to]) await server.request('POST', `transit/derive-key/${name}-${type}`, body);
  const ciphertext = await from.requestField('ciphertext', 'POST', `transit/encrypt/${name}-${type}`, {
    plaintext: message,
  });
  equal(await to.requestField('plaintext', 'POST', `transit/decrypt/${name}-${type}`, { ciphertext }), message);
}
