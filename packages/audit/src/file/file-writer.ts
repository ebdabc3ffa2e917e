import { type FileHandle, stat } from 'node:fs/promises';
import type { AuditDeviceWriter } from '@lockstep/contract/audit-device-writer';
import { LockstepError } from '@lockstep/contract/errors';
import type { PendingLine } from '../queued-writer.ts';
import { isOnlyRenamed } from './moved-file.ts';
import { type AuditFileOptions, type OpenAuditFile, openAuditFile } from './open-audit-file.ts';
import { FileRotator, type FileRotatorOptions, type AuditRotationRules } from './rotation.ts';

/** Maximum characters queued for one file. Beyond this, the disk is assumed stalled and requests are rejected. */
export const fileDeviceQueueCharsMax: number = 64 * 1024 * 1024;
/** Maximum characters per write call, so that a backlog is not copied into one buffer. */
export const fileWriteBatchCharsMax: number = 4 * 1024 * 1024;
/**
 * Time from a write to the check that its file is still in place. The writes in this time share the check, and their
 * lines stay in memory until then.
 */
export const auditFileCheckDelayMs = 20;
/** Time for another program to create a new audit file after it has renamed the old one. logrotate needs far less. */
export const auditFileReplacementWaitMs = 1_000;

export interface FileWriterOptions extends AuditFileOptions {
  /** Whether to fsync each batch of lines before acknowledging it. */
  readonly sync?: boolean;
  /** Rotation settings. If undefined, the file grows until an external tool rotates it. */
  readonly rotation?: (AuditRotationRules & FileRotatorOptions) | undefined;
}

/**
 * Opens a device that appends lines to a file. If another program renames or deletes the file, the device continues in
 * a new one at the same path.
 *
 * @throws {LockstepError} `invalid-input` if the path cannot be opened, is a symbolic link, or is neither a regular
 *   file nor a character device.
 */
export async function openFileWriter(path: string, options: FileWriterOptions = {}): Promise<AuditDeviceWriter> {
  const target = await openAuditFile(path, options);
  if (options.rotation !== undefined && !target.isRegular) {
    if (options.rotation.isDefault === true) return new FileWriter(path, target, { ...options, rotation: undefined });
    await target.file.close();
    throw new LockstepError('invalid-input', `audit file ${path}: only a regular file can be rotated`);
  }
  return new FileWriter(path, target, options);
}

/**
 * Appends to a file, batching the lines that arrive in one event loop iteration or during a write.
 *
 * logrotate does not wait for the writer before it compresses and deletes a file. The writer therefore retains each
 * batch until a later check finds the file in place, or only renamed.
 * Otherwise, it writes the batch again to the new file.
 */
class FileWriter implements AuditDeviceWriter {
  readonly kind = 'file';
  readonly #path: string;
  readonly #options: FileWriterOptions;
  readonly #rotation: FileRotator | undefined;
  #target: OpenAuditFile;
  #waiting: PendingLine[] = [];
  #waitingChars = 0;
  #isScheduled = false;
  /** Promise chain that serializes writes, checks, reopens and the close. */
  #inFlight: Promise<unknown> = Promise.resolve();
  /** Offset at which to truncate the file after a partial write. */
  #tornAt: number | undefined;
  /** The batches written since the last check of the file. */
  #unchecked: Buffer[] = [];
  /** The batches that the previous file may have lost. They precede any other write. */
  #toRepeat: Buffer[] = [];
  /** Set for `auditFileCheckDelayMs` after a check. A write at any other time checks the file first. */
  #checkTimer: NodeJS.Timeout | undefined;
  /** Set while the open file is not the one at the path. */
  #move: { readonly sinceMs: number; isReported: boolean } | undefined;
  /** Whether another program has rotated the file since the last `reopen`. */
  #wasRotatedExternally = false;
  #isClosed = false;

  constructor(path: string, target: OpenAuditFile, options: FileWriterOptions) {
    this.#path = path;
    this.#target = target;
    this.#options = options;
    this.#rotation = options.rotation && new FileRotator(path, options.rotation, options.rotation);
  }

