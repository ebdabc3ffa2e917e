import {
  type handleBidiStreamingCall,
  type Server,
  type ServerDuplexStream,
  type ServiceDefinition,
  status,
} from '@grpc/grpc-js';
import type { PackageDefinition } from '@grpc/proto-loader';
import { ReflectionService } from '@grpc/reflection';
import { message, repeatedBytes } from '@lockstep/contract/wire';
import { getNetworkPrefix } from '@lockstep/net/bounded-connections';
import {
  reflectionRequestBytesMax,
  reflectionRequestsPerSecondMax,
  reflectionRequestsPerStreamMax,
  reflectionStreamsMax,
  reflectionStreamsPerNetworkMax,
} from '../limits.ts';
import { getThreadShare, type PortSharing } from '../port-sharing.ts';
import { computeOnce } from './compute-once.ts';
import type { GrpcClientOriginResolver } from './grpc-request.ts';
import { readDescriptorSet } from './protos.ts';

type Call = ServerDuplexStream<object, object>;
type Handler = handleBidiStreamingCall<object, object>;

interface ReflectionContext extends PortSharing {
  readonly resolveOrigin: GrpcClientOriginResolver;
  readonly nowMs: () => number;
}

/** google.protobuf.FileDescriptorSet, with its files left encoded. */
const fileDescriptorSet = message({ file: repeatedBytes(1) });

const loadReflectionService = computeOnce(() => {
  const fileDescriptorProtos = fileDescriptorSet.decode(readDescriptorSet()).file.map((file) => Buffer.from(file));
  // The other properties are placeholders, because the reflection library reads only `fileDescriptorProtos`.
  const api: PackageDefinition = {
    api: { format: 'Protocol Buffer 3 EnumDescriptorProto', type: {}, fileDescriptorProtos },
  };
  return new ReflectionService(api);
});

/**
 * Adds gRPC server reflection (v1 and v1alpha). It needs no token, because the descriptors are the same in every
 * cluster. The streams are rate-limited, because a request of a few bytes returns a whole file.
 */
export function addReflectionService(server: Server, listener: ReflectionContext): void {
  const limiter = new ReflectionLimiter(listener);
  loadReflectionService().addToServer({
    addService: (service, { ServerReflectionInfo: serve }) =>
      server.addService(withRequestSizeLimit(service), {
        ServerReflectionInfo: (call: Call) => limiter.serve(call, serve as Handler),
      }),
  });
}

function withRequestSizeLimit(service: ServiceDefinition): ServiceDefinition {
  return Object.fromEntries(
    Object.entries(service).map(([name, method]) => {
      const requestDeserialize = (bytes: Buffer): unknown => {
        if (bytes.length > reflectionRequestBytesMax)
          throw new RangeError(`a reflection request must be at most ${reflectionRequestBytesMax} bytes`);
        return method.requestDeserialize(bytes);
      };
      return [name, { ...method, requestDeserialize }];
    }),
  );
}

/** Bounds the open reflection streams and the rate of their requests. */
class ReflectionLimiter {
  readonly #listener: ReflectionContext;
  /** The client subnet of each open stream. */
  readonly #networks = new Map<Call, string>();
  #second = 0;
  #requestsInSecond = 0;

  constructor(listener: ReflectionContext) {
    this.#listener = listener;
  }

  serve(call: Call, handler: Handler): void {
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
    handler(call);
    let requestCount = 0;
    // The reflection library has already responded to the request when this callback runs. Exceeding a limit therefore
    // ends the stream before its next request.
    call.on('data', () => {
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
