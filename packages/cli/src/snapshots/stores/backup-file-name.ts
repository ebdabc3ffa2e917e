/**
 * Returns true for file names that `snapshot backup` writes. A directory or bucket may also hold files of other
 * programs.
 */
export function isBackupFileName(name: string): boolean {
  return /^lockstep-\d{8}T\d{6}Z\.snapshot(\.proven)?$/.test(name);
}
