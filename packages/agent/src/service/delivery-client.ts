// Sends a host's requests to `sys/hosts/self/deliver`. See docs/design/delivery.md.
import { randomInt } from 'node:crypto';
import type { JsonObject } from '@lockstep/client/client';
import { RequestError, requireApplied } from '@lockstep/client/request-error';
import { RefreshLoop, type ScheduleTimer } from '@lockstep/client/rotation/refresh-loop';
import { resolveUndefinedOnAbort } from '@lockstep/client/waits';
import {
  type DeliveryError,
  deliveryPath,
  type DeliveryRequest,
  type DeliveryResponse,
  type RequestedService,
  type ServiceResult,
  servicesPerDeliveryMax,
} from '@lockstep/reports/host-delivery';
import type { CarriedChecks } from '../changes/carried-checks.ts';
import type { Log } from '../workload/item-health.ts';
import type { Requester } from '../workload/options.ts';
import { deliveryCollectionMs } from './limits.ts';

/** Maximum `Retry-After` that the agent obeys. An overloaded node asks for no more. */
const retryAfterMsMax = 180_000;
/** `Retry-After` has whole seconds, so the hosts that get the same value spread over one second. */
const retryAfterJitterMs = 1_000;
/**
 * Largest report, as JSON, that a delivery carries. An audit device can refuse a long line, which must not stop the
 * services.
 */
const carriedReportLengthMax = 8 * 1024;

/** One service's part of a response. */
export interface ServiceResponse {
  readonly host: Omit<DeliveryResponse, 'services'>;
  readonly result: Exclude<ServiceResult, { readonly deferred: true }>;
}

/** The whole request has failed. `DeliveryClient` delays its next request, so the caller needs no backoff. */
export class DeliveryRequestError extends RequestError {}

export const toRequestError = ({ code, subcode, message }: DeliveryError): RequestError =>
  new RequestError({ kind: 'refused', code, message, ...(subcode === 'policy' && { subcode }) });

interface DeliveryClientOptions {
  readonly log?: Log;
  readonly checks?: CarriedChecks;
  readonly onFirstResponse?: () => void;
  readonly schedule?: ScheduleTimer;
}

interface Call<Request, Result> {
  readonly request: Request;
  readonly resolve: (result: Result) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Combines the concurrent calls of a host's services and its report into one request, and has one request in flight.
 * All calls share one backoff, so that they stay together after a failure.
 */
export class DeliveryClient {
  /** Whether the cluster has answered a request of this process. */
  hasResponse = false;
  readonly #firstPosition = Promise.withResolvers<string>();
  /** The `events_after` of the latest response, or else of the first. */
  eventPosition: Promise<string> = this.#firstPosition.promise;
  readonly #host: Requester;
  readonly #log: Log | undefined;
  readonly #checks: CarriedChecks | undefined;
  readonly #onFirstResponse: (() => void) | undefined;
  readonly #services = new Set<Call<RequestedService, ServiceResponse>>();
  readonly #reports = new Set<Call<JsonObject, DeliveryResponse>>();
  readonly #loop: RefreshLoop;
  /** False while a request is scheduled or in flight. */
  #isIdle = true;
  #failures = 0;
  /** Whether the next request waits after a failure other than an overload. */
  #isBackingOff = false;

