import { closeSync, existsSync, fsyncSync, openSync, readFileSync, renameSync, writeSync } from 'node:fs';
import { join } from 'node:path';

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
  const path = join(directory, quarantineFileName);
  const file = openSync(`${path}.new`, 'w', 0o600);
  try {
    writeSync(file, `${reason}\n`);
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
  renameSync(`${path}.new`, path);
  const folder = openSync(directory, 'r');
  try {
    fsyncSync(folder);
  } finally {
    closeSync(folder);
  }
}
