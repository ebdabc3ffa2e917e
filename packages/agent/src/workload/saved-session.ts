import { RequestError } from '@lockstep/client/request-error';
import { pickRenewalDelayMs, type RefreshLoop } from '@lockstep/client/rotation/refresh-loop';
import { Secret } from '@lockstep/contract/secret';
import type { Hold } from '../changes/revalidator.ts';
import type { LoginMethod } from '../login/login-methods.ts';
import { openSession, type Session, type SessionOptions } from '../login/session.ts';
import type { AgentContext } from './context.ts';
import type { ItemHealth } from './item-health.ts';
import { refreshIntervalsPerTokenCheck, retiredCredentialsMax } from './limits.ts';
import type { HostSession } from './options.ts';

/** The JSON form of a token. */
export interface SavedToken {
  readonly id: string;
  /** In milliseconds since the Unix epoch. Absent if the token does not expire. */
  readonly expiresMs?: number | undefined;
}

export interface SavedSessionOptions
  extends Pick<SessionOptions, 'refusalHint' | 'firstLogin' | 'wrapLogin' | 'mayQueue'> {
  readonly login: LoginMethod;
  /** The result of `save`. */
  readonly saved: readonly SavedToken[];
  /** The session that revalidates the token. Defaults to this one. */
  readonly host?: HostSession | undefined;
  /** Makes that session revalidate the token in each refresh interval. */
  readonly isOfService?: boolean;
  readonly health: ItemHealth;
  /** Called after each login and renewal. */
  readonly onChange: () => void;
}

/** A session that logs in at once, and can continue with its token in another process. */
export class SavedSession {
  readonly client: Session & Required<HostSession>;
  readonly #context: AgentContext;
  readonly #loop: RefreshLoop;
  readonly #hold: Hold;
  /** The current token is last. Earlier ones may still own leases that are in use. */
  #tokens: readonly { readonly id: Secret; readonly expiresMs: number | undefined }[];
  /** False for a new token, which needs no lookup. */
  #isLookupDue = false;
  /** When the cluster refused the current token, if no login has succeeded since. */
  #refusedAtMs: number | undefined;
  readonly #wake = (): void => {
    this.#isLookupDue = false;
    this.#loop.wake();
  };

  constructor(context: AgentContext, { saved, host, health, onChange, ...options }: SavedSessionOptions) {
    this.#context = context;
    this.#tokens = saved.map(({ id, expiresMs }) => ({ id: Secret.fromText(id), expiresMs }));
    const session = openSession(context.client, {
      ...options,
      connection: context.connection,
      savedToken: this.current?.id,
      onError: health.fail,
      onToken: (id, ttlSeconds) => {
        this.#record(Secret.fromText(id), ttlSeconds);
        health.succeed();
        onChange();
      },
    });
    this.client = { ...session, getTokenExpiresMs: () => this.#refusedAtMs ?? this.current?.expiresMs };
    this.#hold = context.revalidators.openHold(host ?? this.client, () => this.#loop.wake());
    this.#loop = health.startLoop('obtain a token', (signal) => this.#check(signal, options.isOfService));
  }

  get current(): { readonly id: Secret; readonly expiresMs: number | undefined } | undefined {
    return this.#tokens.at(-1);
  }

  save(): readonly SavedToken[] {
    return this.#tokens.map(({ id, expiresMs }) => ({ id: id.revealText(), expiresMs }));
  }

  /** Stops renewal. The tokens stay valid. */
  async stop(): Promise<void> {
    this.client.close();
    await this.#loop.stop();
    this.#hold.clear();
  }

  #record(id: Secret, ttlSeconds: number): void {
    const nowMs = this.#context.now();
    const others = this.#tokens.filter((token) => !token.id.equals(id) && (token.expiresMs ?? Infinity) > nowMs);
    const expiresMs = ttlSeconds > 0 ? nowMs + ttlSeconds * 1_000 : undefined;
    this.#refusedAtMs = undefined;
    this.#tokens = [...others.slice(-retiredCredentialsMax), { id, expiresMs }];
  }

  async #check(signal: AbortSignal, isOfService: boolean | undefined): Promise<number> {
    // Any request can find that the token has ended. A signal ignores a listener that it already has.
    this.client.getTokenSignal().addEventListener('abort', this.#wake);
    await this.client.getToken().catch(async (error: unknown) => {
      await this.#detectRefusedToken(signal);
      throw error;
    });
    const isLookupDue = this.#isLookupDue;
    this.#isLookupDue = true;
    // The lookup of a mount takes none of a token's limited uses. It also replaces the lookups of that token's leases.
    const [path, intervals] = this.client.hasUseLimit()
      ? ['sys/internal/ui/mounts/auth/token', 1]
      : ['auth/token/lookup-self', isOfService === true ? 1 : refreshIntervalsPerTokenCheck];
    if (isLookupDue) {
      // If the token is revoked, the session logs in again. A denial can also mean that the token lacks the default
      // policy.
      const outcome = await this.client.request('read', path, {}, { signal });
      if (outcome.kind === 'unknown' || (outcome.kind === 'refused' && outcome.code !== 'denied'))
        throw new RequestError(outcome);
    }
    if (this.#hold.set(this.client, { kind: 'token', isOfService })) return Infinity;
    return pickRenewalDelayMs(2 * intervals * this.#context.refreshIntervalMs);
  }

  /**
   * A failed login does not show whether the previous token and its leases still work, so this method asks the cluster.
   */
  async #detectRefusedToken(signal: AbortSignal): Promise<void> {
    const { current } = this;
    if (current === undefined || this.#refusedAtMs !== undefined) return;
    const options = { token: current.id.revealText(), signal };
    const outcome = await this.#context.client.request('read', 'auth/token/lookup-self', {}, options);
    const isRefused = outcome.kind === 'refused' && outcome.code === 'denied' && outcome.subcode !== 'policy';
    if (isRefused && this.current === current)
      this.#refusedAtMs = Math.min(this.#context.now(), current.expiresMs ?? Infinity);
  }
}
