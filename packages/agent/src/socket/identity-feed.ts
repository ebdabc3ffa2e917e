import { createHash } from 'node:crypto';
import { type ServerDuplexStream, type ServerWritableStream, status } from '@grpc/grpc-js';
import { StatusError, toStatus } from '../grpc-methods.ts';
import type { IdentitySource, SpiffeIdentity } from './identity.ts';

type ResponseStream<Response> = ServerWritableStream<unknown, Response> | ServerDuplexStream<unknown, Response>;

/** Sends a workload's identity to its open streams. */
export class IdentityFeed {
  readonly #source: IdentitySource;
  readonly now: () => number;
  readonly #updates = new Set<() => void>();

  constructor(source: IdentitySource, now: () => number) {
    this.#source = source;
    this.now = now;
  }

  /** Returns the identity, whose SVID may have expired. Throws UNAVAILABLE, which clients retry, if there is none yet. */
  getIdentity(): SpiffeIdentity {
    const identity = this.#source.getIdentity();
    if (identity === undefined)
      throw new StatusError(status.UNAVAILABLE, 'the agent has no SVID for this workload yet');
    return identity;
  }

  /** Like `getIdentity`, but also throws if the SVID has expired. */
  getValidIdentity(): SpiffeIdentity {
    const identity = this.getIdentity();
    if (identity.expiresMs <= this.now())
      throw new StatusError(status.UNAVAILABLE, "the workload's SVID has expired; see the agent's log");
    return identity;
  }

  notify(): void {
    for (const update of this.#updates) update();
  }

  /**
   * Sends the result of `build` after each notification, unless it is undefined or equals the previous response. A stream
   * has at most one response in flight, so a client that does not read uses no more memory.
   *
   * @returns A function that updates this stream. The caller uses it for the first response.
   */
  subscribe<Response>(
    stream: ResponseStream<Response>,
    encode: (response: Response) => Buffer,
    build: () => Response | undefined,
  ): () => void {
    let isWriting = false;
    let sentDigest = '';
    const update = (): void => {
      if (isWriting || !this.#updates.has(update)) return;
      try {
        const response = build();
        if (response === undefined) return;
        const digest = createHash('sha256').update(encode(response)).digest('base64');
        if (digest === sentDigest) return;
        sentDigest = digest;
        isWriting = true;
        stream.write(response, () => {
          isWriting = false;
          update();
        });
      } catch (error) {
        this.#updates.delete(update);
        stream.emit('error', toStatus(error));
      }
    };
    this.#updates.add(update);
    stream.once('cancelled', () => this.#updates.delete(update));
    return update;
  }
}