  constructor(host: Requester, { log, checks, onFirstResponse, schedule }: DeliveryClientOptions = {}) {
    this.#host = host;
    this.#log = log;
    this.#checks = checks;
    this.#onFirstResponse = onFirstResponse;
    // The callers report the failures.
    const task = { action: 'deliver', onError: () => undefined, run: (signal: AbortSignal) => this.#run(signal) };
    this.#loop = new RefreshLoop({ ...task, schedule }, Infinity);
  }

  /**
   * Returns what has changed for a service. Calls for one service must not overlap.
   *
   * @throws {DeliveryRequestError}
   */
  request(service: RequestedService, signal: AbortSignal): Promise<ServiceResponse> {
    return this.#enqueue(this.#services, service, signal);
  }

  /**
   * Sends the host's report, and returns the error with which the cluster has refused it, if any.
   *
   * @throws {RequestError}
   */
  async report(report: JsonObject, signal: AbortSignal): Promise<DeliveryError | undefined> {
    if (JSON.stringify(report).length <= carriedReportLengthMax)
      return (await this.#enqueue(this.#reports, report, signal)).report_error;
    requireApplied(await this.#host.request('write', 'sys/hosts/self', report, { signal, idempotencyKeys: 'none' }));
    return undefined;
  }

  /** Ends the backoff after an outage, because a service has changed or is new. */
  noteChange(): void {
    if (this.#isBackingOff) this.#loop.wake(deliveryCollectionMs);
  }

  stop(): Promise<void> {
    return this.#loop.stop();
  }

  async #enqueue<Request, Result>(
    calls: Set<Call<Request, Result>>,
    request: Request,
    signal: AbortSignal,
  ): Promise<Result> {
    const { promise, resolve, reject } = Promise.withResolvers<Result>();
    const call = { request, resolve, reject };
    calls.add(call);
    if (this.#isIdle) this.#loop.wake(Math.max(deliveryCollectionMs, this.#checks?.getDelayMs() ?? 0));
    this.#isIdle = false;
    const result = await resolveUndefinedOnAbort(promise, signal).finally(() => calls.delete(call));
    if (result === undefined) throw signal.reason;
    return result;
  }

  /** Sends one request, and returns the delay before the next. A call stays in the queue until it is settled. */
  async #run(signal: AbortSignal): Promise<number> {
    const services = [...this.#services].slice(0, servicesPerDeliveryMax);
    const [report] = this.#reports;
    this.#isIdle = services.length === 0 && report === undefined;
    this.#isBackingOff = false;
    if (this.#isIdle) return Infinity;
    const running = this.hasResponse || services.some(({ request }) => request.held !== undefined);
    const checks = this.#checks?.take(this.#host);
    const data: DeliveryRequest = {
      services: services.map(({ request }) => request),
      report: report?.request,
      running,
      ...checks?.fields,
    };
    // A service that fills each response, or makes it fail, must not stay ahead of the others.
    for (const first of services.slice(0, 1)) if (this.#services.delete(first)) this.#services.add(first);
    const options = { signal, idempotencyKeys: 'none', mayQueue: true } as const;
    let host: DeliveryResponse | undefined;
    try {
      const outcome = await this.#host.request('write', deliveryPath, data, options);
      if (outcome.kind !== 'applied') return this.#fail(outcome);
      host = decodeResponse(outcome.data, services.length);
    } finally {
      checks?.settle(host);
    }
    if (host === undefined)
      return this.#fail({ kind: 'unknown', message: `${deliveryPath} returned a malformed response` });
    if (!running) this.#onFirstResponse?.();
    this.hasResponse = true;
    this.#firstPosition.resolve(host.events_after);
    this.eventPosition = Promise.resolve(host.events_after);
    this.#failures = 0;
    report?.resolve(host);
    for (const [index, result] of host.services.entries())
      if (!('deferred' in result)) services[index]?.resolve({ host, result });
    if (report === undefined && host.services.every((result) => 'deferred' in result))
      throw new Error('the cluster has deferred every service');
    return deliveryCollectionMs;
  }

  /** Returns the delay that the cluster has asked for. Without one, it throws, so that the loop backs off. */
  #fail(outcome: RequestError['outcome']): number {
    const isOverload =
      outcome.kind === 'refused' && (outcome.subcode === 'overloaded' || outcome.code === 'rate-limited');
    const needsHint = outcome.kind === 'refused' && (outcome.code === 'not-found' || outcome.subcode === 'policy');
    const hint = needsHint
      ? 'services need an enrolled host, so run lockstep agent enroll, and nodes of this version: '
      : '';
    const error = new DeliveryRequestError({ ...outcome, message: hint + outcome.message });
    // The session has not retried these failures, so the first one does not reach the callers.
    if (++this.#failures > 1 || !(isOverload || outcome.kind === 'unknown' || outcome.code === 'deadline-exceeded'))
      for (const { reject } of [...this.#services, ...this.#reports]) reject(error);
    else if (!isOverload) this.#log?.('warn', `repeating a delivery: ${outcome.message}`);
    this.#isBackingOff = !isOverload;
    if (!isOverload || outcome.retryAfterMs === undefined) throw error;
    return Math.min(outcome.retryAfterMs, retryAfterMsMax) + randomInt(retryAfterJitterMs);
  }
}

/** The cluster computes all of the response but each `delivery`, which `parseDelivery` checks. */
function decodeResponse(data: JsonObject, count: number): DeliveryResponse | undefined {
  const { services } = data;
  const hasResults =
    Array.isArray(services) &&
    services.length === count &&
    services.every((one) => typeof one === 'object' && one !== null);
  return hasResults ? (data as DeliveryResponse) : undefined;
}
