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
  realpathSync,
  rmdirSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';

export interface Permissions {
  readonly mode: number;
  readonly groupId?: number | undefined;
}

const syncDescriptor = promisify(fsync);

/**
 * A directory of the agent's user. On Linux, its entries are reached through its file descriptor, so replacing the directory with a
 * link cannot redirect a write. This matters where the workload is root in a container and can change its volume.
 *
 * Only `fsync` waits for the disk, so the other calls are synchronous.
 */
export class OpenDirectory {
  readonly #descriptor: number;
  /** Reaches the directory until `close`. */
  readonly path: string;

  private constructor(descriptor: number, path: string) {
    this.#descriptor = descriptor;
    this.path = process.platform === 'linux' ? `/proc/self/fd/${descriptor}` : path;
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
 * Creates a directory and its missing parents, and checks that no other user can replace it or one of them.
 *
 * @returns The path without symbolic links.
 */
export function createTrustedDirectory(path: string, mode: number): string {
  const firstCreated = mkdirSync(path, { recursive: true, mode: 0o700 });
  // Another user's link could select any directory of the agent, so the links on the way are checked too.
  const realPath = realpathSync(path);
  for (const start of new Set([path, realPath]))
    for (let at = start; at !== dirname(at); at = dirname(at)) requireTrusted(at, at === start);
  // The mode of `mkdir` depends on the umask.
  for (let at = path; firstCreated !== undefined && at.startsWith(firstCreated); at = dirname(at)) {
    const directory = OpenDirectory.open(at);
    directory.setAccess({ mode });
    directory.close();
  }
  return realPath;
}

function requireTrusted(path: string, isTarget: boolean): void {
  const stats = lstatSync(path);
  if (stats.uid !== 0 && stats.uid !== process.geteuid?.())
    throw new Error(`${path} belongs to another user, who could redirect the agent's writes; use another directory`);
  // In a sticky directory such as /tmp, others can add entries, but cannot replace the agent's.
  const isSticky = (stats.mode & 0o1000) !== 0;
  if (stats.isDirectory() && (stats.mode & 0o022) !== 0 && (isTarget || !isSticky))
    throw new Error(`other users can write to ${path}, and could redirect the agent's writes; run chmod go-w ${path}`);
}

export function hasErrorCode(error: unknown, ...codes: readonly string[]): boolean {
  return error instanceof Error && 'code' in error && codes.includes(String(error.code));
}
