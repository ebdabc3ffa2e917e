import { once } from 'node:events';
import { constants } from 'node:fs';
import { chmod, open, rename, rm } from 'node:fs/promises';
import type { Server } from 'node:net';
import { getOpenDirectoryPath, requireSocketPath } from '@lockstep/platform/files';

/**
 * Makes `server` listen on the Unix socket `name` in `directory`, and atomically replaces a previous socket.
 * On Linux the directory's path may exceed the limit of 107 bytes for a socket's address.
 *
 * @returns A function that stops listening. It leaves the socket's file, which a successor may have replaced already.
 */
export async function listenInDirectory(
  server: Server,
  { directory, name, mode }: { readonly directory: string; readonly name: string; readonly mode: number },
): Promise<() => Promise<void>> {
  const handle = await open(directory, constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW);
  const prefix = getOpenDirectoryPath(handle.fd, directory);
  // The kubelet ignores names that start with a dot when it looks for plugins.
  const temporary = `${prefix}/.${name}.new`;
  const close = async (): Promise<void> => {
    // Closing the server unlinks the path that it was bound to, so the descriptor must still be open.
    server.close();
    await handle.close();
  };
  try {
    requireSocketPath(temporary);
    await rm(temporary, { force: true });
    await once(server.listen(temporary), 'listening');
    await chmod(temporary, mode);
    await rename(temporary, `${prefix}/${name}`);
    return close;
  } catch (error) {
    await close();
    throw error;
  }
}
