import { setMaxListeners } from 'node:events';
import { getErrorMessage } from '@lockstep/contract/errors';
import type { Client, JsonObject, Outcome } from '../client.ts';
import { completeMfaLogin, parsePendingMfaLogin, type PasscodeProvider } from '../login-mfa.ts';
import { RequestError } from '../request-error.ts';
import {
  type BackgroundOptions,
  pickRenewalDelayMs,
  RefreshLoop,
  reportError,
  type ScheduleTimer,
} from './refresh-loop.ts';
import { isTransientFailure } from './responses.ts';

/** Time for which denials do not cause a login, if the token could not look itself up when it was new. */
const unverifiableTokenKeepMs = 300_000;

/**
 * Login path (such as `auth/approle/login`) and credentials. `data` is called for every login, because credentials such
 * as Kubernetes tokens rotate.
 */
export interface LoginConfig extends BackgroundOptions {
  readonly path: string;
  readonly data: () => JsonObject | Promise<JsonObject>;
  /** Sends the login in place of the client, for example over a connection with a client certificate. */
  readonly send?: (data: JsonObject) => Promise<Outcome>;
  /**
   * Receives the token after each login and renewal, with its TTL, which is 0 if it does not expire. It must not throw.
   */
  readonly onToken?: ((token: string, ttlSeconds: number) => void) | undefined;
  /** Supplies the one-time codes if login MFA applies. It is called for every such login. */
  readonly getPasscode?: PasscodeProvider;
}

export type FailedOutcome = Exclude<Outcome, { readonly kind: 'applied' }>;

interface Token {
  readonly id: string;
  /** TTL at login, or 0 if the token does not expire. */
  readonly ttlSeconds: number;
  readonly isRenewable: boolean;
  /** Until this time (`performance.now` clock), a denial does not count as a sign that the token has ended. */
  readonly keptUntilMs: number;
}

/**
 * Logs in on first use and renews the token. When a renewal grants less than the full TTL, it logs in again. The
 * previous token is not revoked, so that its leases stay valid until the application has replaced them.
 */
export class ManagedToken {
  readonly #client: Pick<Client, 'request'>;
  readonly #login: LoginConfig;
  readonly #schedule: ScheduleTimer | undefined;
  #current: Token | undefined;
  /**
   * Tokens that a later login has replaced, each with the latest time at which it can expire (`performance.now` clock).
   */
  #previous: readonly { readonly id: string; readonly expiresMs: number }[] = [];
  #pendingLogin: Promise<string | FailedOutcome> | undefined;
  #renewal: RefreshLoop | undefined;
  #replaced = new AbortController();
  #isClosed = false;
  #hasDiscarded = false;

  constructor(client: Pick<Client, 'request'>, login: LoginConfig, schedule?: ScheduleTimer) {
    this.#client = client;
    this.#login = login;
    this.#schedule = schedule;
  }

