import { LockstepError } from '@lockstep/contract/errors';
import { createLruCache } from '@lockstep/net/lru-cache';

/**
 * Maximum OCSP responses that a node signs with a mount's external keys in a minute, for stored and for other
 * certificates.
 */
export const externalOcspSignaturesPerMinuteMax = { stored: 600, other: 60 } as const;
/** Maximum concurrent signatures of each of those kinds, so that anonymous clients cannot fill the signer's queue. */
const concurrentExternalOcspSignaturesMax = 2;
/** Maximum OCSP responses of external keys that a node caches for a mount. A typical one has 500 bytes. */
const cachedOcspResponsesMax = 1_000;

/** Requests for one stored certificate have their own limit, so that made-up serial numbers cannot delay them. */
type RequestKind = keyof typeof externalOcspSignaturesPerMinuteMax;

export interface OcspSigning {
  /** Identifies the responder, the certificates and their statuses. */
  readonly content: string;
  readonly kind: RequestKind;
  readonly nowMs: number;
  /** How long a new response may be served. It is signed again after half of that time. */
  readonly lifetimeMs: number;
  readonly sign: () => Promise<Buffer>;
}

interface CachedResponse {
  readonly der: Buffer;
  readonly signedMs: number;
}

/** A node's OCSP responses of one mount's external keys. It limits the signatures that anonymous clients can cause. */
export class OcspCache {
  readonly #responses = {
    stored: createLruCache<CachedResponse>(cachedOcspResponsesMax),
    other: createLruCache<CachedResponse>(cachedOcspResponsesMax),
  };
  readonly #signing = new Map<string, Promise<Buffer | undefined>>();
  readonly #running = { stored: 0, other: 0 };
  #started = { stored: 0, other: 0 };
  #minute = 0;

  /** Returns a valid response, or undefined if none is cached and the key cannot or may not sign now. */
  async respond(signing: OcspSigning): Promise<Buffer | undefined> {
    const { content, kind, nowMs, lifetimeMs } = signing;
    const cached = this.#responses[kind].get(content);
    const ageMs = cached === undefined || cached.signedMs > nowMs ? Infinity : nowMs - cached.signedMs;
    if (ageMs < lifetimeMs / 2) return cached?.der;
    const signed = await (this.#signing.get(content) ?? this.#start(signing));
    return signed ?? (ageMs < lifetimeMs ? cached?.der : undefined);
  }

  #start(signing: OcspSigning): Promise<Buffer | undefined> | undefined {
    const { content, kind, nowMs } = signing;
    const minute = Math.floor(nowMs / 60_000);
    if (minute !== this.#minute) {
      this.#minute = minute;
      this.#started = { stored: 0, other: 0 };
    }
    if (this.#started[kind] >= externalOcspSignaturesPerMinuteMax[kind]) return undefined;
    if (this.#running[kind] >= concurrentExternalOcspSignaturesMax) return undefined;
    this.#started[kind] += 1;
    this.#running[kind] += 1;
    const result = this.#sign(signing).finally(() => {
      this.#running[kind] -= 1;
      this.#signing.delete(content);
    });
    this.#signing.set(content, result);
    return result;
  }

  async #sign({ content, kind, nowMs, sign }: OcspSigning): Promise<Buffer | undefined> {
    try {
      const der = await sign();
      this.#responses[kind].set(content, { der, signedMs: nowMs });
      return der;
    } catch (error) {
      // The timer that signs the CRLs reports the reason to operators.
      if (error instanceof LockstepError) return undefined;
      throw error;
    }
  }
}
