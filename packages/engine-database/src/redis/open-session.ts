import { untilAborted } from '@lockstep/contract/until-aborted';
import type { Link } from '../connections/connection-pool.ts';
import { openSocket, secured } from '../connections/open-socket.ts';
import { Incoming, readAnswer, writtenCommand } from './answers.ts';
import type { RedisAddress, RedisLogin } from './sessions.ts';

export interface RedisSession extends Link {
  /** Sends a command. Calls must not overlap. Rejects with `RedisReplyError` on an error reply. */
  readonly command: (words: readonly string[]) => Promise<unknown>;
}

/** Connects to Redis and authenticates. */
export async function openSession(
  { host, port, tls }: RedisAddress,
  { username, password }: RedisLogin,
  signal: AbortSignal,
): Promise<RedisSession> {
  const socket = await openSocket({ host, port }, signal);
  try {
    const stream = tls === undefined ? socket : await secured(socket, { host, ...tls }, signal);
    const incoming = new Incoming(stream);
    const command = async (words: readonly string[]): Promise<unknown> => {
      stream.write(writtenCommand(words));
      return await readAnswer(incoming);
    };
    await untilAborted(command(['AUTH', username, password]), signal);
    const cut = (): void => void stream.destroy();
    // Unsolicited data means that replies no longer match commands, so the connection cannot be reused.
    return { command, isSound: () => !stream.destroyed && incoming.isEmpty, leave: cut, cut };
  } catch (error) {
    socket.destroy();
    throw error;
  }
}
