/** Whether `snapshot keep` writes files of this name. A folder or bucket may also hold files of other programs. */
export function isOwnName(name: string): boolean {
  return /^lockstep-\d{8}T\d{6}Z\.snapshot(\.proven)?$/.test(name);
}
