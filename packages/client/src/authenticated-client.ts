import type { EventService, EventSubscribeRequest, EventSubscribeResponse, TypedMethods } from './api.generated.ts';
import type {
  AppliedOutcome,
  CallOptions,
  Client,
  JsonObject,
  Operation,
  Outcome,
  RefusedOutcome,
  RequestOptions,
  SubscribeOptions,
  UnknownOutcome,
} from './client.ts';
import { cancelledOutcome, transientErrorCodes, unlessAborted } from './attempts.ts';
import {
  renewalDelayMsMax,
  renewAfterTtlFraction,
  renewalRetryDelayMsInitial,
  renewalRetryDelayMsMax,
} from './limits.ts';
import { RequestError } from './request-error.ts';
import { buildTypedMethods, getUnaryMethod } from './typed-methods.ts';

/**
 * Login path (such as `auth/approle/login`) and credentials. `data` is called for every login, because credentials such
 * as Kubernetes tokens rotate.
 */
export interface LoginConfig {
  readonly path: string;
  readonly data: () => JsonObject | Promise<JsonObject>;
}

/** Handle to a lease that is renewed automatically. */
export interface ManagedLease {
  /** Stops renewal and revokes the lease. */
  readonly release: () => Promise<void>;
}

export interface AuthenticatedClient {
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
  readonly maintainLease: (path: string, onChange: (outcome: Outcome) => void) => ManagedLease;
  /** Stops all renewals. Does not revoke the token, because its leases may still be in use. */
  readonly close: () => void;
}

/** Schedules `work` after `ms` and returns a function that cancels it. */
export type ScheduleTimer = (ms: number, work: () => void) => () => void;

/** Uses an unreferenced timer, so that renewals do not keep the process alive. */
const scheduleWithTimeout: ScheduleTimer = (ms, work) => {
  const timer = setTimeout(work, ms).unref();
  return () => clearTimeout(timer);
};

/**
 * Wraps a client to log in on first use, renew the token, and log in again when the token expires. The typed
 * methods of a gRPC client are wrapped too.
 *
 * @param client - The underlying client. The caller must still close it.
 * @example
 * const service = createAuthenticatedClient(client, {
 * path: 'auth/approle/login', data: () => ({ role_id, secret_id }) });
 * const outcome = await service.kv.get({ path: 'app' });
 */
export function createAuthenticatedClient(
  client: Client & TypedMethods,
  login: LoginConfig,
  schedule?: ScheduleTimer,
): AuthenticatedClient & TypedMethods;
export function createAuthenticatedClient(
  client: Client,
  login: LoginConfig,
  schedule?: ScheduleTimer,
): AuthenticatedClient;
export function createAuthenticatedClient(
  client: Client | (Client & TypedMethods),
  login: LoginConfig,
  schedule: ScheduleTimer = scheduleWithTimeout,
): AuthenticatedClient {
  const session = new Session(client, login, schedule);
  return {
    ...('event' in client &&
      buildTypedMethods(
        (rpc) =>
          (request, options = {}) =>
            session.withToken(options, (token) => getUnaryMethod(client, rpc)(request, { ...options, token })),
        (request, options = {}) => session.subscribe(client.event, request, options),
      )),
    request: async (operation, path, data, options) => await session.request(operation, path, { data, options }),
    maintainLease: (path, onChange) => session.maintainLease(path, onChange),
    close: () => session.close(),
  };
}

type Failure = RefusedOutcome | UnknownOutcome;

interface RequestParams {
  readonly data?: JsonObject | undefined;
  readonly options?: RequestOptions | undefined;
}

class Session {
  readonly #client: Client;
  readonly #login: LoginConfig;
  /** The current login, shared by concurrent requests. Resolves to the token or the failed outcome. */
  #token: Promise<string | Failure> | undefined;
  readonly #schedule: ScheduleTimer;
  /** Cancel functions of the pending timers. */
  readonly #timers = new Set<() => void>();
  /**
   * One renewal callback per lease. They run after each new login, to check whether the lease expired together with the
   * old token.
   */
  readonly #leaseRenewers = new Set<() => void>();
  #isClosed = false;

