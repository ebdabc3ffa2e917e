import { spawnSync } from 'node:child_process';
import { chmodSync, existsSync, lstatSync, mkdirSync, readdirSync, realpathSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { createLocalError } from '../../program/failure.ts';
import type { Terminal } from '../../program/terminal.ts';

/** The absolute paths of the files of one node of `lockstep up`. */
export interface NodeFolder {
  readonly path: string;
  readonly isDefault: boolean;
  readonly lock: string;
  readonly config: string;
  /** The file to which `up` writes a seal key. The configuration may name other files. */
  readonly sealKey: string;
  readonly data: string;
  /** Exists once the node has created or joined a cluster. */
  readonly identity: string;
  readonly ca: string;
  readonly audit: string;
  readonly snapshots: string;
  /** Exists until the node has joined. */
  readonly joinToken: string;
  /** Exists while `data` holds an unfinished restore. */
  readonly restoreMarker: string;
  /** Exists until a new cluster has its first mounts and policies. */
  readonly setupMarker: string;
}

/** Returns the paths in `directory`, or in the user's data folder, without symbolic links. It creates nothing. */
export function locateFolder({ environment, homeDirectory }: Terminal, directory: string | undefined): NodeFolder {
  const usual = resolveLinks(resolve(homeDirectory, environment['XDG_DATA_HOME'] || '.local/share', 'lockstep'));
  const path = directory === undefined ? usual : resolveLinks(resolve(directory));
  return {
    path,
    isDefault: path === usual,
    lock: join(path, 'up.lock'),
    config: join(path, 'node.json'),
    sealKey: join(path, 'seal.key'),
    data: join(path, 'data'),
    identity: join(path, 'data/identity/node.json'),
    ca: join(path, 'data/identity/ca.pem'),
    audit: join(path, 'audit'),
    snapshots: join(path, 'snapshots'),
    joinToken: join(path, 'join-token'),
    restoreMarker: join(path, 'restoring'),
    setupMarker: join(path, 'setting-up'),
  };
}

function resolveLinks(path: string): string {
  return existsSync(path) ? realpathSync(path) : join(resolveLinks(dirname(path)), path.slice(dirname(path).length));
}

/**
 * Creates the folder, and makes it private.
 *
 * @throws {CliError} If the folder has another purpose, or another user could have chosen or could replace its files.
 */
export function prepareFolder(folder: NodeFolder): void {
  const { path } = folder;
  const hint = 'Choose a new folder of your own with --dir.';
  const listFiles = (): readonly string[] => readdirSync(path).map((name) => join(path, name));
  const requireOwn = (file: string): void => {
    if (lstatSync(file).uid !== process.getuid?.()) throw createLocalError(`${file} belongs to another user`, hint);
  };
  mkdirSync(path, { recursive: true, mode: 0o700 });
  for (let parent = dirname(path); parent !== '/'; parent = dirname(parent)) {
    const { uid, gid, mode } = lstatSync(parent);
    if (uid !== 0) requireOwn(parent);
    const isSticky = (mode & 0o1000) !== 0;
    if (!isSticky && ((mode & 0o002) !== 0 || ((mode & 0o020) !== 0 && !isPrivateGroup(gid))))
      throw createLocalError(`other users can write to ${parent}, and so replace the node's files`, hint);
  }
  requireOwn(path);
  const backup = [folder.sealKey, folder.snapshots];
  if (!existsSync(folder.lock) && !existsSync(folder.identity) && listFiles().some((file) => !backup.includes(file)))
    throw createLocalError(`${path} has files that lockstep up did not create`, hint);
  chmodSync(path, 0o700);
  for (const file of listFiles()) requireOwn(file);
  writeFileSync(folder.lock, '', { flag: 'a' });
  // The folder may be inside a project.
  if (!existsSync(join(path, '.gitignore'))) writeFileSync(join(path, '.gitignore'), '*\n');
  for (const child of [folder.audit, folder.snapshots]) mkdirSync(child, { recursive: true });
}

/** Many systems give each user a primary group with her name, and a umask of 002. */
function isPrivateGroup(gid: number): boolean {
  const [user, group] = ['-un', '-gn'].map((option) => spawnSync('id', [option], { encoding: 'utf8' }).stdout);
  return gid === process.getgid?.() && Boolean(user) && user === group;
}
