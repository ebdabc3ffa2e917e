// The only module of this package that the server imports.
import { join } from 'node:path';

/** Directory of the built console assets, written by `npm run setup`. */
export const consoleAssetsDirectory: string = join(import.meta.dirname, '..', 'dist', 'site');
