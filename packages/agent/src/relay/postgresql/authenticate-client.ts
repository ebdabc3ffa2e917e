// The server's side of a login (PostgreSQL manual, "Message Flow", "Start-up").
import type { Duplex } from 'node:stream';
import { Secret } from '@lockstep/contract/secret';
import { FieldReader } from '../field-reader.ts';
import { ProtocolError } from '../socket-reads.ts';
import { encodeFatalError, sqlStates } from './error-response.ts';
import {
  authenticationCodes,
  backend,
  encodeInt32,
  encodeMessage,
  frontend,
  type InitialMessage,
  readInitialMessage,
  readMessage,
} from './messages.ts';

type ClientRequest = Exclude<InitialMessage, { readonly kind: 'encryption-request' }>;

/** A client may ask once for GSSAPI encryption, and once for TLS. */
const encryptionRequestsMax = 2;

/**
 * Reads a client's request, and checks its password unless the request is a cancellation. The connection does not
 * leave the machine, so it has no TLS, and the password is sent as it is. Every driver supports that method.
 *
 * @throws {ProtocolError} Also if the password is wrong.
 */
export async function authenticateClient(client: Duplex, password: Secret): Promise<ClientRequest> {
  const request = await declineEncryption(client);
  if (request.kind === 'cancel-request') return request;
  client.write(encodeMessage(backend.authentication, encodeInt32(authenticationCodes.cleartextPassword)));
  const { type, body } = await readMessage(client);
  if (type === frontend.password && password.equals(new Secret(new FieldReader(body).readTerminated()))) return request;
  client.write(encodeFatalError(sqlStates.invalidPassword, "wrong password; use the one in the relay's URL"));
  throw new ProtocolError('the password is wrong');
}

async function declineEncryption(client: Duplex): Promise<ClientRequest> {
  for (let declined = 0; declined <= encryptionRequestsMax; declined++) {
    const message = await readInitialMessage(client);
    if (message.kind !== 'encryption-request') return message;
    client.write('N');
  }
  throw new ProtocolError('the client keeps asking for encryption');
}
