import { setImmediate } from 'node:timers/promises';
import { fieldError } from '@lockstep/contract/errors';
import type { Secret } from '@lockstep/contract/secret';
import { checkPgpKey } from '@lockstep/x509/untrusted-key';
import { pgpKeyCharsMax } from './limits.ts';
import { optionalPackage } from './optional-package.ts';
import { shareTexts } from './shamir/share.ts';

/** A public key: what is encrypted for it, only its holder reads. */
export interface PgpKey {
  readonly fingerprint: string;
  readonly base64: string;
}

/** Each as `gpg --export NAME | base64` gives it. Refuses with `invalid-input` what is no key, or none that anything can be encrypted for. */
export async function readPgpKeys(field: string, given: readonly string[]): Promise<readonly PgpKey[]> {
  const keys: PgpKey[] = [];
  for (const text of given) {
    const base64 = text.replaceAll(/\s/g, '');
    if (base64.length > pgpKeyCharsMax) throw fieldError(field, `must be keys of at most ${pgpKeyCharsMax} characters`);
    if (!/^[A-Za-z0-9+/]+={0,2}$/.test(base64))
      throw fieldError(field, 'must be public keys in base64, as gpg --export NAME | base64 gives them');
    const binaryKey = Buffer.from(base64, 'base64');
    checkPgpKey(binaryKey, field);
    const pgp = await openPgp();
    try {
      const key = await pgp.readKey({ binaryKey });
      // Once there are shares to encrypt it would be too late to learn that this can't be done.
      await encryptedFor({ fingerprint: '', base64 }, Buffer.from('test'));
      keys.push({ fingerprint: key.getFingerprint(), base64 });
    } catch (cause) {
      const why = cause instanceof Error ? cause.message : 'unreadable';
      throw fieldError(field, `must be public keys that encrypt: ${why}`, { cause });
    }
  }
  return keys;
}

/** As `gpg --decrypt` reads it. */
export async function encryptedFor({ base64 }: PgpKey, plain: Uint8Array): Promise<Buffer> {
  // OpenPGP.js may run entirely in microtasks, and one request can have 255 keys.
  await setImmediate();
  const pgp = await openPgp();
  const encryptionKeys = await pgp.readKey({ binaryKey: Buffer.from(base64, 'base64') });
  const message = await pgp.createMessage({ binary: plain });
  return Buffer.from(await pgp.encrypt({ message, encryptionKeys, format: 'binary' }));
}

async function openPgp(): Promise<typeof import('openpgp')> {
  return await optionalPackage('openpgp', () => import('openpgp'));
}

/** Shares as their holders are shown them, in hexadecimal and base64. */
export interface ShownShares {
  readonly hex: readonly string[];
  readonly base64: readonly string[];
  /** Of those whom they are encrypted for; undefined where they are not. */
  readonly fingerprints: readonly string[] | undefined;
}

/** Each share for one key, in order, or all of them in plain where there is no key. What a holder decrypts is the share in hexadecimal. */
export async function showShares(shares: readonly Secret[], keys: readonly PgpKey[]): Promise<ShownShares> {
  const texts = shares.map(shareTexts);
  if (keys.length === 0)
    return { hex: texts.map(({ hex }) => hex), base64: texts.map(({ base64 }) => base64), fingerprints: undefined };
  const encrypted: Buffer[] = [];
  for (const [at, key] of keys.entries()) encrypted.push(await encryptedFor(key, Buffer.from(texts[at]?.hex ?? '')));
  return {
    hex: encrypted.map((one) => one.toString('hex')),
    base64: encrypted.map((one) => one.toString('base64')),
    fingerprints: keys.map(({ fingerprint }) => fingerprint),
  };
}

/** Vault's rule: each share has its own holder. */
export function requireKeyForEach(field: string, keys: readonly PgpKey[], shares: number): void {
  if (keys.length > 0 && keys.length !== shares)
    throw fieldError(field, `must be as many as there are shares: ${shares}, not ${keys.length}`);
}
