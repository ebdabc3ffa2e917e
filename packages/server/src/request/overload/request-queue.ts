import type { EventLoopMonitor } from '@lockstep/core/peers/handshake-limiter';
import { protectedRequestsMax, queueDelayTargetMs, waitingRequestsMax, windowPeriodMs } from './limits.ts';
import { OverloadDetector } from './overload-detector.ts';
import { type Share, ShareTree } from '../../offload/share-tree.ts';

/** A token's request is exempt only while the token has at most this many waiting in its class. */
const protectedRequestsPerClientMax = 16;
/** Maximum requests that leave the queue by shedding in one event loop turn. */
const shedPerTurnMax = 256;
/** Smallest window: enough for requests to share fsyncs and round trips. */
export const windowSlotsMin = 128;
/** Smallest window while the thread is busy. More requests would then only lengthen its turns. */
const busyWindowSlotsMin = 64;
/** Largest window, which bounds the work that resumes at once after a pause. */
const windowSlotsMax = 2_048;
/**
 * Slots beyond the window, so that a modest client does not wait for another's requests to complete. Each level of the
 * shares has this many, so that one tenant's tokens cannot take those of other tenants or of priority requests.
 */
const reservedSlots = 32;
/** A share may use the reserved slots of its level while it has fewer requests running than this. */
const reservedSlotsPerClient = 16;
/** Time after which a request gives up its slot if the thread is not busy. It is waiting, such as for a database. */
const slotHoldMs = 500;
/** Event loop utilization above which slow requests are waiting for the thread itself, and keep their slots. */
const busyUtilization = 0.8;

/** A request that has to wait. The queue calls either `start` or `drop`, once. */
export interface QueuedRequest {
  /** The path to the request's share, such as its namespace and then its token. It must not be empty. */
  readonly shareKeys: readonly string[];
  /** Exempts the request from shedding, within limits for its share and for the queue. */
  readonly isProtected: boolean;
  /** Exempts the request from shedding and from the queue's limits. The queue's owner bounds such requests. */
  readonly isDeferred?: boolean;
  /**
   * The number of requests as which it counts in the window, in its share and in the length of the backlog.
   * Defaults to 1.
   */
  readonly weight?: number;
  /** Reports whether nobody needs the result any more. */
  readonly isAbandoned: (waitedMs: number) => boolean;
  readonly start: (slot: Slot, waitedMs: number) => void;
  readonly drop: (reason: 'shed' | 'abandoned') => void;
}

/** A running request's place in the window. */
export interface Slot {
  readonly startedMs: number;
  readonly weight: number;
  readonly share: Share<QueuedRequest> | undefined;
  /** The reserve that the slot belongs to, if it is beyond the window. */
  readonly reserve?: Reserve | undefined;
}

interface QueueEntry {
  readonly queuedMs: number;
  readonly share: Share<QueuedRequest>;
}

/** The reserved slots of one level of the shares. */
interface Reserve {
  usedSlots: number;
}

/**
 * Bounds the running requests by a window, and queues the others fairly. The window keeps event loop turns short and
 * bounds the writes that wait for a commit. Excess requests therefore wait here, where their delay can be measured,
 * and not in the kernel's socket buffers.
 *
 * The queue has no timers. Its owner calls `advance` while requests are waiting.
 */
export class RequestQueue {
  readonly #loop: EventLoopMonitor;
  readonly #detector = new OverloadDetector();
  readonly #shares = new ShareTree<QueuedRequest>();
  readonly #waiting = new Map<QueuedRequest, QueueEntry>();
  /** The waiting requests that may be shed, oldest first. Only their delay starts shedding. */
  readonly #sheddable = new Map<QueuedRequest, QueueEntry>();
  #sheddableWeight = 0;
  #deferredCount = 0;
  /** Oldest first. */
  readonly #slots = new Set<Slot>();
  #runningWeight = 0;
  /** Indexed by the depth of a share. */
  readonly #reserves: Reserve[] = [];
  #window = windowSlotsMin;
  #period = { startMs: 0, completed: 0 };
  #hasCompleted = false;
  #lastQueuedMs = 0;

  constructor(loop: EventLoopMonitor) {
    this.#loop = loop;
  }

  get waitingCount(): number {
    return this.#waiting.size;
  }

  /** The waiting requests that count toward `waitingRequestsMax`. */
  get limitedCount(): number {
    return this.#waiting.size - this.#deferredCount;
  }

