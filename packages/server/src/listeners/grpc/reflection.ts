import { type Server, type ServerDuplexStream, status } from '@grpc/grpc-js';
import { getNetworkPrefix } from '@lockstep/net/bounded-connections';
import { getThreadShare, type PortSharing } from '../port-sharing.ts';
import type { GrpcClientOriginResolver } from './grpc-request.ts';
import {
  createReflectionResponder,
  type ReflectionRequest,
  type ReflectionResponder,
  reflectionRequest,
} from './reflection-response.ts';

/** Maximum open reflection streams. A stream whose client does not read holds one response of up to about 70 KiB. */
const reflectionStreamsMax = 64;
/** Maximum open reflection streams per client subnet, so that one client cannot take them all. */
export const reflectionStreamsPerNetworkMax = 16;
/** Maximum requests per reflection stream. Describing the whole API takes about one per file. */
export const reflectionRequestsPerStreamMax = 128;
/** Maximum reflection requests per second from all clients, which bounds the responses to about 17 MiB per second. */
export const reflectionRequestsPerSecondMax = 256;
/** Maximum size of a reflection request, which holds one name and is repeated in the response. */
export const reflectionRequestBytesMax: number = 1 * 1024;

type Call = ServerDuplexStream<ReflectionRequest, Uint8Array>;

interface ReflectionContext extends PortSharing {
  readonly resolveOrigin: GrpcClientOriginResolver;
  readonly nowMs: () => number;
}

/**
 * Adds gRPC server reflection (v1 and v1alpha). It needs no token, because the descriptors are the same in every
 * cluster. The streams are rate-limited, because a request of a few bytes returns a whole file.
 */
export function addReflectionService(server: Server, listener: ReflectionContext): void {
  const limiter = new ReflectionLimiter(listener, createReflectionResponder());
  for (const version of ['v1', 'v1alpha']) {
    const path = `/grpc.reflection.${version}.ServerReflection/ServerReflectionInfo`;
    server.register(
      path,
      (call: Call) => limiter.serve(call),
      (bytes: Uint8Array) => Buffer.from(bytes),
      decodeRequest,
      'bidi',
    );
  }
}

function decodeRequest(bytes: Buffer): ReflectionRequest {
  if (bytes.length > reflectionRequestBytesMax)
    throw new RangeError(`a reflection request must be at most ${reflectionRequestBytesMax} bytes`);
  return reflectionRequest.decode(bytes);
}

/** Bounds the open reflection streams and the rate of their requests. */
class ReflectionLimiter {
  readonly #listener: ReflectionContext;
  readonly #respond: ReflectionResponder;
  /** The client subnet of each open stream. */
  readonly #networks = new Map<Call, string>();
  #second = 0;
  #requestsInSecond = 0;

  constructor(listener: ReflectionContext, respond: ReflectionResponder) {
    this.#listener = listener;
    this.#respond = respond;
  }

  serve(call: Call): void {
    const network = getNetworkPrefix({ remoteAddress: this.#listener.resolveOrigin(call).address });
    const sameNetwork = [...this.#networks.values()].filter((other) => other === network).length;
    if (
      this.#networks.size >= getThreadShare(reflectionStreamsMax, this.#listener) ||
      sameNetwork >= getThreadShare(reflectionStreamsPerNetworkMax, this.#listener)
    )
      return reject(call, 'too many reflection streams are open');
    if (!this.#admitRequest()) return reject(call, 'too many reflection requests');
    this.#networks.set(call, network);
    // grpc-js also emits `cancelled` when a call completes normally and its stream closes.
    call.once('cancelled', () => this.#networks.delete(call));
    call.on('end', () => call.end());
    let requestCount = 0;
    call.on('data', (request: ReflectionRequest) => {
      call.write(this.#respond(request));
      requestCount += 1;
      if (requestCount >= reflectionRequestsPerStreamMax || !this.#admitRequest())
        reject(call, 'too many reflection requests');
    });
  }

  #admitRequest(): boolean {
    const second = Math.floor(this.#listener.nowMs() / 1000);
    this.#requestsInSecond = second === this.#second ? this.#requestsInSecond + 1 : 1;
    this.#second = second;
    return this.#requestsInSecond <= getThreadShare(reflectionRequestsPerSecondMax, this.#listener);
  }
}

function reject(call: Call, reason: string): void {
  call.pause().removeAllListeners('data');
  call.emit('error', { code: status.RESOURCE_EXHAUSTED, details: `${reason}; try again later` });
}
