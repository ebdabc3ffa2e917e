import { LockstepError } from '@lockstep/contract/errors';
import type { ReadableState } from '@lockstep/contract/state';
import { getNetworkPrefix } from '@lockstep/net/bounded-connections';
import type { Quota } from '@lockstep/engine-system/facts.generated';
import {
  findQuotasForRequest,
  type QuotaRequest,
  readRateLimitExemptPaths,
} from '@lockstep/engine-system/quotas/read-quotas';
import type { ApiRequest } from '../api-request.ts';

/** Maximum client addresses tracked for rate limit quotas (about 10 MiB). */
const rateLimitAddressesMax = 50_000;

type RateQuota = Pick<Quota, 'name' | 'milliRate' | 'intervalSeconds' | 'blockSeconds'> & {
  /** Replaces Vault's error message. */
  readonly message?: string;
};

/** The arguments of one call to `RateLimiter.count`. */
export type RateLimitCharge = readonly [quota: RateQuota, client: Pick<ApiRequest, 'path' | 'remoteAddress'>];

/** The charges of each item of a combined request. */
export interface ItemCharges {
  readonly charges: readonly RateLimitCharge[];
  readonly itemCount: number;
  readonly stage: 'received' | 'admitted';
}

interface Window {
  endsMs: number;
  used: number;
  isBlocked: boolean;
}

/** Enforces rate limit quotas per client address on this node. Counters are in memory and reset on restart. */
export class RateLimiter {
  readonly #windows = new Map<string, Window>();
  readonly #nowMs: () => number;
  #collected: RateLimitCharge[] | undefined;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Counts a request against the matching configured quotas. Throws `rate-limited` if one is exceeded. */
  take(
    system: Pick<ReadableState, 'get'>,
    request: Pick<ApiRequest, 'remoteAddress'> & QuotaRequest,
    isSelected: (quota: Quota) => boolean = () => true,
  ): void {
    const { path, remoteAddress } = request;
    const quotas = findQuotasForRequest(system, { ...request, kind: 'rate-limit' }).filter(isSelected);
    if (quotas.length === 0 || readRateLimitExemptPaths(system).some((exempt) => path.startsWith(exempt))) return;
    for (const quota of quotas) this.count(quota, { path, remoteAddress });
  }

  /** Returns the charges that `run` makes, without counting them. A request worker sends them to the main thread. */
  collect(run: () => void): readonly RateLimitCharge[] {
    const collected: RateLimitCharge[] = [];
    this.#collected = collected;
    try {
      run();
    } finally {
      this.#collected = undefined;
    }
    return collected;
  }

  /** Counts a request against the given quota. Throws `rate-limited` if the quota is exceeded. */
  count(quota: RateQuota, { path, remoteAddress }: Pick<ApiRequest, 'path' | 'remoteAddress'>): void {
    if (this.#collected !== undefined) return void this.#collected.push([quota, { path, remoteAddress }]);
    const window = this.#getWindow(quota, getNetworkPrefix({ remoteAddress }));
    window.used += 1;
    if (isWithinRate(window.used, quota)) return;
    // Start the block only once, so that further requests do not extend it.
    if (quota.blockSeconds > 0 && !window.isBlocked) window.endsMs = this.#nowMs() + quota.blockSeconds * 1_000;
    window.isBlocked = true;
    throw createQuotaError(quota, path);
  }

  /**
   * Counts a combined request. Its items count only once it is admitted, because the client repeats declined ones
   * singly. On receipt, it counts against a second counter with the same rate, which bounds the declined requests.
   *
   * @throws {LockstepError} `rate-limited` if a quota lacks room for all items. No item is then counted.
   */
  countItems({ charges, itemCount, stage }: ItemCharges): void {
    const windows = charges.map(([quota, client]) => {
      const window = this.#getWindow(quota, getNetworkPrefix(client));
      if (!isWithinRate(window.used + itemCount, quota)) throw createQuotaError(quota, client.path);
      return window;
    });
    if (stage === 'admitted') for (const window of windows) window.used += itemCount;
    else for (const [quota, client] of charges) this.count({ ...quota, name: `${quota.name}\ncombined` }, client);
  }

  #getWindow(quota: RateQuota, address: string): Window {
    // The key includes the quota's settings, so changing them starts a new window.
    const name = [quota.name, quota.milliRate, quota.intervalSeconds, address].join('\n');
    const now = this.#nowMs();
    const current = this.#windows.get(name);
    if (current !== undefined && current.endsMs > now) return current;
    // Evict the oldest counter if the table is full. An attacker could fill the table to reset a counter, but gains
    // little: that takes many addresses, and each address already has its own quota.
    const [oldest] = this.#windows.keys();
    if (this.#windows.size >= rateLimitAddressesMax && oldest !== undefined) this.#windows.delete(oldest);
    // Lengthen the window for rates below 1. For example, 0.5 requests per second becomes one request every two
    // seconds.
    const stretch = Math.max(1, 1_000 / quota.milliRate);
    const window = { endsMs: now + quota.intervalSeconds * 1_000 * stretch, used: 0, isBlocked: false };
    this.#windows.delete(name);
    this.#windows.set(name, window);
    return window;
  }
}

function isWithinRate(requests: number, { milliRate }: RateQuota): boolean {
  return requests * 1_000 <= Math.max(1_000, milliRate);
}

function createQuotaError(quota: RateQuota, path: string): LockstepError {
  const message = quota.message ?? `request path "${path}": rate limit quota exceeded`;
  return new LockstepError('rate-limited', message, { subcode: 'rate-limit-quota' });
}
