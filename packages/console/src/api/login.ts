// Starts, resumes and ends a login. It is kept in a cookie that scripts cannot read, or else in the page's memory.
import { asObject, asString, asStringArray, type JsonObject } from './fields.ts';
import { ApiError, type ApiResponse, callApi, type Credentials, hasStatus } from './request.ts';
import { toApiError } from './use-query.ts';

export interface Login {
  /** Has a token only if the login is kept in memory. */
  readonly credentials: Credentials;
  /** Response data of `auth/token/lookup-self`. */
  readonly self: JsonObject;
  /** The warnings of the login response. A resumed login has none. */
  readonly warnings?: readonly string[] | undefined;
}

export type LoginResponse = Pick<ApiResponse, 'auth' | 'warnings'>;

const sessionPath = 'sys/console/session';
const cookie: Credentials = { consoleMode: 'session' };

/** Thrown if the token was replaced by a cookie that did not come back. */
export class CookieLostError extends Error {
  constructor() {
    super('Your browser or a proxy dropped the session cookie. Try again; that login lasts until you reload.');
  }
}

export function usesCookie({ credentials }: Login): boolean {
  return credentials.token === undefined;
}

/** Returns a value that is equal for two logins only if they are known to be one person's. */
export function identifyOwner({ self, credentials }: Login): unknown {
  const entity = asString(self['entity_id']);
  const isCreated = asString(self['path']).startsWith('auth/token/');
  // `lockstep console` records the display name of its parent's login, or else a hash of its parent's accessor.
  const consoleOwner = isCreated ? asString(asObject(self['meta'])['console_owner']) : '';
  if (consoleOwner !== '') return `${entity} ${consoleOwner}`;
  // A token that someone creates for a colleague inherits the creator's entity.
  const id = (isCreated ? '' : entity) || asString(self['accessor']);
  if (id === '') return credentials.token === undefined ? self : credentials;
  return `${id} ${asString(self['display_name'])}`;
}

/**
 * Returns the token's properties from `lookup-self`. Returns an empty object if the token lacks permission, and
 * undefined if the token is invalid. Both cases are HTTP 403.
 */
export async function lookUpOwnToken(credentials: Credentials): Promise<JsonObject | undefined> {
  try {
    return (await callApi('auth/token/lookup-self', credentials)).data;
  } catch (error) {
    if (!(error instanceof ApiError) || error.status !== 403) throw error;
    return error.subcode === 'policy' ? {} : undefined;
  }
}

/** Returns the login of the browser's session cookie, if it has a valid one. */
export async function resumeLogin(): Promise<Login | undefined> {
  const self = await lookUpOwnToken(cookie);
  return self && { credentials: cookie, self };
}

/** Completes a login from its response, whose token is empty if the response set the cookie. */
export async function completeLogin({ auth = {}, warnings }: LoginResponse): Promise<Login> {
  const token = asString(auth['client_token']);
  const self = await lookUpOwnToken(token === '' ? cookie : { token });
  // If the browser dropped the new cookie, it may have sent an older one.
  const isOtherToken = 'accessor' in auth && self?.['accessor'] !== undefined && self['accessor'] !== auth['accessor'];
  if (token === '' && (self === undefined || isOtherToken)) throw new CookieLostError();
  if (self === undefined) throw new Error('This token has expired, was revoked, or belongs to another cluster.');
  return { credentials: token === '' ? cookie : { token }, self, warnings };
}

/** Exchanges a token for a session cookie. The result keeps a token that cannot have a cookie. */
export async function loginWithToken(token: string, consoleMode: Credentials['consoleMode']): Promise<LoginResponse> {
  if (token === '') throw new Error('Enter a token.');
  try {
    if (consoleMode !== undefined) {
      const { data, warnings } = await callApi(sessionPath, {
        method: 'POST',
        precondition: { exempt: 'login' },
        token,
        consoleMode,
      });
      return { auth: data, warnings };
    }
  } catch (error) {
    if (!hasStatus(error, 400, 403, 404)) throw error;
  }
  return { auth: { client_token: token }, warnings: [] };
}

/** Restarts the cookie's idle limit. */
export async function extendSession(): Promise<void> {
  await callApi(sessionPath, { ...cookie, method: 'POST', precondition: { exempt: 'login' } });
}

/** A root token is kept, because it may be the only one. One from `lockstep console` has a parent. */
export function isRevokedByLogout(login: Login): boolean {
  const { policies, display_name: name } = login.self;
  return usesCookie(login) || !asStringArray(policies).includes('root') || name === 'token-console';
}

/**
 * Ends the login, and revokes its token if {@link isRevokedByLogout}.
 *
 * @returns A message for the login page, or an empty string.
 * @throws {ApiError} if no node responded, so that the browser still has the cookie.
 */
export async function logOut(login: Login, tokenNamespace: string): Promise<string> {
  if (!isRevokedByLogout(login)) return '';
  if (!usesCookie(login)) {
    const options = {
      ...login.credentials,
      method: 'POST',
      precondition: { exempt: 'login' },
      body: {},
      namespace: tokenNamespace,
    } as const;
    return await callApi('auth/token/revoke-self', options).then(() => '', describeFailedRevocation);
  }
  try {
    await callApi(sessionPath, { ...cookie, method: 'DELETE', precondition: { exempt: 'login' } });
    return '';
  } catch (error) {
    if (!(error instanceof ApiError) || error.code === undefined) throw error;
    return describeFailedRevocation(error);
  }
}

function describeFailedRevocation(error: unknown): string {
  return `You are logged out of this browser, but your token may not be revoked: ${toApiError(error).message}`;
}
