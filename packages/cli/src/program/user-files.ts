import { closeSync, existsSync, fsyncSync, mkdirSync, openSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { restrictToUser } from '@lockstep/platform/files';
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
  const temporaryFile = `${file}.${process.pid}`;
  try {
    mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
    const descriptor = openSync(temporaryFile, 'wx', 0o600);
    try {
      restrictToUser(temporaryFile);
      writeFileSync(descriptor, content);
      fsyncSync(descriptor);
    } finally {
      closeSync(descriptor);
    }
    renameSync(temporaryFile, file);
  } catch (cause) {
    if (existsSync(temporaryFile)) rmSync(temporaryFile);
    throw createLocalError(`cannot write the file ${file} (${getErrorCode(cause)})`);
  }
}

export function getErrorCode(cause: unknown): string {
  return cause instanceof Error && 'code' in cause ? String(cause.code) : 'unknown error';
}
