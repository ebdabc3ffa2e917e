import { randomInt } from 'node:crypto';
import type { ClientOptions } from './client.ts';
import { regionReturnDelayMsMax } from './limits.ts';

type AddressOptions = Pick<ClientOptions, 'addresses' | 'fallbackAddresses'>;

/** Returns the preferred addresses, followed by the fallback addresses. `AddressSelector` returns indexes into this list. */
export function listAddresses({ addresses, fallbackAddresses = [] }: AddressOptions): readonly string[] {
  return [...addresses, ...fallbackAddresses];
}

/** Starts each list at a random address. A client begins with its first address, so this spreads a fleet over the nodes. */
export function shuffleAddresses({ addresses, fallbackAddresses = [] }: AddressOptions): Required<AddressOptions> {
  const rotate = (list: readonly string[]): readonly string[] => {
    const first = randomInt(Math.max(1, list.length));
    return [...list.slice(first), ...list.slice(0, first)];
  };
  return { addresses: rotate(addresses), fallbackAddresses: rotate(fallbackAddresses) };
}

/**
 * Selects the address of each attempt. The selector keeps an address until it fails, and then takes the next one of the same
 * list. It changes lists after all addresses of one have failed in a row. While it uses a fallback address, it periodically offers
 * one preferred address, and returns to it if it works.
 */
export class AddressSelector {
  readonly count: number;
  readonly #preferredCount: number;
  readonly #now: () => number;
  #current = 0;
  /** Consecutive failures in the list of the current address. */
  #failureCount = 0;
  #probeCount = 0;
  #probeAtMs = 0;

  /**
   * @param now - A monotonic clock, in milliseconds.
   * @throws {TypeError} If `addresses` is empty.
   */
  constructor(options: AddressOptions, now = (): number => performance.now()) {
    if (options.addresses.length === 0) throw new TypeError('a client needs at least one address');
    this.count = listAddresses(options).length;
    this.#preferredCount = options.addresses.length;
    this.#now = now;
  }

  get current(): number {
    return this.#current;
  }

  isFallback(index: number): boolean {
    return index >= this.#preferredCount;
  }

  /** Returns the next preferred address if it is time to try one again. Only one caller in each interval gets it. */
  takeProbe(): number | undefined {
    if (!this.isFallback(this.#current) || this.#now() < this.#probeAtMs) return undefined;
    this.#postponeProbe();
    return this.#probeCount++ % this.#preferredCount;
  }

  recordSuccess(index: number): void {
    if (this.isFallback(this.#current) && !this.isFallback(index)) this.#current = index;
    if (index === this.#current) this.#failureCount = 0;
  }

  /** Concurrent failures at one address advance the selector once. A failed probe does not advance it. */
  recordFailure(index: number): void {
    if (index !== this.#current) return;
    const [start, end] = this.isFallback(index) ? [this.#preferredCount, this.count] : [0, this.#preferredCount];
    if (++this.#failureCount < end - start || end - start === this.count) {
      this.#current = index + 1 < end ? index + 1 : start;
      return;
    }
    this.#failureCount = 0;
    this.#current = end % this.count;
    this.#postponeProbe();
  }

  /** The delay is random, so that clients that left together return apart. */
  #postponeProbe(): void {
    this.#probeAtMs = this.#now() + randomInt(regionReturnDelayMsMax / 2, regionReturnDelayMsMax);
  }
}
