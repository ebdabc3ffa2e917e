import { type Context, createContext } from 'preact';
import { useContext } from 'preact/hooks';
import { type ApiResponse, callApi, type RequestOptions, ApiError } from './request.ts';
import type { JsonObject } from './fields.ts';

/** The current login. The token is held only in memory, so reloading the page ends the session. */
export interface Session {
  readonly token: string;
  /** Response data of `auth/token/lookup-self`. */
  readonly self: JsonObject;
  readonly request: (path: string, options?: Omit<RequestOptions, 'token'>) => Promise<ApiResponse>;
  readonly end: () => void;
}

/**
 * Returns the token's properties, an empty object if its policies deny the lookup, or undefined if it is invalid. Both
 * failures are 403s, but only a valid token gets the `policy explain` hint.
 */
export async function lookUpOwnToken(token: string): Promise<JsonObject | undefined> {
  try {
    return (await callApi('auth/token/lookup-self', { token })).data;
  } catch (error) {
    if (!(error instanceof ApiError) || error.status !== 403) throw error;
    return error.message.includes('policy explain') ? {} : undefined;
  }
}

export const SessionContext: Context<Session | undefined> = createContext<Session | undefined>(undefined);

export function useSession(): Session {
  const session = useContext(SessionContext);
  if (session === undefined) throw new Error('useSession requires a SessionContext provider');
  return session;
}
