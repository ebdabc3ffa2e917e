import { rename, stat } from 'node:fs/promises';
import { rotationRetryMs } from '../limits.ts';
import { asideName, type OldFileRules, tendOldFiles } from './old-files.ts';

/** Size and age thresholds for rotating an audit file, plus retention settings. */
export interface RotationRules extends OldFileRules {
  readonly maxBytes: number;
  readonly maxAgeMs: number | undefined;
}

export interface RotationOptions {
  readonly wallMs: () => number;
  /** Called if rotation, compression or deletion fails. No lines are lost, and the operation is retried later. */
  readonly onFailure: (error: unknown) => void;
}

/** Rotates one audit file and cleans up its rotated files. Failures here never fail an audit write. */
export class Rotation {
  readonly #path: string;
  readonly #rules: RotationRules;
  readonly #options: RotationOptions;
  readonly #closing = new AbortController();
  #retryMs = 0;
  #tending: Promise<void> | undefined;
  #isAskedAgain = false;

  constructor(path: string, rules: RotationRules, options: RotationOptions) {
    this.#path = path;
    this.#rules = rules;
    this.#options = options;
    this.tend();
  }

  /** Returns whether the file must be rotated before appending `addedBytes`. An empty file is never rotated. */
  isDue(file: { readonly bytes: number; readonly sinceMs: number }, more: number): boolean {
    const nowMs = this.#options.wallMs();
    if (file.bytes === 0 || nowMs < this.#retryMs) return false;
    const { maxBytes, maxAgeMs } = this.#rules;
    return file.bytes + more > maxBytes || (maxAgeMs !== undefined && nowMs - file.sinceMs >= maxAgeMs);
  }

  /**
   * Renames the current file and calls `openNew` to create its replacement. If either step fails, the current file
   * stays in use under its original name.
   */
  async rotate<T>(inode: number, openNew: () => Promise<T>): Promise<T> {
    // An external tool may have rotated the file already.
    const found = await stat(this.#path).catch(() => undefined);
    if (found?.ino !== inode) return await openNew();
    const aside = await asideName(this.#path, this.#options.wallMs());
    await rename(this.#path, aside);
    try {
      return await openNew();
    } catch (error) {
      await rename(aside, this.#path);
      throw error;
    } finally {
      this.tend();
    }
  }

  failed(error: unknown): void {
    this.#retryMs = this.#options.wallMs() + rotationRetryMs;
    this.#options.onFailure(error);
  }

  /** Starts cleaning up rotated files in the background. At most one cleanup runs at a time. */
  tend(): void {
    if (this.#tending !== undefined) {
      this.#isAskedAgain = true;
      return;
    }
    const { signal } = this.#closing;
    this.#tending = tendOldFiles(this.#path, this.#rules, { wallMs: this.#options.wallMs(), signal })
      .catch((error: unknown) => {
        if (!signal.aborted) this.#options.onFailure(error);
      })
      .then(() => {
        this.#tending = undefined;
        if (!this.#isAskedAgain || signal.aborted) return;
        this.#isAskedAgain = false;
        this.tend();
      });
  }

  /** Aborts any compression in progress. It is redone on the next startup. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#tending;
  }
}
