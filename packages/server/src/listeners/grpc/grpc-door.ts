// The gRPC listener. It serves the RPCs defined in rpc-table.ts.
import { randomUUID } from 'node:crypto';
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
import type { ServiceDefinition } from '@grpc/proto-loader';
import { LockstepError } from '@lockstep/contract/errors';
import { contained } from '@lockstep/core/peers/contained';
import type { Handle, OnRefused } from '../../request/door.ts';
import {
  bodyBytesMax,
  closeGraceMs,
  connectionsMax,
  grpcConnectionIdleMs,
  grpcKeepaliveMs,
  grpcKeepaliveTimeoutMs,
  grpcSessionMegabytesMax,
  grpcStreamsMax,
  strangerConnectionsMax,
} from '../limits.ts';
import { type ErrorReply, errorReplyOf, isNothing } from '../../request/reply-shape.ts';
import { type Callers, noCallers, Visitors } from '../visitors.ts';
import { grpcError } from './grpc-error.ts';
import { serveEvents } from './grpc-events.ts';
import { type GrpcListener, openGrpcListener } from './grpc-listener.ts';
import { callResponse, typedResponse } from './grpc-reply.ts';
import { callContext, callTarget, type Message, readableCall, type Target, typedTarget } from './grpc-request.ts';
import { serveDownload, serveUpload } from './grpc-streams.ts';
import { HealthService } from './health.ts';
import { messageBounds } from './message-bounds.ts';
import { pathTemplate } from './path-template.ts';
import { jsonFieldsOf, loadProtos, serviceOf } from './protos.ts';
import { rpcTable } from './rpc-table.ts';
import { strictService, Undecodable } from './strict-message.ts';

export interface GrpcDoorOptions {
  readonly host: string;
  /** Port to listen on. 0 selects a free port. */
  readonly port: number;
  /**
   * PEM key and certificate. If omitted, the listener uses plaintext HTTP/2, which is allowed only in `dev` mode on
   * loopback.
   */
  readonly tls?: { readonly key: string | Buffer; readonly cert: string | Buffer } | undefined;
  readonly handle: Handle;
  readonly onRefused: OnRefused;
  /** Token lookup for the connection limits. If omitted, all clients count as unauthenticated. */
  readonly callers?: Callers;
  /** Returns the status that the health service reports. */
  readonly isServing: () => boolean;
  readonly bodyBytesMax?: number;
  readonly strangersMax?: number;
  readonly closeGraceMs?: number;
  readonly handshakeTimeoutMs?: number;
  readonly newRequestId?: () => string;
  /** Returns the wall-clock time in milliseconds, which grpc-js uses for deadlines. */
  readonly nowMs: () => number;
  /** Receives unexpected errors from `handle`. Their messages are never sent to the client. */
  readonly onFault: (fault: unknown, requestId: string) => void;
}

export interface GrpcDoor {
  readonly port: number;
  /**
   * Stops accepting connections, waits up to `closeGraceMs` for calls in flight, then closes the remaining connections.
   */
  readonly close: () => Promise<void>;
}

/** Starts the gRPC listener and resolves once it accepts connections. */
export async function openGrpcDoor(options: GrpcDoorOptions): Promise<GrpcDoor> {
  // grpc-js logs headers that it cannot parse, which may include a token.
  setLogVerbosity(logVerbosity.NONE);
  const strangersMax = options.strangersMax ?? strangerConnectionsMax;
  const visitors = new Visitors(options.callers ?? noCallers, { connectionsMax, strangersMax });
  const server = new Server({
    ...serverOptions(options.bodyBytesMax ?? bodyBytesMax),
    interceptors: [messageBounds(visitors)],
  });
  const closing = new AbortController();
  const door: OpenDoor = {
    closing: closing.signal,
    handle: options.handle,
    onRefused: options.onRefused,
    newRequestId: options.newRequestId ?? randomUUID,
    nowMs: options.nowMs,
    onFault: options.onFault,
  };
  const protos = loadProtos();
  for (const name of Object.keys(rpcTable)) {
    const service = serviceOf(protos, name);
    server.addService(strictService(service), implementationOf(door, name, service));
  }
  const health = new HealthService(options.isServing, Object.keys(rpcTable));
  server.addService(serviceOf(protos, 'grpc.health.v1.Health'), health.implementation);
  const listener = await openGrpcListener(server, visitors, options);
  return {
    port: listener.port,
    close: async () => {
      health.close();
      closing.abort();
      await shutDown(server, listener, visitors, options.closeGraceMs ?? closeGraceMs);
    },
  };
}

