import { createPrivateKey, createPublicKey, randomBytes } from 'node:crypto';
import { tryEngine } from '@lockstep/contract/try-engine';
import { expect, test } from 'vitest';
import { database } from '../engine.ts';
import { postgresql } from '../postgresql/postgresql.ts';
import { generateCredential } from './generate-credential.ts';

const engine = tryEngine(database, { random: randomBytes });
const params = {
  connection: { name: 'db', passwordPolicy: '' } as never,
  kind: { ...postgresql, credentialTypes: ['rsa_private_key'] as const },
  username: 'v-x',
  untilMs: 0,
  settings: [{ name: 'key_bits', value: '3072' }],
};

test('returns the RSA private key to the client and only the public key to the database', async () => {
  const { credential, reply } = await generateCredential(engine.call(), {
    ...params,
    credentialType: 'rsa_private_key',
  });
  const { rsa_private_key: pem } = reply();
  if (credential.type !== 'rsa_private_key' || typeof pem !== 'string') return expect.unreachable();
  expect(pem).toMatch(/^-----BEGIN PRIVATE KEY-----/);
  expect(createPrivateKey(pem).asymmetricKeyDetails?.modulusLength).toBe(3_072);
  const publicKey = createPublicKey(pem).export({ type: 'spki', format: 'pem' });
  expect(credential.publicKey).toBe(publicKey);
  expect(credential.publicKey).not.toContain('PRIVATE');
});

test('rejects a credential type that the database does not support', async () => {
  const generated = generateCredential(engine.call(), { ...params, credentialType: 'password' });
  await expect(generated).rejects.toThrow('unsupported credential_type: "password" for postgresql-database-plugin');
});
