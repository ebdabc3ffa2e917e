import { RefreshLoop, reportError } from '@lockstep/client/rotation/refresh-loop';
import { renewLease } from '@lockstep/client/rotation/renew-lease';
import { waitAtMost } from '@lockstep/client/waits';
import { type LeaseState, lookUpLease, revokeLease } from '../../sources/lease.ts';
import type { RelayContext } from '../context.ts';
import {
  accountCheckIntervalMsDefault,
  keptAccountCheckIntervalMs,
  replacementLifetimeFraction,
  replacementWaitMsMax,
  unverifiedAccountMsMax,
} from '../limits.ts';
import { Account } from './account.ts';
import { isDenial } from './account-source.ts';
import type { Credential } from './credential.ts';
import type { Lifetime } from './lifetime.ts';
import { obtainToken, type RelayToken } from './relay-token.ts';
import { RequestableLoop } from './requestable-loop.ts';

/** Fraction of a replaced account's lifetime, at its end, in which the relay closes its idle connections. */
const drainLifetimeFraction = 0.05;
/**
 * Time for which an idle connection must have been silent before the relay closes it. A pool tests a connection and
 * then uses it at once, so a connection that has only just become idle is probably about to be used.
 */
const drainSilenceMs = 1_000;

export interface LeasedAccountOptions {
  readonly credential: Credential;
  readonly leaseId: string;
  readonly lease: Lifetime;
  /** The token that created the lease. The account releases it. */
  readonly token: RelayToken;
  /** Called when the account has ended, or its end has moved. */
  readonly onChange: () => void;
  /** Called when the account's lease is gone. */
  readonly onRevoked: () => void;
  /** Called if a check finds no valid lease. Returns whether the account may stay in use. It must not reject. */
  readonly mayOutliveLease: () => Promise<boolean>;
}

/**
 * Keeps a dynamic account valid, by renewing its lease and its token, until the account is both replaced and unused.
 * It then revokes them. The account ends earlier if the cluster reports its revocation, or if either has expired.
 */
export class LeasedAccount {
  readonly account: Account;
  readonly #context: RelayContext;
  readonly #options: LeasedAccountOptions;
  readonly #renewals: RequestableLoop;
  /** It sends no request, so an outage cannot delay the closing of connections. */
  readonly #deadlines: RefreshLoop;
  #isReplaced = false;
  #isRevoked = false;
  #hasLostLease = false;
  /** The start of the first of the consecutive checks that could not look up the lease with a new token. */
  #unverifiedSinceMs: number | undefined;

