import { isObject } from '@lockstep/contract/fields';
import { deliveryPath } from '@lockstep/reports/host-delivery';
import { RoundRobinQueue } from '@lockstep/net/round-robin-queue';
import { getRequestDeadline } from '../../apply/wait.ts';
import type { ApiRequest, ApiResponse, RequestHandler } from '../api-request.ts';
import type { RequestClass } from './request-class.ts';
import {
  deliveriesPerHostMax,
  deliveryWaitFraction,
  deliveryWindow,
  shedRetryAfterSeconds,
  startIntervalSamples,
} from './limits.ts';

/**
 * Turns of running hosts for each turn of a starting host, while both wait.
 * It does not grow with the fleet, so a new host always starts.
 */
const runningHostTurns = 7;
/** Maximum waiting deliveries of one tenant's starting hosts, and of its running hosts. */
const waitingDeliveriesMax = 1_024;
/** Longest time for which a delivery runs. The rest of a longer timeout is for waiting in the queue. */
const deliveryRunMs = 10_000;
/** Longest `Retry-After` of a starting host. It bounds the idle time that a wrong estimate can cause. */
const deliveryRetryAfterMsMax = 180_000;
/**
 * Refused hosts return at this fraction of the interval between starts.
 * An early host only waits, and a late one wastes capacity.
 */
const returnIntervalFraction = 0.8;

interface QueueClock {
  /** Returns a monotonic time. */
  readonly nowMs: () => number;
  /** Starts a timer, and returns the function that cancels it. */
  readonly after: (ms: number, run: () => void) => () => void;
}

/** The turn that all starting hosts share. */
const startingKey = 'starting';

const systemClock: QueueClock = {
  nowMs: () => performance.now(),
  after: (ms, run) => {
    const timer = setTimeout(run, ms);
    return () => clearTimeout(timer);
  },
};

/**
 * Runs a few of each tenant's deliveries at a time. A delivery costs as much as dozens of requests, so a whole window
 * of them would miss their deadlines together. Running hosts get most of the turns, but cannot starve the starting
 * hosts.
 */
export class DeliveryQueue {
  readonly #tenants = new Map<string, TenantQueue>();
  readonly #clock: QueueClock;

  constructor(clock: QueueClock = systemClock) {
    this.#clock = clock;
  }

  /**
   * Passes a delivery to `handle`, or refuses it if it waits too long. A host has few places, so that it cannot fill
   * the queue. Any other client takes no place, because the route refuses it at little cost.
   */
  async run(
    request: ApiRequest,
    { shareKeys: [tenant = ''], hostId }: Pick<RequestClass, 'shareKeys' | 'hostId'>,
    handle: RequestHandler,
  ): Promise<ApiResponse | { readonly kind: 'shed'; readonly retryAfterSeconds: number }> {
    if (hostId === undefined) return await handle(request);
    const { nowMs } = this.#clock;
    const queue = this.#tenants.get(tenant) ?? new TenantQueue(this.#clock);
    const place = Array.from({ length: deliveriesPerHostMax }, (_, index) => `${hostId} ${index}`).find(
      (one) => !queue.places.has(one),
    );
    if (place === undefined) return { kind: 'shed', retryAfterSeconds: shedRetryAfterSeconds };
    const queuedMs = nowMs();
    const timeoutMs = getRequestDeadline(request, 0);
    const isStarting = request.data['running'] !== true;
    this.#tenants.set(tenant, queue);
    queue.places.add(place);
    const waitMs = Math.max(deliveryWaitFraction * timeoutMs, timeoutMs - deliveryRunMs);
    try {
      if (await queue.waitForSlot(isStarting, request.signal, waitMs))
        return await queue.runInSlot(() =>
          handle({ ...request, deadlineMs: Math.min(deliveryRunMs, timeoutMs - (nowMs() - queuedMs)) }),
        );
      const delayMs = isStarting && !request.signal.aborted ? queue.scheduleReturn(hostId) : 0;
      return { kind: 'shed', retryAfterSeconds: Math.max(shedRetryAfterSeconds, Math.ceil(delayMs / 1_000)) };
    } finally {
      queue.places.delete(place);
      if (queue.places.size === 0) this.#tenants.delete(tenant);
    }
  }
}

