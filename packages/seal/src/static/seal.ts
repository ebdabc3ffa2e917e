import { existsSync, realpathSync } from 'node:fs';
import { relative, sep } from 'node:path';
import { defineSeal, type AutoSealDefinition } from '../seal-kind.ts';
import { readStaticKey, createStaticSeal } from './static-seal.ts';

export const staticKey: AutoSealDefinition = defineSeal<{ readonly name: string; readonly keyFile: string }>({
  type: 'static',
  keys: { key_file: 'File with a 32-byte key, outside the data directory.' },
  unsupportedKeys: {
    'current_key current_key_id': 'set key_file instead',
    'previous_key previous_key_id': 'list a second static seal, with its own name and key_file',
  },
  read: (entry) => {
    const keyFile = entry.path('key_file');
    // Reject a key file inside the data directory. Otherwise a stolen disk would contain the key that decrypts it.
    if (!entry.isDev && isInsideDirectory(entry.dataDirectory, keyFile))
      entry.refuse('key_file', `must not be inside the data directory ${entry.dataDirectory}, which it protects`);
    return { name: entry.name, keyFile };
  },
  open: ({ name, keyFile }, { random }) => createStaticSeal({ name, key: readStaticKey(keyFile), random }),
});

/** Compares the paths as they are written, and also with their symbolic links resolved. */
function isInsideDirectory(directory: string, file: string): boolean {
  if (isBelow(directory, file)) return true;
  return existsSync(directory) && existsSync(file) && isBelow(realpathSync(directory), realpathSync(file));
}

function isBelow(directory: string, path: string): boolean {
  return relative(directory, path).split(sep)[0] !== '..';
}