/** Returns the server's limits. By default grpc-js limits neither streams nor session memory (CVE-2024-37168). */
export function serverOptions(messageBytesMax: number): ServerOptions {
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

interface OpenDoor {
  /** Ends the event streams, which would otherwise delay a shutdown. */
  readonly closing: AbortSignal;
  readonly handle: Handle;
  readonly onRefused: OnRefused;
  readonly newRequestId: () => string;
  readonly nowMs: () => number;
  readonly onFault: (fault: unknown, requestId: string) => void;
}

type Answered = Parameters<typeof callResponse>[0];
interface Method {
  readonly isTyped: boolean;
  readonly target: (message: Message) => Target;
  readonly response: (result: Answered, requestId: string) => Message;
}

function implementationOf(door: OpenDoor, name: string, service: ServiceDefinition): UntypedServiceImplementation {
  const implementation: UntypedServiceImplementation = {};
  for (const [method, definition] of Object.entries(service)) {
    const rpc = rpcTable[name]?.[method];
    if (definition.requestStream || definition.responseStream) {
      implementation[method] = streamingCall(door, `${name}.${method}`);
      continue;
    }
    if (rpc === undefined && method !== 'Call') throw new Error(`the RPC table has no ${name}.${method}`);
    const served: Method =
      rpc === undefined
        ? { isTyped: false, target: callTarget, response: callResponse }
        : {
            isTyped: true,
            target: typedTarget(rpc.operation, pathTemplate(rpc.path), jsonFieldsOf(definition.requestType.type)),
            response: typedResponse(rpc.dataField, jsonFieldsOf(definition.responseType.type)),
          };
    implementation[method] = contained(
      (call: ServerUnaryCall<Message, Message>, answer: sendUnaryData<Message>) => serve(door, served, call, answer),
      (fault, _call, answer) => {
        door.onFault(fault, '');
        answer(lastWords);
      },
    );
  }
  return implementation;
}

/** Status sent if building the error response itself fails. */
const lastWords = { code: status.INTERNAL, details: 'internal error' };

function streamingCall(door: OpenDoor, name: string): UntypedServiceImplementation[string] {
  const path = 'sys/storage/raft/snapshot';
  const onFault = (fault: unknown, call: ServerWritableStream<Message, Message>): void => {
    door.onFault(fault, '');
    call.emit('error', lastWords);
  };
  switch (name) {
    case 'lockstep.sys.v1.EventService.Subscribe':
      return contained(
        (call: ServerWritableStream<Message, Message>) => serveEvents(door, call, door.closing),
        onFault,
      );
    case 'lockstep.sys.v1.SysService.SaveSnapshot':
      return contained((call: ServerWritableStream<Message, Message>) => serveDownload(door, call, path), onFault);
    case 'lockstep.sys.v1.SysService.RestoreSnapshot':
      return contained(
        (call: ServerReadableStream<Message, Message>, answer: sendUnaryData<Message>) => {
          const pathOf = (first: Message): string => (first['force'] === true ? `${path}-force` : path);
          return serveUpload(door, { call, answer, path: pathOf });
        },
        (fault, _call, answer) => {
          door.onFault(fault, '');
          answer(lastWords);
        },
      );
    default:
      throw new Error(`no such streaming RPC: ${name}`);
  }
}

/** Serves a unary call. Rejects only if no response can be sent. */
async function serve(
  door: OpenDoor,
  method: Method,
  call: ServerUnaryCall<Message, Message>,
  answer: sendUnaryData<Message>,
): Promise<void> {
  const requestId = door.newRequestId();
  const gone = new AbortController();
  let target: Target | undefined;
  let isAnswered = false;
  // This event also fires when the deadline passes, and when the stream of a completed call closes.
  call.once('cancelled', () => {
    if (!isAnswered) gone.abort();
  });
  try {
    const context = callContext(call, door.nowMs());
    if (call.request instanceof Undecodable) throw call.request.refusal;
    // Typed responses have no wrap info field, so the wrapping token would be lost.
    if (method.isTyped && context.wrapTtl !== undefined)
      throw new LockstepError('invalid-input', 'only SysService.Call supports response wrapping (x-vault-wrap-ttl)');
    target = method.target(call.request);
    const reply = await door.handle({ ...context, ...target, requestId, signal: gone.signal });
    isAnswered = true;
    if (reply.kind === 'error') refuse(reply);
    else if (reply.kind === 'stream') {
      await reply.close();
      refuse({
        kind: 'error',
        code: 'unsupported-operation',
        messages: ['the response is too large for one message: use SaveSnapshot to stream it'],
      });
    } else if (reply.kind === 'events') {
      // Unreachable: the handler rejects a subscription unless `takesEvents` is set.
      throw new Error('the handler returned an event stream for a unary call');
    } else if (reply.kind === 'reply' && isNothing(target.operation, reply.reply))
      refuse({ kind: 'error', code: 'not-found', messages: [] });
    else answer(null, method.response(reply, requestId));
  } catch (fault) {
    const refusal = errorReplyOf(fault);
    if (refusal.code === 'internal') door.onFault(fault, requestId);
    refuse(await door.onRefused({ ...readableCall(call, target), requestId, refusal }));
  }

  function refuse(reply: ErrorReply): void {
    answer(grpcError(reply, requestId));
  }
}

async function shutDown(server: Server, listener: GrpcListener, visitors: Visitors, graceMs: number): Promise<void> {
  const cut = setTimeout(() => {
    server.forceShutdown();
    visitors.dismissAll();
  }, graceMs);
  await Promise.all([listener.close(), new Promise((resolve) => server.tryShutdown(resolve))]);
  clearTimeout(cut);
}
