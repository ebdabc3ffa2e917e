import { createHash } from 'node:crypto';
import { constants } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { basename } from 'node:path';
import type { PluginFile } from '@lockstep/contract/plugin-file';
import { getErrorCode, LockstepError } from '@lockstep/contract/errors';
import { pluginExecutableBytesMax } from './limits.ts';

const chunkBytes = 1024 * 1024;

type PinnedFile = Pick<PluginFile, 'name' | 'path' | 'sha256'>;

/**
 * Verifies a plugin file against its pinned SHA-256.
 *
 * @throws {LockstepError} `failed-precondition` if the hash differs, or the file is unreadable, too large, not a
 * regular file, or writable by group or others.
 */
export async function verifyPluginFile(file: PinnedFile): Promise<void> {
  await readVerified(file, async () => undefined);
}

/**
 * Verifies a file like `verifyPluginFile` while copying it to `copy`. Running the copy prevents tampering between
 * verification and execution.
 */
export async function copyVerifiedPluginFile(file: PinnedFile, copy: string): Promise<void> {
  await using destination = await open(copy, 'wx', 0o500);
  await readVerified(file, async (piece) => {
    for (let written = 0; written < piece.length;) written += (await destination.write(piece, written)).bytesWritten;
  });
}

async function readVerified(
  { name, path, sha256 }: PinnedFile,
  onChunk: (piece: Uint8Array) => Promise<void>,
): Promise<void> {
  const pluginError = (reason: string, cause?: unknown): LockstepError =>
    new LockstepError('failed-precondition', `the plugin "${name}" ${reason}`, { cause });
  let actualHash: string;
  try {
    await using source = await open(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
    const { mode, size } = await source.stat();
    if ((mode & constants.S_IFMT) !== constants.S_IFREG) throw pluginError('is not a regular file on this node');
    if ((mode & 0o022) !== 0) throw pluginError('is writable by group or others on this node: run chmod go-w');
    if (size > pluginExecutableBytesMax) throw pluginError(`has more than ${pluginExecutableBytesMax} bytes`);
    actualHash = await hashFile(source, onChunk);
  } catch (error) {
    if (error instanceof LockstepError) throw error;
    const code = getErrorCode(error);
    if (code === 'ELOOP') throw pluginError('is a symbolic link on this node: use the file that it points to', error);
    const reason = code === 'ENOENT' ? `: the file "${basename(path)}" does not exist` : '';
    throw pluginError(`can't be read on this node${reason}`, error);
  }
  if (actualHash !== sha256) throw pluginError(`has the SHA-256 ${actualHash} on this node, and ${sha256} is pinned`);
}

async function hashFile(source: FileHandle, onChunk: (piece: Uint8Array) => Promise<void>): Promise<string> {
  const hash = createHash('sha256');
  const piece = Buffer.allocUnsafe(chunkBytes);
  for (let offset = 0; ;) {
    const { bytesRead } = await source.read(piece, 0, chunkBytes, offset);
    if (bytesRead === 0) return hash.digest('hex');
    offset += bytesRead;
    if (offset > pluginExecutableBytesMax) throw new Error('the file grew while being read');
    hash.update(piece.subarray(0, bytesRead));
    await onChunk(piece.subarray(0, bytesRead));
  }
}
