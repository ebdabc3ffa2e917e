import { createHash } from 'node:crypto';
import { type ServerDuplexStream, type ServerWritableStream, status } from '@grpc/grpc-js';
import { StatusError, toStatus } from '../grpc-methods.ts';
import type { IdentitySource, SpiffeIdentity } from './identity.ts';
import type { InputPacer } from './input-pacer.ts';
import { responseChargePerByte } from './limits.ts';

type ResponseStream<Response> = ServerWritableStream<unknown, Response> | ServerDuplexStream<unknown, Response>;

/** Sends a workload's identity to its open streams. */
export class IdentityFeed {
  readonly #source: IdentitySource;
  readonly #pacer: InputPacer;
  readonly now: () => number;
  readonly #updates = new Set<() => void>();

  constructor(source: IdentitySource, pacer: InputPacer, now: () => number) {
    this.#source = source;
    this.#pacer = pacer;
    this.now = now;
  }

  /**
   * Returns the identity, whose SVID may have expired. Throws UNAVAILABLE, which clients retry, if there is none yet.
   */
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
   * Sends the result of `build` after each notification, unless it is undefined or equals the previous response. A
   * stream has at most one response in flight, so a client that does not read uses no more memory.
   * Each response is built in a turn of its own, because a workload can open hundreds of streams for a large bundle.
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
    let isQueued = false;
    const update = (): void => {
      if (isQueued) return;
      isQueued = true;
      void this.#pacer.waitForTurn(0).then(send);
    };
    const send = (): void => {
      isQueued = false;
      if (isWriting || !this.#updates.has(update)) return;
      try {
        const response = build();
        if (response === undefined) return;
        const encoded = encode(response);
        this.#pacer.charge(encoded.length * responseChargePerByte);
        const digest = createHash('sha256').update(encoded).digest('base64');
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
