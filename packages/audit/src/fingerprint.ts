import { createHmac, type KeyObject } from 'node:crypto';
import { fingerprintsKept, fingerprintsSeenOnceKept, rememberedValueCharsMax } from './limits.ts';
import { Recent } from './recent.ts';

/**
 * Computes the fingerprints that replace sensitive values in the audit log: `hmac-sha256:` followed by the hex HMAC
 * under the cluster's audit key. Equal values have equal fingerprints, so an authorized user can search for a known
 * value but cannot recover one.
 */
export class Fingerprints {
  readonly #key: KeyObject;
  readonly #known = new Recent<string>(fingerprintsKept);
  readonly #seenOnce = new Recent<true>(fingerprintsSeenOnceKept);

  constructor(key: KeyObject) {
    this.#key = key;
  }

  /**
   * Returns the fingerprint of a string. A value is cached only on its second occurrence, so repeated values (issuer
   * certificates, accessors) are cheap and one-time secrets (private keys) are not retained.
   */
  ofText(value: string): string {
    const known = this.#known.get(value);
    if (known !== undefined) return known;
    const fingerprint = `hmac-sha256:${createHmac('sha256', this.#key).update(value, 'utf8').digest('hex')}`;
    if (value.length <= rememberedValueCharsMax) this.#remember(value, fingerprint);
    return fingerprint;
  }

  ofBytes(value: Uint8Array): string {
    return `hmac-sha256:${createHmac('sha256', this.#key).update(value).digest('hex')}`;
  }

  #remember(value: string, fingerprint: string): void {
    if (this.#seenOnce.delete(fingerprint)) this.#known.set(value, fingerprint);
    else this.#seenOnce.set(fingerprint, true);
  }
}
