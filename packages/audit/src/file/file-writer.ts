import type { Stats } from 'node:fs';
import { constants, type FileHandle, open } from 'node:fs/promises';
import type { AuditDeviceWriter } from '@lockstep/contract/audit-device-writer';
import { LockstepError } from '@lockstep/contract/errors';
import { auditFileExistsCheckIntervalMs, fileDeviceQueueCharsMax, fileWriteBatchCharsMax } from '../limits.ts';
import type { PendingLine } from '../queued-writer.ts';
import { FileRotator, type FileRotatorOptions, type AuditRotationRules } from './rotation.ts';

export interface FileWriterOptions {
  /** Whether to fsync each batch of lines before acknowledging it. */
  readonly sync?: boolean;
  /** Monotonic clock, in milliseconds. */
  readonly nowMs?: () => number;
  /** Rotation settings. If undefined, the file grows until an external tool rotates it. */
  readonly rotation?: (AuditRotationRules & FileRotatorOptions) | undefined;
  /** File permissions. Defaults to 0o600. */
  readonly mode?: number | undefined;
}

/**
 * Opens a device that appends lines to a file. If the file is deleted later, one write fails and the next recreates the
 * file.
 *
 * @throws {LockstepError} `invalid-input` in these cases:
 * - The directory is missing.
 * - The path is a symbolic link, or is neither a regular file nor a character device.
 * - No mode is given and the file's permissions exceed 0600.
 */
export async function openFileWriter(path: string, options: FileWriterOptions = {}): Promise<AuditDeviceWriter> {
  const target = await openTarget(path, options.mode);
  if (options.rotation !== undefined && !(await target.file.stat()).isFile()) {
    if (options.rotation.isDefault === true) return new FileWriter(path, target, { ...options, rotation: undefined });
    await target.file.close();
    throw new LockstepError('invalid-input', `audit file ${path}: only a regular file can be rotated`);
  }
  return new FileWriter(path, target, options);
}

interface OpenFile {
  readonly file: FileHandle;
  readonly inode: number;
  readonly sinceMs: number;
  bytes: number;
  /** Whether the file ends in a partial line left by a power failure. If so, the next write starts with a newline. */
  endsMidLine: boolean;
}

/** Appends to a file, batching the lines that arrive in one event loop iteration or during a write. */
class FileWriter implements AuditDeviceWriter {
  readonly kind = 'file';
  readonly #path: string;
  readonly #sync: boolean;
  readonly #mode: number | undefined;
  readonly #nowMs: () => number;
  readonly #rotation: FileRotator | undefined;
  #target: OpenFile;
  #waiting: PendingLine[] = [];
  #waitingChars = 0;
  #isScheduled = false;
  /** Promise chain that serializes writes, reopens and the close. */
  #inFlight: Promise<unknown> = Promise.resolve();
  /** Offset at which to truncate the file after a partial write. */
  #tornAt: number | undefined;
  #removalCheckedMs = Number.NEGATIVE_INFINITY;
  #isRemoved = false;

  constructor(path: string, target: OpenFile, options: FileWriterOptions) {
    this.#path = path;
    this.#target = target;
    this.#sync = options.sync ?? false;
    this.#mode = options.mode;
    this.#nowMs = options.nowMs ?? (() => performance.now());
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
      if (this.#target.bytes > 0) await this.#rotate();
      else await (await this.#switchFile()).close();
    });
  }

