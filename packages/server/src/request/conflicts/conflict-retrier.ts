import { addAbortListener } from 'node:events';
import { LockstepError } from '@lockstep/contract/errors';
import { createClientDisconnectedError } from '../../offload/client-disconnected.ts';
import type { ConflictCause } from '../../apply/apply-transaction.ts';
import { hashKey, type MountKey } from '../../apply/reservations.ts';
import type { TransactionExpectation } from '../../apply/transaction.ts';
import { ConflictError } from './conflict-error.ts';
import type { ConflictQueues, QueueAddress } from './conflict-queues.ts';

/**
 * Maximum consecutive attempts of a request that fail although no competing write has committed, as during leader
 * changes.
 */
const stalledAttemptsMax = 8;
/** Maximum keys of a reservation. A request reserves those on which it has most recently conflicted. */
const keysPerReservationMax = 8;
/**
 * Length up to which a queue ignores its tenant's limit, so that one client's backlog does not refuse other clients.
 */
const shortQueueLength = 64;
/**
 * Share of a request's remaining time that it may spend in a queue.
 * The rest lets its last attempt end with a known outcome.
 */
const queueTimeRatio = 0.9;

/** The request that a retry belongs to. */
export interface RetriedRequest extends Pick<QueueAddress, 'tenant' | 'route'> {
  /** Milliseconds on the monotonic clock. */
  readonly deadline: number;
  /** True if the request is queued even if its tenant's queues are full. */
  readonly isPriority?: boolean;
  /** True if the request ends access. With priority, it then stays queued after a disconnect. */
  readonly isRevocation?: boolean;
  /** Aborts when the client disconnects. No memory limit counts the request after that, so it must stop waiting. */
  readonly signal?: AbortSignal;
  /** Called before the request waits. See `ApiRequest.releaseSlot`. */
  readonly releaseSlot?: (() => void) | undefined;
}

/** Decides when one request runs again after a conflict. The owner must call `endTurn` after its last attempt. */
export class ConflictRetrier {
  readonly #queues: ConflictQueues;
  /** The version of each key at the request's last conflict on it, by the key's hash, least recent first. */
  #versions: Map<string, number> | undefined;
  #stalledCount = 0;
  /** The last reservation that precedes the request. Until the request has waited, all do. */
  #sequence: number | undefined;
  #turn: { readonly address: QueueAddress; readonly end: () => void } | undefined;

  constructor(queues: ConflictQueues) {
    this.#queues = queues;
  }

