import { createEventLoopMonitor } from '@lockstep/core/peers/handshake-limiter';
import { getNetworkPrefix } from '@lockstep/net/bounded-connections';
import { getRequestDeadline } from '../../apply/wait.ts';
import type {
  ApiRequest,
  ApiResponse,
  RejectedRequest,
  RejectedRequestHandler,
  RequestHandler,
} from '../api-request.ts';
import type { RequestClass } from './request-class.ts';
import { DeferredRequests } from './deferred-requests.ts';
import { DeliveryQueue, isDelivery } from './delivery-queue.ts';
import { deferredRequestsMax, shedRetryAfterSeconds, waitingRequestsMax } from './limits.ts';
import { RequestQueue, type Slot } from './request-queue.ts';
import type { TurnScheduler } from './turn-scheduler.ts';

/** Interval at which a queue without other events is checked for expired slots. */
const queuePollIntervalMs = 50;
/**
 * An unhealthy node refuses a delivery that has waited longer than this.
 * It still tries the others, which a full disk does not stop.
 */
const drainingDeliveryWaitMsMax = 1_000;

export interface LoadShedderOptions {
  readonly scheduler: TurnScheduler;
  /** The number of threads that serve connections. Defaults to 1. */
  readonly threadCount?: number | undefined;
  /** Reports whether clients should leave the node. */
  readonly isDraining?: () => boolean;
  /** Called only for a delivery, or a request that has to wait. */
  readonly classify: (request: ApiRequest) => RequestClass;
  /** Counts a request that was dropped before it started, and audits it within the limit for floods. */
  readonly onRefused: RejectedRequestHandler;
}

/** Runs the requests of one thread through a `RequestQueue`. A request that it refuses has not started. */
export class LoadShedder {
  readonly #options: LoadShedderOptions;
  readonly #queue = new RequestQueue(createEventLoopMonitor());
  readonly #deferred: DeferredRequests;
  readonly #deliveries = new DeliveryQueue();
  #isScheduled = false;
  #isPolling = false;

  constructor(options: LoadShedderOptions) {
    this.#options = options;
    this.#deferred = new DeferredRequests(deferredRequestsMax / (options.threadCount ?? 1));
  }

  /** Passes the request to `handle` when its turn comes, with its timeout reduced by the wait. */
  run(request: ApiRequest, handle: RequestHandler): Promise<ApiResponse> {
    return isDelivery(request) ? this.#runDelivery(request, handle) : this.#runInTurn(request, handle);
  }

  async #runDelivery(request: ApiRequest, handle: RequestHandler): Promise<ApiResponse> {
    const found = this.#options.classify(request);
    const queuedMs = performance.now();
    const response = await this.#deliveries.run(request, found, (one) => {
      // A stuck node would fail only a few deliveries in each timeout.
      // Behind a load balancer, the other hosts cannot notice that.
      const mustLeave =
        performance.now() - queuedMs > drainingDeliveryWaitMsMax && this.#options.isDraining?.() === true;
      return mustLeave ? this.#refuse(one, unhealthy) : this.#runInTurn(one, handle);
    });
    if (response.kind !== 'shed') return response;
    return await this.#refuse(request, { ...overloaded, retryAfterSeconds: response.retryAfterSeconds });
  }

  #runInTurn(request: ApiRequest, handle: RequestHandler): Promise<ApiResponse> {
    const weight = request.items?.length ?? 1;
    const free = this.#queue.tryStart(weight);
    if (free !== undefined) return this.#runInSlot(free, request, handle);
    return new Promise((resolve) => {
      const { kind, isProtected, shareKeys } = this.#options.classify(request);
      const timeoutMs = getRequestDeadline(request, 0);
      const prefersWaiting = kind === 'ordinary' && request.headerValues?.('x-lockstep-on-overload')[0] === 'wait';
      const deferral = prefersWaiting ? this.#deferred.tryAdd(shareKeys, timeoutMs, performance.now()) : undefined;
      this.#queue.add({
        // Each kind forms one share, so the first two overtake a backlog but take at most half of a contended window.
        shareKeys: deferral?.shareKeys ?? [kind, ...shareKeys],
        isProtected,
        weight,
        isDeferred: deferral !== undefined,
        isAbandoned: (waitedMs) =>
          waitedMs >= (deferral?.waitMsMax ?? timeoutMs) || (request.signal.aborted && kind !== 'priority'),
        start: (slot, waitedMs) => {
          deferral?.end();
          resolve(this.#runInSlot(slot, { ...request, deadlineMs: timeoutMs - waitedMs }, handle));
        },
        drop: (reason) => {
          deferral?.end();
          // A deferred request that times out counts as shed, so that the alert fires.
          const refusal = reason === 'shed' || deferral !== undefined ? overloaded : abandoned;
          resolve(this.#refuse(request, refusal));
        },
      });
      this.#schedule();
    });
  }

  async #runInSlot(slot: Slot, request: ApiRequest, handle: RequestHandler): Promise<ApiResponse> {
    let isReleased = false;
    const releaseSlot = (): void => {
      if (isReleased) return;
      isReleased = true;
      this.#queue.complete(slot);
      if (this.#queue.waitingCount > 0) this.#schedule();
    };
    try {
      return await handle({ ...request, releaseSlot });
    } finally {
      releaseSlot();
    }
  }

  #refuse(request: ApiRequest, refusal: RejectedRequest['refusal']): Promise<ApiResponse> {
    const { requestId, transport, remoteAddress, token, operation, path } = request;
    return new Promise((resolve) => {
      const refuse = (): void =>
        resolve(this.#options.onRefused({ requestId, transport, remoteAddress, token, operation, path, refusal }));
      const { scheduler } = this.#options;
      if (scheduler.getWaiting('refusal').size + this.#queue.limitedCount < waitingRequestsMax)
        scheduler.add('refusal', getNetworkPrefix(request), refuse);
      else refuse();
    });
  }

  /** Advances the queue once per event loop turn, after the turn's timers, peer messages and disconnects. */
  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#options.scheduler.add('admission', '', () => {
      this.#isScheduled = false;
      this.#queue.advance();
      if (this.#queue.waitingCount === 0 || this.#isPolling) return;
      this.#isPolling = true;
      setTimeout(() => {
        this.#isPolling = false;
        this.#schedule();
      }, queuePollIntervalMs);
    });
  }
}

const overloaded: RejectedRequest['refusal'] = {
  kind: 'error',
  code: 'unavailable',
  subcode: 'overloaded',
  messages: ['this node is overloaded; nothing was changed, try again later or on another node'],
  retryAfterSeconds: shedRetryAfterSeconds,
};

const unhealthy: RejectedRequest['refusal'] = {
  kind: 'error',
  code: 'unavailable',
  messages: ['this node is unhealthy; nothing was changed, try another node'],
};

const abandoned: RejectedRequest['refusal'] = {
  kind: 'error',
  code: 'deadline-exceeded',
  messages: ['the node was too busy to start this request in time; nothing was changed'],
};
