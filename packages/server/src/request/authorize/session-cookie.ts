// The console's session cookie. It holds an encrypted reference to a stored token, and never the token itself.
// A node that serves a request with the cookie does not know the token, so no response can reveal it.
import { keepIfAlive, readTokenRecord, type Token } from '@lockstep/auth/token/lookup';
import { decodeSessionCredential } from '@lockstep/auth/token/session-credential';
import { LockstepError } from '@lockstep/contract/errors';
import type { Secret } from '@lockstep/contract/secret';
import type { ReadableState } from '@lockstep/contract/state';
import type { ApiRequest } from '../api-request.ts';
import type { TokenVerifier } from '../runtime-interfaces.ts';

/** The route that starts, extends and ends a session. */
export const sessionPath = 'sys/console/session';
/** Lifetime of a cookie. The console replaces its cookie while the user is active. */
export const sessionIdleSeconds: number = 30 * 60;

/** Reports whether a request is the console's logout. */
export function isConsoleLogout(request: Pick<ApiRequest, 'path' | 'operation' | 'consoleMode'>): boolean {
  return request.consoleMode !== undefined && request.path === sessionPath && request.operation === 'delete';
}

type Encryptor = Pick<TokenVerifier, 'sessionEncryptor' | 'time'>;

/** Returns the value of a cookie that stands for `token` during the next {@link sessionIdleSeconds}. */
export function sealSessionCookie(
  { sessionEncryptor, time }: Encryptor,
  { id, accessor }: Token,
  nowMs: number,
): string {
  const content = [nowMs + time.offsetMs + sessionIdleSeconds * 1000, id, accessor].join(' ');
  return sessionEncryptor.seal(Buffer.from(content)).toString('base64url');
}

/**
 * Returns the token of a session credential, if the cookie has not expired and the token and its ancestors are valid.
 */
export function openSessionCookie(
  runtime: Encryptor,
  tokens: ReadableState,
  presented: Secret,
  nowMs: number,
): Token | undefined {
  const [expiresMs, id, accessor] = decrypt(runtime, presented).split(' ');
  if (id === undefined || nowMs + runtime.time.offsetMs >= Number(expiresMs)) return undefined;
  const token = readTokenRecord(tokens, id);
  // The accessor distinguishes the token from a later one with the same custom ID.
  return token?.accessor === accessor ? keepIfAlive(tokens, token, nowMs) : undefined;
}

/** Returns an empty string if this cluster did not encrypt the value as a session cookie. */
function decrypt({ sessionEncryptor }: Encryptor, presented: Secret): string {
  try {
    return sessionEncryptor.open(decodeSessionCredential(presented)).toString();
  } catch (error) {
    if (error instanceof LockstepError && error.code === 'sealed') throw error;
    return '';
  }
}
