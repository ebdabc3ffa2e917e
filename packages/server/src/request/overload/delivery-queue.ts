import { isObject } from '@lockstep/contract/fields';
import { deliveryPath, servicesPerDeliveryMax } from '@lockstep/contract/host-delivery';
import { ConcurrencyLimiter } from '@lockstep/net/concurrency-limiter';
import { getRequestDeadline } from '../../apply/wait.ts';
import type { ApiRequest, ApiResponse } from '../api-request.ts';
import { unauthenticatedShare } from './classify-request.ts';
import {
  deliveryQueueLimits,
  deliveryRetryAfterSecondsMax,
  returnIntervalFraction,
  shedRetryAfterSeconds,
} from './limits.ts';

interface QueueClock {
  /** Returns a monotonic time. */
  readonly nowMs: () => number;
  /** Starts a timer, and returns the function that cancels it. */
  readonly after: (ms: number, run: () => void) => () => void;
}

const systemClock: QueueClock = {
  nowMs: () => performance.now(),
  after: (ms, run) => {
    const timer = setTimeout(run, ms);
    return () => clearTimeout(timer);
  },
};

interface TenantQueue {
  readonly limiter: ConcurrencyLimiter;
  /** The IDs of the tokens whose delivery is waiting or running. */
  readonly tokens: Set<string>;
  /** The moving average of a delivery's duration. */
  durationMs: number;
  /** The monotonic time at which the last refused host returns. */
  lastReturnMs: number;
}

/**
 * Runs a few of each tenant's deliveries at a time. A delivery costs as much as dozens of requests, so a whole window of them would
 * miss their deadlines together. Each running host has a turn, and all starting hosts share one.
 */
export class DeliveryQueue {
  readonly #tenants = new Map<string, TenantQueue>();
  readonly #clock: QueueClock;

  constructor(clock: QueueClock = systemClock) {
    this.#clock = clock;
  }

  /**
   * Passes a delivery to `handle`, or refuses it after half of its timeout. A token has one place, so that no host can fill the
   * queue. Its further requests go to `handle` at once, and count there as one request for each service.
   *
   * @param shareKeys - Those of the request's `RequestClass`.
   */
  async run(
    request: ApiRequest,
    shareKeys: readonly string[],
    handle: (request: ApiRequest, weight?: number) => Promise<ApiResponse>,
  ): Promise<ApiResponse | { readonly kind: 'shed'; readonly retryAfterSeconds: number }> {
    const [tenant = '', , token = ''] = shareKeys;
    if (tenant === unauthenticatedShare) return await handle(request);
    const { nowMs, after } = this.#clock;
    const queue = this.#tenants.get(tenant) ?? createTenantQueue();
    if (queue.tokens.has(token))
      return await handle(request, Math.min(listServices(request).length, servicesPerDeliveryMax));
    const [queuedMs, timeoutMs, expiry] = [nowMs(), getRequestDeadline(request, 0), new AbortController()];
    const isStarting = listServices(request).every((service) => !isObject(service) || !service['held']);
    const start = async (): Promise<ApiResponse> => {
      const startedMs = nowMs();
      const response = await handle({ ...request, deadlineMs: timeoutMs - (startedMs - queuedMs) });
      const durationMs = nowMs() - startedMs;
      if (response.kind === 'reply') queue.durationMs = 0.9 * (queue.durationMs || durationMs) + 0.1 * durationMs;
      return response;
    };
    this.#tenants.set(tenant, queue);
    queue.tokens.add(token);
    const cancelTimer = after(timeoutMs / 2, () => expiry.abort());
    try {
      const signal = AbortSignal.any([request.signal, expiry.signal]);
      const response = await queue.limiter.tryRun(start, { key: isStarting ? '' : token, signal });
      const isScheduled = isStarting && !request.signal.aborted;
      return (
        response ?? {
          kind: 'shed',
          retryAfterSeconds: isScheduled ? scheduleReturn(queue, nowMs()) : shedRetryAfterSeconds,
        }
      );
    } finally {
      cancelTimer();
      queue.tokens.delete(token);
      if (queue.tokens.size === 0) this.#tenants.delete(tenant);
    }
  }
}

/** Reports whether a request asks for the delivery of at least one service. */
export function isDelivery(request: ApiRequest): boolean {
  return request.path.endsWith(deliveryPath) && listServices(request).length > 0;
}

function listServices({ data: { services } }: ApiRequest): readonly unknown[] {
  return Array.isArray(services) ? services : [];
}

function createTenantQueue(): TenantQueue {
  return { limiter: new ConcurrencyLimiter(deliveryQueueLimits), tokens: new Set(), durationMs: 0, lastReturnMs: 0 };
}

/** Returns a delay in seconds. The refused hosts then return at about the rate at which deliveries complete. */
function scheduleReturn(queue: TenantQueue, nowMs: number): number {
  const intervalMs = (returnIntervalFraction * queue.durationMs) / deliveryQueueLimits.inFlightMax;
  const delayMs = Math.min(Math.max(0, queue.lastReturnMs - nowMs) + intervalMs, 1_000 * deliveryRetryAfterSecondsMax);
  queue.lastReturnMs = nowMs + delayMs;
  return Math.max(shedRetryAfterSeconds, Math.ceil(delayMs / 1_000));
}
