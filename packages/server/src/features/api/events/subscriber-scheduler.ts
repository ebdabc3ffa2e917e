import { setImmediate } from 'node:timers/promises';
import type { EventPosition } from '../../../apply/event-history.ts';
import type { EventNotifier } from '../../../apply/event-notifier.ts';
import { subscriberAuthCheckIntervalMs } from './limits.ts';
import { SubscriberIndex } from './subscriber-index.ts';

/**
 * Time that all subscribers together may work in one turn of the event loop, which they share with Raft and requests.
 */
const subscriberWorkPerTurnMsMax = 2;
/** Maximum subscribers that work in one turn. Each may exceed its time by one authorization check and one event. */
const subscribersPerTurnMax = 16;

/** A subscriber's permission to work in the current turn of the event loop. */
export interface TimeSlice {
  /** The log time, in milliseconds since the Unix epoch. */
  readonly logTimeMs: number;
  readonly durationMs: number;
  /**
   * Set after `waitForEvents`, if events were stored meanwhile: those up to here are outside the subscriber's interest.
   */
  readonly skipTo: EventPosition | undefined;
}

interface Waiter extends PromiseWithResolvers<TimeSlice> {
  readonly skipTo?: EventPosition | undefined;
}

/**
 * Runs a node's subscribers round-robin, in a bounded part of each event loop turn. They share one timer and one clock,
 * so their number delays only their own events. A subscriber that has waited longer processes more events in one slice.
 */
export class SubscriberScheduler<Subscriber> {
  /** Decides which idle subscribers an event wakes. */
  readonly interests: SubscriberIndex<Subscriber> = new SubscriberIndex();
  readonly #readClock: () => Promise<number>;
  readonly #idle = new Map<Subscriber, { readonly waiter: Waiter; readonly since: EventPosition | undefined }>();
  readonly #ready: Waiter[] = [];
  /** The position after the last event for which the concerned subscribers were woken. */
  #dispatched: EventPosition | undefined;
  #isCheckScheduled = false;
  #isRunning = false;

  /**
   * @param readClock - Returns the cluster's time. If it rejects, so does the wait of every subscriber that is ready.
   */
  constructor(notifier: EventNotifier, readClock: () => Promise<number>) {
    this.#readClock = readClock;
    notifier.listener = {
      onEvents: ({ index, events }) => {
        if (this.#idle.size > 0) this.#wake(this.interests.find(events));
        this.#dispatched = { index, count: events.length };
      },
      onSnapshot: () => this.#wake(this.#idle.keys()),
    };
  }

  /** Resolves after the subscribers that are already waiting for a slice. */
  waitForSlice(): Promise<TimeSlice> {
    const waiter = Promise.withResolvers<TimeSlice>();
    this.#enqueue(waiter);
    return waiter.promise;
  }

  /**
   * Waits for an event within the subscriber's interest, or for the next authorization check, and then for a slice. The
   * subscriber must have read all stored events, with no `await` since.
   */
  waitForEvents(subscriber: Subscriber): Promise<TimeSlice> {
    const waiter = Promise.withResolvers<TimeSlice>();
    this.#idle.set(subscriber, { waiter, since: this.#dispatched });
    if (!this.#isCheckScheduled) this.#scheduleCheck();
    return waiter.promise;
  }

  #scheduleCheck(): void {
    this.#isCheckScheduled = true;
    setTimeout(() => {
      this.#isCheckScheduled = false;
      this.#wake(this.#idle.keys());
    }, subscriberAuthCheckIntervalMs).unref();
  }

  #wake(subscribers: Iterable<Subscriber>): void {
    for (const subscriber of subscribers) {
      const idle = this.#idle.get(subscriber);
      if (idle === undefined) continue;
      this.#idle.delete(subscriber);
      // A position from before the wait may belong to a state that a snapshot has replaced.
      this.#enqueue({ ...idle.waiter, skipTo: idle.since === this.#dispatched ? undefined : this.#dispatched });
    }
  }

  #enqueue(waiter: Waiter): void {
    this.#ready.push(waiter);
    if (!this.#isRunning) void this.#run();
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#ready.length > 0) {
      await setImmediate();
      try {
        const logTimeMs = await this.#readClock();
        const batch = this.#ready.splice(0, subscribersPerTurnMax);
        const durationMs = subscriberWorkPerTurnMsMax / batch.length;
        for (const { resolve, skipTo } of batch) resolve({ logTimeMs, durationMs, skipTo });
      } catch (error) {
        for (const { reject } of this.#ready.splice(0)) reject(error);
      }
    }
    this.#isRunning = false;
  }
}
