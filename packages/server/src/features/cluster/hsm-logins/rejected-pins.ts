import { scrypt } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Secret } from '@lockstep/contract/secret';
import { replaceFileDurablySync } from '@lockstep/platform/replace-file';
import { fingerprintsMax } from './limits.ts';

export const rejectedPinsFileName = 'rejected-pins';
export const fingerprintPattern: RegExp = /^[\da-f]{8}$/;

/**
 * The fingerprints of rejected PINs, one on each line of a file.
 * Every use reads the file, so an operator can delete it.
 */
export class RejectedPins {
  readonly #path: string;
  readonly #onError: (error: unknown) => void;
  /** Replaces the file's content after a failed write. */
  #unsaved: readonly string[] | undefined;

  constructor(dataDirectory: string, onError: (error: unknown) => void) {
    this.#path = join(dataDirectory, rejectedPinsFileName);
    this.#onError = onError;
  }

  list(): readonly string[] {
    if (this.#unsaved !== undefined) return this.#unsaved;
    try {
      const lines = existsSync(this.#path) ? readFileSync(this.#path, 'utf8').split('\n') : [];
      return lines.filter((line) => fingerprintPattern.test(line)).slice(-fingerprintsMax);
    } catch (error) {
      this.#onError(error);
      return [];
    }
  }

  add(fingerprint: string): void {
    this.#unsaved = [...new Set([...this.list(), fingerprint])].slice(-fingerprintsMax);
    try {
      replaceFileDurablySync(this.#path, `${this.#unsaved.join('\n')}\n`);
      this.#unsaved = undefined;
    } catch (error) {
      this.#onError(error);
    }
  }
}

/**
 * Returns 32 bits of scrypt (RFC 7914). The hash is slow and short, because a rejected PIN may resemble the right one.
 */
export function computeFingerprint(tokenId: string, pin: Secret): Promise<string> {
  return new Promise((resolve, reject) => {
    scrypt(pin.reveal(), tokenId, 4, (error, key) => (error === null ? resolve(key.toString('hex')) : reject(error)));
  });
}
