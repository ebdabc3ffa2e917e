import { generateKeyPairSync, sign } from 'node:crypto';
import { expect, it } from 'vitest';
import { verifyJwsSignature, parseJwk } from './jws.ts';

it.each([
  ['RS256', 'sha256', generateKeyPairSync('rsa', { modulusLength: 2048 })],
  ['ES256', 'sha256', generateKeyPairSync('ec', { namedCurve: 'P-256' })],
  ['ES384', 'sha384', generateKeyPairSync('ec', { namedCurve: 'P-384' })],
  ['ES512', 'sha512', generateKeyPairSync('ec', { namedCurve: 'P-521' })],
  ['EdDSA', null, generateKeyPairSync('ed25519')],
])('verifies %s and rejects an altered request', async (alg, hash, { publicKey, privateKey }) => {
  const key = parseJwk(publicKey.export({ format: 'jwk' }));
  const header = Buffer.from(JSON.stringify({ alg })).toString('base64url');
  const signature = sign(hash, Buffer.from(`${header}.`), { key: privateKey, dsaEncoding: 'ieee-p1363' });
  const jws = { protected: header, payload: '', signature: signature.toString('base64url') };
  await verifyJwsSignature(jws, { alg }, key);
  for (const change of [{ payload: 'e30' }, { signature: '' }, { signature: 'A' }, { signature: `${jws.signature}==` }])
    await expect(verifyJwsSignature({ ...jws, ...change }, { alg }, key)).rejects.toMatchObject({ kind: 'malformed' });
});
