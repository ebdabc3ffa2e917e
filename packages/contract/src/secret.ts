import { timingSafeEqual } from 'node:crypto';
import { inspect } from 'node:util';

const placeholder = '[secret]';

/**
 * Sensitive bytes that appear as `[secret]` in strings, JSON and console output. `wipe` zeroes the buffer, but not
 * copies made from it.
 *
 * @example
 * const password = Secret.fromText('hunter2');
 * JSON.stringify({ password }); // '{"password":"[secret]"}'
 * password.revealText(); // 'hunter2'
 */
export class Secret {
  readonly #bytes: Buffer;

  /** Takes ownership of `bytes`. The caller must not use the buffer afterwards. */
  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  static fromText(text: string): Secret {
    return new Secret(Buffer.from(text, 'utf8'));
  }

  /** Returns an independent copy. Wiping one does not affect the other. */
  copy(): Secret {
    return new Secret(Buffer.from(this.#bytes));
  }

  /** Returns the underlying buffer, not a copy. Call it as late as possible, in the narrowest scope. */
  reveal(): Buffer {
    return this.#bytes;
  }

  revealText(): string {
    return this.#bytes.toString('utf8');
  }

  /** Compares two secrets in constant time. Only their lengths affect the timing. */
  equals(other: Secret): boolean {
    return this.#bytes.length === other.#bytes.length && timingSafeEqual(this.#bytes, other.#bytes);
  }

  wipe(): void {
    this.#bytes.fill(0);
  }

  toString(): string {
    return placeholder;
  }

  toJSON(): string {
    return placeholder;
  }

  static {
    Object.defineProperty(Secret.prototype, inspect.custom, { value: () => placeholder });
  }
}
