import type { EndpointHost } from '@lockstep/database-connection/endpoint';
import { connectTimeoutMs } from '@lockstep/database-connection/limits';
import { connectToHost, type DatabaseServers } from '../database-servers.ts';
import { authenticationPacketsMax } from '../limits.ts';
import { destroyOnFailure } from '../socket-reads.ts';
import { selectInitialPlugin } from './auth-plugins.ts';
import {
  baseCapabilities,
  capabilities,
  clientSettingsBytes,
  encodeHandshakeResponse,
  type Greeting,
  type HandshakeResponse,
  parseGreeting,
} from './handshake.ts';
import { commands, PacketStream, packetTypes } from './packets.ts';

/** A connection to a server that has sent its greeting, and waits for a login. */
export interface GreetedConnection {
  readonly servers: DatabaseServers;
  readonly host: EndpointHost;
  readonly stream: PacketStream;
  readonly greeting: Greeting;
  /** On the `performance.now()` clock. */
  readonly greetedAtMs: number;
}

const utf8mb4GeneralCi = 45;
const collationOffset = 4;

/** @throws {DatabaseRefusal} If the server sends an error instead, for example because it has too many connections. */
export async function receiveGreeting(
  servers: DatabaseServers,
  host: EndpointHost,
  signal: AbortSignal,
): Promise<GreetedConnection> {
  const stream = new PacketStream(await connectToHost(host, signal));
  const greeting = await destroyOnFailure(stream.socket, stream.read().then(parseGreeting), signal);
  return { servers, host, stream, greeting, greetedAtMs: performance.now() };
}

/** Returns the response of a connection that the relay opens for itself. It names no account. */
export function buildOwnResponse({ plugin }: Greeting): HandshakeResponse {
  const none = Buffer.alloc(0);
  return {
    capabilities: baseCapabilities | capabilities.longPassword | capabilities.pluginAuth,
    clientSettings: Buffer.alloc(clientSettingsBytes).fill(utf8mb4GeneralCi, collationOffset, collationOffset + 1),
    username: Buffer.from('lockstep-relay-unauthenticated'),
    authResponse: none,
    database: none,
    plugin: selectInitialPlugin(plugin),
    attributes: none,
  };
}

/**
 * Ends a connection that no client will use, by failing to log in. If the relay just disconnected, the server would
 * count that toward `max_connect_errors`, and any local user could make it block this host. It never rejects.
 */
export async function abandonConnection({ stream, greeting }: GreetedConnection): Promise<void> {
  const failLogin = async (): Promise<void> => {
    stream.write(encodeHandshakeResponse(buildOwnResponse(greeting)));
    for (let count = 0; count < authenticationPacketsMax; count++) {
      const [type] = await stream.read();
      if (type === packetTypes.error) return;
      // A server can have an anonymous account.
      if (type === packetTypes.ok) return stream.writeCommand(commands.quit);
      stream.write();
    }
  };
  await destroyOnFailure(stream.socket, failLogin(), AbortSignal.timeout(connectTimeoutMs)).catch(() => undefined);
  stream.socket.destroySoon();
}
