import { SealError } from '@lockstep/contract/seal';
import { Secret } from '@lockstep/contract/secret';
import type { Pkcs11Libraries, TokenLogin } from '@lockstep/pkcs11/libraries';
import { cipherNames, type CipherName, type KeySelector, Pkcs11Error } from '@lockstep/pkcs11/protocol';
import type { KeyManagementService } from '../envelope-seal.ts';

/** Settings of Vault's `seal "pkcs11"` block. */
export interface Pkcs11Settings {
  readonly name: string;
  readonly login: TokenLogin;
  readonly key: KeySelector;
  /** The ciphers that `mechanism` allows. */
  readonly ciphers: readonly CipherName[];
}

/**
 * The ID of an encrypted key is `CIPHER:LABEL` or `CIPHER#ID:LABEL`, so that it still decrypts after the settings name
 * another key.
 */
export function createPkcs11KeyService(settings: Pkcs11Settings, libraries: Pkcs11Libraries): KeyManagementService {
  const { name, login, key, ciphers } = settings;
  const throwSealError = (error: unknown): never => {
    if (!(error instanceof Pkcs11Error)) throw error;
    throw new SealError(
      error.reason === 'unavailable' ? 'unreachable' : 'forbidden',
      `seal "${name}": ${error.message}`,
    );
  };
  return {
    name,
    kind: 'pkcs11',
    encrypt: async (dataKey, signal) => {
      const request = { key, ciphers, plaintext: dataKey.reveal() };
      const { cipher, ciphertext } = await libraries.call(login, 'encrypt', request, signal).catch(throwSealError);
      return { keyId: `${cipher}${key.id && `#${key.id}`}:${key.label}`, ciphertext };
    },
    decrypt: async ({ keyId, ciphertext }, signal) => {
      const [, cipherName, id = '', label = ''] = /^([\w-]+)(?:#(\w+))?:(.*)$/s.exec(keyId) ?? [];
      const cipher = cipherNames.find((known) => known === cipherName);
      if (cipher === undefined)
        throw new SealError('invalid-response', `the root key of seal "${name}" was not encrypted by a PKCS#11 token`);
      const request = { key: { label, id }, cipher, ciphertext };
      const plaintext = await libraries.call(login, 'decrypt', request, signal).catch(throwSealError);
      const dataKey = new Secret(Buffer.from(plaintext));
      plaintext.fill(0);
      return dataKey;
    },
  };
}
