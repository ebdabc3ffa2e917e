import { createHmac, type KeyObject } from 'node:crypto';
import { GenerationalCache } from '@lockstep/contract/generational-cache';
import { cachedAuditListsMax } from './limits.ts';

/**
 * Size of the cache of HMACs for repeated values, such as issuer certificates and accessors. The cache retains up to
 * twice this many entries.
 */
export const auditHmacCacheSize = 512;
/** Maximum length of a value whose HMAC is cached. Large enough for a chain of two certificates. */
export const cacheableAuditValueLengthMax: number = 8 * 1024;
/**
 * Size of the set of recently computed HMACs, which is used to detect repeated values. The set can grow to twice this
 * size.
 */
const auditHmacRepeatDetectionSetSize = 4096;

/**
 * Computes the fingerprints that replace sensitive values in the audit log: `hmac-sha256:` followed by the hex HMAC
 * under the cluster's audit key. Equal values have equal fingerprints, so an authorized user can search for a known
 * value but cannot recover one.
 */
export class AuditHasher {
  readonly #key: KeyObject;
  readonly #cache = new GenerationalCache<string>(auditHmacCacheSize);
  readonly #seenOnce = new GenerationalCache<true>(auditHmacRepeatDetectionSetSize);
  readonly #lists = new GenerationalCache<string>(cachedAuditListsMax / 2);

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
    return `hmac-sha256:${createHmac('sha256', this.#key).update(value).digest('hex')}`;
  }

  /** Returns the same fingerprint as `hashText`, without adding it to the cache. */
  hashTextReadOnly(value: string): string {
    return this.#cache.get(value) ?? this.hashTextUncached(value);
  }

  hashBytes(value: Uint8Array): string {
    return `hmac-sha256:${createHmac('sha256', this.#key).update(value).digest('hex')}`;
  }

  /**
   * Returns the fingerprints of a list of strings as a JSON array. The result is cached under the HMAC of the whole
   * list, so a repeated list costs one HMAC, and the cache holds no plaintext.
   */
  hashList(values: readonly string[]): string {
    const key = createHmac('sha256', this.#key).update(JSON.stringify(values)).digest('base64url');
    const cached = this.#lists.get(key);
    if (cached !== undefined) return cached;
    const json = JSON.stringify(values.map((value) => this.hashTextUncached(value)));
    this.#lists.set(key, json);
    return json;
  }

  #cacheIfRepeated(value: string, fingerprint: string): void {
    if (this.#seenOnce.delete(fingerprint)) this.#cache.set(value, fingerprint);
    else this.#seenOnce.set(fingerprint, true);
  }
}
