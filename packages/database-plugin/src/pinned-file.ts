import { createHash } from 'node:crypto';
import { constants } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import type { PluginFile } from '@lockstep/contract/plugin-file';
import { LockstepError } from '@lockstep/contract/errors';
import { programBytesMax } from './limits.ts';

const pieceBytes = 1024 * 1024;

type Pinned = Pick<PluginFile, 'name' | 'path' | 'sha256'>;

/**
 * Verifies a plugin file against its pinned SHA-256.
 *
 * @throws {LockstepError} `failed-precondition` if the hash differs, or the file is unreadable, too large, not a
 * regular file, or writable by group or others.
 */
export async function checkPinned(file: Pinned): Promise<void> {
  await readPinned(file, async () => undefined);
}

/**
 * Verifies a file like `verifyPluginFile` while copying it to `copy`. Running the copy prevents tampering between
 * verification and execution.
 */
export async function copyPinned(file: Pinned, copy: string): Promise<void> {
  await using to = await open(copy, 'wx', 0o500);
  await readPinned(file, async (piece) => {
    for (let written = 0; written < piece.length; ) written += (await to.write(piece, written)).bytesWritten;
  });
}

async function readPinned({ name, path, sha256 }: Pinned, hear: (piece: Uint8Array) => Promise<void>): Promise<void> {
  const refuse = (why: string, cause?: unknown): LockstepError =>
    new LockstepError('failed-precondition', `the plugin "${name}" ${why}`, { cause });
  let found: string;
  try {
    await using from = await open(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
    const { mode, size } = await from.stat();
    if ((mode & constants.S_IFMT) !== constants.S_IFREG) throw refuse('is not a regular file on this node');
    if ((mode & 0o022) !== 0) throw refuse('is writable by group or others on this node: run chmod go-w');
    if (size > programBytesMax) throw refuse(`has more than ${programBytesMax} bytes`);
    found = await hashOf(from, hear);
  } catch (error) {
    if (error instanceof LockstepError) throw error;
    const isLink = error instanceof Error && 'code' in error && error.code === 'ELOOP';
    throw refuse(isLink ? 'is a symbolic link on this node' : "can't be read on this node", error);
  }
  if (found !== sha256) throw refuse(`has the SHA-256 ${found} on this node, and ${sha256} is pinned`);
}

async function hashOf(from: FileHandle, hear: (piece: Uint8Array) => Promise<void>): Promise<string> {
  const hash = createHash('sha256');
  const piece = Buffer.allocUnsafe(pieceBytes);
  for (let at = 0; ; ) {
    const { bytesRead } = await from.read(piece, 0, pieceBytes, at);
    if (bytesRead === 0) return hash.digest('hex');
    at += bytesRead;
    if (at > programBytesMax) throw new Error('the file grew while being read');
    hash.update(piece.subarray(0, bytesRead));
    await hear(piece.subarray(0, bytesRead));
  }
}
