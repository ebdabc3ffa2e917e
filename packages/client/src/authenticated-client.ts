import type { EventService, EventSubscribeRequest, EventSubscribeResponse, TypedMethods } from './api.generated.ts';
import type {
  CallOptions,
  Client,
  JsonObject,
  Operation,
  Outcome,
  RequestOptions,
  SubscribeOptions,
} from './client.ts';
import { cancelledOutcome } from './attempts.ts';
import { resolveUndefinedOnAbort } from './waits.ts';
import { RequestError } from './request-error.ts';
import { type FailedOutcome, type LoginConfig, ManagedToken } from './rotation/managed-token.ts';
import { buildTypedMethods, getUnaryMethod } from './typed-methods.ts';

export type { LoginConfig };

export interface AuthenticatedClient {
  /** Like `Client.request`, but uses the automatically managed token. */
  readonly request: (
    operation: Operation,
    path: string,
    data?: JsonObject,
    options?: RequestOptions,
  ) => Promise<Outcome>;
  /** Returns the current token, and logs in if there is none. Throws a `RequestError` if the login fails. */
  readonly getToken: () => Promise<string>;
  /** Returns a signal that aborts when the current token is replaced. The leases of a token end when it expires. */
  readonly getTokenSignal: () => AbortSignal;
  /** Stops renewal, and revokes the client's tokens with all their leases. Failures go to `onError`. */
  readonly logOut: () => Promise<void>;
  /** Stops renewal. The token and its leases stay valid until they expire. */
  readonly close: () => void;
}

/**
 * Wraps a client to log in on first use, renew the token, and log in again before its maximum TTL or after its
 * revocation. The typed methods of a gRPC client are wrapped too.
 *
 * @param client - The underlying client. The caller must still close it.
 * @example
 * const service = createAuthenticatedClient(client, {
 *   path: 'auth/approle/login',
 *   data: () => ({ role_id, secret_id }),
 * });
 * const outcome = await service.kv.get({ path: 'app' });
 */
export function createAuthenticatedClient(
  client: Client & TypedMethods,
  login: LoginConfig,
): AuthenticatedClient & TypedMethods;
export function createAuthenticatedClient(client: Client, login: LoginConfig): AuthenticatedClient;
export function createAuthenticatedClient(
  client: Client | (Client & TypedMethods),
  login: LoginConfig,
): AuthenticatedClient {
  const managedToken = new ManagedToken(client, login);
  const session = new Session(client, managedToken);
  return {
    ...('event' in client &&
      buildTypedMethods(
        (rpc) =>
          (request, options = {}) =>
            session.withToken(options, (token) => getUnaryMethod(client, rpc)(request, { ...options, token })),
        (request, options = {}) => session.subscribe(client.event, request, options),
      )),
    request: (operation, path, data, options = {}) =>
      session.withToken(options, (token) => client.request(operation, path, data, { ...options, token })),
    getToken: async () => {
      const token = await managedToken.get();
      if (typeof token !== 'string') throw new RequestError(token);
      return token;
    },
    getTokenSignal: () => managedToken.replacedSignal,
    logOut: () => managedToken.revoke(),
    close: () => managedToken.close(),
  };
}

/** Sends requests and subscriptions with a managed token. */
class Session {
  readonly #client: Client;
  readonly #token: ManagedToken;

  constructor(client: Client, token: ManagedToken) {
    this.#client = client;
    this.#token = token;
  }

  /**
   * Sends a request with the session's token, unless `options` has one. If the session's token is no longer valid, logs
   * in again and retries once.
   */
  async withToken<Data>(options: CallOptions, send: (token: string) => Promise<Outcome<Data>>): Promise<Outcome<Data>> {
    if (options.token !== undefined) return await send(options.token);
    const token = await this.#getToken(options);
    if (typeof token !== 'string') return token;
    const outcome = await send(token);
    if (!(await this.#discardIfInvalid(token, outcome, options))) return outcome;
    const next = await this.#getToken(options);
    return typeof next === 'string' ? await send(next) : next;
  }

  /**
   * Streams events with the session's token. When the token expires, logs in again and resumes from the last position.
   */
  async *subscribe(
    events: EventService,
    request: EventSubscribeRequest,
    options: SubscribeOptions,
  ): AsyncGenerator<EventSubscribeResponse> {
    if (options.token !== undefined) return yield* events.subscribe(request, options);
    let { after } = request;
    // After a denial, log in again and resubscribe. Give up on a second denial if no message arrived in between.
    for (let denials = 0; ; denials++) {
      const token = await this.#getToken(options);
      if (options.signal?.aborted === true) return;
      if (typeof token !== 'string') throw new RequestError(token);
      try {
        for await (const response of events.subscribe({ ...request, after }, { ...options, token })) {
          after = response.position;
          denials = 0;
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
  async #getToken({ signal }: CallOptions): Promise<string | FailedOutcome> {
    return (await resolveUndefinedOnAbort(this.#token.get(), signal)) ?? cancelledOutcome;
  }

  /** Discards the token and returns true if `outcome` is a denial because the token has expired or was revoked. */
  async #discardIfInvalid(token: string, outcome: Outcome<unknown>, { signal }: CallOptions): Promise<boolean> {
    if (!isTokenInDoubt(outcome)) return false;
    // Look up the token to find out why it was denied. The lookup succeeds if the token is valid and only lacks a
    // permission.
    if (!isTokenInDoubt(await this.#client.request('read', 'auth/token/lookup-self', {}, { token, signal })))
      return false;
    this.#token.invalidate(token);
    return true;
  }
}

/** A policy's denial shows that the token is valid. */
function isTokenInDoubt(outcome: Outcome<unknown>): boolean {
  return outcome.kind === 'refused' && outcome.code === 'denied' && outcome.subcode !== 'policy';
}
