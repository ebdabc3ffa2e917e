// The gRPC listener. It serves the RPCs defined in rpc-table.ts.
import { randomUUID } from 'node:crypto';
import type { DescMethod } from '@bufbuild/protobuf';
import {
  logVerbosity,
  type sendUnaryData,
  Server,
  type ServerOptions,
  type ServerReadableStream,
  type ServerUnaryCall,
  type ServerWritableStream,
  setLogVerbosity,
  status,
  type UntypedServiceImplementation,
} from '@grpc/grpc-js';
import { LockstepError } from '@lockstep/contract/errors';
import { withErrorHandler } from '@lockstep/core/peers/with-error-handler';
import type { RequestHandler, RejectedRequestHandler } from '../../request/api-request.ts';
import {
  requestBodyBytesMax,
  listenerShutdownGraceMs,
  connectionsMax,
  grpcConnectionIdleMs,
  grpcKeepaliveMs,
  grpcKeepaliveTimeoutMs,
  grpcSessionMegabytesMax,
  grpcStreamsMax,
  unauthenticatedConnectionsMax,
} from '../limits.ts';
import { type ErrorReply, toErrorReply, isEmptyReadResult } from '../../request/pipeline/5-respond/response-format.ts';
import { rejectAllTokens, ConnectionTracker } from '../connection-tracker.ts';
import type { Listener, ListenerOptions } from '../listener.ts';
import type { ClusterEpoch } from '../epoch-header.ts';
import { withEpochMetadata } from './epoch-metadata.ts';
import { toGrpcError } from './grpc-error.ts';
import { serveGrpcEventStream } from './grpc-events.ts';
import { startGrpcAcceptor } from './grpc-acceptor.ts';
import { toGenericCallResponse, createTypedResponseMapper } from './grpc-reply.ts';
import {
  type GrpcClientOriginResolver,
  parseGrpcCallMetadata,
  parseGenericCall,
  type GrpcMessage,
  describeRejectedCall,
  type RouteRequest,
} from './grpc-request.ts';
import { serveSnapshotDownload, serveSnapshotUpload } from './grpc-streams.ts';
import { HealthService } from './health.ts';
import { createErrorFieldNameMapper } from './invalid-field.ts';
import { createMessageLimitInterceptor } from './message-limits.ts';
import { getServiceDefinition, listMethods, loadDescriptors, loadProtos } from './protos.ts';
import { addReflectionService } from './reflection.ts';
import { type RpcRoute, rpcTable } from './rpc-table.ts';
import { createTypedRequestParser } from './typed-request.ts';
import { withStrictDecoding, UndecodableMessage } from './strict-message.ts';

export interface GrpcListenerOptions extends ListenerOptions {
  /** Returns the status that the health service reports. */
  readonly isServing: () => boolean;
  /** If omitted, responses name no epoch. */
  readonly clusterEpoch?: ClusterEpoch;
  readonly bodyBytesMax?: number;
  readonly unauthenticatedMax?: number;
  readonly closeGraceMs?: number;
  readonly handshakeTimeoutMs?: number;
  /** Returns the wall-clock time in milliseconds, which grpc-js uses for deadlines. */
  readonly nowMs: () => number;
}