  write(line: string): Promise<void> {
    if (this.#waitingChars + line.length > fileDeviceQueueCharsMax)
      return Promise.reject(
        new LockstepError(
          'unavailable',
          `more than ${fileDeviceQueueCharsMax} characters are queued for audit file ${this.#path}`,
        ),
      );
    this.#waitingChars += line.length;
    return new Promise((resolve, reject) => {
      this.#waiting.push({ text: line, resolve, reject });
      if (this.#isScheduled) return;
      this.#isScheduled = true;
      // Defer the flush to batch all lines from this event loop iteration.
      setImmediate(() => {
        this.#inFlight = this.#inFlight.then(() => this.#flush());
      });
    });
  }

  /** Syncs the file to disk without blocking writes. */
  async sync(): Promise<void> {
    const { file } = this.#target;
    // Ignore the error if log rotation has closed the file. Rotation has then already synced the data.
    await file.datasync().catch((error: unknown) => {
      if (file === this.#target.file) throw error;
    });
  }

  async reopen(): Promise<void> {
    await this.#runExclusive(async () => {
      if (this.#isClosed) return;
      await this.#checkFile(0);
      // The signal that follows an external rotation must not cause a second one.
      if (this.#target.bytes > 0 && !this.#wasRotatedExternally) await this.#rotate();
      else await syncAndClose(await this.#switchFile());
      this.#wasRotatedExternally = false;
    });
  }

  async close(): Promise<void> {
    await this.#runExclusive(async () => {
      while (this.#waiting.length > 0) await this.#writeBatch();
      await this.#checkWrittenLines();
      clearTimeout(this.#checkTimer);
      this.#isClosed = true;
      await this.#target.file.close();
    });
    await this.#rotation?.close();
  }

  /** Reopens the path and returns the previous handle, which the caller must close. */
  async #switchFile(mayCreate = true): Promise<FileHandle> {
    const target = await openAuditFile(this.#path, this.#options, mayCreate);
    const { file } = this.#target;
    this.#target = target;
    this.#tornAt = undefined;
    this.#move = undefined;
    return file;
  }

  async #rotate(): Promise<void> {
    // Rotate even if a partially written line cannot be removed, because a new file may still be writable.
    await this.#truncatePartialLine().catch(() => undefined);
    const openNew = (): Promise<FileHandle> => this.#switchFile();
    await syncAndClose(await (this.#rotation?.rotate(this.#target.inode, openNew) ?? openNew()));
  }

  /**
   * Rotates the file if it has reached its size or age limit. On failure, keeps the current file: an oversized file is
   * better than lost lines.
   */
  async #rotateIfDue(bytes: number): Promise<void> {
    this.#rotation?.resumeCleanup();
    if (this.#rotation?.isDue(this.#target, bytes) !== true) return;
    await this.#checkFile();
    // Another program may have just rotated the file.
    if (!this.#rotation.isDue(this.#target, bytes)) return;
    await this.#rotate().catch((error: unknown) => this.#rotation?.recordFailure(error));
  }

  /** Runs `work` after all earlier file operations and before any later ones. */
  #runExclusive(work: () => Promise<void>): Promise<void> {
    const done = this.#inFlight.then(work);
    // Ignore the error in this chain so that later operations still run. The caller receives the error through `done`.
    this.#inFlight = done.catch(() => undefined);
    return done;
  }

  /**
   * Writes one batch, and queues the next behind the other operations, so that a busy writer does not postpone them.
   */
  async #flush(): Promise<void> {
    if (this.#waiting.length > 0) await this.#writeBatch();
    this.#isScheduled = this.#waiting.length > 0;
    if (this.#isScheduled) this.#inFlight = this.#inFlight.then(() => this.#flush());
  }

  async #writeBatch(): Promise<void> {
    const batch = takeBatch(this.#waiting);
    this.#waiting = this.#waiting.slice(batch.length);
    this.#waitingChars -= batch.reduce((chars, line) => chars + line.text.length, 0);
    try {
      if (this.#isClosed) throw new LockstepError('unavailable', 'the device is closed');
      const bytes = Buffer.from(batch.map((line) => line.text).join(''));
      if (this.#checkTimer === undefined || this.#toRepeat.length > 0) {
        await this.#checkFile();
        this.#scheduleCheck();
      }
      await this.#rotateIfDue(bytes.length);
      await this.#append(bytes);
      if (this.#target.isRegular) this.#unchecked.push(bytes);
    } catch (cause) {
      const error = new LockstepError('unavailable', `audit file ${this.#path} can't be written`, { cause });
      for (const line of batch) line.reject(error);
      return;
    }
    for (const line of batch) line.resolve();
  }

  async #append(lines: Buffer): Promise<void> {
    // Remove any partial line left by an earlier failed write. Nothing is appended until it is gone.
    await this.#truncatePartialLine();
    const { file, endsMidLine } = this.#target;
    const bytes = endsMidLine ? Buffer.concat([Buffer.from('\n'), lines]) : lines;
    let written = 0;
    try {
      while (written < bytes.length) written += (await file.write(bytes, written)).bytesWritten;
      if (this.#options.sync === true) await file.datasync();
      this.#target.endsMidLine = false;
      this.#target.bytes += bytes.length;
    } catch (error) {
      const { size } = await file.stat();
      // The batch was only partly written. Record where to truncate the file, because a partial line would corrupt the
      // next line.
      if (written > 0 && this.#target.isRegular) this.#tornAt = Math.max(0, size - written);
      await this.#truncatePartialLine();
      throw error;
    }
  }

  #scheduleCheck(): void {
    this.#checkTimer ??= setTimeout(() => {
      this.#checkTimer = undefined;
      void this.#runExclusive(() => this.#checkWrittenLines());
    }, auditFileCheckDelayMs).unref();
  }

  /** Never rejects. After a failure, the next write checks the file again. */
  async #checkWrittenLines(): Promise<void> {
    if (this.#isClosed || this.#unchecked.length + this.#toRepeat.length === 0) return;
    await this.#checkFile().catch(() => {
      this.#options.onWarning?.(`${this.#path} was removed, and its last lines could not be written to a new file`);
    });
  }

  /**
   * Handles a rotation by another program. Throws if the open file may lose lines and no new file can be written.
   *
   * @param waitMs - Time for that program to create the new file. logrotate reports an error if the file already
   *   exists.
   */
  async #checkFile(waitMs = auditFileReplacementWaitMs): Promise<void> {
    if (!this.#target.isRegular) return;
    const found = await stat(this.#path).catch(() => undefined);
    if (found?.ino !== this.#target.inode) await this.#leaveMovedFile(waitMs);
    else if (found.size < this.#target.bytes) this.#handleTruncation(found.size);
    this.#unchecked = [];
    if (this.#toRepeat.length === 0) return;
    await this.#append(Buffer.concat(this.#toRepeat));
    this.#unchecked = this.#toRepeat.splice(0);
    this.#scheduleCheck();
  }

  async #leaveMovedFile(waitMs: number): Promise<void> {
    this.#wasRotatedExternally = true;
    this.#move ??= { sinceMs: performance.now(), isReported: false };
    const move = this.#move;
    const isUsable = await isOnlyRenamed(this.#target.file);
    if (!isUsable) this.#toRepeat.push(...this.#unchecked.splice(0));
    const mayCreate = !isUsable || performance.now() - move.sinceMs >= waitMs;
    const isDeleted = (await this.#target.file.stat().catch(() => undefined))?.nlink === 0;
    try {
      await syncAndClose(await this.#switchFile(mayCreate));
      if (isDeleted)
        this.#options.onWarning?.(`${this.#path} was deleted while in use; if logrotate did that, add delaycompress`);
    } catch (error) {
      if (!isUsable || !(error instanceof LockstepError)) throw error;
      if (!mayCreate || move.isReported) return;
      move.isReported = true;
      this.#options.onWarning?.(`${error.message}; the node still writes to the renamed file`);
    }
  }

  #handleTruncation(bytes: number): void {
    this.#wasRotatedExternally = true;
    this.#target.bytes = bytes;
    this.#target.endsMidLine &&= bytes > 0;
    this.#tornAt = undefined;
    this.#options.onWarning?.(`${this.#path} was truncated, which can lose lines; do not use logrotate's copytruncate`);
  }

  async #truncatePartialLine(): Promise<void> {
    if (this.#tornAt === undefined) return;
    await this.#target.file.truncate(this.#tornAt);
    this.#tornAt = undefined;
  }
}

function takeBatch(waiting: readonly PendingLine[]): readonly PendingLine[] {
  let chars = 0;
  const end = waiting.findIndex((line, index) => {
    chars += line.text.length;
    return index > 0 && chars > fileWriteBatchCharsMax;
  });
  return end === -1 ? waiting : waiting.slice(0, end);
}

async function syncAndClose(file: FileHandle): Promise<void> {
  await file.datasync().catch(() => undefined);
  await file.close();
}
