import { LockstepError } from '@lockstep/contract/errors';

/**
 * Decodes base64 like Go's standard decoder: newlines are ignored and padding is required. Returns undefined for
 * invalid input, unlike Node.js, which silently skips invalid characters.
 */
export function decodeBase64(text: string): Buffer | undefined {
  const plain = /[\r\n]/.test(text) ? text.replaceAll(/[\r\n]/g, '') : text;
  if (plain.length % 4 !== 0 || plain.includes('-') || plain.includes('_')) return undefined;
  const padding = plain.endsWith('==') ? 2 : plain.endsWith('=') ? 1 : 0;
  const bytes = Buffer.from(plain, 'base64');
  return bytes.length === (plain.length / 4) * 3 - padding ? bytes : undefined;
}

/** Decodes base64, or throws `invalid-input` with Go's error message, which includes the offset of the invalid byte. */
export function requireBase64(field: string, text: string, messagePrefix: string = ''): Buffer {
  const bytes = decodeBase64(text);
  if (bytes !== undefined) return bytes;
  const at = /[^A-Za-z0-9+/\r\n]/.exec(text)?.index ?? text.length;
  throw new LockstepError('invalid-input', `${messagePrefix}illegal base64 data at input byte ${at}`, { field });
}

/** Decodes unpadded base64url, as used in JWS. Returns undefined for invalid input. */
export function decodeBase64Url(text: string): Buffer | undefined {
  if (!/^[A-Za-z0-9_-]*$/.test(text) || text.length % 4 === 1) return undefined;
  return Buffer.from(text, 'base64url');
}
