import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { replaceFileDurablySync } from '@lockstep/platform/replace-file';

export const quarantineFileName = 'QUARANTINED';

/**
 * Returns the reason that the node is quarantined (excluded from Raft after losing acknowledged data), or undefined if
 * it is not.
 */
export function readQuarantineReason(directory: string): string | undefined {
  const path = join(directory, quarantineFileName);
  return existsSync(path) ? readFileSync(path, 'utf8').trim() : undefined;
}

/** Durably records that this node has lost acknowledged data, so that it stays out of Raft after a restart too. */
export function writeQuarantineReason(directory: string, reason: string): void {
  replaceFileDurablySync(join(directory, quarantineFileName), `${reason}\n`);
}
