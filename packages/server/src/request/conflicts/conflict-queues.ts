import { LockstepError } from '@lockstep/contract/errors';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import type { MountKey } from '../../apply/reservations.ts';
import type { DeadlineTracker } from '../../apply/wait.ts';
import { reservationLifetimeMs } from '../../limits.ts';
import { ReservationClient, type ReservationRuntime } from './reservation-client.ts';

/** Time for which a queue starts requests under one reservation. Other nodes' queues then go first. */
const reservationUseMs = 200;
/** Maximum requests of a tenant that wait in one thread's queues. Most of a longer queue would time out. */
const queuedRequestsPerTenantMax = 2_048;
/** Maximum revocations of a tenant that stay in one thread's queues without a client. No memory limit counts them. */
const abandonedRequestsPerTenantMax = 64;

/** Selects a queue. Each route has its own, so that a route's backlog does not delay the requests of another. */
export interface QueueAddress extends MountKey {
  readonly tenant: string;
  readonly route: string;
}

export interface QueuedRequest {
  /** The keys that must be reserved during the request's turn. */
  readonly keyHashes: readonly string[];
  /** True if the request conflicted during its turn. It then keeps its place. */
  readonly isRepeat: boolean;
  /** Starts the turn, under the reservation with this sequence number if there is one. Resolves when the turn ends. */
  readonly start: (sequence: number | undefined) => Promise<void>;
  /** Set once the request waits without a client. */
  isAbandoned?: boolean;
  readonly fail: (error: unknown) => void;
}

interface Queue extends QueueAddress {
  readonly waiting: QueuedRequest[];
  /** The number of requests that start together. */
  batchSize: number;
}

interface QueueRuntime extends ReservationRuntime {
  readonly random: (length: number) => Buffer;
}

/** Gives turns to the requests of one thread that keep conflicting. See docs/design/conflicts.md. */
export class ConflictQueues {
  readonly reservations: ReservationClient;
  readonly waits: DeadlineTracker;
  readonly #runtime: QueueRuntime;
  readonly #queues = new Map<string, Queue>();

  constructor(runtime: QueueRuntime, waits: DeadlineTracker) {
    this.reservations = new ReservationClient(runtime);
    this.waits = waits;
    this.#runtime = runtime;
  }

  has(address: QueueAddress): boolean {
    return this.#queues.has(getQueueName(address));
  }

  countWaiting(address: QueueAddress): number {
    return this.#queues.get(getQueueName(address))?.waiting.length ?? 0;
  }

  readVersion({ mount, key }: MountKey): number {
    return ignoreConflicts(this.#runtime.state(mount), 'the version only orders requests').version(key);
  }

  /** Throws `rate-limited` if too many requests of the tenant wait. */
  requireRoom(tenant: string): void {
    let count = 0;
    for (const queue of this.#queues.values()) if (queue.tenant === tenant) count += queue.waiting.length;
    if (count >= queuedRequestsPerTenantMax)
      throw new LockstepError(
        'rate-limited',
        'too many requests wait to change the same objects; nothing was changed, send fewer at once',
      );
  }

  /** Marks a queued request as abandoned by its client. Returns false if the tenant has too many of those. */
  tryKeepAbandoned(tenant: string, request: QueuedRequest): boolean {
    let count = 0;
    for (const queue of this.#queues.values())
      if (queue.tenant === tenant) count += queue.waiting.filter(({ isAbandoned }) => isAbandoned === true).length;
    request.isAbandoned = count < abandonedRequestsPerTenantMax;
    return request.isAbandoned;
  }

  /** Queues a request, and returns a function that removes it unless its turn has started. */
  add(address: QueueAddress, request: QueuedRequest): () => void {
    const existing = this.#queues.get(getQueueName(address));
    const queue = existing ?? { ...address, waiting: [], batchSize: 1 };
    if (request.isRepeat) queue.waiting.unshift(request);
    else queue.waiting.push(request);
    if (existing === undefined) void this.#serve(queue);
    return () => {
      const at = queue.waiting.indexOf(request);
      if (at >= 0) queue.waiting.splice(at, 1);
    };
  }

  /** Serves a queue until it is empty. An error, such as that of a sealed state, goes to the waiting requests. */
  async #serve(queue: Queue): Promise<void> {
    const { tenant, waiting } = queue;
    this.#queues.set(getQueueName(queue), queue);
    try {
      const holder = this.#runtime.random(9).toString('base64url');
      while (waiting[0] !== undefined) {
        const { keyHashes } = waiting[0];
        const sequence = await this.reservations.reserve({ holder, tenant, keyHashes });
        if (sequence !== undefined) await this.reservations.waitForKeys(keyHashes, sequence - 1);
        await this.#useReservation(queue, keyHashes, sequence);
        if (waiting.length === 0) await this.reservations.reserve({ holder, tenant, keyHashes: [] });
      }
    } catch (error) {
      for (const request of waiting.splice(0)) request.fail(error);
    } finally {
      this.#queues.delete(getQueueName(queue));
    }
  }

  async #useReservation(queue: Queue, reserved: readonly string[], sequence: number | undefined): Promise<void> {
    const startMs = performance.now();
    const mayStart = ({ keyHashes, isRepeat }: QueuedRequest): boolean =>
      performance.now() - startMs < (isRepeat ? reservationLifetimeMs : reservationUseMs) &&
      keyHashes.every((key) => reserved.includes(key));
    while (queue.waiting[0] !== undefined && mayStart(queue.waiting[0])) {
      const version = this.readVersion(queue);
      const turns = queue.waiting.splice(0, queue.batchSize).map((request) => request.start(sequence));
      // A handler that waits for an external system must not stop the queue.
      await this.waits.until<unknown>(
        startMs + reservationLifetimeMs,
        (resolve) => void Promise.all(turns).then(resolve),
        (resolve) => resolve(undefined),
      );
      // Requests that only read the key, or that are refused, do not conflict with each other.
      queue.batchSize = this.readVersion(queue) === version ? 2 * turns.length : 1;
    }
  }
}

function getQueueName({ tenant, route, mount, key }: QueueAddress): string {
  return `${tenant}\n${route}\n${mount}\n${key}`;
}
