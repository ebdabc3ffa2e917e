import {
  type sendUnaryData,
  type ServerUnaryCall,
  type ServerWritableStream,
  status,
  type UntypedServiceImplementation,
} from '@grpc/grpc-js';
import { getNetworkPrefix } from '@lockstep/net/bounded-connections';
import { getThreadShare, type PortSharing } from '../port-sharing.ts';
import type { GrpcClientOriginResolver, GrpcMessage } from './grpc-request.ts';

/** Maximum concurrent health watches. Each load balancer holds one. */
export const healthWatchesMax = 256;
/** Interval between status checks for health watches. */
const healthWatchIntervalMs = 500;

type Status = 'SERVING' | 'NOT_SERVING' | 'SERVICE_UNKNOWN';
type Watch = ServerWritableStream<GrpcMessage, GrpcMessage>;

/**
 * Implements grpc.health.v1.Health. Calls `isServing` on each check, and every `healthWatchIntervalMs` while there are
 * watches.
 */
export class HealthService {
  readonly #isServing: () => boolean;
  readonly #services: ReadonlySet<string>;
  readonly #resolveOrigin: GrpcClientOriginResolver;
  readonly #networks = new WeakMap<Watch, string>();
  readonly #watches = new Map<Watch, Status>();
  readonly #watchesMax: number;
  #timer: NodeJS.Timeout | undefined;

  constructor(
    isServing: () => boolean,
    services: readonly string[],
    resolveOrigin: GrpcClientOriginResolver,
    sharing: PortSharing,
  ) {
    this.#watchesMax = getThreadShare(healthWatchesMax, sharing);
    this.#resolveOrigin = resolveOrigin;
    this.#isServing = isServing;
    this.#services = new Set(['', ...services]);
  }

  get implementation(): UntypedServiceImplementation {
    return {
      Check: (call: ServerUnaryCall<GrpcMessage, GrpcMessage>, callback: sendUnaryData<GrpcMessage>) => {
        const current = this.#status(call.request);
        if (current === 'SERVICE_UNKNOWN') callback({ code: status.NOT_FOUND, details: 'unknown service' });
        else callback(null, { status: current });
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

  #status(request: GrpcMessage): Status {
    const service = request['service'] ?? '';
    if (typeof service !== 'string' || !this.#services.has(service)) return 'SERVICE_UNKNOWN';
    return this.#isServing() ? 'SERVING' : 'NOT_SERVING';
  }

  #watch(call: Watch): void {
    this.#networks.set(call, getNetworkPrefix({ remoteAddress: this.#resolveOrigin(call).address }));
    if (this.#watches.size >= this.#watchesMax) this.#evictOne();
    const first = this.#status(call.request);
    this.#watches.set(call, first);
    call.write({ status: first });
    call.on('cancelled', () => this.#remove(call));
    this.#timer ??= setInterval(() => this.#publishChanges(), healthWatchIntervalMs).unref();
  }

  /**
   * Finds the client subnet with the most health watches and ends its oldest watch. This stops one client from taking
   * every slot.
   */
  #evictOne(): void {
    const byNetwork = Map.groupBy(this.#watches.keys(), (watch) => this.#networks.get(watch));
    const [most] = [...byNetwork.values()].toSorted((a, b) => b.length - a.length);
    const oldest = most?.[0];
    if (oldest === undefined) return;
    this.#watches.delete(oldest);
    oldest.emit('error', { code: status.RESOURCE_EXHAUSTED, details: 'too many health watches' });
  }

  #remove(call: Watch): void {
    this.#watches.delete(call);
    if (this.#watches.size > 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  #publishChanges(): void {
    for (const [watch, before] of this.#watches) {
      const current = this.#status(watch.request);
      if (current === before) continue;
      this.#watches.set(watch, current);
      watch.write({ status: current });
    }
  }
}