/** Starts the gRPC listener and resolves once it accepts connections. */
export async function startGrpcListener(options: GrpcListenerOptions): Promise<Listener> {
  // grpc-js logs headers that it cannot parse, which may include a token.
  setLogVerbosity(logVerbosity.NONE);
  const unauthenticatedMax = options.unauthenticatedMax ?? unauthenticatedConnectionsMax;
  const connections = new ConnectionTracker(
    options.callers ?? rejectAllTokens,
    { connectionsMax, unauthenticatedMax, threadCount: options.threadCount },
    options.proxy,
  );
  const server = new Server({
    ...buildGrpcServerOptions(options.bodyBytesMax ?? requestBodyBytesMax),
    interceptors: [createMessageLimitInterceptor(connections, (call) => withEpochMetadata(call, options.clusterEpoch))],
  });
  const closing = new AbortController();
  const listener: ListenerContext = {
    closing: closing.signal,
    unansweredCalls: new Set(),
    resolveOrigin: (call) => connections.resolveOrigin(call.getPeer(), (name) => call.metadata.get(name).map(String)),
    handle: options.handle,
    onRefused: options.onRefused,
    newRequestId: options.newRequestId ?? randomUUID,
    nowMs: options.nowMs,
    onFault: options.onFault,
  };
  const descriptors = loadDescriptors();
  const protos = loadProtos();
  for (const name of Object.keys(rpcTable)) {
    const handlers = listMethods(descriptors, name).map((method) => [method.name, createHandler(listener, method)]);
    server.addService(withStrictDecoding(getServiceDefinition(protos, name)), Object.fromEntries(handlers));
  }
  addReflectionService(server, { ...listener, threadCount: options.threadCount });
  const health = new HealthService(options.isServing, Object.keys(rpcTable), listener.resolveOrigin, options);
  server.addService(getServiceDefinition(protos, 'grpc.health.v1.Health'), health.implementation);
  const acceptor = await startGrpcAcceptor(server, connections, options);
  return {
    port: acceptor.port,
    setCertificate: acceptor.setCertificate,
    close: async () => {
      health.close();
      closing.abort();
      const forceTimer = setTimeout(() => {
        // A client may report a connection that closes during a call as INTERNAL, which no retry policy covers.
        for (const respond of listener.unansweredCalls) respond(shutdownStatus);
        // Node writes HTTP/2 frames in an immediate callback, which runs before this one.
        setImmediate(() => {
          server.forceShutdown();
          connections.closeAll();
        });
      }, options.closeGraceMs ?? listenerShutdownGraceMs);
      // Wait only for the connections. After malformed traffic, an HTTP/2 session may never report its end.
      server.tryShutdown(() => undefined);
      await acceptor.close();
      clearTimeout(forceTimer);
    },
  };
}

/**
 * Returns the gRPC server's resource limits. By default, grpc-js limits neither streams nor memory (CVE-2024-37168).
 */
export function buildGrpcServerOptions(messageBytesMax: number): ServerOptions {
  return {
    'grpc.max_receive_message_length': messageBytesMax,
    'grpc.max_concurrent_streams': grpcStreamsMax,
    'grpc-node.max_session_memory': grpcSessionMegabytesMax,
    'grpc.keepalive_time_ms': grpcKeepaliveMs,
    'grpc.keepalive_timeout_ms': grpcKeepaliveTimeoutMs,
    'grpc.max_connection_idle_ms': grpcConnectionIdleMs,
    'grpc.enable_channelz': 0,
  };
}

/** Has no `ErrorInfo`, because the call may still take effect. */
const shutdownStatus = { code: status.UNAVAILABLE, details: 'the node shut down before the call completed' };

interface ListenerContext {
  /** Ends the event streams, which would otherwise delay a shutdown. */
  readonly closing: AbortSignal;
  /** The callbacks of the unary calls in progress. */
  readonly unansweredCalls: Set<sendUnaryData<GrpcMessage>>;
  readonly handle: RequestHandler;
  readonly onRefused: RejectedRequestHandler;
  readonly resolveOrigin: GrpcClientOriginResolver;
  readonly newRequestId: () => string;
  readonly nowMs: () => number;
  readonly onFault: (error: unknown, requestId: string) => void;
}

type SuccessResponse = Parameters<typeof toGenericCallResponse>[0];
interface Method {
  readonly nameInvalidField: (reply: ErrorReply, message: GrpcMessage) => ErrorReply;
  /** Whether the response message has a field for a wrapping token. Without one, a wrapped response would be lost. */
  readonly canWrap: boolean;
  readonly target: (message: GrpcMessage) => RouteRequest;
  readonly response: (result: SuccessResponse, requestId: string) => GrpcMessage;
}

type Handler = UntypedServiceImplementation[string];

function createHandler(listener: ListenerContext, rpc: DescMethod): Handler {
  if (rpc.methodKind !== 'unary') return createStreamingHandler(listener, rpc);
  const { input, output } = rpc;
  const method: Method = {
    nameInvalidField: createErrorFieldNameMapper(input),
    canWrap: output.fields.some(({ name }) => name.startsWith('wrap_info')),
    ...(rpc.name === 'Call'
      ? { target: parseGenericCall, response: toGenericCallResponse }
      : {
          target: createTypedRequestParser(getRoute(rpc), input),
          response: createTypedResponseMapper(getRoute(rpc).dataField, output),
        }),
  };
  return withErrorHandler(
    (call: ServerUnaryCall<GrpcMessage, GrpcMessage>, callback: sendUnaryData<GrpcMessage>) =>
      serve(listener, method, call, callback),
    (error, _call, callback) => {
      listener.onFault(error, '');
      callback(fallbackStatus);
    },
  );
}

