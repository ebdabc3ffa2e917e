import { randomUUID } from 'node:crypto';
import { RequestError } from '@lockstep/client/request-error';
import { resolveUndefinedOnAbort } from '@lockstep/client/waits';
import { revokeLease } from '../../sources/lease.ts';
import { refuse } from '../../sources/read-secret.ts';
import { fetchResponse, isTemporary } from '../../workload/send-request.ts';
import type { RelayContext } from '../context.ts';
import {
  roundingMsMax,
  replacementLifetimeFraction,
  replacementWaitMsMax,
  requestedRunIntervalMsMin,
} from '../limits.ts';
import type { Account } from './account.ts';
import { type AccountSource, type HeldAccount, isDenial } from './account-source.ts';
import { type Credential, parseCredential } from './credential.ts';
import { LeasedAccount, type LeasedAccountOptions } from './leased-account.ts';
import { Lifetime } from './lifetime.ts';
import { obtainToken, type RelayToken } from './relay-token.ts';
import { RequestableLoop } from './requestable-loop.ts';

type IssuedAccount = Omit<LeasedAccountOptions, 'onChange' | 'onRevoked' | 'mayOutliveLease'>;

/**
 * The accounts of a dynamic role. Each has a login of its own, and is replaced halfway through its lifetime, so that
 * even its last connection has the other half. Tokens and leases therefore overlap, and none limits the relay's life.
 */
export class DynamicRole implements AccountSource {
  readonly #context: RelayContext;
  readonly #path: string;
  readonly #held = new Set<LeasedAccount>();
  readonly #replacements: RequestableLoop;
  #current: LeasedAccount;
  #obtainedCount = 0;
  /** Set once a new account has turned out to last no longer than the current one. */
  #retryAtMs: number | undefined;
  /** Kept until a read succeeds, so that the cluster revokes an account whose response was lost. */
  #idempotencyKey = randomUUID();
  /** Whether the pause was the cause of the last refusal of an account. A temporary failure does not change it. */
  #isPaused = false;

  /** @throws {RequestError} If the first account cannot be obtained. */
  static async open(context: RelayContext, path: string): Promise<DynamicRole> {
    const token = await obtainToken(context);
    return new DynamicRole(context, path, await issueAccount(context, token, { path, idempotencyKey: randomUUID() }));
  }

  private constructor(context: RelayContext, path: string, first: IssuedAccount) {
    const { now, onError } = context;
    this.#context = context;
    this.#path = path;
    this.#current = this.#hold(first);
    const getRemainingMs = (): number => (this.latest.hasEnded ? 0 : this.#current.endsAtMs - now());
    const run = (): Promise<number> => this.#replaceIfDue();
    this.#replacements = new RequestableLoop(
      { action: `get an account from ${path}`, onError, getRemainingMs, run },
      0,
    );
  }

  get latest(): Account {
    return this.#current.account;
  }

  get nextChangeMs(): number | undefined {
    return this.#retryAtMs === undefined ? this.#current.replaceAtMs : undefined;
  }

  get obtainedCount(): number {
    return this.#obtainedCount;
  }

  get error(): string | undefined {
    return this.#replacements.error;
  }

