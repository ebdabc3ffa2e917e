import type { Applied, Client, JsonObject, Operation, Outcome, RequestOptions } from './client.ts';
import { passing } from './attempts.ts';
import { renewAfterMsMax, renewAfterShare, retryMsFirst, retryMsLast } from './limits.ts';

/** How a program logs in: `auth/approle/login`, and what it sends there. Asked for each time, since a pod's token changes. */
export interface Login {
  readonly path: string;
  readonly data: () => JsonObject | Promise<JsonObject>;
}

/** Something that was given for a time, and is kept up to date. */
export interface KeptLease {
  /** Ends it, for what isn't needed any more. */
  readonly release: () => Promise<void>;
}

export interface LoggedInClient {
  /** As `Client.request`, with a token of its own. */
  readonly request: (
    operation: Operation,
    path: string,
    data?: JsonObject,
    options?: RequestOptions,
  ) => Promise<Outcome>;
  /**
   * Reads what ends by itself (a database login), and renews it for as long as that is granted. Then, or when it was revoked, it is read anew.
   * `onChange` is told of each one, and of what stands in the way.
   */
  readonly keep: (path: string, onChange: (outcome: Outcome) => void) => KeptLease;
  /** Renews nothing any more. The token is left to end, since others may use what it was given. */
  readonly close: () => void;
}

/** Does something later; answers how to cancel it. */
export type Later = (ms: number, work: () => void) => () => void;

/** Nothing runs on for it alone. */
const byTimer: Later = (ms, work) => {
  const timer = setTimeout(work, ms).unref();
  return () => clearTimeout(timer);
};

/** A client that logs in when it first must, renews its token, and logs in again when that ends. The client stays the caller's to close. */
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
  /** The login that counts; everybody who comes while it is under way waits for the same. */
  #token: Promise<string | Outcome> | undefined;
  readonly #later: Later;
  /** How to cancel what waits. */
  readonly #waiting = new Set<() => void>();
  /** What was given to a token ends with it: after another login each is looked at. */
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
      // The next one tries again.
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
    // One thing at a time, and one that waits.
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
      // A renewal that gives hardly any more time is the last one.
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
      // One that can't be renewed is used until it is refused; then there is another login.
      else if (mayPass(renewed)) this.#after(retryMs, () => renew(longer(retryMs)));
    };
    this.#after(renewAfter(seconds), () => renew(retryMsFirst));
  }

  /** Tells a token that has ended from one that may not do this. */
  async #isAlive(token: string): Promise<boolean> {
    return (await this.#client.request('read', 'auth/token/lookup-self', {}, { token })).kind !== 'refused';
  }

  /** Answers how to cancel it. */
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

/** No answer, or none that says anything about what was asked for: the same may be granted soon. */
function mayPass(outcome: Outcome): boolean {
  return (
    outcome.kind === 'unknown' ||
    (outcome.kind === 'refused' && (passing.has(outcome.code) || outcome.code === 'rate-limited'))
  );
}
