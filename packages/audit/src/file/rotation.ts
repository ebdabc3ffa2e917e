import { rename, stat } from 'node:fs/promises';
import {
  chooseRotatedFileName,
  type AuditRetentionRules,
  cleanUpRotatedFiles,
  type DeletedAuditFile,
} from './rotated-files.ts';

/** Delay before a failed rotation is retried. */
export const fileRotationRetryDelayMs = 10_000;

/** Size and age thresholds for rotating an audit file, plus retention settings. */
export interface AuditRotationRules extends AuditRetentionRules {
  readonly maxBytes: number;
  readonly maxAgeMs: number | undefined;
  /**
   * True if the configuration has no rotation settings. In that case, the audit path can also be a character device,
   * which is never rotated.
   */
  readonly isDefault?: boolean;
}

export interface FileRotatorOptions {
  readonly wallMs: () => number;
  /** Returns the time against which `keepMs` is measured, or undefined while it is unknown. Defaults to `wallMs`. */
  readonly stableMs?: (() => number | undefined) | undefined;
  /** Called if rotation, compression or deletion fails. No lines are lost, and the operation is retried later. */
  readonly onFailure: (error: unknown) => void;
  readonly onDeleted?: ((file: DeletedAuditFile) => void) | undefined;
}

/** Rotates one audit file and cleans up its rotated files. Failures here never fail an audit write. */
export class FileRotator {
  readonly #path: string;
  readonly #rules: AuditRotationRules;
  readonly #options: FileRotatorOptions;
  readonly #closing = new AbortController();
  #failedMs = Number.NEGATIVE_INFINITY;
  #cleanup: Promise<void> | undefined;
  #isCleanupQueued = false;
  #awaitsStableTime = false;

  constructor(path: string, rules: AuditRotationRules, options: FileRotatorOptions) {
    this.#path = path;
    this.#rules = rules;
    this.#options = options;
    this.startCleanup();
  }

  /** Returns whether the file must be rotated before appending `addedBytes`. An empty file is never rotated. */
  isDue(file: { readonly bytes: number; readonly sinceMs: number }, addedBytes: number): boolean {
    const nowMs = this.#options.wallMs();
    if (file.bytes === 0 || Math.abs(nowMs - this.#failedMs) < fileRotationRetryDelayMs) return false;
    const { maxBytes, maxAgeMs } = this.#rules;
    return file.bytes + addedBytes > maxBytes || (maxAgeMs !== undefined && Math.abs(nowMs - file.sinceMs) >= maxAgeMs);
  }

  /**
   * Renames the current file and calls `openNew` to create its replacement. If either step fails, the current file
   * stays in use under its original name.
   */
  async rotate<T>(inode: number, openNew: () => Promise<T>): Promise<T> {
    // Skip the rename if an external tool has already rotated the file.
    const found = await stat(this.#path).catch(() => undefined);
    if (found?.ino !== inode) return await openNew();
    const rotatedPath = await chooseRotatedFileName(this.#path, this.#options.wallMs());
    await rename(this.#path, rotatedPath);
    try {
      return await openNew();
    } catch (error) {
      await rename(rotatedPath, this.#path);
      throw error;
    } finally {
      this.startCleanup();
    }
  }

  recordFailure(error: unknown): void {
    this.#failedMs = this.#options.wallMs();
    this.#options.onFailure(error);
  }

  /** Repeats a cleanup that could not apply `keepMs`, once the stable time is known. */
  resumeCleanup(): void {
    if (this.#awaitsStableTime && this.#options.stableMs?.() !== undefined) this.startCleanup();
  }

  /** Starts cleaning up rotated files in the background. At most one cleanup runs at a time. */
  startCleanup(): void {
    if (this.#cleanup !== undefined) {
      this.#isCleanupQueued = true;
      return;
    }
    const { signal } = this.#closing;
    const { wallMs, stableMs: readStableMs = wallMs, onDeleted } = this.#options;
    const stableMs = readStableMs();
    this.#awaitsStableTime = stableMs === undefined && this.#rules.keepMs !== undefined;
    const times = { wallMs: wallMs(), stableMs: stableMs ?? 0 };
    this.#cleanup = cleanUpRotatedFiles(this.#path, this.#rules, { ...times, signal, onDeleted })
      .catch((error: unknown) => {
        if (!signal.aborted) this.#options.onFailure(error);
      })
      .then(() => {
        this.#cleanup = undefined;
        if (!this.#isCleanupQueued || signal.aborted) return;
        this.#isCleanupQueued = false;
        this.startCleanup();
      });
  }

  /** Aborts any compression in progress. It is redone on the next startup. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#cleanup;
  }
}