/** Reports whether a request asks for the delivery of at least one service. */
export function isDelivery({ path, data: { services } }: Pick<ApiRequest, 'path' | 'data'>): boolean {
  // The route takes a single object as a list.
  return path.endsWith(deliveryPath) && (Array.isArray(services) ? services.length > 0 : isObject(services));
}

/**
 * Its window shrinks while deliveries are slow, whether this node, the leader or the requests of running hosts are the
 * cause.
 */
class TenantQueue {
  /** The host's ID and a number, for each waiting or running delivery. */
  readonly places = new Set<string>();
  readonly #clock: QueueClock;
  readonly #waiting = new RoundRobinQueue<() => void>();
  #window: number = deliveryWindow.initial;
  #running = 0;
  #runningHostRequests = 0;
  /**
   * The times at which the latest starting hosts got their slots.
   * The polls of running hosts do not shorten the backlog.
   */
  #startTimesMs: readonly number[] = [];
  /** The time at which the last refused host returns. */
  #lastReturnMs = 0;
  /** A host that returns early keeps its time, so that it cannot delay the others. */
  readonly #returnMsByHost = new Map<string, number>();

  constructor(clock: QueueClock) {
    this.#clock = clock;
  }

  /** Resolves to true if the caller has a slot. It must then call `runInSlot`. */
  waitForSlot(isStarting: boolean, signal: AbortSignal, waitMs: number): Promise<boolean> {
    const starting = this.#waiting.count(startingKey);
    const waiting = isStarting ? starting : this.#waiting.size - starting;
    if (signal.aborted || waiting >= waitingDeliveriesMax) return Promise.resolve(false);
    // Each key has one turn in a round.
    const key = isStarting ? startingKey : this.#runningHostRequests++ % runningHostTurns;
    return new Promise((resolve) => {
      const end = (hasSlot: boolean): void => {
        cancelTimer();
        signal.removeEventListener('abort', leave);
        resolve(hasSlot);
      };
      const leave = (): void => {
        this.#waiting.delete(key, start);
        end(false);
      };
      const start = (): void => {
        this.#running += 1;
        if (isStarting) this.#startTimesMs = [...this.#startTimesMs.slice(-startIntervalSamples), this.#clock.nowMs()];
        end(true);
      };
      const cancelTimer = this.#clock.after(waitMs, leave);
      signal.addEventListener('abort', leave);
      this.#waiting.add(key, start);
      this.#startWaiting();
    });
  }

  async runInSlot<T>(work: () => Promise<T>): Promise<T> {
    const startedMs = this.#clock.nowMs();
    try {
      return await work();
    } finally {
      const { min, max, targetMs, decrease } = deliveryWindow;
      const durationMs = this.#clock.nowMs() - startedMs;
      this.#window = durationMs < targetMs ? Math.min(max, this.#window + 1) : Math.max(min, this.#window * decrease);
      this.#running -= 1;
      this.#startWaiting();
    }
  }

  /** Returns a delay in milliseconds. The refused hosts then return at about the rate at which hosts start. */
  scheduleReturn(hostId: string): number {
    const nowMs = this.#clock.nowMs();
    const remainingMs = (this.#returnMsByHost.get(hostId) ?? 0) - nowMs;
    if (remainingMs > 0) return remainingMs;
    const [firstMs = nowMs, ...later] = this.#startTimesMs;
    // A stall, or a period without starting hosts, says nothing about the capacity.
    const intervalMs = Math.min((nowMs - firstMs) / (later.length || 1), deliveryWindow.targetMs);
    const nextMs = Math.max(0, this.#lastReturnMs - nowMs) + returnIntervalFraction * intervalMs;
    // If all further hosts got the maximum, they would return together.
    const delayMs = nextMs > deliveryRetryAfterMsMax ? deliveryRetryAfterMsMax / 2 : nextMs;
    this.#lastReturnMs = nowMs + delayMs;
    this.#returnMsByHost.set(hostId, this.#lastReturnMs);
    return delayMs;
  }

  #startWaiting(): void {
    while (this.#running < Math.floor(this.#window) && this.#waiting.size > 0) this.#waiting.next()?.();
  }
}
