import { setImmediate } from 'node:timers/promises';
import { fieldError } from '@lockstep/contract/errors';
import type { Secret } from '@lockstep/contract/secret';
import { checkPgpKey } from '@lockstep/x509/untrusted-key';
import { pgpKeyCharsMax } from './limits.ts';
import { loadOptionalPackage } from '@lockstep/contract/optional-package';
import { formatShare } from './shamir/share.ts';

/** A validated OpenPGP public key. */
export interface PgpKey {
  readonly fingerprint: string;
  readonly base64: string;
}

/**
 * Parses public keys in the format of `gpg --export NAME | base64`. Throws `invalid-input` if a key is malformed or
 * cannot encrypt.
 */
export async function readPgpKeys(field: string, given: readonly string[]): Promise<readonly PgpKey[]> {
  const keys: PgpKey[] = [];
  for (const text of given) {
    const base64 = text.replaceAll(/\s/g, '');
    if (base64.length > pgpKeyCharsMax) throw fieldError(field, `must be keys of at most ${pgpKeyCharsMax} characters`);
    if (!/^[A-Za-z0-9+/]+={0,2}$/.test(base64))
      throw fieldError(field, 'must be public keys in base64, as produced by gpg --export NAME | base64');
    const binaryKey = Buffer.from(base64, 'base64');
    checkPgpKey(binaryKey, field);
    const pgp = await loadOpenPgp();
    try {
      const key = await pgp.readKey({ binaryKey });
      // Test encryption now, because a failure after the shares are generated would lose them.
      await encryptWithPgp({ fingerprint: '', base64 }, Buffer.from('test'));
      keys.push({ fingerprint: key.getFingerprint(), base64 });
    } catch (cause) {
      const reason = cause instanceof Error ? cause.message : 'unreadable';
      throw fieldError(field, `must be public keys that encrypt: ${reason}`, { cause });
    }
  }
  return keys;
}

/** Encrypts data to a PGP key as a binary message that `gpg --decrypt` can read. */
export async function encryptWithPgp({ base64 }: PgpKey, plain: Uint8Array): Promise<Buffer> {
  // Yield to the event loop: OpenPGP.js may run entirely in microtasks, and a request can have 255 keys.
  await setImmediate();
  const pgp = await loadOpenPgp();
  const encryptionKeys = await pgp.readKey({ binaryKey: Buffer.from(base64, 'base64') });
  const message = await pgp.createMessage({ binary: plain });
  return Buffer.from(await pgp.encrypt({ message, encryptionKeys, format: 'binary' }));
}

async function loadOpenPgp(): Promise<typeof import('openpgp')> {
  return await loadOptionalPackage('openpgp', () => import('openpgp'));
}

/** Key shares in hex and base64, as returned to operators. */
export interface FormattedShares {
  readonly hex: readonly string[];
  readonly base64: readonly string[];
  /** Fingerprints of the recipients' PGP keys. Undefined if the shares are not encrypted. */
  readonly fingerprints: readonly string[] | undefined;
}

/**
 * Formats shares for a response. If `keys` is not empty, encrypts each share's hex form to the key at the same index.
 */
export async function formatShares(shares: readonly Secret[], keys: readonly PgpKey[]): Promise<FormattedShares> {
  const texts = shares.map(formatShare);
  if (keys.length === 0)
    return { hex: texts.map(({ hex }) => hex), base64: texts.map(({ base64 }) => base64), fingerprints: undefined };
  const encrypted: Buffer[] = [];
  for (const [at, key] of keys.entries()) encrypted.push(await encryptWithPgp(key, Buffer.from(texts[at]?.hex ?? '')));
  return {
    hex: encrypted.map((one) => one.toString('hex')),
    base64: encrypted.map((one) => one.toString('base64')),
    fingerprints: keys.map(({ fingerprint }) => fingerprint),
  };
}

/** Throws `invalid-input` unless there are no PGP keys or exactly one per share, as Vault requires. */
export function requirePgpKeyPerShare(field: string, keys: readonly PgpKey[], shares: number): void {
  if (keys.length > 0 && keys.length !== shares)
    throw fieldError(field, `must be as many as there are shares: ${shares}, not ${keys.length}`);
}
