import type { Socket } from 'node:net';

/** Maximum bytes buffered per direction of a proxied connection, about one TCP window. */
const proxyQueuedBytesMax = 1024 * 1024;

/** Simulated condition of a one-way link. Over TCP, packet loss appears as a stall or eventually a reset. */
export type LinkCondition =
  | { readonly kind: 'healthy' }
  /** Data is silently buffered. It is delivered when the link heals, unless the connection was reset. */
  | { readonly kind: 'cut' }
  | { readonly kind: 'delay'; readonly ms: number; readonly spreadMs: number }
  /** Each chunk stalls the connection with probability `chance` (0 to 1), simulating a retransmission. */
  | { readonly kind: 'loss'; readonly chance: number; readonly stallMs: number };

export interface ProxyTrafficCounts {
  bytes: number;
  held: number;
  delayed: number;
  lost: number;
}

interface Chunk {
  /** The data, or undefined for end of stream. */
  readonly bytes: Buffer | undefined;
  readonly dueMs: number;
}

/** One direction of a proxied connection. Preserves byte order under all link conditions. */
export class OneWayProxyPipe {
  readonly #from: Socket;
  readonly #to: Socket;
  readonly #condition: () => LinkCondition;
  readonly #random: () => number;
  readonly #counts: ProxyTrafficCounts;
  readonly #queue: Chunk[] = [];
  #queuedBytes = 0;
  #lastDueMs = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(options: {
    readonly from: Socket;
    readonly to: Socket;
    readonly condition: () => LinkCondition;
    readonly random: () => number;
    readonly counts: ProxyTrafficCounts;
  }) {
    this.#from = options.from;
    this.#to = options.to;
    this.#condition = options.condition;
    this.#random = options.random;
    this.#counts = options.counts;
    this.#from.on('data', (bytes: Buffer) => this.#enqueue(bytes));
    this.#from.on('end', () => this.#enqueue(undefined));
    this.#to.on('drain', () => this.pump());
    this.#to.on('close', () => clearTimeout(this.#timer));
  }

  /**
   * Forwards the queued chunks whose simulated delay has elapsed. Must also be called when the link condition changes.
   */
  pump(): void {
    clearTimeout(this.#timer);
    while (!this.#to.destroyed && !this.#to.writableNeedDrain) {
      const [next] = this.#queue;
      if (next === undefined || this.#condition().kind === 'cut') break;
      const waitMs = next.dueMs - performance.now();
      if (waitMs > 0) {
        this.#timer = setTimeout(() => this.pump(), waitMs);
        break;
      }
      this.#queue.shift();
      this.#queuedBytes -= next.bytes?.length ?? 0;
      if (next.bytes === undefined) this.#to.end();
      else this.#to.write(next.bytes);
    }
    if (this.#queuedBytes < proxyQueuedBytesMax) this.#from.resume();
  }

  #enqueue(bytes: Buffer | undefined): void {
    this.#counts.bytes += bytes?.length ?? 0;
    this.#queuedBytes += bytes?.length ?? 0;
    // Preserve byte order: never schedule a chunk for delivery before the previous one.
    this.#lastDueMs = Math.max(this.#lastDueMs, performance.now() + this.#waitMs());
    this.#queue.push({ bytes, dueMs: this.#lastDueMs });
    // Apply backpressure, like a full TCP window.
    if (this.#queuedBytes >= proxyQueuedBytesMax) this.#from.pause();
    this.pump();
  }

  #waitMs(): number {
    const condition = this.#condition();
    switch (condition.kind) {
      case 'healthy':
        return 0;
      case 'cut':
        this.#counts.held++;
        return 0;
      case 'delay':
        this.#counts.delayed++;
        return condition.ms + this.#random() * condition.spreadMs;
      case 'loss':
        if (this.#random() >= condition.chance) return 0;
        this.#counts.lost++;
        return condition.stallMs * (1 + this.#random());
      default:
        return condition satisfies never;
    }
  }
}
