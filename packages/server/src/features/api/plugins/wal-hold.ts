// A built-in engine records a lease and then creates the credential. A plugin does the reverse, and relies on a
// write-ahead log (WAL): its periodic `rollback` removes the credentials of the entries that remain. With the deletions
// of those entries held back (see `WalHold`), each failure has this result:
//
// - The leader or the plugin dies before the lease is recorded. The entry remains, and the next instance rolls the
//   credential back.
// - The leader dies between the lease and the deletion. The client's outcome is unknown. The rollback removes the
//   credential, and the lease's revocation finds nothing.
// - The lease is refused, for example by a quota. The leader revokes the credential at once. If that fails, it records
//   a lease that is already being revoked.
// - The response is lost. The lease expires, or ends with its token.
//
// A request responds only after its deletions are recorded, because a rollback would otherwise remove a credential that
// is in use.
//
// A credential without a lease remains possible if the plugin writes no WAL entry, if it completes a call after
// `pluginCallTimeoutMs`, or if it hangs for more than `deletionHoldMs` after its deletion while another request
// finishes. Without that last bound, one hung request would delay all others.
import { LockstepError } from '@lockstep/contract/errors';

/** Maximum WAL deletions that one instance holds back. Further deletions fail. */
export const heldDeletionsMax = 1_000;
/**
 * Time for which a finished request waits for others that may have made a WAL deletion.
 * A deletion is a request's last step.
 */
const deletionHoldMs = 5_000;

/** The prefix under which Vault's SDK stores write-ahead log (WAL) entries. */
const walPrefix = 'wal/';

/** A request that the plugin is handling, or whose lease is being recorded. */
export interface HeldRequest {
  /** Call it when the plugin has answered. Later deletions are not this request's. */
  readonly markAnswered: () => void;
  /**
   * Call it once the request's credential, if any, has a lease or is revoked. Resolves when the deletions that the
   * request may have made are applied. If it rejects, a WAL entry may remain, and the plugin may roll the request back.
   */
  readonly release: () => Promise<void>;
  /**
   * Call it if the request may have left a credential without a lease.
   * Its deletions are dropped, so the plugin rolls it back.
   */
  readonly abandon: () => void;
}

interface Deletion {
  readonly key: string;
  /** The requests that may have made the deletion, and have not been released. */
  readonly holders: Set<object>;
  readonly applied: PromiseWithResolvers<void>;
}

/**
 * Delays a plugin's deletions of WAL entries until leases are recorded.
 *
 * A plugin writes a WAL entry, creates a credential, deletes the entry, and only then returns the lease. A crash after
 * the deletion would leave a credential that nothing revokes. Storage calls name no request, so each deletion waits for
 * all requests that the plugin was handling at the time, and each of those waits for the deletion before it responds.
 */
export class WalHold {
  readonly #apply: (key: string) => Promise<void>;
  readonly #holdMs: number;
  /** The deletions that each unanswered request holds. */
  readonly #unanswered = new Map<object, Deletion[]>();
  readonly #held = new Map<string, Deletion>();

  /** @param apply - Deletes a key from the storage. */
  constructor(apply: (key: string) => Promise<void>, holdMs: number = deletionHoldMs) {
    this.#apply = apply;
    this.#holdMs = holdMs;
  }

  /** Reports whether the plugin has deleted a key that is still stored. */
  isHeld(key: string): boolean {
    return this.#held.has(key);
  }

  /** Returns false if the deletion need not wait. The caller must then apply it. */
  hold(key: string): boolean {
    if (this.#held.has(key)) return true;
    if (!key.startsWith(walPrefix) || this.#unanswered.size === 0) return false;
    if (this.#held.size >= heldDeletionsMax)
      throw new LockstepError('rate-limited', `more than ${heldDeletionsMax} deletions of WAL entries are waiting`);
    const deletion = { key, holders: new Set(this.#unanswered.keys()), applied: Promise.withResolvers<void>() };
    // Every request that waits for the deletion gets its error, but there may be none.
    deletion.applied.promise.catch(() => undefined);
    this.#held.set(key, deletion);
    for (const deletions of this.#unanswered.values()) deletions.push(deletion);
    return true;
  }

  /** Cancels or awaits the deletion of a key that the plugin is about to write again. */
  async cancel(key: string): Promise<void> {
    const deletion = this.#held.get(key);
    if (deletion === undefined) return;
    if (deletion.holders.size === 0) return await deletion.applied.promise;
    this.#forget(deletion);
    deletion.applied.resolve();
  }

  begin(): HeldRequest {
    const request = {};
    const deletions: Deletion[] = [];
    this.#unanswered.set(request, deletions);
    return {
      markAnswered: () => void this.#unanswered.delete(request),
      release: async () => {
        this.#unanswered.delete(request);
        if (deletions.length === 0) return;
        for (const deletion of deletions) this.#release(deletion, [request]);
        const timer = setTimeout(() => {
          for (const deletion of deletions) this.#release(deletion, this.#unanswered.keys());
        }, this.#holdMs);
        await Promise.all(deletions.map(({ applied }) => applied.promise)).finally(() => clearTimeout(timer));
      },
      abandon: () => {
        this.#unanswered.delete(request);
        for (const deletion of deletions.filter(({ holders }) => holders.has(request))) {
          this.#forget(deletion);
          deletion.applied.reject(
            new LockstepError('unavailable', 'a concurrent request to the plugin was interrupted'),
          );
        }
      },
    };
  }

  #release(deletion: Deletion, requests: Iterable<object>): void {
    const { key, holders, applied } = deletion;
    if (holders.size === 0) return;
    for (const request of requests) holders.delete(request);
    if (holders.size > 0) return;
    this.#apply(key)
      .finally(() => this.#forget(deletion))
      .then(applied.resolve, applied.reject);
  }

  #forget({ key, holders }: Deletion): void {
    holders.clear();
    this.#held.delete(key);
  }
}
