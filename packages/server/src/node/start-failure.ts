import { LockstepError } from '@lockstep/contract/errors';
import { isDiskFailure } from '@lockstep/core/log/disk-failure';
import { OutdatedBuildError } from '../apply/outdated-build.ts';
import { OutdatedDataError } from '../apply/outdated-data.ts';
import { exitCodeCorrupt, exitCodeDiskFailure, exitCodeOutdatedBuild } from './exit-codes.ts';
import { DirectoryFormatError } from '../disk/data-directory.ts';

const diskFailureHint =
  'the disk is full or failing: check that the data directory and audit files are writable, then start the node again';

/** Returns the message and exit code for a failed start. Operational errors get one line, and bugs a stack trace. */
export function describeStartFailure(error: unknown): { readonly message: string; readonly exitCode: number } {
  if (!(error instanceof Error)) return { message: String(error), exitCode: 1 };
  // Check this first: a database writes while opening, so a full disk can cause any type of error.
  if (isDiskFailure(error)) return { message: `${error.message}; ${diskFailureHint}`, exitCode: exitCodeDiskFailure };
  if (isVersionMismatch(error)) return { message: error.message, exitCode: exitCodeOutdatedBuild };
  if (error instanceof LockstepError)
    return { message: error.message, exitCode: error.code === 'corrupt' ? exitCodeCorrupt : 1 };
  // System errors, such as a port in use or an unwritable directory, have a `syscall` property.
  const isSystemError = 'syscall' in error || error.message.startsWith('No address added');
  return { message: isSystemError ? error.message : (error.stack ?? error.message), exitCode: 1 };
}

/** Returns true if the node must stop because this build is too old or too new for the cluster's data. */
export function isVersionMismatch(error: unknown): boolean {
  return [OutdatedBuildError, OutdatedDataError, DirectoryFormatError].some((type) => error instanceof type);
}
