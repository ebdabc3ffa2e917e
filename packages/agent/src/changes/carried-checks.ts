// Lets a host's delivery carry the checks that are due with it, so that a poll is one request with one audit line.
// A check that no delivery answers, as with a node of an earlier release, is sent as a request of its own.
import type { JsonObject } from '@lockstep/client/client';
import { resolveUndefinedOnAbort } from '@lockstep/client/waits';
import { type DeliveryRequest, type DeliveryResponse, digestTrustBundle } from '@lockstep/reports/host-delivery';
import type { Requester } from '../workload/options.ts';
import type { PollSchedule } from './poll-schedule.ts';

/** Time for which a check waits for a delivery, after that is due. It covers a busy event loop. */
const deliveryWaitMs = 50;
/** Largest revalidation, as JSON, that a delivery carries, so that its audit line fits a datagram. */
const carriedRevalidationLengthMax = 16 * 1024;

type CheckFields = Pick<DeliveryRequest, 'revalidate' | 'trust_bundle'>;

interface WaitingCheck {
  readonly fields: CheckFields;
  readonly timer: NodeJS.Timeout;
  readonly resolve: (response: DeliveryResponse | undefined) => void;
}

/** The checks that one delivery carries. */
export interface TakenChecks {
  readonly fields: CheckFields;
  /** Must be called, with undefined if the delivery has failed. */
  readonly settle: (response: DeliveryResponse | undefined) => void;
}

export class CarriedChecks {
  /** The session that sends the deliveries. Undefined before the first, and in an agent that has no services. */
  #host: Requester | undefined;
  readonly #waiting = new Map<keyof CheckFields, WaitingCheck>();
  readonly #schedule: PollSchedule;

  constructor(schedule: PollSchedule) {
    this.#schedule = schedule;
  }

  /** Returns how long a delivery should wait for the other requests of its poll. It is 0 between polls. */
  getDelayMs(): number {
    return this.#schedule.getWindowDelayMs();
  }

  /** Returns the `holders` of the response to a revalidation, or undefined if the caller must send it. */
  async revalidate(session: Requester, body: JsonObject, signal: AbortSignal): Promise<DeliveryResponse['holders']> {
    if (session !== this.#host || JSON.stringify(body).length > carriedRevalidationLengthMax) return undefined;
    return (await this.#wait('revalidate', { revalidate: body }, signal))?.holders;
  }

  /** Reports whether a delivery has confirmed that `bundle` is the trust bundle of the services' SPIFFE mount. */
  async confirmBundle(bundle: JsonObject, signal: AbortSignal): Promise<boolean> {
    const response = await this.#wait(
      'trust_bundle',
      { trust_bundle: digestTrustBundle(JSON.stringify(bundle)) },
      signal,
    );
    return response?.trust_bundle_confirmed === true;
  }

  /** Hands the waiting checks to a delivery that `host` is about to send. */
  take(host: Requester): TakenChecks {
    this.#host = host;
    const checks = [...this.#waiting.values()];
    this.#waiting.clear();
    for (const { timer } of checks) clearTimeout(timer);
    return {
      fields: Object.assign({}, ...checks.map(({ fields }) => fields)),
      settle: (response) => {
        for (const { resolve } of checks) resolve(response);
      },
    };
  }

  async #wait(
    name: keyof CheckFields,
    fields: CheckFields,
    signal: AbortSignal,
  ): Promise<DeliveryResponse | undefined> {
    if (this.#host === undefined || this.#waiting.has(name)) return undefined;
    const { promise, resolve } = Promise.withResolvers<DeliveryResponse | undefined>();
    const timer = setTimeout(() => {
      this.#waiting.delete(name);
      resolve(undefined);
    }, this.getDelayMs() + deliveryWaitMs);
    this.#waiting.set(name, { fields, timer, resolve });
    return await resolveUndefinedOnAbort(promise, signal);
  }
}