  constructor(context: RelayContext, options: LeasedAccountOptions) {
    const { now, onError } = context;
    this.#context = context;
    this.#options = options;
    this.account = new Account(options.credential, now(), () => {
      if (this.#isReplaced) this.#renewals.wake();
    });
    const action = `renew or revoke the account ${options.credential.username}`;
    const getRemainingMs = (): number => this.#expiresAtMs - now();
    const run = (): Promise<number> => this.#maintain();
    this.#renewals = new RequestableLoop({ action, onError, getRemainingMs, run }, this.#getRenewalDelayMs());
    this.#deadlines = new RefreshLoop({ action, onError, run: async () => this.#enforceDeadlines() }, 0);
  }

  /** When the account ends if every renewal succeeds, in milliseconds since the Unix epoch. */
  get endsAtMs(): number {
    return Math.min(this.#options.lease.endsAtMs, this.#options.token.lifetime.endsAtMs);
  }

  /** Whether the cluster has reported that the lease has ended or does not exist. */
  get hasLostLease(): boolean {
    return this.#hasLostLease;
  }

  get replaceAtMs(): number {
    return this.#options.lease.startMs + this.#lifetimeMs * replacementLifetimeFraction;
  }

  /** Records that new connections use another account. */
  markReplaced(): void {
    this.#isReplaced = true;
    this.#deadlines.wake();
    if (!this.account.isInUse) this.#renewals.wake();
  }

  /** Ends the account if the cluster reports its revocation. */
  async check(): Promise<void> {
    // The loop reports a failure.
    await this.#renewals.requestRun().catch(() => undefined);
  }

  /** Closes the connections, and makes one attempt to revoke the account. */
  async close(): Promise<void> {
    this.account.end();
    await Promise.all([this.#renewals.stop(), this.#deadlines.stop()]);
    const action = `revoke the account ${this.account.credential.username}`;
    await this.#revoke().catch((error: unknown) => reportError(this.#context, action, error));
  }

  get #lifetimeMs(): number {
    return this.endsAtMs - this.#options.lease.startMs;
  }

  get #expiresAtMs(): number {
    return Math.min(this.#options.lease.expiresAtMs, this.#options.token.lifetime.expiresAtMs);
  }

  get #isNeeded(): boolean {
    return !this.account.hasEnded && (!this.#isReplaced || this.account.isInUse);
  }

  async #maintain(): Promise<number> {
    if (this.#isNeeded) await this.#renewOrLookUp();
    if (this.#isNeeded) return this.#getRenewalDelayMs();
    await this.#revoke();
    void this.#renewals.stop();
    void this.#deadlines.stop();
    return Infinity;
  }

  async #renewOrLookUp(): Promise<void> {
    const { token, leaseId: id, onChange } = this.#options;
    const endedAtMs = this.endsAtMs;
    await token.renewIfDue();
    if (!(await this.#renewLeaseIfDue())) {
      const state = await lookUpLease(token, { id, isRenewable: true });
      if (state.kind === 'ended' || state.kind === 'unauthenticated') {
        this.#hasLostLease = true;
        if (!(await this.#mayKeepAccount(state))) this.#end('was revoked');
      }
    }
    this.#deadlines.wake();
    if (this.endsAtMs !== endedAtMs) onChange();
  }

  /** A paused cluster only marks a revoked lease, so any other lease that has ended was lost or missed a renewal. */
  async #mayKeepAccount(state: LeaseState): Promise<boolean> {
    if (state.kind === 'ended' && state.isRevoking) return false;
    if (!(await this.#options.mayOutliveLease())) return false;
    if (state.kind === 'ended') return true;
    // The token was lost, has expired in the snapshot, or was revoked. Only a revocation marks its lease, and a later
    // check finds a mark that this one misses.
    const { now } = this.#context;
    this.#unverifiedSinceMs ??= now();
    const lookup = this.#lookUpWithNewToken().catch(() => undefined);
    const found = await waitAtMost(lookup, replacementWaitMsMax);
    // A stopped agent gives no new token, which must not hide a revocation or a containment.
    if (found?.kind !== 'ended' && found?.kind !== 'valid')
      return now() - this.#unverifiedSinceMs < unverifiedAccountMsMax;
    this.#unverifiedSinceMs = undefined;
    return found.kind === 'valid' || !found.isRevoking;
  }

  async #lookUpWithNewToken(): Promise<LeaseState> {
    const token = await obtainToken(this.#context);
    return await lookUpLease(token, { id: this.#options.leaseId, isRenewable: true }).finally(token.release);
  }

  /** Returns whether the lease was renewed. */
  async #renewLeaseIfDue(): Promise<boolean> {
    const { token, lease, leaseId } = this.#options;
    const sentAtMs = this.#context.now();
    if (sentAtMs < lease.renewAtMs) return false;
    const renewal = await renewLease(token, leaseId, lease.ttlSeconds);
    if (renewal.kind === 'refused') lease.recordRefusedRenewal();
    else lease.recordRenewal(sentAtMs, renewal.grantedSeconds);
    return renewal.kind !== 'refused';
  }

  #getRenewalDelayMs(): number {
    const { now, checkIntervalMs = accountCheckIntervalMsDefault } = this.#context;
    const { lease, token } = this.#options;
    const intervalMs = this.#hasLostLease ? Math.min(checkIntervalMs, keptAccountCheckIntervalMs) : checkIntervalMs;
    return Math.min(lease.renewAtMs - now(), token.lifetime.renewAtMs - now(), intervalMs);
  }

  /** Closes the connections that the time demands, and returns the delay before the next deadline. */
  #enforceDeadlines(): number {
    const remainingMs = this.#expiresAtMs - this.#context.now();
    if (remainingMs <= 0) {
      this.#end('has expired');
      return Infinity;
    }
    // A client whose connection is closed early gains nothing unless there is a newer account.
    if (!this.#isReplaced) return remainingMs;
    const drainMs = this.#getDrainMs();
    if (remainingMs > drainMs) return remainingMs - drainMs;
    const isUrgent = remainingMs <= drainMs / 2;
    this.account.drain(isUrgent ? 0 : drainSilenceMs);
    return isUrgent ? remainingMs : remainingMs - drainMs / 2;
  }

  /** Returns how long before the expiry the draining starts. Before the last renewal, only a failure leads there. */
  #getDrainMs(): number {
    const { lease, token } = this.#options;
    const ttlMs = Math.min(lease.ttlSeconds, token.lifetime.ttlSeconds) * 1_000;
    return (this.#expiresAtMs < this.endsAtMs ? ttlMs : this.#lifetimeMs) * drainLifetimeFraction;
  }

  #end(reason: string): void {
    const { account } = this;
    if (account.hasEnded) return;
    if (account.connectionCount > 0)
      this.#context.log(
        `the account ${account.credential.username} ${reason}, so the relay closed its connections (${account.connectionCount})`,
      );
    account.end();
    this.#renewals.wake();
    this.#options.onChange();
  }

  /** @throws {RequestError} If the lease may still be valid. */
  async #revoke(): Promise<void> {
    if (this.#isRevoked) return;
    const { token, leaseId, onRevoked } = this.#options;
    await revokeLease(token, leaseId).catch((error: unknown) => {
      // A lease has ended if its token has.
      if (!isDenial(error) && this.#context.now() < this.#expiresAtMs) throw error;
    });
    await token.release();
    this.#isRevoked = true;
    onRevoked();
  }
}
