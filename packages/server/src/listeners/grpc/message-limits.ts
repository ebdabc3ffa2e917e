import { TLSSocket } from 'node:tls';
import { Duplex } from 'node:stream';
import {
  ResponderBuilder,
  type ServerInterceptor,
  type ServerInterceptingCallInterface,
  ServerInterceptingCall,
  ServerListenerBuilder,
} from '@grpc/grpc-js';
import { LockstepError } from '@lockstep/contract/errors';
import type { Secret } from '@lockstep/contract/secret';
import { requestOverheadBytes, requestTimeoutMs, unauthenticatedBodyBytesMax } from '../limits.ts';
import { toErrorReply } from '../../request/response-format.ts';
import { RequestBodyChunkCounter } from '../chunk-counter.ts';
import type { MemoryReservation, ConnectionTracker } from '../connection-tracker.ts';
import { toGrpcError } from './grpc-error.ts';
import { tryParseToken } from './grpc-request.ts';

type AuthContext = ReturnType<ServerInterceptingCallInterface['getAuthContext']>;

/** Size of the prefix of each gRPC message: a one-byte compression flag and a four-byte big-endian length. */
const prefixBytes = 5;

/**
 * Creates an interceptor that counts incoming bytes against the connection's memory limit, rejects large
 * unauthenticated messages and times out incomplete ones. grpc-js itself limits only the size of a single message.
 *
 * @param wrapCall - Intercepts all responses, including these rejections.
 *   A preceding interceptor would hide the HTTP/2 stream.
 */
export function createMessageLimitInterceptor(
  connections: ConnectionTracker,
  wrapCall: (call: ServerInterceptingCallInterface) => ServerInterceptingCallInterface,
): ServerInterceptor {
  return ({ requestStream }, base) => {
    const call = wrapCall(base);
    const stream = 'stream' in base && base.stream instanceof Duplex ? base.stream : undefined;
    const responder = new ResponderBuilder().withStart((next) => {
      const listener = new ServerListenerBuilder().withOnReceiveMetadata((metadata, pass) => {
        const incoming =
          stream &&
          new IncomingMessage(call, stream, {
            connections,
            token: tryParseToken(metadata),
            isClientStream: requestStream,
          });
        // Do not start the handler for a call that is already rejected.
        if (incoming?.begin() === true) pass(metadata);
      });
      next(listener.build());
    });
    const intercepted = new ServerInterceptingCall(call, responder.build());
    intercepted.getAuthContext = () => getPeerAuthContext(stream);
    return intercepted;
  };
}

class IncomingMessage {
  readonly #call: ServerInterceptingCallInterface;
  readonly #stream: Duplex;
  readonly #connections: ConnectionTracker;
  readonly #token: Secret | undefined;
  readonly #remote: string;
  readonly #reservation: MemoryReservation;
  /**
   * Whether the call is client-streaming. Each message is consumed before the next is read, so they do not accumulate.
   */
  readonly #isClientStream: boolean;
  readonly #timeout: NodeJS.Timeout;
  readonly #chunkCounter = new RequestBodyChunkCounter();
  readonly #prefixes = new GrpcLengthPrefixScanner();
  #isAuthenticated: boolean;
  #isRejected = false;
  #bytes = 0;
  /** The network read buffer that contains the last chunk, and that cannot be freed while the chunk is held. */
  #pinned: ArrayBufferLike | undefined;

