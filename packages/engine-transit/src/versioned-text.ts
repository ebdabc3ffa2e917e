// The `vault:v3:…` format of ciphertexts, signatures and HMACs, whose prefix identifies the key version.
import { LockstepError } from '@lockstep/contract/errors';
import { decodeBase64 } from './base64.ts';

const prefix = 'vault:v';

export interface VersionPrefixedValue {
  readonly version: number;
  readonly text: string;
}

export function formatVersionPrefixedValue(
  version: number,
  bytes: Buffer,
  encoding: 'base64' | 'base64url' = 'base64',
): string {
  return `${prefix}${version}:${bytes.toString(encoding)}`;
}

/**
 * Splits a value into its key version and payload. `label`, such as `ciphertext`, names the value in error messages.
 */
export function parseVersionPrefixedValue(text: string, label: string): VersionPrefixedValue {
  const refuse = (rule: string): never => {
    throw new LockstepError('invalid-input', `invalid ${label}: ${rule}`);
  };
  if (!text.startsWith(prefix)) return refuse('no prefix');
  const colon = text.indexOf(':', prefix.length);
  if (colon < 0) return refuse('wrong number of fields');
  const digits = text.slice(prefix.length, colon);
  if (!/^[1-9]\d{0,8}$/.test(digits)) return refuse('version number could not be decoded');
  return { version: Number(digits), text: text.slice(colon + 1) };
}

export function decodeVersionedPayload({ text }: VersionPrefixedValue, label: string): Buffer {
  const bytes = decodeBase64(text);
  if (bytes === undefined) throw new LockstepError('invalid-input', `invalid ${label}: could not decode base64`);
  return bytes;
}
