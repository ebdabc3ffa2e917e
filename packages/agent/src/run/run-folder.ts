// The private folder of one run:
//
//   lockstep-run-XXXXXX/owner    a socket at which the run listens
//   lockstep-run-XXXXXX/files/   the value of LOCKSTEP_FILES
//
// The socket shows whether the run is alive. A process ID would not, because containers can share /dev/shm.
import { once } from 'node:events';
import { existsSync, lstatSync, mkdirSync, readdirSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { connect, createServer } from 'node:net';
import { constants } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { getErrorCode, getErrorMessage } from '@lockstep/contract/errors';
import { getOpenDirectoryPath } from '@lockstep/platform/files';
import { getOperatingSystem } from '@lockstep/platform/operating-system';
import { createPrivateFolder, listPrivateFolderParents, removePrivateFolder } from '@lockstep/platform/private-folder';
import { listenInDirectory } from '../listen-in-directory.ts';
import type { Environment } from './inheritance.ts';
import { MappingError } from './mappings.ts';

const folderPrefix = 'lockstep-run-';
const folderPattern = /^lockstep-run-[A-Za-z\d]{6}$/;
const socketName = 'owner';
const filesName = 'files';
/** The signals that end a run without reaching the command. A listener for a fault, such as SIGSEGV, could hang. */
const fatalSignals: readonly NodeJS.Signals[] = ['SIGTRAP', 'SIGSYS', 'SIGSTKFLT'];

export interface RunFolder {
  /** The folder for the files. It has forward slashes, which need no escaping in a configuration file. */
  readonly path: string;
  readonly remove: () => Promise<void>;
}

/**
 * Creates a folder that is removed at the latest when this process exits. It keeps the process alive until then.
 *
 * @throws {MappingError} If the system has no place for it.
 */
export async function openRunFolder(environment: Environment, log: (message: string) => void): Promise<RunFolder> {
  let root: string | undefined;
  const removeFiles = (): void => {
    if (root !== undefined) tryRemove(root, log);
  };
  // The signal's default action would write this process's memory to disk.
  const onSignal = (signal: NodeJS.Signals): void => process.exit(128 + constants.signals[signal]);
  let stopListening: (() => Promise<void>) | undefined;
  const remove = async (): Promise<void> => {
    removeFiles();
    process.off('exit', removeFiles);
    for (const signal of fatalSignals) process.off(signal, onSignal);
    await stopListening?.();
  };
  process.on('exit', removeFiles);
  for (const signal of fatalSignals) process.on(signal, onSignal);
  try {
    const folder = createPrivateFolder(folderPrefix, environment);
    root = folder.path;
    if (!folder.isInMemory)
      log(`this system has no folder in memory, so the files are in ${dirname(root)} until the end`);
    stopListening = await listenAsOwner(root);
    const path = join(root, filesName);
    mkdirSync(path, 0o700);
    return { path: isWindows() ? path.replaceAll('\\', '/') : path, remove };
  } catch (cause) {
    await remove();
    const message = `cannot create a folder for the files: ${getErrorMessage(cause)}; set TMPDIR to one that you can write`;
    throw new MappingError(message, { cause });
  }
}

/** Removes this user's folders whose runs were killed. It never rejects. */
export async function removeAbandonedFolders(environment: Environment, log: (message: string) => void): Promise<void> {
  for (const root of listPrivateFolderParents(environment).flatMap(listRunFolders))
    if (await isAbandoned(root).catch(() => false)) tryRemove(root, log);
}

const isWindows = (): boolean => getOperatingSystem() === 'windows';
const getPipeName = (root: string): string => `\\\\.\\pipe\\${basename(root)}`;

async function listenAsOwner(root: string): Promise<() => Promise<void>> {
  const server = createServer((socket) => socket.destroy());
  // A failure to accept, such as EMFILE, still shows that the run is alive.
  server.on('error', () => undefined);
  if (!isWindows()) return await listenInDirectory(server, { directory: root, name: socketName, mode: 0o600 });
  await once(server.listen(getPipeName(root)), 'listening');
  return async () => void server.close();
}

function listRunFolders(parent: string): readonly string[] {
  try {
    return readdirSync(parent).flatMap((name) => (folderPattern.test(name) ? join(parent, name) : []));
  } catch {
    return [];
  }
}

async function isAbandoned(root: string): Promise<boolean> {
  const stats = lstatSync(root);
  // Windows reports 0 as every file's owner, and has a temporary folder for each user.
  if (!stats.isDirectory() || stats.uid !== (process.geteuid?.() ?? 0)) return false;
  // A run creates this folder only once it listens.
  if (!existsSync(join(root, filesName))) return false;
  if (isWindows()) return (await findConnectError(getPipeName(root))) === 'ENOENT';
  const handle = await open(root);
  try {
    return (await findConnectError(join(getOpenDirectoryPath(handle.fd, root), socketName))) === 'ECONNREFUSED';
  } finally {
    await handle.close();
  }
}

async function findConnectError(path: string): Promise<string | undefined> {
  const socket = connect(path);
  try {
    await once(socket, 'connect');
    return undefined;
  } catch (error) {
    return getErrorCode(error);
  } finally {
    socket.destroy();
  }
}

function tryRemove(root: string, log: (message: string) => void): void {
  try {
    removePrivateFolder(root);
  } catch (error) {
    log(`cannot remove ${root}, which has secrets: ${getErrorMessage(error)}`);
  }
}