  list(): readonly HeldAccount[] {
    return [...this.#held].filter(({ account }) => !account.hasEnded);
  }

  async getCurrent(): Promise<Account> {
    if (this.latest.hasEnded) await this.#replacements.requestRun();
    return this.latest;
  }

  async check(account: Account): Promise<void> {
    await [...this.#held].find((held) => held.account === account)?.check();
  }

  async close(): Promise<void> {
    await this.#replacements.stop();
    await Promise.all([...this.#held].map((held) => held.close()));
  }

  #hold(issued: IssuedAccount): LeasedAccount {
    const held: LeasedAccount = new LeasedAccount(this.#context, {
      ...issued,
      onChange: () => this.#replacements.wake(),
      onRevoked: () => this.#held.delete(held),
      mayOutliveLease: () => this.#isReplacementPaused(held),
    });
    this.#held.add(held);
    this.#obtainedCount += 1;
    return held;
  }

  /**
   * Reports whether the relay is entitled to a new account, and only the pause after a restore prevents it. The restore
   * has lost the leases that are newer than its snapshot, but their accounts work until `lockstep lease resume`.
   *
   * Without a definite answer, a known pause is taken to continue. Otherwise the relay asks again for a limited time.
   */
  async #isReplacementPaused(held: LeasedAccount): Promise<boolean> {
    const timeout = AbortSignal.timeout(replacementWaitMsMax);
    const ask = async (): Promise<void> => {
      if (held !== this.#current) await this.#current.check();
      while (this.#needsAccount && !timeout.aborted) {
        const mayRetry = await this.#replacements.requestRun().then(() => false, isTemporaryFailure);
        if (!mayRetry || this.#isPaused) return;
      }
    };
    await resolveUndefinedOnAbort(ask(), timeout);
    return this.#needsAccount && this.#isPaused;
  }

  get #needsAccount(): boolean {
    return this.latest.hasEnded || this.#current.hasLostLease;
  }

  #getDelayMs(): number {
    return this.#needsAccount ? 0 : (this.#retryAtMs ?? this.#current.replaceAtMs) - this.#context.now();
  }

  async #replaceIfDue(): Promise<number> {
    if (this.#getDelayMs() > 0) return this.#getDelayMs();
    const { login, onEnd } = this.#context;
    try {
      await this.#replace();
      this.#isPaused = false;
    } catch (error) {
      if (!isTemporaryFailure(error)) this.#isPaused = error instanceof RequestError && error.subcode === 'paused';
      if (login === undefined && this.latest.hasEnded && isDenial(error))
        onEnd(`the relay has no account from ${this.#path}: ${error.message}`);
      throw error;
    }
    return Math.max(requestedRunIntervalMsMin, this.#getDelayMs());
  }

  async #replace(): Promise<void> {
    const context = this.#context;
    const token = await obtainToken(context);
    if (!this.#outlastsCurrent(token.lifetime)) {
      await token.release();
      // A token's file may get a newer token at any time.
      const nowMs = context.now();
      return this.#keepCurrent(nowMs + (this.#current.endsAtMs - nowMs) * replacementLifetimeFraction, 'the token');
    }
    const request = { path: this.#path, idempotencyKey: this.#idempotencyKey, previous: this.latest.credential };
    const issued = await issueAccount(context, token, request);
    this.#idempotencyKey = randomUUID();
    const next = this.#hold(issued);
    if (!this.#outlastsCurrent(issued.lease)) {
      next.markReplaced();
      return this.#keepCurrent(this.#current.endsAtMs, 'the access');
    }
    this.#current.markReplaced();
    this.#current = next;
    this.#retryAtMs = undefined;
    context.log(
      `new connections to ${this.#path} use the account ${issued.credential.username}; the next change is at ${new Date(next.replaceAtMs).toISOString()}`,
    );
  }

  #outlastsCurrent({ endsAtMs }: Lifetime): boolean {
    return this.#needsAccount || endsAtMs > this.#current.endsAtMs + roundingMsMax;
  }

  #keepCurrent(retryAtMs: number, limit: string): void {
    const end = new Date(this.#current.endsAtMs).toISOString();
    if (this.#retryAtMs === undefined)
      this.#context.log(`${limit} for ${this.#path} cannot be extended beyond ${end}, and connections will close then`);
    this.#retryAtMs = retryAtMs;
  }
}

const isTemporaryFailure = (error: unknown): boolean => error instanceof RequestError && isTemporary(error);

/** Reads the role's credentials, which creates an account. If that fails, it releases the token. */
async function issueAccount(
  { now }: RelayContext,
  token: RelayToken,
  request: { readonly path: string; readonly idempotencyKey: string; readonly previous?: Credential },
): Promise<IssuedAccount> {
  const { path, idempotencyKey, previous } = request;
  const sentAtMs = now();
  let leaseId: string | undefined;
  try {
    const outcome = await fetchResponse(
      token,
      { operation: 'read', path, data: { endpoint: true } },
      { idempotencyKey },
    );
    leaseId = outcome.lease?.id;
    const credential = parseCredential(outcome, previous);
    if (outcome.lease === undefined) throw refuse('the response has no lease; use a role of a database mount');
    const lease = new Lifetime(sentAtMs, outcome.lease.durationSeconds, Number(outcome.data['max_ttl']));
    return { credential, leaseId: outcome.lease.id, lease, token };
  } catch (error) {
    // If this fails too, the lease expires by itself.
    if (leaseId !== undefined) await revokeLease(token, leaseId).catch(() => undefined);
    await token.release();
    throw error;
  }
}
