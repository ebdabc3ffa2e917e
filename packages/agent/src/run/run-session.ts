import type { Client, ClientOptions, Outcome } from '@lockstep/client/client';
import { RequestError } from '@lockstep/client/request-error';
import { type BackgroundError, RefreshLoop } from '@lockstep/client/rotation/refresh-loop';
import { isTransientFailure } from '@lockstep/client/rotation/responses';
import { Secret } from '@lockstep/contract/secret';
import type { LoginMethod } from '../login/login-methods.ts';
import { openSession, type Session } from '../login/session.ts';
import type { Source, SourceClient } from '../sources/source.ts';

/** Interval between checks of whether the token was revoked. With restarts, the poll interval applies instead. */
const credentialCheckIntervalMsDefault = 60_000;
/** Interval between the checks of a token or lease that is past its expiry by the local clock. */
const credentialCheckIntervalMsMin = 1_000;

export interface RunSessionOptions {
  readonly connection: ClientOptions;
  /** Without a login, the token of `connection` is used. */
  readonly login: LoginMethod | undefined;
  /** Set if the command can be restarted. Only then can it get the leases of another token. */
  readonly restart: { readonly pollIntervalMs: number } | undefined;
  /** Set if the command gets the token, which must then stay valid. Called after each login. */
  readonly onToken: (() => void) | undefined;
  readonly log: (message: string) => void;
  readonly now: () => number;
  readonly onError: (error: BackgroundError) => void;
  /**
   * Called once, when the cluster has confirmed that the command's credentials have ended and there are no new ones.
   */
  readonly onEnd: (reason: string) => void;
}

/** Keeps the token of one run valid, and notices when it or a lease has ended. An outage never counts as the end. */
export class RunSession {
  readonly #client: Client;
  readonly #options: RunSessionOptions;
  readonly #login: Session | undefined;
  /** The paths whose last renewal or replacement the cluster has refused. */
  readonly #refusedPaths = new Set<string>();
  #token: Secret | undefined;
  /** Known only for a token that cannot be replaced. */
  #tokenTtl: { readonly seconds: number; readonly expiresAtMs: number } | undefined;
  /** `unverified` until the token is known to have been valid. Vault denies the lookup of some valid tokens, too. */
  #tokenState: 'unverified' | 'valid' | 'expiring' | 'ended' = 'unverified';
  /** False if the command can continue without the token, which then only keeps its files current. */
  #needsToken = true;
  #renewal: Session | undefined;
  #checks: RefreshLoop | undefined;

  constructor(client: Client, options: RunSessionOptions) {
    const { connection, login, onError } = options;
    this.#client = client;
    this.#options = options;
    this.#token = connection.token === undefined ? undefined : Secret.fromText(connection.token);
    const onToken = (token: string): void => {
      this.#token = Secret.fromText(token);
      options.onToken?.();
    };
    this.#login = login && openSession(client, { connection, login, onError, onToken });
  }

  get token(): Secret | undefined {
    return this.#token;
  }

  get hasTokenEnded(): boolean {
    return this.#tokenState === 'ended';
  }

