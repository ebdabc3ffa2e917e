import type { Secret } from '@lockstep/contract/secret';
import { untilAborted } from '@lockstep/contract/until-aborted';
import type { Credential } from '../accounts/credential.ts';
import type { DatabaseServers } from '../database-servers.ts';
import { greetingResponseTimeoutMs, loginTimeoutMs } from '../limits.ts';
import type { AuthenticatedClient, Protocol } from '../protocol.ts';
import { DatabaseRefusal } from '../database-refusal.ts';
import { RelayedConnection } from '../relayed-connection.ts';
import { authenticateClient } from './authenticate-client.ts';
import { CommandFilter } from './command-filter.ts';
import { buildOwnResponse, type GreetedConnection, receiveGreeting } from './greeted-connection.ts';
import { GreetingPool } from './greeting-pool.ts';
import type { HandshakeResponse } from './handshake.ts';
import { commands, encodeError, errorKinds, PacketStream } from './packets.ts';
import { logIn, ReadOnlyServerError } from './server-login.ts';

export interface MysqlProtocolOptions {
  /** The relay's own password. */
  readonly password: Secret;
  /** Returns the servers of the newest account. */
  readonly getServers: () => DatabaseServers;
  /** Receives a failure to connect, which is not reported to a client that has not authenticated. */
  readonly onUnreachable: (error: unknown) => void;
}

/** Relays the client/server protocol of MySQL and MariaDB. */
export function createMysqlProtocol({ password, getServers, onUnreachable }: MysqlProtocolOptions): Protocol {
  const pool = new GreetingPool(async () => {
    const servers = getServers();
    try {
      // This ignores the client's signal. An interrupted greeting would count as a connection error of this host.
      const signal = AbortSignal.timeout(loginTimeoutMs);
      return await servers.tryHosts((host, hostSignal) => receiveGreeting(servers, host, hostSignal), signal);
    } catch (cause) {
      onUnreachable(cause);
      throw new UnreachableError("cannot connect to the database; see the relay's log", { cause });
    }
  });
  return {
    authenticate: async (socket, signal) => {
      const client = new PacketStream(socket);
      const greet = async (greeted: GreetedConnection): Promise<AuthenticatedClient> => {
        const timeout = AbortSignal.timeout(greetingResponseTimeoutMs);
        const response = await untilAborted(authenticateClient(client, greeted.greeting, password), timeout);
        return createClient({ client, response, greeted, pool });
      };
      return await pool.lend(greet, signal).catch((error: unknown) => {
        if (!(error instanceof UnreachableError)) throw error;
        client.write(encodeError({ ...errorKinds.unknown, sqlState: '' }, error.message));
        return undefined;
      });
    },
    verify,
    close: () => pool.close(),
  };
}

class UnreachableError extends Error {}

interface WaitingClient {
  readonly client: PacketStream;
  readonly response: HandshakeResponse;
  /** The connection whose greeting the client has received. */
  readonly greeted: GreetedConnection;
  readonly pool: GreetingPool;
}

/** The client knows the version and connection ID of one server, so it is never connected to another. */
function createClient({ client, response, greeted, pool }: WaitingClient): AuthenticatedClient {
  const { servers, host } = greeted;
  let isGreetingUsed = false;
  return {
    connect: async (credential, signal) => {
      if (credential.servers !== servers) throw new Error("the database's address has changed; connect again");
      const connection = isGreetingUsed ? await receiveGreeting(servers, host, signal) : greeted;
      isGreetingUsed = true;
      try {
        client.write(await logIn(connection, { credential, client: response }, signal));
      } catch (error) {
        if (!(error instanceof ReadOnlyServerError)) throw error;
        // This finds the server that the next client gets.
        await verify(credential, signal);
        throw new Error('the primary server has changed; connect again', { cause: error });
      }
      return new RelayedConnection(client.socket, connection.stream.socket, new CommandFilter());
    },
    refuse: (error) => {
      if (!isGreetingUsed) pool.release(greeted);
      client.write(error instanceof DatabaseRefusal ? error.encoded : encodeError(errorKinds.unknown, error.message));
      client.socket.destroySoon();
    },
  };
}

async function verify(credential: Credential, signal: AbortSignal): Promise<void> {
  const { servers } = credential;
  await servers.tryHosts(async (host, hostSignal) => {
    const connection = await receiveGreeting(servers, host, hostSignal);
    await logIn(connection, { credential, client: buildOwnResponse(connection.greeting) }, hostSignal);
    connection.stream.writeCommand(commands.quit);
    connection.stream.socket.destroySoon();
  }, signal);
}
