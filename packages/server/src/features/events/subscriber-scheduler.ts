import { setImmediate } from 'node:timers/promises';
import type { EventNotifier } from '../../apply/event-notifier.ts';
import { subscriberAuthCheckIntervalMs, subscribersPerTurnMax, subscriberWorkPerTurnMsMax } from './limits.ts';

/** A subscriber's permission to work in the current turn of the event loop. */
export interface TimeSlice {
  /** The log time, in milliseconds since the Unix epoch. */
  readonly logTimeMs: number;
  readonly durationMs: number;
}

type Waiter = PromiseWithResolvers<TimeSlice>;

/**
 * Runs a node's subscribers round-robin, in a bounded part of each event loop turn. They share one timer and one clock, so
 * their number delays only their own events. A subscriber that has waited longer processes more events in one slice.
 */
export class SubscriberScheduler {
  readonly #notifier: EventNotifier;
  readonly #readClock: () => Promise<number>;
  readonly #idle = new Set<Waiter>();
  readonly #ready: Waiter[] = [];
  #isListening = false;
  #isRunning = false;

  /** @param readClock - Returns the cluster's time. If it rejects, so does the wait of every subscriber that is ready. */
  constructor(notifier: EventNotifier, readClock: () => Promise<number>) {
    this.#notifier = notifier;
    this.#readClock = readClock;
  }

  /** Resolves after the subscribers that are already waiting for a slice. */
  waitForSlice(): Promise<TimeSlice> {
    const waiter = Promise.withResolvers<TimeSlice>();
    this.#enqueue([waiter]);
    return waiter.promise;
  }

  /** Waits for new events, or for the next authorization check, and then for a slice. */
  waitForEvents(): Promise<TimeSlice> {
    const waiter = Promise.withResolvers<TimeSlice>();
    this.#idle.add(waiter);
    if (!this.#isListening) void this.#listen();
    return waiter.promise;
  }

  async #listen(): Promise<void> {
    this.#isListening = true;
    await this.#notifier.next(subscriberAuthCheckIntervalMs);
    this.#isListening = false;
    this.#enqueue(this.#idle);
    this.#idle.clear();
  }

  #enqueue(waiters: Iterable<Waiter>): void {
    for (const waiter of waiters) this.#ready.push(waiter);
    if (!this.#isRunning) void this.#run();
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#ready.length > 0) {
      await setImmediate();
      try {
        const logTimeMs = await this.#readClock();
        const batch = this.#ready.splice(0, subscribersPerTurnMax);
        for (const { resolve } of batch) resolve({ logTimeMs, durationMs: subscriberWorkPerTurnMsMax / batch.length });
      } catch (error) {
        for (const { reject } of this.#ready.splice(0)) reject(error);
      }
    }
    this.#isRunning = false;
  }
}