  /** Returns a slot if a request may start at once. Otherwise the request must be passed to `add`. */
  tryStart(weight = 1): Slot | undefined {
    if (this.#waiting.size > 0 || this.#runningWeight >= this.#window) return undefined;
    const slot = { startedMs: this.#loop.nowMs(), share: undefined, weight };
    // Either condition alone also occurs during an overload: after a batch completes, and after a long turn.
    if (this.#runningWeight < this.#window / 2 && slot.startedMs - this.#lastQueuedMs > 2 * queueDelayTargetMs)
      this.#detector.reset();
    this.#slots.add(slot);
    this.#runningWeight += weight;
    return slot;
  }

  add(request: QueuedRequest): void {
    const nowMs = this.#loop.nowMs();
    this.#lastQueuedMs = nowMs;
    if (this.#sheddable.size === 0) this.#detector.observe(nowMs, 0, 0);
    const entry = { queuedMs: nowMs, share: this.#shares.add(request.shareKeys, request) };
    const isProtected =
      request.isProtected &&
      entry.share.items.size <= protectedRequestsPerClientMax &&
      this.limitedCount - this.#sheddable.size < protectedRequestsMax;
    this.#waiting.set(request, entry);
    if (request.isDeferred === true) this.#deferredCount += 1;
    else if (!isProtected) {
      this.#sheddable.set(request, entry);
      this.#sheddableWeight += request.weight ?? 1;
    }
    if (this.limitedCount > waitingRequestsMax) this.#shedOldest(1, Number.POSITIVE_INFINITY);
  }

  /** Records that a started request has completed. */
  complete(slot: Slot): void {
    this.#release(slot);
    this.#period.completed += slot.weight;
    this.#hasCompleted = true;
  }

  /** Starts the requests that fit in the window. If the node is overloaded, sheds those that have waited too long. */
  advance(): void {
    const nowMs = this.#loop.nowMs();
    if (nowMs - this.#period.startMs >= windowPeriodMs) this.#endPeriod(nowMs);
    this.#startWaiting(nowMs);
    if (this.#hasCompleted) {
      const oldestMs = this.#sheddable.values().next().value?.queuedMs ?? nowMs;
      this.#detector.observe(nowMs, nowMs - oldestMs, this.#sheddableWeight);
    }
    this.#hasCompleted = false;
    if (this.#detector.isOverloaded(nowMs)) this.#shedOldest(shedPerTurnMax, nowMs - queueDelayTargetMs);
  }

  #endPeriod(nowMs: number): void {
    const completed = (this.#period.completed * windowPeriodMs) / (nowMs - this.#period.startMs);
    const isBusy = this.#loop.utilization() > busyUtilization;
    this.#window = Math.min(windowSlotsMax, Math.max(isBusy ? busyWindowSlotsMin : windowSlotsMin, completed));
    this.#period = { startMs: nowMs, completed: 0 };
    if (isBusy) return;
    for (const slot of this.#slots) {
      if (nowMs - slot.startedMs < slotHoldMs) break;
      this.#release(slot);
    }
  }

  #startWaiting(nowMs: number): void {
    // A top-level share whose next request has no slot must not keep the others from their reserves.
    const blockedKeys = new Set<string | undefined>();
    const peek = (): QueuedRequest | undefined =>
      this.#shares.peek(({ depth, key }) => depth > 1 || !blockedKeys.has(key));
    for (let request = peek(); request !== undefined; request = peek()) {
      const waiting = this.#waiting.get(request);
      if (waiting === undefined) throw new Error('a request has a share but is not waiting');
      const { share, queuedMs } = waiting;
      const isFull = this.#runningWeight >= this.#window;
      const reserve = isFull ? this.#findReserve(share) : undefined;
      if (isFull && reserve === undefined) {
        blockedKeys.add(request.shareKeys[0]);
        continue;
      }
      this.#dequeue(request);
      if (request.isDeferred === true) this.#deferredCount -= 1;
      if (request.isAbandoned(nowMs - queuedMs)) {
        this.#shares.remove(share, request);
        request.drop('abandoned');
        continue;
      }
      const slot = { startedMs: nowMs, share, reserve, weight: request.weight ?? 1 };
      this.#runningWeight += slot.weight;
      if (reserve !== undefined) reserve.usedSlots += slot.weight;
      this.#shares.start(share, request, slot.weight);
      this.#slots.add(slot);
      request.start(slot, nowMs - queuedMs);
    }
  }

  /** Returns the deepest reserve that has a free slot for `leaf` or one of its ancestors. */
  #findReserve(leaf: Share<QueuedRequest>): Reserve | undefined {
    for (let share = leaf; share.parent !== undefined && share.running < reservedSlotsPerClient; share = share.parent) {
      const reserve = this.#reserves[share.depth] ?? { usedSlots: 0 };
      this.#reserves[share.depth] = reserve;
      if (reserve.usedSlots < reservedSlots) return reserve;
    }
    return undefined;
  }

  #shedOldest(countMax: number, queuedBeforeMs: number): void {
    let count = 0;
    for (const [request, { queuedMs, share }] of this.#sheddable) {
      if (queuedMs >= queuedBeforeMs || ++count > countMax) return;
      this.#dequeue(request);
      this.#shares.remove(share, request);
      request.drop('shed');
    }
  }

  #dequeue(request: QueuedRequest): void {
    this.#waiting.delete(request);
    if (this.#sheddable.delete(request)) this.#sheddableWeight -= request.weight ?? 1;
  }

  #release(slot: Slot): void {
    if (!this.#slots.delete(slot)) return;
    this.#runningWeight -= slot.weight;
    if (slot.share !== undefined) this.#shares.finish(slot.share, slot.weight);
    if (slot.reserve !== undefined) slot.reserve.usedSlots -= slot.weight;
  }
}