  /**
   * Logs in, if there is a login, and returns the client for the sources.
   *
   * @throws {RequestError} If the login fails.
   */
  async open(): Promise<SourceClient> {
    const login = this.#login;
    const hasUseLimit = (): boolean => (login ?? this.#renewal)?.hasUseLimit() === true;
    if (login === undefined) return { ...this.#client, hasUseLimit };
    const token = await login.getToken();
    if (this.#options.restart !== undefined) return login;
    login.close();
    return {
      request: (operation, path, data, given) => login.request(operation, path, data, { ...given, token }),
      hasUseLimit,
    };
  }

  /**
   * Starts the renewals and checks if the run still needs its token, which it does for leases, restarts, files
   * and the command.
   */
  async watch(sources: ReadonlyMap<string, Source>, { hasFiles }: { readonly hasFiles: boolean }): Promise<void> {
    const { connection, restart, onError } = this.#options;
    const token = this.#token;
    this.#needsToken = restart !== undefined || this.#isTokenInUse(sources);
    if (token === undefined || !(this.#needsToken || hasFiles)) return;
    // A certificate login's token can be renewed only through that login's client.
    const client = { ...this.#client, request: this.#login?.request ?? this.#client.request };
    const login = { method: 'token', token: () => token.revealText() } as const;
    if (this.#relogin === undefined)
      this.#renewal = openSession(client, {
        connection,
        login,
        onError,
        onToken: (_, seconds) => this.#recordTtl(seconds),
      });
    // The first check precedes the command, so that no revocation finds the token unverified.
    // The loop reports a failure.
    const delayMs = await this.#check(sources).catch(() => 0);
    this.#checks = new RefreshLoop({ action: 'check the token', onError, run: () => this.#check(sources) }, delayMs);
  }

  /** Records a source's failure. If the cluster has refused its request, its lease may be about to end. */
  noteFailure(path: string, { cause }: BackgroundError): void {
    if (cause instanceof RequestError && isTransientFailure(cause.outcome)) return;
    this.#refusedPaths.add(path);
    this.#checks?.wake();
  }

  noteSuccess(path: string): void {
    // Without restarts, a source also succeeds when it has given up.
    if (this.#options.restart !== undefined) this.#refusedPaths.delete(path);
  }

  /** Stops the background work, and revokes the tokens of the login. */
  async close(): Promise<void> {
    void this.#checks?.stop();
    this.#renewal?.close();
    await this.#login?.logOut();
  }

  get #relogin(): Session | undefined {
    return this.#options.restart && this.#login;
  }

  /** Reports whether the command has the token or one of its leases. */
  #isTokenInUse(sources: ReadonlyMap<string, Source>): boolean {
    return this.#options.onToken !== undefined || [...sources.values()].some(({ leaseId }) => leaseId !== undefined);
  }

  /** Warns once a renewal has granted less than the one before. */
  #recordTtl(seconds: number): void {
    if (seconds === 0) return;
    const { now, log } = this.#options;
    const isCapped = seconds < (this.#tokenTtl?.seconds ?? 0);
    const expiresAtMs = now() + seconds * 1_000;
    this.#tokenTtl = { seconds, expiresAtMs };
    if (!isCapped || this.#tokenState !== 'valid') return;
    this.#tokenState = 'expiring';
    const result = this.#needsToken ? 'the command will be stopped then' : 'the files will not be renewed after that';
    log(
      `the token cannot be extended beyond ${new Date(expiresAtMs).toISOString()}, and ${result}; to continue with a new token, use --restart with --login or --service`,
    );
  }

  /** Returns the delay before the next check. */
  async #check(sources: ReadonlyMap<string, Source>): Promise<number> {
    const { restart, now, onEnd, log } = this.#options;
    // This throws during an outage.
    let reason = await this.#checkToken(sources);
    const doubtful = [...sources].filter(
      ([path, { leaseId }]) => leaseId !== undefined && this.#refusedPaths.has(path),
    );
    // The source may replace its lease during the lookup.
    for (const [path, source] of doubtful)
      if (reason === undefined && (await source.hasLeaseEnded()) && this.#refusedPaths.has(path))
        reason = `the lease from ${path} has expired or was revoked`;
    if (reason !== undefined) {
      void this.#checks?.stop();
      if (this.#needsToken) onEnd(reason);
      else log(`the files are no longer renewed, because ${reason}`);
    }
    const expiries = [this.#tokenTtl, ...doubtful.map(([, source]) => source)].map((item) => item?.expiresAtMs);
    const delays = expiries.map((expiresAtMs = Infinity) =>
      Math.max(credentialCheckIntervalMsMin, expiresAtMs - now()),
    );
    return Math.min(restart?.pollIntervalMs ?? credentialCheckIntervalMsDefault, ...delays);
  }

  /**
   * The lookup of a source's mount needs a valid token, but takes none of its limited uses.
   * Only a denial needs a second request.
   */
  async #lookUpToken(sources: ReadonlyMap<string, Source>): Promise<Outcome> {
    const options = { token: this.#token?.revealText() ?? '' };
    const [path = 'sys'] = sources.keys();
    const outcome = await this.#client.request('read', `sys/internal/ui/mounts/${path}`, {}, options);
    if (outcome.kind === 'applied' || isTransientFailure(outcome)) return outcome;
    return await this.#client.request('read', 'auth/token/lookup-self', {}, options);
  }

  /** Returns why the command cannot continue, if the token has ended. */
  async #checkToken(sources: ReadonlyMap<string, Source>): Promise<string | undefined> {
    const outcome = await this.#lookUpToken(sources);
    if (outcome.kind === 'unknown') throw new RequestError(outcome);
    if (outcome.kind === 'applied' || outcome.subcode === 'policy') {
      const isFirst = this.#tokenState === 'unverified';
      if (isFirst) this.#tokenState = 'valid';
      // The renewals begin with the first use of the session.
      await this.#renewal?.getToken();
      // That session has looked the token up, which may have taken its last use.
      return isFirst && this.#renewal !== undefined ? await this.#checkToken(sources) : undefined;
    }
    if (outcome.code !== 'denied') throw new RequestError(outcome);
    if (this.#tokenState === 'unverified') return undefined;
    // This request logs in again, after which the sources replace their leases.
    const retried = await this.#relogin?.request('read', 'auth/token/lookup-self');
    if (retried?.kind === 'applied' || (retried?.kind === 'refused' && retried.subcode === 'policy')) return undefined;
    // Values without a lease stay valid, and a later login may succeed.
    if (retried !== undefined && !this.#isTokenInUse(sources)) throw new RequestError(retried);
    this.#tokenState = 'ended';
    return `the token has expired or was revoked${retried === undefined ? '' : `; ${retried.message}`}`;
  }
}
