// The socket through which commands reach a running agent. It also locks a directory: the kernel closes it when the
// process ends, so no lock is ever stale.
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, rmSync } from 'node:fs';
import { createServer, type IncomingMessage, request, type RequestListener } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { hasErrorCode, OpenDirectory } from '../directory/open-directory.ts';
import { listenInDirectory } from '../listen-in-directory.ts';
import { controlTimeoutMs } from './limits.ts';

export class DirectoryLockedError extends Error {}

/**
 * Serves `listener` on a new socket in `directory`, unless another process has one there.
 * Each process listens before it looks for others, so of two that start together, at least one sees the other.
 *
 * @returns A function that releases the directory.
 * @throws {DirectoryLockedError}
 */
export async function lockDirectory(directory: string, listener: RequestListener): Promise<() => Promise<void>> {
  const name = `control-${randomBytes(4).toString('hex')}`;
  const server = createServer(listener);
  const close = await listenInDirectory(server, { directory, name, mode: 0o600 });
  const release = async (): Promise<void> => {
    rmSync(join(directory, name), { force: true });
    await close();
    server.closeAllConnections();
  };
  try {
    await withSockets(directory, async (paths) => {
      for (const path of paths.filter((other) => !other.endsWith(name))) {
        if (await isListening(path))
          throw new DirectoryLockedError(`another agent is using ${directory}; stop it first`);
        rmSync(path, { force: true });
      }
    });
    return release;
  } catch (error) {
    await release();
    throw error;
  }
}

/**
 * Sends a request to the agent that has locked `directory`. Returns the response's body, or undefined if no agent is
 * running.
 */
export async function callAgent(directory: string, method: 'GET' | 'POST', path: string): Promise<string | undefined> {
  try {
    return await withSockets(directory, async (paths) => {
      for (const socketPath of paths) {
        if (!(await isListening(socketPath))) continue;
        const sent = request({
          socketPath,
          method,
          path,
          agent: false,
          signal: AbortSignal.timeout(controlTimeoutMs),
        }).end();
        const response: IncomingMessage = (await once(sent, 'response'))[0];
        const body = await text(response);
        if (response.statusCode === 200) return body;
      }
      return undefined;
    });
  } catch (error) {
    if (hasErrorCode(error, 'ENOENT', 'ECONNRESET', 'ECONNREFUSED', 'EPIPE')) return undefined;
    if (!hasErrorCode(error, 'EACCES')) throw error;
    throw new Error(`cannot enter ${directory}; run this command as the agent's user`, { cause: error });
  }
}

/** Passes paths that are short enough for a socket's address. */
async function withSockets<Result>(
  directory: string,
  use: (paths: readonly string[]) => Promise<Result>,
): Promise<Result> {
  const opened = OpenDirectory.open(directory, { allowsAnyOwner: true });
  try {
    const names = readdirSync(opened.path).filter((name) => name.startsWith('control-'));
    return await use(names.map((name) => join(opened.path, name)));
  } finally {
    opened.close();
  }
}

async function isListening(path: string): Promise<boolean> {
  const socket = connect(path);
  try {
    await once(socket, 'connect');
    return true;
  } catch (error) {
    // Any other error, such as a full backlog, does not show that the owner has ended.
    return !hasErrorCode(error, 'ECONNREFUSED', 'ENOENT');
  } finally {
    socket.destroy();
  }
}