  /**
   * Aborts when the current token is replaced or found to be invalid. If there is no token yet, the signal applies to
   * the token of the next login.
   */
  get replacedSignal(): AbortSignal {
    // Each lease of the token adds a listener.
    setMaxListeners(0, this.#replaced.signal);
    return this.#replaced.signal;
  }

  /** Returns the token, or the outcome of a failed login. Concurrent callers share one login. */
  async get(): Promise<string | FailedOutcome> {
    return this.#current?.id ?? (await this.#logIn());
  }

  /** Discards a token that the cluster has rejected, so that the next `get` logs in. */
  invalidate(id: string): void {
    if (this.#current?.id !== id || performance.now() < this.#current.keptUntilMs) return;
    this.#hasDiscarded = true;
    this.#setCurrent(undefined);
  }

  close(): void {
    this.#isClosed = true;
    void this.#renewal?.stop();
  }

  /** Stops renewal and revokes every token that may still be valid. */
  async revoke(): Promise<void> {
    this.close();
    await this.#pendingLogin;
    const tokens = [...this.#listUnexpired(), ...(this.#current === undefined ? [] : [this.#current])];
    this.#previous = [];
    this.#current = undefined;
    await Promise.all(
      tokens.map(async ({ id }) => {
        const outcome = await this.#client.request('write', 'auth/token/revoke-self', {}, { token: id });
        // Treat a denial as success, because it means that the token has already expired.
        if (outcome.kind === 'applied' || (outcome.kind === 'refused' && outcome.code === 'denied')) return;
        reportError(this.#login, 'revoke the token', new RequestError(outcome));
      }),
    );
  }

  #logIn(): Promise<string | FailedOutcome> {
    return (this.#pendingLogin ??= this.#sendLogin().finally(() => {
      this.#pendingLogin = undefined;
    }));
  }

  async #sendLogin(): Promise<string | FailedOutcome> {
    const { path, send = (data) => this.#client.request('write', path, data) } = this.#login;
    let response: Outcome;
    try {
      response = await send(await this.#login.data());
    } catch (error) {
      const message =
        error instanceof RequestError ? error.message : `cannot read the login credentials: ${getErrorMessage(error)}`;
      return { kind: 'refused', code: 'unavailable', message };
    }
    const outcome = await this.#completeMfa(response);
    if (outcome.kind !== 'applied') return outcome;
    const { client_token: id, lease_duration: ttl = 0, renewable } = outcome.auth ?? {};
    if (typeof id !== 'string' || id === '')
      return { kind: 'refused', code: 'invalid-input', message: `${path} returned no token; use a login path` };
    // A lookup would take one of a token's limited uses.
    const isUnverifiable = !outcome.auth?.['num_uses'] && (await this.#isUnverifiable(id));
    const keptUntilMs = isUnverifiable ? performance.now() + unverifiableTokenKeepMs : 0;
    if (this.#current !== undefined && this.#current.id !== id) {
      const expiresMs = performance.now() + this.#current.ttlSeconds * 1_000;
      this.#previous = [...this.#listUnexpired(), { id: this.#current.id, expiresMs }];
    }
    this.#setCurrent({ id, ttlSeconds: Number(ttl), isRenewable: renewable === true, keptUntilMs });
    this.#login.onToken?.(id, Number(ttl));
    return id;
  }

  /**
   * A token without the `default` policy cannot look itself up, so every denial looks like its revocation.
   * Logging in each time would flood the cluster. The check is needed only once a token has been discarded.
   */
  async #isUnverifiable(token: string): Promise<boolean> {
    if (!this.#hasDiscarded) return false;
    const outcome = await this.#client.request('read', 'auth/token/lookup-self', {}, { token });
    this.#hasDiscarded = outcome.kind !== 'applied';
    return outcome.kind === 'refused' && outcome.code === 'denied';
  }

  async #completeMfa(outcome: Outcome): Promise<Outcome> {
    if (outcome.kind !== 'applied' || parsePendingMfaLogin(outcome.auth) === undefined) return outcome;
    const { path, getPasscode } = this.#login;
    if (getPasscode === undefined)
      return { kind: 'refused', code: 'denied', message: `${path} needs a one-time code; set getPasscode` };
    try {
      return await completeMfaLogin(this.#client, outcome, getPasscode);
    } catch (error) {
      return { kind: 'refused', code: 'unavailable', message: `cannot get the one-time code: ${String(error)}` };
    }
  }

  #setCurrent(token: Token | undefined): void {
    const isReplaced = this.#current !== undefined && this.#current.id !== token?.id;
    this.#current = token;
    void this.#renewal?.stop();
    if (token !== undefined && token.ttlSeconds > 0 && !this.#isClosed) {
      const task = { action: 'renew the token', onError: this.#login.onError, schedule: this.#schedule };
      let expiresMs = performance.now() + token.ttlSeconds * 1_000;
      const run = async (signal: AbortSignal): Promise<number> => {
        const ttlMs = await this.#renew(token, signal);
        expiresMs = performance.now() + ttlMs;
        return pickRenewalDelayMs(ttlMs);
      };
      this.#renewal = new RefreshLoop(
        { ...task, run, getRemainingMs: () => expiresMs - performance.now() },
        pickRenewalDelayMs(token.ttlSeconds * 1_000),
      );
    }
    if (!isReplaced) return;
    const replaced = this.#replaced;
    this.#replaced = new AbortController();
    replaced.abort();
  }

  /** Renews the token or logs in again, and returns the new TTL in milliseconds. */
  async #renew(token: Token, signal: AbortSignal): Promise<number> {
    if (token.isRenewable) {
      const outcome = await this.#client.request('write', 'auth/token/renew-self', {}, { token: token.id });
      const grantedSeconds = outcome.kind === 'applied' ? Number(outcome.auth?.['lease_duration']) : 0;
      if (grantedSeconds > 0 && this.#current === token) this.#login.onToken?.(token.id, grantedSeconds);
      if (grantedSeconds >= token.ttlSeconds) return grantedSeconds * 1_000;
      if (outcome.kind !== 'applied' && isTransientFailure(outcome)) throw new RequestError(outcome);
    }
    signal.throwIfAborted();
    const result = await this.#logIn();
    if (typeof result !== 'string') throw new RequestError(result);
    return token.ttlSeconds * 1_000;
  }

  #listUnexpired(): readonly { readonly id: string; readonly expiresMs: number }[] {
    return this.#previous.filter(({ expiresMs }) => expiresMs > performance.now());
  }
}
