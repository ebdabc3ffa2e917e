import type { Applied, Client, JsonObject, Operation, Outcome, RequestOptions } from './client.ts';
import { passing } from './attempts.ts';
import { renewAfterMsMax, renewAfterShare, retryMsFirst, retryMsLast } from './limits.ts';

/**
 * Login path (such as `auth/approle/login`) and credentials. `data` is called for every login, because credentials such
 * as Kubernetes tokens rotate.
 */
export interface Login {
  readonly path: string;
  readonly data: () => JsonObject | Promise<JsonObject>;
}

/** Handle to a lease that is renewed automatically. */
export interface KeptLease {
  /** Stops renewal and revokes the lease. */
  readonly release: () => Promise<void>;
}

export interface LoggedInClient {
  /** Like `Client.request`, but uses the automatically managed token. */
  readonly request: (
    operation: Operation,
    path: string,
    data?: JsonObject,
    options?: RequestOptions,
  ) => Promise<Outcome>;
  /**
   * Reads a leased secret, such as database credentials, and renews it. Reads a new secret when the lease is revoked or
   * can no longer be extended.
   *
   * @param onChange - Called with the outcome of every read, including failures.
   */
  readonly keep: (path: string, onChange: (outcome: Outcome) => void) => KeptLease;
  /** Stops all renewals. Does not revoke the token, because its leases may still be in use. */
  readonly close: () => void;
}

/** Schedules `work` after `ms` and returns a function that cancels it. */
export type Later = (ms: number, work: () => void) => () => void;

/** Uses an unreferenced timer, so that renewals do not keep the process alive. */
const byTimer: Later = (ms, work) => {
  const timer = setTimeout(work, ms).unref();
  return () => clearTimeout(timer);
};

/**
 * Wraps a client to log in on first use, renew the token, and log in again when the token expires.
 *
 * @param client - The underlying client. The caller must still close it.
 * @example
 * const service = createAuthenticatedClient(client, {
 * path: 'auth/approle/login', data: () => ({ role_id, secret_id }) });
 * const outcome = await service.request('read', 'secret/data/app');
 */
export function loggedIn(client: Client, login: Login, later: Later = byTimer): LoggedInClient {
  const session = new Session(client, login, later);
  return {
    request: async (operation, path, data, options) => await session.request(operation, path, { data, options }),
    keep: (path, onChange) => session.keep(path, onChange),
    close: () => session.close(),
  };
}

interface Asked {
  readonly data?: JsonObject | undefined;
  readonly options?: RequestOptions | undefined;
}

class Session {
  readonly #client: Client;
  readonly #login: Login;
  /** The current login, shared by concurrent requests. Resolves to the token or the failed outcome. */
  #token: Promise<string | Outcome> | undefined;
  readonly #later: Later;
  /** Cancel functions of the pending timers. */
  readonly #waiting = new Set<() => void>();
  /** Callbacks that renew each lease after a new login, to detect leases that expired with the previous token. */
  readonly #kept = new Set<() => void>();
  #isClosed = false;

  constructor(client: Client, login: Login, later: Later) {
    this.#client = client;
    this.#login = login;
    this.#later = later;
  }

