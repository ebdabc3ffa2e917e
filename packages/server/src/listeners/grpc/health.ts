import {
  type sendUnaryData,
  type ServerUnaryCall,
  type ServerWritableStream,
  status,
  type UntypedServiceImplementation,
} from '@grpc/grpc-js';
import { networkOf } from '@lockstep/net/bounded-connections';
import { healthWatchesMax, healthWatchMs } from '../limits.ts';
import type { Message } from './grpc-request.ts';

type Status = 'SERVING' | 'NOT_SERVING' | 'SERVICE_UNKNOWN';
type Watch = ServerWritableStream<Message, Message>;

/**
 * Implements grpc.health.v1.Health. Calls `isServing` on each check, and every `healthWatchMs` while there are watches.
 */
export class HealthService {
  readonly #isServing: () => boolean;
  readonly #services: ReadonlySet<string>;
  readonly #watches = new Map<Watch, Status>();
  #timer: NodeJS.Timeout | undefined;

  constructor(isServing: () => boolean, services: readonly string[]) {
    this.#isServing = isServing;
    this.#services = new Set(['', ...services]);
  }

  get implementation(): UntypedServiceImplementation {
    return {
      Check: (call: ServerUnaryCall<Message, Message>, answer: sendUnaryData<Message>) => {
        const now = this.#status(call.request);
        if (now === 'SERVICE_UNKNOWN') answer({ code: status.NOT_FOUND, details: 'unknown service' });
        else answer(null, { status: now });
      },
      Watch: (call: Watch) => this.#watch(call),
    };
  }

  /** Ends all watches, which would otherwise delay the server's shutdown. */
  close(): void {
    for (const watch of this.#watches.keys()) watch.end();
    this.#watches.clear();
    clearInterval(this.#timer);
  }

  #status(request: Message): Status {
    const service = request['service'] ?? '';
    if (typeof service !== 'string' || !this.#services.has(service)) return 'SERVICE_UNKNOWN';
    return this.#isServing() ? 'SERVING' : 'NOT_SERVING';
  }

  #watch(call: Watch): void {
    if (this.#watches.size >= healthWatchesMax) this.#endOne();
    const first = this.#status(call.request);
    this.#watches.set(call, first);
    call.write({ status: first });
    call.on('cancelled', () => this.#forget(call));
    this.#timer ??= setInterval(() => this.#tell(), healthWatchMs).unref();
  }

  /** Ends the oldest watch of the network that has the most, so that one client cannot take every slot. */
  #endOne(): void {
    const byNetwork = Map.groupBy(this.#watches.keys(), (watch) =>
      networkOf({ remoteAddress: watch.getPeer().replace(/:\d+$/, '') }),
    );
    const [most] = [...byNetwork.values()].toSorted((a, b) => b.length - a.length);
    const oldest = most?.[0];
    if (oldest === undefined) return;
    this.#watches.delete(oldest);
    oldest.emit('error', { code: status.RESOURCE_EXHAUSTED, details: 'too many health watches' });
  }

  #forget(call: Watch): void {
    this.#watches.delete(call);
    if (this.#watches.size > 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  #tell(): void {
    for (const [watch, before] of this.#watches) {
      const now = this.#status(watch.request);
      if (now === before) continue;
      this.#watches.set(watch, now);
      watch.write({ status: now });
    }
  }
}
