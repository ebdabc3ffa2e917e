import { rename, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { syncPath } from '@lockstep/platform/files';

/** Replaces a small private file atomically and durably. */
export async function replaceFileDurably(path: string, text: string): Promise<void> {
  await writeFile(`${path}.new`, text, { mode: 0o600, flush: true });
  await rename(`${path}.new`, path);
  await syncPath(dirname(path));
}
