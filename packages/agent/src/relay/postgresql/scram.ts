import { TLSSocket } from 'node:tls';
import { requireAllowedMethod, scramMethod } from '@lockstep/database-connection/authentication-policy';
import { continueSession, finalizeSession, startSession } from 'pg/lib/crypto/sasl.js';
import type { Credential } from '../accounts/credential.ts';
import { terminate } from '../field-reader.ts';
import type { BackendReader } from './backend-reader.ts';
import { authenticationCodes, encodeInt32, encodeMessage, frontend } from './messages.ts';

/**
 * Authenticates with SCRAM-SHA-256, and verifies the server's proof (RFC 5802, RFC 7677, and the PostgreSQL manual,
 * "SASL Authentication").
 *
 * @param offer - The data of the server's AuthenticationSASL message, which lists its mechanisms.
 */
export async function authenticateWithScram(
  reader: BackendReader,
  offer: Buffer,
  credential: Credential,
): Promise<void> {
  const { socket } = reader;
  const { authentication: policy } = credential.servers;
  const channel = socket instanceof TLSSocket && policy.channelBinding !== 'disable' ? socket : undefined;
  const session = startSession(offer.toString().split('\0'), channel);
  requireAllowedMethod(policy, scramMethod, session.mechanism.endsWith('-PLUS'));

  const clientFirst = Buffer.from(session.response);
  socket.write(
    encodeMessage(frontend.password, terminate(session.mechanism), encodeInt32(clientFirst.length), clientFirst),
  );
  const serverFirst = await reader.expectAuthentication(authenticationCodes.saslContinue);

  await continueSession(session, credential.password.revealText(), serverFirst.toString(), channel);
  socket.write(encodeMessage(frontend.password, Buffer.from(session.response)));
  const serverFinal = await reader.expectAuthentication(authenticationCodes.saslFinal);
  finalizeSession(session, serverFinal.toString());
}
