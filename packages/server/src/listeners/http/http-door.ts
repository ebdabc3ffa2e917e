// START HERE for the HTTP door: Vault's API under /v1/, over HTTP/1.1.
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
  /** 0 lets the system choose. */
  readonly port: number;
  /** PEM. Without it the door speaks plain HTTP, which only `dev` on loopback may ask for. */
  readonly tls?: { readonly key: string | Buffer; readonly cert: string | Buffer } | undefined;
  /** Without it TLS 1.2 is accepted too, as in Vault. The Java driver needs that. */
  readonly requiresTls13?: boolean | undefined;
  /** Another certificate for who asks for that name in the TLS handshake; undefined where the usual one will do. */
  readonly contextFor?: (serverName: string) => Promise<SecureContext | undefined>;
  readonly handle: Handle;
  readonly onRefused: OnRefused;
  /** Without it nobody has a token, and all are strangers. */
  readonly callers?: Callers;
  readonly limits?: Partial<HttpLimits>;
  /** Without it there is nothing but the API. */
  readonly pages?: ConsolePages | undefined;
  /** Without it nobody is told how far the state is. */
  readonly stateIndex?: StateIndex;
  readonly newRequestId?: () => string;
  /** Gets what `handle` threw that was no refusal: a fault of the program, whose text no caller sees. */
  readonly onFault: (fault: unknown, requestId: string) => void;
}

export interface HttpDoor {
  readonly port: number;
  /** Takes no more connections, lets the requests it has end (for at most `closeGraceMs`), then closes what is left. */
  readonly close: () => Promise<void>;
}

/** Listens; resolves once it does. */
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
  // Who waits for "100 Continue" gets it once its body is wanted, and a refusal of the head before that.
  server.on('checkContinue', onRequest);
  // Only who may ask for events comes here; to all others the header says nothing.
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

/** One request, from its head to its last byte. Rejects only where no answer can be sent. */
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
    // Whoever sends many at once, and waits for no answer, has them all under way.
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
  // Who only reads has nothing of its own to read again.
  const isWritten = !isRead && answer.kind === 'reply';
  const index = isWritten && stateIndex !== undefined ? ['X-Vault-Index', spelledIndex(stateIndex)] : [];
  send(door, response, { ...reply, headers: [...reply.headers, ...index] });
}

/** A long body is for who has a token that lives. */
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
  // A client that waits for "100 Continue" was refused instead: its body will not come, or will come where a request is expected.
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
          // Asked for, and never demanded: who logs in by one shows it.
          requestCert: true,
          rejectUnauthorized: false,
          handshakeTimeout: tlsHandshakeTimeoutMs,
          ALPNProtocols: ['http/1.1'],
          ...(contextFor === undefined ? {} : { SNICallback: serverNames(contextFor) }),
        });
  server.timeout = socketIdleMs;
  server.maxRequestsPerSocket = requestsPerConnectionMax;
  server.on('connect', (_request, socket) => {
    // Node has let go of it, and of its errors.
    socket.on('error', () => socket.destroy());
    socket.end('HTTP/1.1 405 Method Not Allowed\r\nConnection: close\r\nContent-Length: 0\r\n\r\n', () =>
      socket.destroy(),
    );
  });
  return server;
}

/** Node takes the usual certificate where it is given none. */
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

/** Moves a connection that sends LIST to a parser of its own; refuses all else that the first parser could not read. */
function acceptLists(server: Server, uploads: Uploads): void {
  const moved = new WeakSet<object>();
  const accepted = server instanceof Object && 'setSecureContext' in server ? 'secureConnection' : 'connection';
  server.on('clientError', (fault, socket) => {
    // The parser that failed still reports that its request never came to an end.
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
