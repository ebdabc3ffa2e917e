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
import { requestBytes, requestTimeoutMs, strangerBodyBytesMax } from '../limits.ts';
import { errorReplyOf } from '../../request/reply-shape.ts';
import { Pieces } from '../pieces.ts';
import type { Held, Visitors } from '../visitors.ts';
import { grpcError } from './grpc-error.ts';
import { readableToken } from './grpc-request.ts';
import { shownCertificate } from './shown-certificate.ts';

/**
 * Creates an interceptor that charges incoming bytes to their connection, rejects large unauthenticated messages and
 * times out incomplete ones. grpc-js limits only the size of a single message.
 */
export function messageBounds(visitors: Visitors): ServerInterceptor {
  return ({ requestStream }, call) => {
    const stream = 'stream' in call && call.stream instanceof Duplex ? call.stream : undefined;
    const responder = new ResponderBuilder().withStart((next) => {
      const listener = new ServerListenerBuilder().withOnReceiveMetadata((metadata, pass) => {
        const incoming =
          stream &&
          new IncomingMessage(call, stream, {
            visitors,
            token: readableToken(metadata),
            isOneOfMany: requestStream,
          });
        // Do not start the handler for a call that is already rejected.
        if (incoming?.begin() === true) pass(metadata);
      });
      next(listener.build());
    });
    const intercepted = new ServerInterceptingCall(call, responder.build());
    intercepted.getAuthContext = () => shownCertificate(stream);
    return intercepted;
  };
}

class IncomingMessage {
  readonly #call: ServerInterceptingCallInterface;
  readonly #stream: Duplex;
  readonly #visitors: Visitors;
  readonly #token: Secret | undefined;
  readonly #remote: string;
  readonly #held: Held;
  /**
   * Whether the call is client-streaming. Each message is consumed before the next is read, so they do not accumulate.
   */
  readonly #isOneOfMany: boolean;
  readonly #late: NodeJS.Timeout;
  readonly #pieces = new Pieces();
  #isKnown: boolean;
  #bytes = 0;
  /** The network read buffer that the last chunk keeps alive. */
  #pinned: ArrayBufferLike | undefined;

  constructor(
    call: ServerInterceptingCallInterface,
    stream: Duplex,
    of: { readonly visitors: Visitors; readonly token: Secret | undefined; readonly isOneOfMany: boolean },
  ) {
    this.#call = call;
    this.#stream = stream;
    this.#visitors = of.visitors;
    this.#token = of.token;
    this.#isOneOfMany = of.isOneOfMany;
    this.#remote = call.getPeer();
    this.#visitors.heard(this.#remote);
    this.#isKnown = this.#visitors.recognise(this.#remote, of.token);
    this.#held = this.#visitors.hold(this.#remote);
    this.#late = setTimeout(
      () => this.#refuse(new LockstepError('deadline-exceeded', 'the message was not complete in time')),
      requestTimeoutMs,
    );
  }

  /** Starts tracking the message. Returns false, and rejects the call, if the memory limit is reached. */
  begin(): boolean {
    this.#stream.once('end', () => clearTimeout(this.#late));
    this.#stream.once('close', () => {
      clearTimeout(this.#late);
      this.#held[Symbol.dispose]();
    });
    this.#stream.prependListener('data', this.#take);
    return this.#hasRoom(requestBytes);
  }

  readonly #take = (chunk: Buffer): void => {
    if (this.#pieces.areTooMany(chunk)) {
      // Close the connection, because rejecting only the call would not stop the client from sending.
      this.#visitors.dismiss(this.#remote);
      return;
    }
    if (this.#bytes === 0 && chunk[0] === 1) {
      this.#refuse(new LockstepError('unsupported-operation', 'compressed messages are not supported'));
      return;
    }
    // A single-chunk message is freed quickly. In a longer one, each chunk retains its entire network read buffer.
    const isNew = this.#bytes > 0 && chunk.buffer !== this.#pinned;
    this.#pinned = chunk.buffer;
    this.#bytes += chunk.length;
    // A snapshot upload does not time out while it makes progress.
    if (this.#isKnown) this.#late.refresh();
    if (this.#isKnown && this.#isOneOfMany) return;
    if (!this.#hasRoom(isNew ? chunk.buffer.byteLength : chunk.length)) return;
    if (!this.#isKnown && this.#bytes > strangerBodyBytesMax) void this.#askWhoItIs();
  };

  #hasRoom(bytes: number): boolean {
    try {
      this.#held.grow(bytes);
      return true;
    } catch (error) {
      this.#refuse(error);
      return false;
    }
  }

  /** Pauses the stream until the client's token is verified. */
  async #askWhoItIs(): Promise<void> {
    this.#stream.pause();
    try {
      if (this.#token === undefined) {
        const rule = `message is larger than ${strangerBodyBytesMax} bytes, the most without a token`;
        throw new LockstepError('too-large', rule);
      }
      this.#isKnown = await this.#visitors.recogniseSurely(this.#remote, this.#token);
      if (!this.#isKnown) throw new LockstepError('denied', 'permission denied');
      this.#stream.resume();
    } catch (error) {
      this.#refuse(error);
    }
  }

  /** Rejects the call before grpc-js has the whole message, so no handler sees it. */
  #refuse(error: unknown): void {
    this.#stream.off('data', this.#take);
    this.#call.sendStatus(grpcError(errorReplyOf(error), ''));
  }
}
