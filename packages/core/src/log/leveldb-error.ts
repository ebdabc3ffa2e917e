import { getErrorCode } from '@lockstep/contract/errors';

/**
 * Returns true if the error or any of its causes has LevelDB's corruption code. A full disk or a held lock does not
 * count.
 */
export function isLevelDbCorruption(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  return getErrorCode(error) === 'LEVEL_CORRUPTION' || isLevelDbCorruption(error.cause);
}

/** Returns the message of the innermost cause, which is LevelDB's own error text. */
export function getRootCauseMessage(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause === undefined ? error.message : getRootCauseMessage(error.cause);
}
