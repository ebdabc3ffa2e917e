import { join, relative } from 'node:path';

/** Returns the name of a source file's entry in the bundle, such as `server-offload-worker-main`. */
export function getEntryName(file: string): string {
  return relative(join(import.meta.dirname, '../../packages'), file)
    .replace('/src/', '/')
    .replace(/\.ts$/, '')
    .replaceAll('/', '-');
}
