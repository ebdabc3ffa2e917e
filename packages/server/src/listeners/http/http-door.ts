// The HTTP listener. It serves Vault's API under /v1/ over HTTP/1.1.
import { constants, randomUUID } from 'node:crypto';
import { createServer, type IncomingMessage, type Server, ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { Socket } from 'node:net';
import type { SecureContext } from 'node:tls';
import { isReading } from '@lockstep/contract/operation';
import { LockstepError } from '@lockstep/contract/errors';
import type { Secret } from '@lockstep/contract/secret';
import { remoteOf } from '@lockstep/net/bounded-connections';
import { contained } from '@lockstep/core/peers/contained';
import type { DoorReply, Handle, OnRefused } from '../../request/door.ts';
import {
  bodyBytesMax,
  closeGraceMs,
  connectionsCheckMs,
  connectionsMax,
  headerBytesMax,
  headersTimeoutMs,
  keepAliveTimeoutMs,
  requestBytes,
  requestsPerConnectionMax,
  requestTimeoutMs,
  socketIdleMs,
  strangerBodyBytesMax,
  strangerConnectionsMax,
  tlsHandshakeTimeoutMs,
} from '../limits.ts';
import { errorReplyOf } from '../../request/reply-shape.ts';
import { type Callers, noCallers, Visitors } from '../visitors.ts';
import { type BodyBound, declaredBytes, drain, hasBody, readBody } from './http-body.ts';
import { asksForEvents, EventSockets } from './event-sockets.ts';
import { type HttpReply, httpReply } from './http-reply.ts';
import type { ConsolePages } from './console-pages.ts';
import { bodyFields, methodsServed, readableHead, type RequestHead, requestHead } from './http-request.ts';
import { isUpload, sendStream, Uploads } from './http-streams.ts';
import { listBytesOf, ListSocket, moveToListSocket, networkSocket, noteRequest } from './list-verb.ts';
import { refuseConnection } from './refused-connection.ts';
import { heldToIndex, spelledIndex, type StateIndex } from './state-index.ts';

export interface HttpLimits {
  readonly bodyBytesMax: number;
  readonly connectionsMax: number;
  readonly strangersMax: number;
  readonly headersTimeoutMs: number;
  readonly requestTimeoutMs: number;
  readonly closeGraceMs: number;
}

export interface HttpDoorOptions {
  readonly host: string;
  /** Port to listen on. 0 selects a free port. */
  readonly port: number;
  /**
   * PEM key and certificate. If omitted, the listener uses plaintext HTTP, which is allowed only in `dev` mode on
   * loopback.
   */
  readonly tls?: { readonly key: string | Buffer; readonly cert: string | Buffer } | undefined;
  /** Whether to reject TLS 1.2. By default it is accepted, as in Vault, because the Java driver needs it. */
  readonly requiresTls13?: boolean | undefined;
  /** Returns the TLS context for an SNI server name, or undefined to use the default certificate. */
  readonly contextFor?: (serverName: string) => Promise<SecureContext | undefined>;
  readonly handle: Handle;
  readonly onRefused: OnRefused;
  /** Token lookup for the connection limits. If omitted, all clients count as unauthenticated. */
  readonly callers?: Callers;
  readonly limits?: Partial<HttpLimits>;
  /** Handler for the web console. If omitted, only the API is served. */
  readonly pages?: ConsolePages | undefined;
  /** Source of `X-Vault-Index`. If omitted, the header is neither sent nor checked. */
  readonly stateIndex?: StateIndex;
  readonly newRequestId?: () => string;
  /** Receives unexpected errors from `handle`. Their messages are never sent to the client. */
  readonly onFault: (fault: unknown, requestId: string) => void;
}

export interface HttpDoor {
  readonly port: number;
  /**
   * Stops accepting connections, waits up to `closeGraceMs` for requests in flight, then closes the remaining
   * connections.
   */
  readonly close: () => Promise<void>;
}

/** Starts the HTTP listener and resolves once it accepts connections. */
export async function openHttpDoor(options: HttpDoorOptions): Promise<HttpDoor> {
  const limits: HttpLimits = {
    bodyBytesMax,
    connectionsMax,
    strangersMax: strangerConnectionsMax,
    headersTimeoutMs,
    requestTimeoutMs,
    closeGraceMs,
    ...options.limits,
  };
  const server = createServerFor(options, limits);
  const visitors = new Visitors(options.callers ?? noCallers, limits);
  visitors.watch(server);
  const uploads = new Uploads();
  const door: OpenDoor = {
    handle: options.handle,
    onRefused: options.onRefused,
    bodyBytesMax: limits.bodyBytesMax,
    pages: options.pages,
    stateIndex: options.stateIndex,
    newRequestId: options.newRequestId ?? randomUUID,
    onFault: options.onFault,
    uploads,
    sockets: new EventSockets({
      onFault: options.onFault,
      heard: (request) => visitors.heard(remoteOf(networkSocket(request))),
    }),
    visitors,
    isClosing: false,
  };
  const onRequest = contained(
    (request: IncomingMessage, response: ServerResponse) => serve(door, request, response),
    (fault, { socket }) => {
      options.onFault(fault, '');
      socket.destroy();
    },
  );
  server.on('request', onRequest);
  // Defer "100 Continue" until the body is needed, so that invalid headers are rejected first.
  server.on('checkContinue', onRequest);
  // Only event subscriptions get here: see `isEventUpgradeRequest`.
  server.on('upgrade', (request, socket, head) => {
    const response = new ServerResponse(request);
    if (door.sockets.await(response, { socket, head })) onRequest(request, response);
  });
  acceptLists(server, uploads);
  await listen(server, options);
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('the HTTP listener has no port');
  return {
    port: address.port,
    close: async () => {
      door.isClosing = true;
      door.sockets.close();
      await closeServer(server, visitors, limits.closeGraceMs);
    },
  };
}

interface OpenDoor {
  readonly handle: Handle;
  readonly onRefused: OnRefused;
  readonly bodyBytesMax: number;
  readonly pages: ConsolePages | undefined;
  readonly stateIndex: StateIndex | undefined;
  readonly newRequestId: () => string;
  readonly onFault: (fault: unknown, requestId: string) => void;
  readonly uploads: Uploads;
  readonly sockets: EventSockets;
  readonly visitors: Visitors;
  isClosing: boolean;
}

const noBody = Buffer.alloc(0);

/** Serves one request. Rejects only if no response can be sent. */
async function serve(door: OpenDoor, request: IncomingMessage, response: ServerResponse): Promise<void> {
  noteRequest(request, response);
  if (door.pages?.(request, response) === true) return;
  const { visitors } = door;
  const remote = remoteOf(networkSocket(request));
  visitors.heard(remote);
  using held = visitors.hold(remote);
  const requestId = door.newRequestId();
  let known: RequestHead['known'] | undefined;
  let answer: DoorReply;
  const gone = new AbortController();
  response.once('close', () => {
    if (!response.writableFinished) gone.abort();
  });
  try {
    // Charge a fixed cost per request, because a pipelining client can have many in flight.
    held.grow(requestBytes);
    const head = requestHead(request);
    ({ known } = head);
    if (isUpload(request)) {
      using body = door.uploads.open(request, response);
      answer = await door.handle({ ...head.known, data: {}, body, requestId, signal: gone.signal });
    } else {
      const body = head.takesBody
        ? await readBody(request, response, {
            held,
            ...(await bodyBound(door, request, { remote, token: known.token })),
          })
        : noBody;
      if (!head.takesBody && hasBody(request)) drain(request);
      const raw = head.isRaw ? { rawBody: body } : {};
      const data = bodyFields(head, body);
      const takesEvents = door.sockets.isAwaited(response);
      answer = await door.handle({ ...head.known, data, ...raw, requestId, signal: gone.signal, takesEvents });
    }
    visitors.recognise(remote, known.token);
  } catch (fault) {
    const refusal = errorReplyOf(fault);
    if (refusal.code === 'internal') door.onFault(fault, requestId);
    if (!request.complete) drain(request);
    answer = await door.onRefused({ ...(known ?? readableHead(request)), requestId, refusal });
  }
  if (answer.kind === 'stream') {
    await sendStream(response, answer, (fault) => door.onFault(fault, requestId));
    return;
  }
  if (answer.kind === 'events') {
    door.sockets.open(response, answer);
    return;
  }
  if (response.destroyed) return;
  const operation = known?.operation ?? 'read';
  const isRead = isReading(operation);
  const { stateIndex } = door;
  const told = isRead && stateIndex !== undefined ? heldToIndex(answer, stateIndex, request) : answer;
  const reply = httpReply(operation, known?.path ?? '', told);
  // Only writes return an index, which clients use to read their own writes.
  const isWritten = !isRead && answer.kind === 'reply';
  const index = isWritten && stateIndex !== undefined ? ['X-Vault-Index', spelledIndex(stateIndex)] : [];
  send(door, response, { ...reply, headers: [...reply.headers, ...index] });
}

/** Returns the body size limit for a request. Large bodies require a valid token. */
async function bodyBound(
  door: OpenDoor,
  request: IncomingMessage,
  { remote, token }: { readonly remote: string; readonly token: Secret | undefined },
): Promise<Omit<BodyBound, 'held'>> {
  const tooLarge = (bytesMax: number, unless = ''): Omit<BodyBound, 'held'> => ({
    bytesMax,
    refusal: () => new LockstepError('too-large', `request body is larger than ${bytesMax} bytes${unless}`),
  });
  const declared = declaredBytes(request) ?? door.bodyBytesMax;
  if (declared <= strangerBodyBytesMax || declared > door.bodyBytesMax) return tooLarge(door.bodyBytesMax);
  if (await door.visitors.recogniseSurely(remote, token)) return tooLarge(door.bodyBytesMax);
  if (token === undefined) return tooLarge(strangerBodyBytesMax, ', the most without a token');
  return { bytesMax: strangerBodyBytesMax, refusal: () => new LockstepError('denied', 'permission denied') };
}

function send(door: OpenDoor, response: ServerResponse, reply: HttpReply): void {
  const headers: (string | number)[] = ['Cache-Control', 'no-store'];
  // Vault Agent and Proxy notice a revocation only if its 204 has the JSON type. Otherwise they keep serving the revoked secret.
  if (reply.body !== undefined || reply.status === 204) headers.push('Content-Type', reply.contentType);
  if (reply.body !== undefined) headers.push('Content-Length', Buffer.byteLength(reply.body));
  headers.push(...reply.headers);
  if (reply.status === 405) headers.push('Allow', methodsServed);
  const namespace = response.req.headers['x-vault-namespace'];
  if (typeof namespace === 'string' && /^[\u0020-\u007e]{1,512}$/.test(namespace))
    headers.push('X-Vault-Namespace', namespace);
  // If a client that expects "100 Continue" is rejected, its body may still arrive and be mistaken for the next
  // request.
  if (door.isClosing || (response.req.headers.expect !== undefined && !response.req.complete))
    headers.push('Connection', 'close');
  response.writeHead(reply.status, headers);
  response.end(reply.body);
}

function createServerFor(options: HttpDoorOptions, limits: HttpLimits): Server {
  const common = {
    maxHeaderSize: headerBytesMax,
    headersTimeout: limits.headersTimeoutMs,
    requestTimeout: limits.requestTimeoutMs,
    keepAliveTimeout: keepAliveTimeoutMs,
    connectionsCheckingInterval: connectionsCheckMs,
    noDelay: true,
    shouldUpgradeCallback: asksForEvents,
  };
  const { contextFor } = options;
  const server =
    options.tls === undefined
      ? createServer(common)
      : createTlsServer({
          ...common,
          key: options.tls.key,
          cert: options.tls.cert,
          minVersion: options.requiresTls13 === true ? 'TLSv1.3' : 'TLSv1.2',
          // For TLS 1.2: only forward secrecy with authenticated encryption, and one handshake for each connection.
          ciphers: 'ECDHE+AESGCM:ECDHE+CHACHA20',
          // No resumption: a ticket omits the client's intermediate CAs, and allows a certificate login without the private key.
          // Node also never rotates the ticket key, which decrypts recorded TLS 1.2 connections.
          secureOptions: constants.SSL_OP_NO_RENEGOTIATION | constants.SSL_OP_NO_TICKET,
          // A client certificate is optional. It is used for certificate login.
          requestCert: true,
          rejectUnauthorized: false,
          handshakeTimeout: tlsHandshakeTimeoutMs,
          ALPNProtocols: ['http/1.1'],
          ...(contextFor === undefined ? {} : { SNICallback: serverNames(contextFor) }),
        });
  server.timeout = socketIdleMs;
  server.maxRequestsPerSocket = requestsPerConnectionMax;
  server.on('connect', (_request, socket) => {
    // Node no longer handles this socket's errors.
    socket.on('error', () => socket.destroy());
    socket.end('HTTP/1.1 405 Method Not Allowed\r\nConnection: close\r\nContent-Length: 0\r\n\r\n', () =>
      socket.destroy(),
    );
  });
  return server;
}

/** Adapts `contextFor` to Node's SNICallback. Node uses the default certificate if the context is undefined. */
function serverNames(
  contextFor: NonNullable<HttpDoorOptions['contextFor']>,
): (name: string, done: (error: Error | null, context?: SecureContext) => void) => void {
  return (name, done) => {
    contextFor(name).then(
      (context) => done(null, context),
      (error: unknown) => done(error instanceof Error ? error : new Error(String(error))),
    );
  };
}

/** Handles parse errors: moves a connection that sent LIST or SCAN to a new parser, and rejects all others. */
function acceptLists(server: Server, uploads: Uploads): void {
  const moved = new WeakSet<object>();
  const accepted = server instanceof Object && 'setSecureContext' in server ? 'secureConnection' : 'connection';
  server.on('clientError', (fault, socket) => {
    // The original parser of a moved connection still reports its request as incomplete.
    if (moved.has(socket) || uploads.mayTakeLonger(fault, socket)) return;
    const bytes = socket instanceof Socket && socket.writable ? listBytesOf(fault, socket) : undefined;
    if (bytes === undefined || !(socket instanceof Socket)) {
      refuseConnection(fault, socket);
      return;
    }
    moved.add(socket);
    const through: ListSocket = moveToListSocket(socket, bytes);
    server.emit(accepted, through);
  });
}

async function listen(server: Server, { host, port }: HttpDoorOptions): Promise<void> {
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(port, host, () => {
      server.off('error', reject);
      resolve();
    });
  });
}

async function closeServer(server: Server, visitors: Visitors, graceMs: number): Promise<void> {
  await new Promise<void>((resolve) => {
    const cut = setTimeout(() => visitors.dismissAll(), graceMs);
    server.close(() => {
      clearTimeout(cut);
      resolve();
    });
    server.closeIdleConnections();
  });
}
