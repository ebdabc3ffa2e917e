import { existsSync, mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { getErrorCode } from '@lockstep/contract/errors';
import { replaceFileSync } from '@lockstep/platform/replace-file';
import { createLocalError } from './failure.ts';
import { readTextFile } from './text-input.ts';

/** Returns the folder of the user's contexts. */
export function getConfigFolder(home: string): string {
  return join(home, '.config', 'lockstep');
}

/** Returns a file's text, or undefined if the file does not exist or its folder is inaccessible. */
export function readOptionalFile(file: string): string | undefined {
  return existsSync(file) ? readTextFile(file) : undefined;
}

/** Atomically replaces a file with one that only its owner can read. */
export function writePrivateFile(file: string, content: string | Uint8Array): void {
  try {
    mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
    // Several commands can write the same file at once.
    replaceFileSync(file, content, `${file}.${process.pid}`);
  } catch (cause) {
    throw createLocalError(`cannot write the file ${file} (${describeFileError(cause)})`);
  }
}

export function describeFileError(cause: unknown): string {
  return getErrorCode(cause) ?? 'unknown error';
}