  async close(): Promise<void> {
    await this.#runExclusive(async () => {
      await this.#flush();
      await this.#target.file.close();
    });
    await this.#rotation?.close();
  }

  /** Reopens the path and returns the previous handle, which the caller must close. */
  async #switchFile(): Promise<FileHandle> {
    const target = await openTarget(this.#path, this.#mode);
    const { file } = this.#target;
    this.#target = target;
    this.#tornAt = undefined;
    this.#isRemoved = false;
    return file;
  }

  async #rotate(): Promise<void> {
    // Rotate even if a partially written line cannot be removed, because a new file may still be writable.
    await this.#truncatePartialLine().catch(() => undefined);
    const openNew = (): Promise<FileHandle> => this.#switchFile();
    const before = await (this.#rotation?.rotate(this.#target.inode, openNew) ?? openNew());
    await before.datasync().catch(() => undefined);
    await before.close();
  }

  /**
   * Rotates the file if it has reached its size or age limit. On failure, keeps the current file: an oversized file is
   * better than lost lines.
   */
  async #rotateIfDue(bytes: number): Promise<void> {
    this.#rotation?.resumeCleanup();
    if (this.#rotation?.isDue(this.#target, bytes) !== true) return;
    await this.#rotate().catch((error: unknown) => this.#rotation?.recordFailure(error));
  }

  /** Runs `work` after all earlier file operations and before any later ones. */
  #runExclusive(work: () => Promise<void>): Promise<void> {
    const done = this.#inFlight.then(work);
    // Ignore the error in this chain so that later operations still run. The caller receives the error through `done`.
    this.#inFlight = done.catch(() => undefined);
    return done;
  }

  async #flush(): Promise<void> {
    this.#isScheduled = false;
    while (this.#waiting.length > 0) {
      const batch = takeBatch(this.#waiting);
      this.#waiting = this.#waiting.slice(batch.length);
      this.#waitingChars -= batch.reduce((chars, line) => chars + line.text.length, 0);
      try {
        const bytes = Buffer.from(batch.map((line) => line.text).join(''));
        await this.#rotateIfDue(bytes.length);
        await this.#append(bytes);
      } catch (cause) {
        const error = new LockstepError('unavailable', `audit file ${this.#path} can't be written`, { cause });
        for (const line of batch) line.reject(error);
        continue;
      }
      for (const line of batch) line.resolve();
    }
  }

  async #append(lines: Buffer): Promise<void> {
    await this.#checkNotRemoved();
    // Remove any partial line left by an earlier failed write. Nothing is appended until it is gone.
    await this.#truncatePartialLine();
    const { file, endsMidLine } = this.#target;
    const bytes = endsMidLine ? Buffer.concat([Buffer.from('\n'), lines]) : lines;
    let written = 0;
    try {
      while (written < bytes.length) written += (await file.write(bytes, written)).bytesWritten;
      if (this.#sync) await file.datasync();
      this.#target.endsMidLine = false;
      this.#target.bytes += bytes.length;
    } catch (error) {
      const stat = await file.stat();
      // The batch was only partly written. Record where to truncate the file, because a partial line would corrupt the
      // next line.
      if (written > 0 && stat.isFile()) this.#tornAt = Math.max(0, stat.size - written);
      await this.#truncatePartialLine();
      throw error;
    }
  }

  /** Throws if the file was deleted. Checks only every `auditFileExistsCheckIntervalMs`, to save system calls. */
  async #checkNotRemoved(): Promise<void> {
    if (this.#isRemoved) return await (await this.#switchFile()).close();
    const nowMs = this.#nowMs();
    if (nowMs - this.#removalCheckedMs < auditFileExistsCheckIntervalMs) return;
    this.#removalCheckedMs = nowMs;
    if ((await this.#target.file.stat()).nlink > 0) return;
    this.#isRemoved = true;
    throw new LockstepError('unavailable', 'the file was removed');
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

async function openTarget(path: string, mode: number | undefined): Promise<OpenFile> {
  const { O_APPEND, O_CREAT, O_RDWR, O_NOFOLLOW, O_NONBLOCK } = constants;
  let file: FileHandle;
  try {
    // O_NONBLOCK prevents the open from hanging on a FIFO that has no reader.
    file = await open(path, O_APPEND | O_CREAT | O_RDWR | O_NOFOLLOW | O_NONBLOCK, 0o600);
  } catch (cause) {
    throw new LockstepError('invalid-input', `audit file ${path}: ${describeOpenError(cause)}`, { cause });
  }
  // Set the mode explicitly, so that the umask does not affect it.
  if (mode !== undefined && (await file.stat()).isFile()) await file.chmod(mode);
  const stat = await file.stat();
  const problem = findFileProblem(stat, mode);
  if (problem === undefined) {
    const bytes = stat.isFile() ? stat.size : 0;
    const endsMidLine = bytes > 0 && (await file.read(Buffer.alloc(1), 0, 1, bytes - 1)).buffer[0] !== newline;
    return { file, inode: stat.ino, sinceMs: stat.birthtimeMs || stat.mtimeMs, bytes, endsMidLine };
  }
  await file.close();
  throw new LockstepError('invalid-input', `audit file ${path}: ${problem}`);
}

const newline = 10;

function findFileProblem(stat: Stats, mode: number | undefined): string | undefined {
  if (stat.isCharacterDevice()) return undefined;
  if (!stat.isFile()) return 'is not a regular file';
  if (mode === undefined && (stat.mode & 0o177) !== 0) return 'must be accessible only by its owner (chmod 600)';
  return undefined;
}

function describeOpenError(cause: unknown): string {
  const code = cause instanceof Error && 'code' in cause ? cause.code : undefined;
  switch (code) {
    case 'ENOENT':
      return 'its directory does not exist';
    case 'ELOOP':
      return 'is a symbolic link';
    case 'EISDIR':
    case 'ENXIO':
      return 'is not a regular file';
    case 'EACCES':
    case 'EPERM':
    case 'EROFS':
      return 'is not writable by this process';
    default:
      return `can't be opened (${String(code)})`;
  }
}