  constructor(
    call: ServerInterceptingCallInterface,
    stream: Duplex,
    options: {
      readonly connections: ConnectionTracker;
      readonly token: Secret | undefined;
      readonly isClientStream: boolean;
    },
  ) {
    this.#call = call;
    this.#stream = stream;
    this.#connections = options.connections;
    this.#token = options.token;
    this.#isClientStream = options.isClientStream;
    this.#remote = call.getPeer();
    this.#connections.markActive(this.#remote);
    this.#isAuthenticated = this.#connections.authenticate(this.#remote, options.token);
    this.#reservation = this.#connections.reserve(this.#remote);
    this.#timeout = setTimeout(
      () => this.#reject(new LockstepError('deadline-exceeded', 'the message was not complete in time')),
      requestTimeoutMs,
    );
  }

  /** Starts tracking the message. Returns false, and rejects the call, if the memory limit is reached. */
  begin(): boolean {
    this.#stream.once('end', () => clearTimeout(this.#timeout));
    this.#stream.once('close', () => {
      clearTimeout(this.#timeout);
      this.#reservation[Symbol.dispose]();
    });
    // Intercept the stream's data, and pass a chunk to grpc-js only after it has passed the checks. grpc-js immediately
    // decompresses and decodes every message in a chunk that it receives.
    const decoders = this.#stream.listeners('data');
    this.#stream.removeAllListeners('data').on('data', (chunk: Buffer) => {
      if (!this.#isRejected) this.#check(chunk);
      if (!this.#isRejected) for (const decode of decoders) decode(chunk);
    });
    return this.#tryReserve(requestOverheadBytes);
  }

  #check(chunk: Buffer): void {
    if (this.#chunkCounter.exceedsLimit(chunk)) {
      // Close the connection, because rejecting only the call would not stop the client from sending.
      this.#connections.close(this.#remote);
      this.#isRejected = true;
      return;
    }
    const { messageCount, hasCompressedMessage } = this.#prefixes.scan(chunk);
    if (hasCompressedMessage)
      return this.#reject(new LockstepError('unsupported-operation', 'compressed messages are not supported'));
    if (messageCount > 1 && !this.#isClientStream)
      return this.#reject(new LockstepError('unsupported-operation', 'this RPC takes only one request message'));
    // A chunk keeps its whole network read buffer in memory, so count each new buffer in full. The first chunk is
    // exempt, because single-chunk messages are freed quickly.
    const isNew = this.#bytes > 0 && chunk.buffer !== this.#pinned;
    this.#pinned = chunk.buffer;
    this.#bytes += chunk.length;
    // A snapshot upload does not time out while it makes progress.
    if (this.#isAuthenticated) this.#timeout.refresh();
    if (this.#isAuthenticated && this.#isClientStream) return;
    if (!this.#tryReserve(isNew ? chunk.buffer.byteLength : chunk.length)) return;
    if (!this.#isAuthenticated && this.#bytes > unauthenticatedBodyBytesMax) void this.#authenticate();
  }

  #tryReserve(bytes: number): boolean {
    try {
      this.#reservation.grow(bytes);
      return true;
    } catch (error) {
      this.#reject(error);
      return false;
    }
  }

  /** Pauses the stream until the client's token is verified. */
  async #authenticate(): Promise<void> {
    this.#stream.pause();
    try {
      if (this.#token === undefined) {
        const rule = `message is larger than ${unauthenticatedBodyBytesMax} bytes, the most without a token`;
        throw new LockstepError('too-large', rule);
      }
      this.#isAuthenticated = await this.#connections.authenticateAfterCatchUp(this.#remote, this.#token);
      if (!this.#isAuthenticated) throw new LockstepError('denied', 'permission denied');
      this.#stream.resume();
    } catch (error) {
      this.#reject(error);
    }
  }

  /** Rejects the call before grpc-js has the whole message, so no handler sees it. */
  #reject(error: unknown): void {
    this.#isRejected = true;
    this.#call.sendStatus(toGrpcError(toErrorReply(error), ''));
  }
}

/**
 * Tracks the boundaries of gRPC messages in a request body that arrives in chunks. Each message has a length prefix, as
 * defined in "gRPC over HTTP2".
 */
class GrpcLengthPrefixScanner {
  #prefixBytesRead = 0;
  #length = 0;
  #remainingBytes = 0;
  #messageCount = 0;
  #hasCompressedMessage = false;

  /** Scans the next chunk, and returns a summary of all messages that have begun so far. */
  scan(chunk: Buffer): { readonly messageCount: number; readonly hasCompressedMessage: boolean } {
    let offset = this.#remainingBytes;
    while (offset < chunk.length) {
      const byte = chunk.readUInt8(offset++);
      if (this.#prefixBytesRead === 0) {
        this.#messageCount++;
        this.#hasCompressedMessage ||= byte !== 0;
        this.#length = 0;
      } else this.#length = this.#length * 256 + byte;
      this.#prefixBytesRead = (this.#prefixBytesRead + 1) % prefixBytes;
      if (this.#prefixBytesRead === 0) offset += this.#length;
    }
    this.#remainingBytes = offset - chunk.length;
    return { messageCount: this.#messageCount, hasCompressedMessage: this.#hasCompressedMessage };
  }
}

/**
 * Returns the certificate that the client presented, regardless of its issuer; the auth method verifies it. grpc-js
 * itself exposes only certificates signed by the system's CAs.
 */
function getPeerAuthContext(stream: Duplex | undefined): AuthContext {
  try {
    const session = stream !== undefined && 'session' in stream ? stream.session : undefined;
    const socket = session instanceof Object && 'socket' in session ? session.socket : undefined;
    if (!(socket instanceof TLSSocket)) return {};
    return { transportSecurityType: 'ssl', sslPeerCertificate: socket.getPeerCertificate() };
  } catch {
    // HTTP/2 throws on socket access after the client has disconnected.
    return {};
  }
}
