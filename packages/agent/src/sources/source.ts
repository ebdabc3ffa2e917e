import { createHash, randomInt, randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { Client, JsonObject } from '@lockstep/client/client';
import { RequestError } from '@lockstep/client/request-error';
import {
  type BackgroundOptions,
  invokeCallbackCatchingErrors,
  pickRenewalDelayMs,
  RefreshLoop,
  reportError,
  type ScheduleTimer,
} from '@lockstep/client/rotation/refresh-loop';
import { type LeaseRenewal, renewLease } from '@lockstep/client/rotation/renew-lease';
import { isTransientFailure, rethrowWithMessagePrefix } from '@lockstep/client/rotation/responses';
import type { Secret } from '@lockstep/contract/secret';
import type { Hold, OpenHold } from '../changes/revalidator.ts';
import type { Session } from '../login/session.ts';
import { findValidity, type Validity } from './issued-value.ts';
import { decodeSavedLeases, encodeSavedLeases, type Lease, lookUpLease, revokeLease } from './lease.ts';
import { pollIntervalMsDefault, pollJitterFraction, staticRotationDelayMs } from './limits.ts';
import { readFolder } from './read-folder.ts';
import { isStored, locateSecret, readSecret, type SecretLocation, splitQuery, writeSource } from './read-secret.ts';

/** Maximum replaced leases that a source remembers in order to revoke them. Older ones expire by themselves. */
const replacedLeasesMax = 16;

/** A client with a fixed token, or a session. With a session, a lease is replaced when the token is. */
export type SourceClient = Pick<Client, 'request'> &
  Partial<Pick<Session, 'getToken' | 'getTokenSignal' | 'hasUseLimit' | 'getUnlimitedToken'>>;

/**
 * Calls `notify` whenever the secret at `apiPath`, such as `secret/data/app`, may have changed.
 *
 * @returns A function that ends the notifications.
 */
export type WatchChanges = (apiPath: string, notify: () => void) => () => void;

export interface SourceOptions extends BackgroundOptions {
  /**
   * A KV path without `data/`, a KV folder with a final slash, or another path that can be read, such as
   * `database/creds/orders`.
   */
  readonly path: string;
  /** Makes the source write to its path. The write is repeated only to replace a credential that expires. */
  readonly parameters?: JsonObject | undefined;
  /** The value of an earlier process. If it has a `validity`, it is used until its replacement is due. */
  readonly resumed?: UnleasedValue | undefined;
  /** Returns the time in milliseconds since the Unix epoch. */
  readonly now: () => number;
  /**
   * Called after the fields have changed, but not for the first ones. Without it, the fields never change: the source
   * only renews its lease, and reports to `onError` when that is no longer possible or a value without a lease has
   * expired.
   */
  readonly onChange?: (() => unknown) | undefined;
  /** If true, only a value that does not expire changes. Any other is treated as without `onChange`. */
  readonly keepsCredential?: boolean | undefined;
  /** Called after each later read or renewal that succeeds, also if nothing has changed. It must not throw. */
  readonly onRefresh?: (() => void) | undefined;
  /** Called when the expiry of the lease has changed, also if the refresh then fails. It must not throw. */
  readonly onExpiryChange?: ((source: Source) => void) | undefined;
  /** Throws to reject the fields of a read, which then counts as failed. */
  readonly checkFields?: ((fields: JsonObject) => void) | undefined;
  /** Triggers a read of a secret that has no lease. Polling continues as a fallback. */
  readonly changes?: WatchChanges | undefined;
  /** Replaces the polls of a KV secret and the lookups of a lease, where the cluster can revalidate them. */
  readonly openHold?: OpenHold | undefined;
  /**
   * Average interval between reads of a secret that has no lease, and longest one between lookups of a lease.
   * Defaults to one minute.
   */
  readonly pollIntervalMs?: number | undefined;
  /** The number of folders that share the limit of secrets. Defaults to 1. */
  readonly folderCount?: number | undefined;
  /** Replaces the lookup of the mount. */
  readonly locate?: typeof locateSecret | undefined;
  /** The result of `save`. Its lease is used if it is still valid and the client has the same token. */
  readonly saved?: Secret | undefined;
  /** Cancels `openSource`, except while a lease may be created. */
  readonly signal?: AbortSignal | undefined;
  readonly schedule?: ScheduleTimer | undefined;
}

/**
 * Reads a secret and keeps it current. A lease is renewed after about half of its TTL, and replaced when a renewal
 * grants less than the full TTL, or when the lookup in each poll interval finds that it has ended. A credential that
 * expires without a lease is replaced after about half of its lifetime. Other secrets are read again on a notification,
 * by polling, and after the scheduled rotation of a static credential.
 * A later failure goes to `onError`, keeps the last fields and is retried.
 *
 * @throws {RequestError} If the first read fails. The message names the path and, for a denial, the capability and the
 * denial ID.
 */
export async function openSource(client: SourceClient, options: SourceOptions): Promise<Source> {
  const source = new Source(client, options);
  await source.start().catch((error: unknown) => rethrowWithMessagePrefix(`read ${options.path}`, error));
  return source;
}

export interface UnleasedValue {
  readonly fields: JsonObject;
  readonly version?: string | undefined;
  readonly writtenMs?: number | undefined;
  /** True for a KV secret or folder, which a user writes. */
  readonly isStored?: boolean | undefined;
  /** Set if each request issues another value, so that the source must not poll. */
  readonly validity?: Validity | undefined;
}

/** The latest fields, and the lease that keeps them valid. */
type Value =
  | ({ readonly kind: 'unleased' } & UnleasedValue)
  | { readonly kind: 'leased'; readonly fields: JsonObject; readonly lease: Lease };

/** A source's background work. */
type Activity =
  /** The source is opening or closed, or its fields never change and do not expire. */
  | { readonly kind: 'idle' }
  /** The source renews or replaces its lease, or reads the secret again. */
  | { readonly kind: 'following'; readonly loop: RefreshLoop; readonly stopWatching: () => void }
  /** The fields must not change, so the source only renews its lease. It is `expiring` once their end is known. */
  | { readonly kind: 'extending' | 'expiring'; readonly loop: RefreshLoop };

/** The current fields of one secret. Create it with {@link openSource}. Its timers do not keep the process alive. */
export class Source {
  readonly #client: SourceClient;
  readonly #options: SourceOptions;
  readonly #wake = (): void => (this.#activity.kind === 'idle' ? undefined : this.#activity.loop.wake());
  readonly #hold: Hold | undefined;
  #value: Value = { kind: 'unleased', fields: {} };
  #activity: Activity = { kind: 'idle' };
  /** Caches the lookup of the mount. */
  #location: SecretLocation | undefined;
  /** Earlier leases. They are left to expire, because a process may still use them. */
  #replaced: readonly Lease[] = [];
  /** Kept until a read succeeds, so that the server revokes a lease whose response was lost. */
  #idempotencyKey = randomUUID();
  #tokenSignal: AbortSignal | undefined;
  /** When the lease is next renewed, in milliseconds since the Unix epoch. */
  #renewAtMs = 0;
  #isLookupForbidden = false;
  /** Resolves at the end of the next refresh that starts. */
  #nextRefresh: PromiseWithResolvers<void> | undefined;

  constructor(client: SourceClient, options: SourceOptions) {
    this.#client = client;
    this.#options = options;
    this.#hold = options.openHold?.(this.#wake);
    if (options.resumed?.validity !== undefined) this.#value = { ...options.resumed, kind: 'unleased' };
  }

  /** The expiry in milliseconds since the Unix epoch, or undefined if the secret has none. */
  get expiresAtMs(): number | undefined {
    return this.#value.kind === 'leased' ? this.#value.lease.expiresAtMs : this.validity?.expiresAtMs;
  }

  get validity(): Validity | undefined {
    return this.#value.kind === 'leased' ? undefined : this.#value.validity;
  }

  get leaseId(): string | undefined {
    return this.#value.kind === 'leased' ? this.#value.lease.id : undefined;
  }

  /** The ID of the lease, the version of a secret in KV version 2, or a random ID of an issued value. */
  get version(): string | undefined {
    return this.#value.kind === 'leased' ? this.#value.lease.id : this.#value.version;
  }

  /** See `SecretResponse.writtenMs`. */
  get writtenMs(): number | undefined {
    return this.#value.kind === 'leased' ? undefined : this.#value.writtenMs;
  }

  /** Whether a policy has denied the last lookup of the lease, so that only a renewal would reveal its revocation. */
  get isLookupForbidden(): boolean {
    return this.#isLookupForbidden;
  }

  get path(): string {
    return this.#options.path;
  }

  /** The value of a KV secret or folder. */
  get storedValue(): UnleasedValue | undefined {
    return this.#value.kind === 'unleased' && this.#value.isStored === true ? this.#value : undefined;
  }

  /**
   * Reads a KV secret now, even without `onChange`, unless that would take a limited use of the token.
   * A failure keeps the fields.
   */
  async reread(signal: AbortSignal): Promise<void> {
    if (this.#client.hasUseLimit?.() === true) return;
    this.#wake();
    if (this.#activity.kind === 'idle') await this.#read('', signal).catch(() => undefined);
    else await (this.#nextRefresh ??= Promise.withResolvers()).promise;
  }

  revealFields(): JsonObject {
    return this.#value.fields;
  }

  /** Returns the fields and leases for `SourceOptions.saved`, if there is a lease. Save them after each change. */
  save(): Secret | undefined {
    if (this.#value.kind === 'unleased') return undefined;
    const { fields, lease } = this.#value;
    return encodeSavedLeases({ path: this.#options.path, fields, lease, replaced: this.#replaced });
  }

  /**
   * Returns whether the lease has expired or was revoked. The local clock may have been set forward, so it decides
   * alone only if the cluster denies the lookup.
   */
  async hasLeaseEnded(): Promise<boolean> {
    if (this.#value.kind === 'unleased' || this.#value.lease.expiresAtMs > this.#options.now()) return false;
    const { kind } = await lookUpLease(this.#client, this.#value.lease);
    return kind !== 'valid' && kind !== 'unknown';
  }

  /** Revokes the leases of earlier fields. Failures go to `onError`. */
  async revokeReplaced(): Promise<void> {
    const leases = this.#replaced;
    this.#replaced = [];
    const action = `revoke a lease from ${this.#options.path}`;
    await Promise.all(
      leases.map(({ id }) =>
        revokeLease(this.#client, id).catch((error: unknown) => reportError(this.#options, action, error)),
      ),
    );
  }

  /** Stops the background work, and revokes all leases if `revoke` is set. Failures go to `onError`. */
  async close({ revoke }: { readonly revoke: boolean }): Promise<void> {
    const activity = this.#activity;
    if (activity.kind !== 'idle') await activity.loop.stop();
    if (activity.kind === 'following') activity.stopWatching();
    this.#activity = { kind: 'idle' };
    this.#nextRefresh?.resolve();
    this.#hold?.clear();
    this.#tokenSignal?.removeEventListener('abort', this.#wake);
    if (!revoke) return;
    this.#setValue({ kind: 'unleased', fields: this.#value.fields });
    await this.revokeReplaced();
  }

  /** Only `openSource` calls this method. */
  async start(): Promise<void> {
    const { path, saved, signal, now, keepsCredential, onError, schedule, changes } = this.#options;
    const resumed = saved && decodeSavedLeases(saved, path);
    if (resumed !== undefined) {
      this.#value = { kind: 'leased', fields: resumed.fields, lease: resumed.lease };
      this.#replaced = resumed.replaced;
      // A renewal would fail, and so replace the credential at each start.
      if (!resumed.lease.isRenewable) this.#renewAtMs = resumed.lease.expiresAtMs - resumed.lease.ttlSeconds * 500;
    }
    if (this.validity !== undefined) this.#options.checkFields?.(this.#value.fields);
    const delayMs = await this.#refresh(signal).catch((error: unknown) => {
      const isOutage = error instanceof RequestError && isTransientFailure(error.outcome);
      if (isOutage && (this.expiresAtMs ?? 0) > now()) return 0;
      this.#tokenSignal?.removeEventListener('abort', this.#wake);
      throw error;
    });
    const isLeased = this.#value.kind === 'leased';
    const isFixed =
      this.#options.onChange === undefined || (keepsCredential === true && this.expiresAtMs !== undefined);
    if (isFixed && !isLeased) return this.#reportExpiryLater();
    const action = isLeased ? `renew the lease from ${path}` : `read ${path}`;
    const run = (stopped: AbortSignal): Promise<number> => {
      const awaited = this.#nextRefresh;
      this.#nextRefresh = undefined;
      return this.#refreshAndNotify(stopped).finally(awaited?.resolve);
    };
    const task = { action, onError, schedule, run, getRemainingMs: () => (this.expiresAtMs ?? 0) - now() };
    const loop = new RefreshLoop(task, this.#tokenSignal?.aborted === true ? 0 : delayMs);
    const stopWatching =
      (isLeased || this.validity ? undefined : changes?.(this.#location?.apiPath ?? path, this.#wake)) ??
      (() => undefined);
    this.#activity = isFixed ? { kind: 'extending', loop } : { kind: 'following', loop, stopWatching };
  }

  #reportExpiryLater(): void {
    const { path, now, schedule } = this.#options;
    const { expiresAtMs } = this;
    if (expiresAtMs === undefined) return;
    const action = `extend the value from ${path}`;
    const run = async (): Promise<number> => {
      if (expiresAtMs > now()) return expiresAtMs - now();
      reportError(this.#options, action, `it has no lease, and expired at ${new Date(expiresAtMs).toISOString()}`);
      return Infinity;
    };
    this.#activity = { kind: 'expiring', loop: new RefreshLoop({ action, schedule, run }, expiresAtMs - now()) };
  }

  async #refreshAndNotify(signal: AbortSignal): Promise<number> {
    const before = this.#value.fields;
    const delayMs = await this.#refresh(signal);
    const { path, onChange, onRefresh } = this.#options;
    onRefresh?.();
    if (onChange !== undefined && !signal.aborted && !isDeepStrictEqual(before, this.#value.fields))
      invokeCallbackCatchingErrors(onChange, (error) => reportError(this.#options, `apply a change of ${path}`, error));
    return delayMs;
  }

  /** Looks up or renews the lease, or reads the secret, and returns the delay before the next time. */
  async #refresh(signal: AbortSignal | undefined): Promise<number> {
    this.#hold?.clear();
    const remainingMs = this.validity ? (this.validity.replaceAtMs ?? Infinity) - this.#options.now() : 0;
    if (remainingMs > 0) return remainingMs;
    const owner = await this.#identifyToken();
    if (this.#value.kind === 'unleased') return await this.#read(owner, signal);
    const { lease } = this.#value;
    const isFixed = this.#activity.kind === 'extending' || this.#activity.kind === 'expiring';
    if ((isFixed || lease.owner === owner) && this.#options.now() < this.#renewAtMs) {
      if (this.#client.hasUseLimit?.() === true) return this.#pickLeaseDelayMs();
      const delayMs = await this.#check(lease, signal);
      if (delayMs !== undefined) return delayMs;
    }
    this.#renewAtMs = 0;
    if (isFixed) return await this.#extend(lease, signal);
    if (lease.owner === owner) {
      const renewal = await this.#renew(lease, signal);
      if (renewal.kind === 'full') return this.#planRenewal(renewal.grantedSeconds * 1_000);
    }
    // The read can fail for a long time, and meanwhile the expiry must show whether the old credential still works.
    await this.#check(lease, signal);
    return await this.#read(owner, signal);
  }

  /**
   * Looks up the lease, and corrects its expiry if the cluster has an earlier one.
   *
   * @returns The delay before the next refresh, or undefined if the lease must be renewed or replaced now.
   */
  async #check(lease: Lease, signal: AbortSignal | undefined): Promise<number | undefined> {
    const { now } = this.#options;
    const { expiresAtMs = 0 } = this;
    if (expiresAtMs <= now()) return undefined;
    const state = await lookUpLease(this.#client, lease, signal);
    this.#isLookupForbidden = state.kind === 'forbidden';
    if (state.kind === 'unauthenticated') return undefined;
    // Each further lookup would only add a denial to the audit log.
    if (state.kind === 'forbidden') return this.#renewAtMs - now();
    if (state.kind === 'unknown') return this.#pickLeaseDelayMs();
    // The cluster rounds the TTL down.
    if (state.kind === 'valid' && now() + (state.ttlSeconds + 1) * 1_000 >= expiresAtMs)
      return this.#pickLeaseDelayMs();
    this.#setExpiry(lease, now() + (state.kind === 'valid' ? state.ttlSeconds * 1_000 : 0));
    return undefined;
  }

  /** Plans the renewal of a lease that is valid for `ttlMs`, and returns the delay before the next refresh. */
  #planRenewal(ttlMs: number): number {
    this.#renewAtMs = this.#options.now() + pickRenewalDelayMs(ttlMs);
    return this.#pickLeaseDelayMs();
  }

  #pickLeaseDelayMs(): number {
    const { now, pollIntervalMs = pollIntervalMsDefault } = this.#options;
    const { leaseId: id = '', expiresAtMs = 0 } = this;
    if (this.#hold?.set(this.#client, { kind: 'lease', id, expiresAtMs }) === true) return this.#renewAtMs - now();
    return Math.min(this.#renewAtMs - now(), pollIntervalMs * (1 - (pollJitterFraction * randomInt(1_001)) / 1_000));
  }

  #setExpiry(lease: Lease, expiresAtMs: number): void {
    this.#value = { kind: 'leased', fields: this.#value.fields, lease: { ...lease, expiresAtMs } };
    this.#options.onExpiryChange?.(this);
  }

  /** Returns a digest of the session's token, and schedules a refresh for the moment when the token is replaced. */
  async #identifyToken(): Promise<string> {
    this.#tokenSignal?.removeEventListener('abort', this.#wake);
    this.#tokenSignal = this.#client.getTokenSignal?.();
    this.#tokenSignal?.addEventListener('abort', this.#wake);
    const token = (await this.#client.getToken?.()) ?? '';
    return createHash('sha256').update(token).digest('base64url');
  }

  /** Renews a lease that cannot be replaced, for as long as the cluster allows. */
  async #extend(lease: Lease, signal: AbortSignal | undefined): Promise<number> {
    const { path, now } = this.#options;
    const renewal = await this.#renew(lease, signal);
    if (renewal.kind === 'refused') {
      if (signal?.aborted === true) throw renewal.error;
      await this.#check(lease, signal);
    }
    const expiresAtMs = this.expiresAtMs ?? 0;
    if (renewal.kind !== 'full' && this.#activity.kind === 'extending') {
      this.#activity = { ...this.#activity, kind: 'expiring' };
      const end = new Date(expiresAtMs).toISOString();
      const problem = renewal.kind === 'refused' ? renewal.error.message : 'it is close to its maximum TTL';
      reportError(this.#options, `extend the lease from ${path} beyond ${end}`, problem);
    }
    return expiresAtMs > now() ? this.#planRenewal(expiresAtMs - now()) : Infinity;
  }

  /** Renews the lease, and records its new expiry. */
  async #renew(lease: Lease, signal: AbortSignal | undefined): Promise<LeaseRenewal> {
    const sentAtMs = this.#options.now();
    // A renewal is not cancelled by `close`. It could otherwise be applied after `revokeLease` has shortened the lease.
    signal?.throwIfAborted();
    const renewal = await renewLease(this.#client, lease.id, lease.ttlSeconds);
    if (renewal.kind !== 'refused') this.#setExpiry(lease, sentAtMs + renewal.grantedSeconds * 1_000);
    return renewal;
  }

  async #read(owner: string, signal: AbortSignal | undefined): Promise<number> {
    const { parameters, now, folderCount, pollIntervalMs = pollIntervalMsDefault } = this.#options;
    const { path, query } = splitQuery(this.#options.path);
    const location = this.#location ?? (await (this.#options.locate ?? locateSecret)(this.#client, path, signal));
    signal?.throwIfAborted();
    const sentAtMs = now();
    // Look the mount up again after a failure, because it may have been upgraded to KV version 2.
    this.#location = undefined;
    const read = path.endsWith('/') ? readFolder : readSecret;
    const response = await (parameters === undefined
      ? read(this.#client, location, { idempotencyKey: this.#idempotencyKey, signal, folderCount, query })
      : writeSource(this.#client, location, parameters, this.#idempotencyKey));
    const { fields, lease, version, writtenMs, etag, rotationDelayMs = Infinity } = response;
    this.#options.checkFields?.(fields);
    this.#location = location;
    this.#idempotencyKey = randomUUID();
    if (lease !== undefined) {
      const { id, durationSeconds: ttlSeconds, isRenewable } = lease;
      const expiresAtMs = sentAtMs + ttlSeconds * 1_000;
      this.#setValue({ kind: 'leased', fields, lease: { id, ttlSeconds, expiresAtMs, owner, isRenewable } });
      return this.#planRenewal(expiresAtMs - now());
    }
    const validity = isStored(location) ? undefined : findValidity(fields, sentAtMs, now());
    if (validity !== undefined || parameters !== undefined) {
      this.#setValue({ kind: 'unleased', fields, version: randomUUID(), validity: validity ?? {} });
      return (validity?.replaceAtMs ?? Infinity) - now();
    }
    this.#setValue({ kind: 'unleased', fields, version, writtenMs, isStored: location.engine !== 'other' });
    if (etag !== undefined && this.#hold?.set(this.#client, { kind: 'read', path: location.apiPath, etag }) === true)
      return Infinity;
    const jitter = 1 + (pollJitterFraction * randomInt(-1_000, 1_001)) / 1_000;
    return Math.min(pollIntervalMs * jitter, rotationDelayMs + staticRotationDelayMs);
  }

  #setValue(value: Value): void {
    const unexpired = this.#replaced.filter(({ expiresAtMs }) => expiresAtMs > this.#options.now());
    if (this.#value.kind === 'leased') this.#replaced = [...unexpired, this.#value.lease].slice(-replacedLeasesMax);
    this.#value = value;
  }
}
