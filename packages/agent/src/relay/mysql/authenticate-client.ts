// The server's side of the connection phase.
import { randomBytes } from 'node:crypto';
import { Secret } from '@lockstep/contract/secret';
import { terminate } from '../field-reader.ts';
import { ProtocolError } from '../socket-reads.ts';
import {
  cachingSha2Messages,
  cachingSha2Password,
  computeScramble,
  isScramblePlugin,
  nativePassword,
  selectInitialPlugin,
} from './auth-plugins.ts';
import {
  capabilities,
  encodeGreeting,
  type Greeting,
  type HandshakeResponse,
  nonceBytes,
  parseClientCapabilities,
  parseHandshakeResponse,
} from './handshake.ts';
import { type ErrorKind, encodeError, errorKinds, type PacketStream, packetTypes } from './packets.ts';

/** Compression would hide the boundaries of commands, and the connection to the relay does not leave the machine. */
const refusedCapabilities = capabilities.ssl | capabilities.compress | capabilities.zstdCompression;

/**
 * Greets a client like the database has greeted the relay, so that the client and the database agree on their
 * capabilities and on the connection's ID. Then checks the relay's password, with a nonce of the relay's own.
 *
 * @returns The client's response. The client then waits for an OK_Packet or an ERR_Packet.
 * @throws {ProtocolError} Also if the password is wrong.
 */
export async function authenticateClient(
  client: PacketStream,
  greeting: Greeting,
  password: Secret,
): Promise<HandshakeResponse> {
  // Some clients read the nonce as a string that ends with NUL.
  const nonce = Buffer.from(randomBytes(nonceBytes).toString('base64').slice(0, nonceBytes));
  const offeredPlugin = selectInitialPlugin(greeting.plugin);
  const offered = greeting.capabilities & ~(refusedCapabilities | capabilities.multiFactorAuthentication);
  client.write(encodeGreeting({ ...greeting, nonce, capabilities: offered, plugin: offeredPlugin }));

  const payload = await client.read();
  if ((parseClientCapabilities(payload) & refusedCapabilities) !== 0)
    refuse(client, errorKinds.notSupported, 'TLS and compression are not supported at this port; turn them off');
  const response = parseHandshakeResponse(payload);
  const chosenPlugin = response.plugin || nativePassword;

  // A client whose default plugin differs from the offered one may send no proof at first.
  const hasProof = isScramblePlugin(chosenPlugin) && response.authResponse.length > 0;
  const plugin = hasProof ? chosenPlugin : offeredPlugin;
  if (!hasProof) client.write(Buffer.of(packetTypes.authSwitchRequest), terminate(plugin), terminate(nonce));
  const proof = hasProof ? response.authResponse : await client.read();
  if (!new Secret(proof).equals(new Secret(computeScramble(plugin, password, nonce))))
    refuse(client, errorKinds.accessDenied, "wrong password; use the one in the relay's URL");
  if (plugin === cachingSha2Password)
    client.write(Buffer.of(packetTypes.authMoreData, cachingSha2Messages.fastAuthSuccess));
  return response;
}

function refuse(client: PacketStream, kind: ErrorKind, message: string): never {
  client.write(encodeError(kind, message));
  throw new ProtocolError(message);
}
