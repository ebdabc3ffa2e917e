// The only file here that a node reads: where the built console lies.
import { join } from 'node:path';

/** Written by `npm run setup`. */
export const builtFolder: string = join(import.meta.dirname, '..', 'dist', 'site');
