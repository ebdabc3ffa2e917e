import { constants, type FileHandle, open, stat, unlink } from 'node:fs/promises';
import { getErrorCode, LockstepError } from '@lockstep/contract/errors';

export interface OpenAuditFile {
  readonly file: FileHandle;
  readonly inode: number;
  /** False for a character device. */
  readonly isRegular: boolean;
  readonly sinceMs: number;
  bytes: number;
  /** Whether the file ends in a partial line left by a power failure. If so, the next write starts with a newline. */
  endsMidLine: boolean;
}

export interface AuditFileOptions {
  /** File permissions. The default is 0o600, or 0o640 for an existing file that its group may read. */
  readonly mode?: number | undefined;
  /** Called with a problem of the file that fails no write. */
  readonly onWarning?: ((reason: string) => void) | undefined;
}

/**
 * Opens a file for appending, and corrects its permissions.
 *
 * @param mayCreate - Whether to create a missing file, and to replace an empty one that this process may not write.
 * @throws {LockstepError} `invalid-input` if the path cannot be opened, is a symbolic link, or is neither a regular
 *   file nor a character device.
 */
export async function openAuditFile(path: string, options: AuditFileOptions, mayCreate = true): Promise<OpenAuditFile> {
  const file = await (mayCreate ? openOrCreate(path, options) : open(path, appendFlags)).catch((cause: unknown) => {
    throw new LockstepError('invalid-input', `audit file ${path}: ${describeOpenError(cause)}`, { cause });
  });
  try {
    const found = await file.stat();
    const isRegular = found.isFile();
    if (!isRegular && !found.isCharacterDevice())
      throw new LockstepError('invalid-input', `audit file ${path}: is not a regular file`);
    const mode = options.mode ?? 0o600 | (found.mode & constants.S_IRGRP);
    if (isRegular && (found.mode & 0o7777) !== mode)
      await file.chmod(mode).catch(() => {
        options.onWarning?.(`cannot set the mode of ${path} to 0${mode.toString(8)}; make the node's user its owner`);
      });
    const bytes = isRegular ? found.size : 0;
    const endsMidLine = bytes > 0 && (await file.read(Buffer.alloc(1), 0, 1, bytes - 1)).buffer[0] !== newline;
    return { file, inode: found.ino, isRegular, sinceMs: found.birthtimeMs || found.mtimeMs, bytes, endsMidLine };
  } catch (error) {
    await file.close();
    throw error;
  }
}

const newline = 10;
/** O_NONBLOCK prevents the open from hanging on a FIFO that has no reader. */
const appendFlags = constants.O_APPEND | constants.O_RDWR | constants.O_NOFOLLOW | constants.O_NONBLOCK;

async function openOrCreate(path: string, { onWarning }: AuditFileOptions): Promise<FileHandle> {
  const flags = appendFlags | constants.O_CREAT;
  try {
    return await open(path, flags, 0o600);
  } catch (error) {
    // A logrotate rule such as `create 0640 root adm` leaves an empty file that this process may not write.
    const found = getErrorCode(error) === 'EACCES' ? await stat(path).catch(() => undefined) : undefined;
    if (found?.isFile() !== true || found.size > 0) throw error;
    await unlink(path);
    onWarning?.(`the empty file ${path} was not writable, and was replaced; create it for the node's user`);
    return await open(path, flags, 0o600);
  }
}

function describeOpenError(cause: unknown): string {
  const code = getErrorCode(cause);
  switch (code) {
    case 'ENOENT':
      return 'its directory does not exist';
    case 'ELOOP':
      return 'is a symbolic link; name the file itself, or use path: stdout for the standard output';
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
