import {
  closeSync,
  constants,
  fchmodSync,
  fchownSync,
  fstatSync,
  fsync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readlinkSync,
  rmdirSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { isAbsolute, join } from 'node:path';
import { promisify } from 'node:util';
import { shell } from '@lockstep/contract/command-line';
import { getErrorCode } from '@lockstep/contract/errors';
import { getOpenDirectoryPath } from '@lockstep/platform/files';

export interface Permissions {
  readonly mode: number;
  readonly groupId?: number | undefined;
}

/** Maximum symbolic links in one path, as in Linux. */
const linksPerPathMax = 40;

const syncDescriptor = promisify(fsync);

/**
 * A directory of the agent's user. On Linux, its entries are reached through its file descriptor, so replacing the
 * directory with a link cannot redirect a write. This matters where the workload is root in a container and can change
 * its volume.
 *
 * Only `fsync` waits for the disk, so the other calls are synchronous.
 */
export class OpenDirectory {
  readonly #descriptor: number;
  /** Reaches the directory until `close`. */
  readonly path: string;

  private constructor(descriptor: number, path: string) {
    this.#descriptor = descriptor;
    this.path = getOpenDirectoryPath(descriptor, path);
  }

  /** @throws If `path` is a symbolic link, or belongs to another user. */
  static open(path: string, { allowsAnyOwner = false } = {}): OpenDirectory {
    if (lstatSync(path).isSymbolicLink()) throw new Error(`${path} is a symbolic link; remove it`);
    const descriptor = openSync(path, constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW);
    if (allowsAnyOwner || fstatSync(descriptor).uid === process.geteuid?.()) return new OpenDirectory(descriptor, path);
    closeSync(descriptor);
    throw new Error(`${path} belongs to another user; remove it, or give it to the agent's user`);
  }

  /** Like `open`, but first creates a missing directory that only the agent can enter. */
  static create(path: string): OpenDirectory {
    try {
      mkdirSync(path, 0o700);
    } catch (error) {
      if (!hasErrorCode(error, 'EEXIST')) throw error;
    }
    return OpenDirectory.open(path);
  }

  /** Deletes a directory of files. A recursive deletion by path could be redirected. */
  static remove(path: string): void {
    const directory = OpenDirectory.open(path);
    try {
      for (const name of readdirSync(directory.path)) unlinkSync(join(directory.path, name));
    } finally {
      directory.close();
    }
    rmdirSync(path);
  }

  setAccess(permissions: Permissions): void {
    setPermissions(this.#descriptor, permissions);
  }

  /** Writes a new file and waits until it is durable. It fails if `name` exists, also as a link. */
  async createFile(name: string, content: string | Uint8Array, permissions: Permissions): Promise<void> {
    const descriptor = openSync(join(this.path, name), 'wx', 0o600);
    try {
      writeFileSync(descriptor, content);
      setPermissions(descriptor, permissions);
      await syncDescriptor(descriptor);
    } finally {
      closeSync(descriptor);
    }
  }

  sync(): Promise<void> {
    return syncDescriptor(this.#descriptor);
  }

  close(): void {
    closeSync(this.#descriptor);
  }
}

function setPermissions(descriptor: number, { mode, groupId }: Permissions): void {
  try {
    if (groupId !== undefined) fchownSync(descriptor, -1, groupId);
  } catch (cause) {
    if (!hasErrorCode(cause, 'EPERM')) throw cause;
    throw new Error(`the agent cannot give files to group ${groupId}; run it as root, or add its user to the group`, {
      cause,
    });
  }
  fchmodSync(descriptor, mode);
}

/**
 * Creates a directory and its missing parents, and checks that no other user can change where `path` leads. It resolves
 * one name at a time, including those in the targets of links, and creates nothing below an entry that it has not
 * checked.
 *
 * @returns The path without symbolic links.
 * @throws If another user owns an entry on the way, or can replace one.
 */
export function createTrustedDirectory(path: string, mode: number): string {
  const names = (isAbsolute(path) ? path : `${process.cwd()}/${path}`).split('/');
  let resolved = '/';
  let linkCount = 0;
  for (let name = names.shift(); name !== undefined; name = names.shift()) {
    const next = join(resolved, name);
    if (lstatSync(next, { throwIfNoEntry: false }) === undefined) createDirectory(next, mode);
    if (next !== '/') requireTrusted(next, false);
    if (!lstatSync(next).isSymbolicLink()) {
      resolved = next;
      continue;
    }
    if (++linkCount > linksPerPathMax) throw new Error(`${path} leads through too many symbolic links`);
    const target = readlinkSync(next);
    if (isAbsolute(target)) resolved = '/';
    names.unshift(...target.split('/'));
  }
  if (!lstatSync(resolved).isDirectory()) throw new Error(`${path} is not a directory`);
  requireTrusted(resolved, true);
  return resolved;
}

/** Unlike that of `mkdir`, the mode does not depend on the umask. */
function createDirectory(path: string, mode: number): void {
  const directory = OpenDirectory.create(path);
  try {
    directory.setAccess({ mode });
  } finally {
    directory.close();
  }
}

function requireTrusted(path: string, isTarget: boolean): void {
  const stats = lstatSync(path);
  if (stats.uid !== 0 && stats.uid !== process.geteuid?.())
    throw new Error(`${path} belongs to another user, who could redirect the agent's writes; use another directory`);
  // In a sticky directory such as /tmp, others can add entries, but cannot replace the agent's.
  const isSticky = (stats.mode & 0o1000) !== 0;
  if (stats.isDirectory() && (stats.mode & 0o022) !== 0 && (isTarget || !isSticky))
    throw new Error(
      `other users can write to ${path}, and could redirect the agent's writes; run ${shell`chmod go-w ${path}`}`,
    );
}

export function hasErrorCode(error: unknown, ...codes: readonly string[]): boolean {
  return codes.includes(getErrorCode(error) ?? '');
}
