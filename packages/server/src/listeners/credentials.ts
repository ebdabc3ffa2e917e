import { LockstepError } from '@lockstep/contract/errors';
import { Secret } from '@lockstep/contract/secret';
import { tokenBytesMax } from './limits.ts';

/**
 * Extracts the client token from the `X-Vault-Token` or `Authorization: Bearer` value (HTTP headers or gRPC metadata).
 * As in Vault, `X-Vault-Token` takes precedence. `Authorization` is then meant for a proxy, and so is any other scheme.
 *
 * @throws {LockstepError} `invalid-input` if the token is malformed.
 */
export function parseClientToken(
  tokenHeader: string | undefined,
  authorization: string | undefined,
): Secret | undefined {
  const vaultToken = tokenHeader?.trim();
  const bearer =
    authorization !== undefined && /^bearer /i.test(authorization) ? authorization.slice(7).trim() : undefined;
  const token = vaultToken !== undefined && vaultToken !== '' ? vaultToken : bearer;
  if (token === undefined || token === '') return undefined;
  // Allow printable ASCII except the comma, which Node uses to join repeated headers.
  if (token.length > tokenBytesMax || !/^[\u0021-\u002b\u002d-\u007e]+$/.test(token))
    throw new LockstepError('invalid-input', 'malformed token');
  return Secret.fromText(token);
}

/** Returns a header value unchanged. Throws `invalid-input` if it is too long or not printable ASCII. */
export function validateHeaderValue(name: string, value: string | undefined, bytesMax: number): string | undefined {
  if (value === undefined) return undefined;
  if (value.length > bytesMax)
    throw new LockstepError('invalid-input', `header ${name} is longer than ${bytesMax} bytes`);
  if (!/^[\u0020-\u007e]*$/.test(value)) throw new LockstepError('invalid-input', `header ${name} must be ASCII`);
  return value;
}

export function normalizeRemoteAddress(address: string | undefined): string {
  if (address === undefined) return '';
  return address.startsWith('::ffff:') ? address.slice(7) : address;
}
