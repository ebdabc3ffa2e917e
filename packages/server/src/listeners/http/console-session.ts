// The HTTP headers of the console's session. See request/authorize/session-cookie.ts for the content of the cookie.
import type { IncomingHttpHeaders } from 'node:http';
import { toSessionCredential } from '@lockstep/auth/token/session-credential';
import { LockstepError } from '@lockstep/contract/errors';
import type { ApiRequest, UnaryResponse } from '../../request/api-request.ts';
import { isConsoleLogout, sessionPath } from '../../request/authorize/session-cookie.ts';

/** The `__Host-` prefix stops other hosts of the domain, and plain HTTP pages, from setting the cookie. */
const cookieName = '__Host-lockstep-session';
const cookieAttributes = 'Path=/; HttpOnly; Secure; SameSite=Strict';
const cookiePattern = new RegExp(`(?:^|; *)${cookieName}=([\\w-]{1,512})(?:;|$)`);

/**
 * Returns the console's mode, and the cookie as the request's token if the request has no `X-Vault-Token`. The
 * console sends no `Authorization` header, so one beside the cookie is a proxy's.
 *
 * Two checks each prevent cross-site request forgery. Another origin cannot send `X-Lockstep-Console`, because no CORS
 * preflight allows it. Only the browser sets `Sec-Fetch-Site`, which unlike `Host` passes a load balancer unchanged.
 *
 * @throws {LockstepError} `invalid-input` if a request for the session route fails these checks.
 */
export function parseConsoleSession(
  headers: IncomingHttpHeaders,
  { path, token }: Pick<ApiRequest, 'path' | 'token'>,
): Pick<ApiRequest, 'consoleMode' | 'token'> {
  const mode = headers['x-lockstep-console'];
  // A WebSocket would outlast the idle limit.
  const isFromConsole = headers['sec-fetch-site'] === 'same-origin' && headers.upgrade === undefined;
  if (!isFromConsole || (mode !== 'login' && mode !== 'session')) {
    // The pipeline refuses the route in a namespace.
    if (path !== sessionPath || headers['x-vault-namespace'] !== undefined) return { token };
    throw new LockstepError(
      'invalid-input',
      'this path needs the headers X-Lockstep-Console (login or session) and Sec-Fetch-Site: same-origin',
    );
  }
  const cookie = mode === 'session' ? cookiePattern.exec(headers.cookie ?? '')?.[1] : undefined;
  const usesCookie = cookie !== undefined && !headers['x-vault-token'];
  return { consoleMode: mode, token: usesCookie ? toSessionCredential(cookie) : token };
}

/** Returns the header that sets or removes the cookie, as a name and a value, or an empty array. */
export function buildSessionHeader(
  request: Pick<ApiRequest, 'path' | 'operation' | 'consoleMode'> | undefined,
  response: UnaryResponse,
): readonly string[] {
  // A logout removes the cookie even if the revocation fails, as on a node without a quorum.
  if (request !== undefined && isConsoleLogout(request))
    return ['Set-Cookie', `${cookieName}=; ${cookieAttributes}; Max-Age=0`];
  const cookie = response.kind === 'reply' ? response.sessionCookie : undefined;
  return cookie === undefined ? [] : ['Set-Cookie', `${cookieName}=${cookie}; ${cookieAttributes}`];
}
