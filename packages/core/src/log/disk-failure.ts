import { getErrorCode } from '@lockstep/contract/errors';

/**
 * Error codes for a full, over-quota or failing disk. EROFS is included because a failed file system is remounted
 * read-only.
 */
const diskErrorCodes: readonly unknown[] = ['ENOSPC', 'EDQUOT', 'EFBIG', 'EIO', 'EROFS'];

/**
 * Matches the messages of LevelDB's and RocksDB's disk errors, which end with the strerror(3) text of glibc or musl.
 * "Invalid argument" is included because a truncated table file causes it.
 */
const databaseDiskErrorPattern =
  /\bIO error: .*: (?:No space left on device|(?:Disk q|Q)uota exceeded|File too large|(?:Input\/output|I\/O) error|Read-only file system|Invalid argument)$/i;

/**
 * Returns true if the error or any of its causes is a disk failure. Lock, missing-file and permission errors do not
 * count.
 */
export function isDiskFailure(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  return (
    diskErrorCodes.includes(getErrorCode(error)) ||
    databaseDiskErrorPattern.test(error.message) ||
    isDiskFailure(error.cause)
  );
}
