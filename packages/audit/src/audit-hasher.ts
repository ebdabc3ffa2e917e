import { createHmac, type KeyObject } from 'node:crypto';
import { GenerationalCache } from '@lockstep/contract/generational-cache';
import { auditHmacCacheSize, auditHmacRepeatDetectionSetSize, cacheableAuditValueLengthMax } from './limits.ts';

/**
 * Computes the fingerprints that replace sensitive values in the audit log: `hmac-sha256:` followed by the hex HMAC
 * under the cluster's audit key. Equal values have equal fingerprints, so an authorized user can search for a known
 * value but cannot recover one.
 */
export class AuditHasher {
  readonly #key: KeyObject;
  readonly #cache = new GenerationalCache<string>(auditHmacCacheSize);
  readonly #seenOnce = new GenerationalCache<true>(auditHmacRepeatDetectionSetSize);

  constructor(key: KeyObject) {
    this.#key = key;
  }

  /**
   * Returns the fingerprint (HMAC) of a string. Only strings seen at least twice are cached. This keeps one-time
   * secrets, such as private keys, out of the cache.
   */
  hashText(value: string): string {
    const cached = this.#cache.get(value);
    if (cached !== undefined) return cached;
    const fingerprint = this.hashTextUncached(value);
    if (value.length <= cacheableAuditValueLengthMax) this.#cacheIfRepeated(value, fingerprint);
    return fingerprint;
  }

  /** Returns the same fingerprint as `hashText`, without reading or updating the cache. */
  hashTextUncached(value: string): string {
    return `hmac-sha256:${createHmac('sha256', this.#key).update(value, 'utf8').digest('hex')}`;
  }

  hashBytes(value: Uint8Array): string {
    return `hmac-sha256:${createHmac('sha256', this.#key).update(value).digest('hex')}`;
  }

  #cacheIfRepeated(value: string, fingerprint: string): void {
    if (this.#seenOnce.delete(fingerprint)) this.#cache.set(value, fingerprint);
    else this.#seenOnce.set(fingerprint, true);
  }
}
