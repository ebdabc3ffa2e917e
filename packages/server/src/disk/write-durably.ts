import { closeSync, fsyncSync, openSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';

/**
 * Replaces a small file atomically and durably, or deletes it if `text` is undefined.
 * Blocks, so use it only for rare events.
 */
export function writeFileDurably(path: string, text: string | undefined): void {
  if (text === undefined) rmSync(path, { force: true });
  else {
    writeFileSync(`${path}.new`, text, { mode: 0o600, flush: true });
    renameSync(`${path}.new`, path);
  }
  const folder = openSync(dirname(path), 'r');
  try {
    fsyncSync(folder);
  } finally {
    closeSync(folder);
  }
}
