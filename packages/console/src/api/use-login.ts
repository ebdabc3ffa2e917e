import { useCallback, useEffect, useState } from 'preact/hooks';
import { asNumber } from './fields.ts';
import { extendSession, identifyOwner, type Login, lookUpOwnToken, resumeLogin, usesCookie } from './login.ts';
import { toApiError } from './use-query.ts';

export type LoginState =
  /** `previous` is the login from before another tab changed the cookie. Its pages are hidden, but keep their state. */
  | { readonly kind: 'resuming'; readonly previous?: Login | undefined }
  /** `isUnverified` is true if the cookie could not be checked, so that a session may exist. */
  | { readonly kind: 'logged-out'; readonly reason: string; readonly isUnverified?: true }
  | { readonly kind: 'logged-in'; readonly login: Login };

export interface LoginControls {
  readonly start: (login: Login) => void;
  /** Replaces the token's properties, as after a renewal. */
  readonly update: (self: Login['self']) => void;
  readonly end: (reason?: string) => void;
}

export const expiredMessage = 'Your session has expired or was revoked. Log in again.';
/** Interval between checks of the session, and the shortest interval between its extensions. */
const sessionIntervalMs = 60_000;

/**
 * Holds the login. The session cookie is first tried when `isNodeReady` becomes true.
 *
 * @param isOpenedByUser - False for a page that an application opens by itself, which must not extend the session.
 */
export function useLogin(isNodeReady: boolean, isOpenedByUser: boolean): readonly [LoginState, LoginControls] {
  const [state, setState] = useState<LoginState>({ kind: 'resuming' });
  const login = state.kind === 'logged-in' ? state.login : undefined;
  const isInMemory = login !== undefined && !usesCookie(login);
  // All tabs share the cookie. A tab must not keep showing one user's pages while it sends another user's cookie.
  const [otherTabs] = useState(() => new BroadcastChannel('lockstep-session'));
  otherTabs.onmessage = () => isInMemory || setState((now) => ({ kind: 'resuming', previous: getMountedLogin(now) }));

  useEffect(() => {
    if (!isNodeReady || state.kind !== 'resuming') return;
    const settle = (next: LoginState): void => setState((current) => (current === state ? next : current));
    resumeLogin().then(
      (found) => {
        if (found === undefined) return settle({ kind: 'logged-out', reason: '' });
        const isOtherUser = state.previous !== undefined && identifyOwner(state.previous) !== identifyOwner(found);
        // Resume again without the previous login, which unmounts its pages before the other user's appear.
        settle(isOtherUser ? { kind: 'resuming' } : { kind: 'logged-in', login: found });
      },
      (error: unknown) => settle({ kind: 'logged-out', reason: toApiError(error).message, isUnverified: true }),
    );
  }, [isNodeReady, state]);

  const start = useCallback((started: Login) => {
    setState({ kind: 'logged-in', login: started });
    if (usesCookie(started)) otherTabs.postMessage('login');
  }, []);
  const update = useCallback((self: Login['self']) => {
    setState((now) => (now.kind === 'logged-in' ? { ...now, login: { ...now.login, self } } : now));
  }, []);
  const end = useCallback(
    (reason = '') => {
      // A request that is refused after the login has ended must not replace the reason.
      setState((now) =>
        now.kind === 'logged-out' && reason === expiredMessage ? now : { kind: 'logged-out', reason },
      );
      if (!isInMemory) otherTabs.postMessage('logout');
    },
    [isInMemory],
  );
  useExpiry(login, { update, end });
  useActivity(login !== undefined && !isInMemory, isOpenedByUser);
  return [state, { start, update, end }];
}

/** Returns the login whose pages are mounted, whether they are visible or hidden. */
export function getMountedLogin(state: LoginState): Login | undefined {
  if (state.kind === 'logged-out') return undefined;
  return state.kind === 'logged-in' ? state.login : state.previous;
}

/** Ends the login when its token or cookie expires, so that an unattended page stops showing secrets. */
function useExpiry(login: Login | undefined, { update, end }: Omit<LoginControls, 'start'>): void {
  useEffect(() => {
    if (login === undefined) return undefined;
    // Use the TTL instead of `expire_time`, because the browser's clock may differ from the cluster's.
    const expiresMs = Date.now() + (login.self['expire_time'] ? asNumber(login.self['ttl']) + 1 : Infinity) * 1000;
    let checkMs = usesCookie(login) ? Math.min(expiresMs, Date.now() + sessionIntervalMs) : expiresMs;
    let isCurrent = true;
    const timer = setInterval(() => {
      if (Date.now() < checkMs) return;
      if (!usesCookie(login)) return end(expiredMessage);
      // Another tab may have extended the cookie or renewed the token. The lookup extends neither.
      checkMs = Date.now() + sessionIntervalMs;
      lookUpOwnToken(login.credentials).then(
        (self) => isCurrent && (self === undefined ? end(expiredMessage) : update(self)),
        () => undefined,
      );
    }, 1000);
    return () => {
      isCurrent = false;
      clearInterval(timer);
    };
  }, [login, update, end]);
}

/** Extends the session cookie when the user opens the page, and on their input. Polling does not extend it. */
function useActivity(hasCookie: boolean, isOpenedByUser: boolean): void {
  useEffect(() => {
    if (!hasCookie) return undefined;
    let extendedMs = 0;
    const extend = (): void => {
      if (Date.now() - extendedMs < sessionIntervalMs) return;
      extendedMs = Date.now();
      // `useExpiry` reports a session that has ended.
      extendSession().catch(() => undefined);
    };
    const listening = new AbortController();
    for (const type of ['pointerdown', 'keydown', 'wheel'])
      addEventListener(type, extend, { capture: true, passive: true, signal: listening.signal });
    if (isOpenedByUser) extend();
    return () => listening.abort();
  }, [hasCookie, isOpenedByUser]);
}