function getRoute({ parent, name }: DescMethod): RpcRoute {
  const route = rpcTable[parent.typeName]?.[name];
  if (route === undefined) throw new Error(`the RPC table has no ${parent.typeName}.${name}`);
  return route;
}

/** Status sent if building the error response itself fails. */
const fallbackStatus = { code: status.INTERNAL, details: 'internal error' };

function createStreamingHandler(listener: ListenerContext, rpc: DescMethod): Handler {
  const name = `${rpc.parent.typeName}.${rpc.name}`;
  const path = 'sys/storage/raft/snapshot';
  const onFault = (error: unknown, call: ServerWritableStream<GrpcMessage, GrpcMessage>): void => {
    listener.onFault(error, '');
    call.emit('error', fallbackStatus);
  };
  switch (name) {
    case 'lockstep.sys.v1.EventService.Subscribe': {
      const options = { closing: listener.closing, parseTarget: createTypedRequestParser(getRoute(rpc), rpc.input) };
      return withErrorHandler(
        (call: ServerWritableStream<GrpcMessage, GrpcMessage>) => serveGrpcEventStream(listener, call, options),
        onFault,
      );
    }
    case 'lockstep.sys.v1.SysService.SaveSnapshot':
      return withErrorHandler(
        (call: ServerWritableStream<GrpcMessage, GrpcMessage>) => serveSnapshotDownload(listener, call, path),
        onFault,
      );
    case 'lockstep.sys.v1.SysService.RestoreSnapshot':
      return withErrorHandler(
        (call: ServerReadableStream<GrpcMessage, GrpcMessage>, callback: sendUnaryData<GrpcMessage>) => {
          const getPath = (first: GrpcMessage): string => (first['force'] === true ? `${path}-force` : path);
          return serveSnapshotUpload(listener, { call, callback, path: getPath });
        },
        (error, _call, callback) => {
          listener.onFault(error, '');
          callback(fallbackStatus);
        },
      );
    default:
      throw new Error(`no such streaming RPC: ${name}`);
  }
}

/** Serves a unary call. Rejects only if no response can be sent. */
async function serve(
  listener: ListenerContext,
  method: Method,
  call: ServerUnaryCall<GrpcMessage, GrpcMessage>,
  callback: sendUnaryData<GrpcMessage>,
): Promise<void> {
  const requestId = listener.newRequestId();
  const abortController = new AbortController();
  let target: RouteRequest | undefined;
  let hasResponded = false;
  // grpc-js also emits `cancelled` when the deadline passes, and when a call completes normally and its stream closes.
  call.once('cancelled', () => {
    if (!hasResponded) abortController.abort();
  });
  listener.unansweredCalls.add(callback);
  try {
    const context = parseGrpcCallMetadata(call, listener);
    if (call.request instanceof UndecodableMessage) throw call.request.error;
    if (!method.canWrap && context.wrapTtl !== undefined)
      throw new LockstepError('invalid-input', 'this RPC does not support x-vault-wrap-ttl; use SysService.Call');
    target = method.target(call.request);
    const reply = await listener.handle({ ...context, ...target, requestId, signal: abortController.signal });
    hasResponded = true;
    if (reply.kind === 'error') sendError(method.nameInvalidField(reply, call.request));
    else if (reply.kind === 'stream') {
      await reply.close();
      sendError({
        kind: 'error',
        code: 'unsupported-operation',
        messages: ['the response is too large for one message: use SaveSnapshot to stream it'],
      });
    } else if (reply.kind === 'events') {
      // Unreachable: the handler rejects a subscription unless `takesEvents` is set.
      throw new Error('the handler returned an event stream for a unary call');
    } else if (reply.kind === 'reply' && isEmptyReadResult(target.operation, reply.reply))
      sendError({ kind: 'error', code: 'not-found', messages: [] });
    else callback(null, method.response(reply, requestId));
  } catch (error) {
    const rejection = toErrorReply(error);
    if (rejection.code === 'internal') listener.onFault(error, requestId);
    sendError(
      await listener.onRefused({
        ...describeRejectedCall(call, target, listener.resolveOrigin),
        requestId,
        refusal: rejection,
      }),
    );
  } finally {
    listener.unansweredCalls.delete(callback);
  }

  function sendError(reply: ErrorReply): void {
    // Add a message to Vault's empty 404. Otherwise a gRPC caller would see only the status code.
    const isBare = reply.code === 'not-found' && reply.messages.join('') === '' && target !== undefined;
    callback(toGrpcError(isBare ? { ...reply, messages: [`no value found at ${target?.path}`] } : reply, requestId));
  }
}
