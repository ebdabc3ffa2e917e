import { hash } from 'node:crypto';
import { once } from 'node:events';
import type { DatabaseServers } from '../database-servers.ts';
import { destroyOnFailure } from '../socket-reads.ts';
import { backend, encodeCancelRequest } from './messages.ts';
import { openStream, type ServerSession } from './server-login.ts';

interface Target extends Pick<ServerSession, 'host'> {
  readonly servers: DatabaseServers;
}

/**
 * Passes a CancelRequest on to the server of its session (PostgreSQL manual, "Canceling Requests in Progress").
 * It arrives on a new connection without a password, so only the key of an open session makes the relay connect.
 */
export class CancelRequests {
  /** By the digest of the key, so that the time of a lookup reveals nothing about the keys. */
  readonly #targets = new Map<string, Target>();

  /** Accepts the session's key until the session closes. Some poolers send no key. */
  register({ socket, host, messages }: ServerSession, servers: DatabaseServers): void {
    const key = messages.find(({ type }) => type === backend.backendKeyData)?.body;
    if (key === undefined || socket.destroyed) return;
    const digest = hash('sha256', key);
    this.#targets.set(digest, { host, servers });
    socket.once('close', () => this.#targets.delete(digest));
  }

  /** Resolves when the server has closed the connection. A client waits for that before it sends its next query. */
  async forward(key: Buffer, signal: AbortSignal): Promise<void> {
    const target = this.#targets.get(hash('sha256', key));
    if (target === undefined) throw new Error('no session has this key');
    const socket = await openStream(target.servers, target.host, signal);
    socket.resume().write(encodeCancelRequest(key));
    await destroyOnFailure(socket, once(socket, 'close'), signal);
  }
}
