import { expect, test } from 'vitest';
import { readPgpKeys } from './pgp-keys.ts';

test.each([
  ['Ed25519', { type: 'ecc' }, 32],
  ['P-521', { type: 'ecc', curve: 'nistP521' }, 32],
  ['version 6 Ed448', { type: 'curve448', config: { v6Keys: true } }, 4],
] as const)('accepts a %s key, but not with excess signatures or compressed data', async (_, options, max) => {
  const { generateKey } = await import('openpgp');
  const { publicKey } = await generateKey({ ...options, userIDs: { name: 'ann' }, format: 'object' });
  const read = (...more: readonly number[]) =>
    readPgpKeys('pgp_key', [Buffer.from([...publicKey.write(), ...more]).toString('base64')]);
  expect(await read()).toMatchObject([{ fingerprint: publicKey.getFingerprint() }]);
  const { users } = publicKey;
  publicKey.users = Array.from({ length: max }, () => users).flat();
  await expect(read()).rejects.toThrow(`at most ${max} self-signatures`);
  await expect(read(0xc8, 1, 0)).rejects.toThrow('without other packets');
});

test('rejects a DSA key before OpenPGP.js verifies its signatures', async () => {
  // A version 4 public key packet with algorithm 17 and four one-bit integers (RFC 9580, section 5.5.5.2).
  const key = Buffer.from(`c612040000000111${'000101'.repeat(4)}`, 'hex').toString('base64');
  await expect(readPgpKeys('pgp_key', [key])).rejects.toThrow('unsupported algorithm');
});