  /** Returns the expectation that the transaction changes no key which an earlier request has reserved. */
  expectUnreserved(): readonly TransactionExpectation[] {
    const { reservations, lastSequence } = this.#queues.reservations.read();
    return reservations.length === 0 ? [] : [{ kind: 'unreserved', sequence: this.#sequence ?? lastSequence }];
  }

  /**
   * Waits until the request should run again.
   *
   * @param conflict - Undefined if the transaction never reached the log.
   * @throws {LockstepError} `contended` if the deadline is near, or `rate-limited` if the queues are full.
   */
  async waitForRetry(conflict: ConflictCause | undefined, request: RetriedRequest): Promise<void> {
    if (conflict === undefined || !('key' in conflict)) return this.#countStall();
    if (conflict.kind === 'reserved' && this.#turn === undefined) return await this.#waitForHolders(conflict, request);
    const isFirst = this.#versions === undefined;
    const keyHashes = this.#noteConflict(conflict);
    const { tenant, route } = request;
    const address = this.#turn?.address ?? { tenant, route, mount: conflict.mount, key: conflict.key };
    // Most conflicts come from a single write, so the first retry starts at once.
    if (isFirst && !this.#queues.has(address)) return;
    await this.#waitForTurn(address, keyHashes, request);
  }

  /** Lets the next request of the queue start. */
  endTurn(): void {
    this.#turn?.end();
    this.#turn = undefined;
  }

  /** Returns the hashes of the keys to reserve. */
  #noteConflict(conflict: MountKey): readonly string[] {
    const versions = (this.#versions ??= new Map<string, number>());
    const hash = hashKey(conflict);
    const version = this.#queues.readVersion(conflict);
    if (versions.get(hash) === version) this.#countStall();
    else this.#stalledCount = 0;
    versions.delete(hash);
    versions.set(hash, version);
    return [...versions.keys()].slice(-keysPerReservationMax);
  }

  /** Bounds the retries that waiting cannot help, so that an expectation which never holds does not fill the log. */
  #countStall(): void {
    if (++this.#stalledCount >= stalledAttemptsMax) throw new ConflictError(undefined);
  }

  /** Waits without a queue, because writes that do not read the key can all commit together afterwards. */
  async #waitForHolders(key: MountKey, { deadline, releaseSlot, signal }: RetriedRequest): Promise<void> {
    const { reservations, waits } = this.#queues;
    const isRepeat = this.#sequence !== undefined;
    const sequence = this.#sequence ?? reservations.read().lastSequence;
    releaseSlot?.();
    const ended = Promise.withResolvers<number>();
    using _listener = signal && addAbortListener(signal, () => ended.resolve(0));
    reservations.waitForKeys([hashKey(key)], sequence).then(() => ended.resolve(isRepeat ? 0 : sequence), ended.reject);
    // A reservation must not make a request fail. After two waits or half of its time, the request ignores them all.
    this.#sequence = await waits.until<number>(
      (performance.now() + deadline) / 2,
      (resolve, reject) => void ended.promise.then(resolve, reject),
      (resolve) => resolve(0),
    );
  }

  async #waitForTurn(address: QueueAddress, keyHashes: readonly string[], request: RetriedRequest): Promise<void> {
    const isRepeat = this.#turn !== undefined;
    const isShort = this.#queues.countWaiting(address) < shortQueueLength;
    if (!isRepeat && !isShort && request.isPriority !== true) this.#queues.requireRoom(address.tenant);
    request.releaseSlot?.();
    const started = Promise.withResolvers<void>();
    const start = (sequence: number | undefined): Promise<void> =>
      new Promise((end) => {
        this.#turn = { address, end };
        this.#sequence = (sequence ?? 1) - 1;
        started.resolve();
      });
    const queued = { keyHashes, isRepeat, start, fail: started.reject };
    const remove = this.#queues.add(address, queued);
    this.endTurn();
    const leave = (): void => {
      if (request.isPriority === true) {
        if (this.#queues.countWaiting(address) <= 1) return;
        // The other requests of the queue may revoke other objects.
        if (request.isRevocation === true && this.#queues.tryKeepAbandoned(address.tenant, queued)) return;
      }
      remove();
      started.reject(createClientDisconnectedError());
    };
    using _listener = request.signal && addAbortListener(request.signal, leave);
    const nowMs = performance.now();
    await this.#queues.waits.until<void>(
      nowMs + queueTimeRatio * (request.deadline - nowMs),
      (resolve, reject) => void started.promise.then(resolve, reject),
      (_, reject) => {
        remove();
        reject(
          new LockstepError(
            'contended',
            'the request timed out behind others that change the same object; nothing was changed, send fewer at once',
          ),
        );
      },
    );
  }
}

/**
 * Runs `attempt` until it throws no `ConflictError`, for a step of a request that records a transaction of its own. The
 * transaction must include the result of `expectUnreserved`.
 */
export async function retryConflicts<T>(
  queues: ConflictQueues,
  request: RetriedRequest,
  attempt: (retrier: Pick<ConflictRetrier, 'expectUnreserved'>, isRetry: boolean) => Promise<T>,
): Promise<T> {
  const retrier = new ConflictRetrier(queues);
  try {
    for (let isRetry = false; ; isRetry = true) {
      try {
        return await attempt(retrier, isRetry);
      } catch (error) {
        // A restore invalidates the request's admission too, so the client must repeat the whole request.
        if (!(error instanceof ConflictError) || error.conflict?.kind === 'restored') throw error;
        await retrier.waitForRetry(error.conflict, request);
      }
    }
  } finally {
    retrier.endTurn();
  }
}