  async request(operation: Operation, path: string, { data, options = {} }: Asked): Promise<Outcome> {
    const used = (this.#token ??= this.#logIn());
    const token = await used;
    if (typeof token !== 'string') {
      // Clear the failed login so that the next request retries it.
      if (this.#token === used) this.#token = undefined;
      return token;
    }
    const outcome = await this.#client.request(operation, path, data, { ...options, token });
    if (outcome.kind !== 'refused' || outcome.code !== 'denied' || (await this.#isAlive(token))) return outcome;
    if (this.#token === used) this.#token = undefined;
    const next = await (this.#token ??= this.#logIn());
    return typeof next === 'string'
      ? await this.#client.request(operation, path, data, { ...options, token: next })
      : next;
  }

  keep(path: string, onChange: (outcome: Outcome) => void): KeptLease {
    let lease: string | undefined;
    let isAsking = false;
    let cancel = (): void => undefined;
    // Each lease has at most one request in flight and one pending timer.
    const alone = async (work: () => Promise<void>): Promise<void> => {
      if (isAsking || this.#isClosed) return;
      isAsking = true;
      await work().finally(() => {
        isAsking = false;
      });
    };
    const next = (ms: number, work: () => Promise<void>): void => {
      cancel();
      cancel = this.#after(ms, () => alone(work));
    };
    const readAnew = async (retryMs: number): Promise<void> => {
      const outcome = await this.request('read', path, {});
      if (!this.#kept.has(renewNow)) return;
      onChange(outcome);
      if (outcome.kind !== 'applied') return next(retryMs, () => readAnew(longer(retryMs)));
      lease = outcome.lease?.id;
      if (outcome.lease !== undefined) next(renewAfter(outcome.lease.durationSeconds), () => renew(retryMsFirst));
    };
    const renew = async (retryMs: number): Promise<void> => {
      if (lease === undefined) return;
      const outcome = await this.request('write', 'sys/leases/renew', { data: { lease_id: lease } });
      if (!this.#kept.has(renewNow)) return;
      if (mayPass(outcome)) return next(retryMs, () => renew(longer(retryMs)));
      const granted = outcome.kind === 'applied' ? (outcome.lease?.durationSeconds ?? 0) : 0;
      // Fetch a new secret if the renewal granted one second or less.
      if (granted > 1) next(renewAfter(granted), () => renew(retryMsFirst));
      else await readAnew(retryMsFirst);
    };
    const renewNow = (): void => void alone(() => renew(retryMsFirst));
    this.#kept.add(renewNow);
    void alone(() => readAnew(retryMsFirst));
    return {
      release: async () => {
        this.#kept.delete(renewNow);
        cancel();
        if (lease !== undefined)
          await this.request('write', 'sys/leases/revoke', { data: { lease_id: lease, sync: false } });
      },
    };
  }

  close(): void {
    this.#isClosed = true;
    for (const cancel of this.#waiting) cancel();
  }

  async #logIn(): Promise<string | Outcome> {
    let data: JsonObject;
    try {
      data = await this.#login.data();
    } catch (error) {
      return { kind: 'refused', code: 'unavailable', message: `cannot read the login credentials: ${String(error)}` };
    }
    const outcome = await this.#client.request('write', this.#login.path, data);
    const token = outcome.kind === 'applied' ? outcome.auth?.['client_token'] : undefined;
    if (outcome.kind !== 'applied' || typeof token !== 'string') return outcome;
    this.#renewToken(token, outcome);
    for (const renewNow of this.#kept) renewNow();
    return token;
  }

  #renewToken(token: string, { auth = {} }: Applied): void {
    const seconds = Number(auth['lease_duration'] ?? 0);
    if (seconds <= 0 || auth['renewable'] !== true) return;
    const renew = async (retryMs: number): Promise<void> => {
      const renewed = await this.#client.request('write', 'auth/token/renew-self', {}, { token });
      if (renewed.kind === 'applied') this.#renewToken(token, renewed);
      // Retry only transient failures. Otherwise, use the token until it is rejected and then log in again.
      else if (mayPass(renewed)) this.#after(retryMs, () => renew(longer(retryMs)));
    };
    this.#after(renewAfter(seconds), () => renew(retryMsFirst));
  }

  /** Distinguishes an expired or revoked token from one that only lacks a permission. */
  async #isAlive(token: string): Promise<boolean> {
    return (await this.#client.request('read', 'auth/token/lookup-self', {}, { token })).kind !== 'refused';
  }

  /** Schedules `work` and returns a function that cancels it. */
  #after(ms: number, work: () => Promise<void>): () => void {
    if (this.#isClosed) return () => undefined;
    const stop = this.#later(ms, () => {
      this.#waiting.delete(cancel);
      void work();
    });
    const cancel = (): void => {
      this.#waiting.delete(cancel);
      stop();
    };
    this.#waiting.add(cancel);
    return cancel;
  }
}

function renewAfter(seconds: number): number {
  return Math.min(seconds * 1_000 * renewAfterShare, renewAfterMsMax);
}

function longer(retryMs: number): number {
  return Math.min(retryMs * 2, retryMsLast);
}

/** Returns true if the outcome is unknown or a temporary error, so that a retry may succeed. */
function mayPass(outcome: Outcome): boolean {
  return (
    outcome.kind === 'unknown' ||
    (outcome.kind === 'refused' && (passing.has(outcome.code) || outcome.code === 'rate-limited'))
  );
}
