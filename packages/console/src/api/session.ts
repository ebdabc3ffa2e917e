import { type Context, createContext } from 'preact';
import { useContext } from 'preact/hooks';
import { callApi, type Requester, ApiError } from './request.ts';
import type { JsonObject } from './fields.ts';

/** The current login. The token is held only in memory, so reloading the page ends the session. */
export interface Session {
  readonly token: string;
  /** Response data of `auth/token/lookup-self`. */
  readonly self: JsonObject;
  /** The namespace to which requests go unless they name another one. */
  readonly namespace: string;
  /** The namespace of the token, which works there and below. */
  readonly tokenNamespace: string;
  readonly request: Requester;
  readonly end: () => void;
}

/**
 * Returns the token's properties from `lookup-self`. Returns an empty object if the token lacks permission, and
 * undefined if the token is invalid. Both cases are HTTP 403.
 */
export async function lookUpOwnToken(token: string): Promise<JsonObject | undefined> {
  try {
    return (await callApi('auth/token/lookup-self', { token })).data;
  } catch (error) {
    if (!(error instanceof ApiError) || error.status !== 403) throw error;
    return error.subcode === 'policy' ? {} : undefined;
  }
}

export const SessionContext: Context<Session | undefined> = createContext<Session | undefined>(undefined);

export function useSession(): Session {
  const session = useContext(SessionContext);
  if (session === undefined) throw new Error('useSession requires a SessionContext provider');
  return session;
}
