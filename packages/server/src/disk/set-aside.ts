import { existsSync, lstatSync, statSync } from 'node:fs';
import { mkdir, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { LockstepError } from '@lockstep/contract/errors';
import type { NodeId } from '@lockstep/contract/ids';
import { syncPath } from '@lockstep/platform/files';
import { peerLogPositionFileName } from './high-water-mark-file.ts';
import { quarantineFileName } from './quarantine-file.ts';
import { unsavedUsesFileName } from './unsaved-uses-file.ts';

/** The folder in a data directory that holds the data of its former nodes, each in a folder named after its id. */
export const setAsideFolderName = 'set-aside';

/** The files that belong to one node id. Others, such as a seal's key or an audit log, stay in place. */
const nodeFileNames = [
  'NODE',
  'identity',
  'log',
  'state',
  'membership-carryover',
  'promotion-vote',
  peerLogPositionFileName,
  quarantineFileName,
  unsavedUsesFileName,
];

/** Throws `failed-precondition` if {@link setAsideNodeData} would have to move a mount point or a symbolic link. */
export function requireMovableNodeData(dataDirectory: string): void {
  const { dev } = statSync(dataDirectory);
  for (const name of nodeFileNames) {
    const found = lstatSync(join(dataDirectory, name), { throwIfNoEntry: false });
    if (found !== undefined && (found.isSymbolicLink() || found.dev !== dev))
      throw new LockstepError(
        'failed-precondition',
        `${join(dataDirectory, name)} is a link or a mount point: stop the node, move its data away, and let it join as a new node`,
      );
  }
}

/**
 * Moves a stopped node's data to `set-aside/NODE`, which is then a data directory itself. The data directory cannot be
 * renamed, because it is often a mount point. A repeated call finishes an interrupted one, or does nothing.
 */
export async function setAsideNodeData(dataDirectory: string, node: NodeId): Promise<string> {
  const parent = join(dataDirectory, setAsideFolderName);
  const target = join(parent, String(node));
  if (existsSync(target)) return target;
  const partial = `${target}.part`;
  await mkdir(partial, { recursive: true, mode: 0o700 });
  for (const name of nodeFileNames)
    if (existsSync(join(dataDirectory, name))) await rename(join(dataDirectory, name), join(partial, name));
  await syncPath(partial);
  await syncPath(dataDirectory);
  await rename(partial, target);
  await syncPath(parent);
  return target;
}