  constructor(client: Client, login: LoginConfig, schedule: ScheduleTimer) {
    this.#client = client;
    this.#login = login;
    this.#schedule = schedule;
  }

  request(operation: Operation, path: string, { data, options = {} }: RequestParams): Promise<Outcome> {
    return this.withToken(options, (token) => this.#client.request(operation, path, data, { ...options, token }));
  }

  /** Sends a request with the session's token, unless `options` has one. Logs in again once if it is no longer valid. */
  async withToken<Data>(options: CallOptions, send: (token: string) => Promise<Outcome<Data>>): Promise<Outcome<Data>> {
    if (options.token !== undefined) return await send(options.token);
    const token = await this.#getToken(options);
    if (typeof token !== 'string') return token;
    const outcome = await send(token);
    if (!(await this.#discardIfInvalid(token, outcome, options))) return outcome;
    const next = await this.#getToken(options);
    return typeof next === 'string' ? await send(next) : next;
  }

  /** Streams events with the session's token. When that expires, logs in again and resumes from the last position. */
  async *subscribe(
    events: EventService,
    request: EventSubscribeRequest,
    options: SubscribeOptions,
  ): AsyncGenerator<EventSubscribeResponse> {
    if (options.token !== undefined) return yield* events.subscribe(request, options);
    let { after } = request;
    // A second denial without any message in between is final.
    for (let denials = 0; ; denials++) {
      const token = await this.#getToken(options);
      if (options.signal?.aborted === true) return;
      if (typeof token !== 'string') throw new RequestError(token);
      try {
        for await (const response of events.subscribe({ ...request, after }, { ...options, token })) {
          [after, denials] = [response.position, 0];
          yield response;
        }
        return;
      } catch (error) {
        const canRetry = error instanceof RequestError && denials === 0;
        if (!canRetry || !(await this.#discardIfInvalid(token, error.outcome, options))) throw error;
      }
    }
  }

  /** Returns the current token, logging in if there is none. */
  async #getToken({ signal }: CallOptions): Promise<string | Failure> {
    const login = (this.#token ??= this.#logIn());
    const token = await unlessAborted(login, signal);
    // Clear a failed login so that the next request retries it.
    if (typeof token === 'object' && this.#token === login) this.#token = undefined;
    return token ?? cancelledOutcome;
  }

  /** Discards the token and returns true if `outcome` is a denial because the token has expired or was revoked. */
  async #discardIfInvalid(token: string, outcome: Outcome<unknown>, { signal }: CallOptions): Promise<boolean> {
    if (outcome.kind !== 'refused' || outcome.code !== 'denied') return false;
    const login = this.#token;
    if ((await unlessAborted(this.#isTokenValid(token), signal)) !== false) return false;
    if (login !== undefined && (await unlessAborted(login, signal)) === token && this.#token === login)
      this.#token = undefined;
    return true;
  }

  maintainLease(path: string, onChange: (outcome: Outcome) => void): ManagedLease {
    let lease: string | undefined;
    let isInFlight = false;
    let cancel = (): void => undefined;
    // Each lease has at most one request in flight and one pending timer.
    const runExclusive = async (work: () => Promise<void>): Promise<void> => {
      if (isInFlight || this.#isClosed) return;
      isInFlight = true;
      await work().finally(() => {
        isInFlight = false;
      });
    };
    const next = (ms: number, work: () => Promise<void>): void => {
      cancel();
      cancel = this.#setTimer(ms, () => runExclusive(work));
    };
    const fetchSecret = async (retryMs: number): Promise<void> => {
      const outcome = await this.request('read', path, {});
      if (!this.#leaseRenewers.has(renewNow)) return;
      onChange(outcome);
      if (outcome.kind !== 'applied') return next(retryMs, () => fetchSecret(increaseBackoff(retryMs)));
      lease = outcome.lease?.id;
      if (outcome.lease !== undefined)
        next(getRenewalDelayMs(outcome.lease.durationSeconds), () => renew(renewalRetryDelayMsInitial));
    };
    const renew = async (retryMs: number): Promise<void> => {
      if (lease === undefined) return;
      const outcome = await this.request('write', 'sys/leases/renew', { data: { lease_id: lease } });
      if (!this.#leaseRenewers.has(renewNow)) return;
      if (isTransientFailure(outcome)) return next(retryMs, () => renew(increaseBackoff(retryMs)));
      const granted = outcome.kind === 'applied' ? (outcome.lease?.durationSeconds ?? 0) : 0;
      // Fetch a new secret if the renewal granted one second or less.
      if (granted > 1) next(getRenewalDelayMs(granted), () => renew(renewalRetryDelayMsInitial));
      else await fetchSecret(renewalRetryDelayMsInitial);
    };
    const renewNow = (): void => void runExclusive(() => renew(renewalRetryDelayMsInitial));
    this.#leaseRenewers.add(renewNow);
    void runExclusive(() => fetchSecret(renewalRetryDelayMsInitial));
    return {
      release: async () => {
        this.#leaseRenewers.delete(renewNow);
        cancel();
        if (lease !== undefined)
          await this.request('write', 'sys/leases/revoke', { data: { lease_id: lease, sync: false } });
      },
    };
  }

  close(): void {
    this.#isClosed = true;
    for (const cancel of this.#timers) cancel();
  }

  async #logIn(): Promise<string | Failure> {
    let data: JsonObject;
    try {
      data = await this.#login.data();
    } catch (error) {
      return { kind: 'refused', code: 'unavailable', message: `cannot read the login credentials: ${String(error)}` };
    }
    const outcome = await this.#client.request('write', this.#login.path, data);
    if (outcome.kind !== 'applied') return outcome;
    const token = outcome.auth?.['client_token'];
    if (typeof token !== 'string')
      return { kind: 'refused', code: 'invalid-input', message: `${this.#login.path} returned no token` };
    this.#renewToken(token, outcome);
    for (const renewNow of this.#leaseRenewers) renewNow();
    return token;
  }

  #renewToken(token: string, { auth = {} }: AppliedOutcome): void {
    const seconds = Number(auth['lease_duration'] ?? 0);
    if (seconds <= 0 || auth['renewable'] !== true) return;
    const renew = async (retryMs: number): Promise<void> => {
      const renewed = await this.#client.request('write', 'auth/token/renew-self', {}, { token });
      if (renewed.kind === 'applied') this.#renewToken(token, renewed);
      // Retry the renewal after a transient failure. After a permanent failure, the client keeps the token and logs in
      // again once the server rejects it.
      else if (isTransientFailure(renewed)) this.#setTimer(retryMs, () => renew(increaseBackoff(retryMs)));
    };
    this.#setTimer(getRenewalDelayMs(seconds), () => renew(renewalRetryDelayMsInitial));
  }

  /** Distinguishes an expired or revoked token from one that only lacks a permission. */
  async #isTokenValid(token: string): Promise<boolean> {
    return (await this.#client.request('read', 'auth/token/lookup-self', {}, { token })).kind !== 'refused';
  }

  /** Schedules `work` and returns a function that cancels it. */
  #setTimer(ms: number, work: () => Promise<void>): () => void {
    if (this.#isClosed) return () => undefined;
    const stop = this.#schedule(ms, () => {
      this.#timers.delete(cancel);
      void work();
    });
    const cancel = (): void => {
      this.#timers.delete(cancel);
      stop();
    };
    this.#timers.add(cancel);
    return cancel;
  }
}

function getRenewalDelayMs(seconds: number): number {
  return Math.min(seconds * 1_000 * renewAfterTtlFraction, renewalDelayMsMax);
}

function increaseBackoff(retryMs: number): number {
  return Math.min(retryMs * 2, renewalRetryDelayMsMax);
}

/** Returns true if the outcome is unknown or a temporary error, so that a retry may succeed. */
function isTransientFailure(outcome: Outcome): boolean {
  return (
    outcome.kind === 'unknown' ||
    (outcome.kind === 'refused' && (transientErrorCodes.has(outcome.code) || outcome.code === 'rate-limited'))
  );
}
