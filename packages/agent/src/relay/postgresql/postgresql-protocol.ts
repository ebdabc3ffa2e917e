import type { Socket } from 'node:net';
import type { Secret } from '@lockstep/contract/secret';
import { untilAborted } from '@lockstep/contract/until-aborted';
import { connectTimeoutMs } from '@lockstep/database-connection/limits';
import type { Credential } from '../accounts/credential.ts';
import type { AuthenticatedClient, Protocol } from '../protocol.ts';
import { DatabaseRefusal } from '../database-refusal.ts';
import { RelayedConnection } from '../relayed-connection.ts';
import { authenticateClient } from './authenticate-client.ts';
import { CancelRequests } from './cancel-requests.ts';
import { encodeFatalError, sqlStates } from './error-response.ts';
import { encodeMessage, frontend, protocolVersion3, type StartupMessage } from './messages.ts';
import { logIn } from './server-login.ts';
import { TransactionTracker } from './transaction-tracker.ts';

/** Relays PostgreSQL's frontend/backend protocol, version 3. `password` is the relay's own. */
export function createPostgresqlProtocol(password: Secret): Protocol {
  const cancelRequests = new CancelRequests();
  return {
    authenticate: async (client, signal) => {
      const request = await untilAborted(authenticateClient(client, password), signal);
      if (request.kind === 'startup') return createClient(client, request, cancelRequests);
      // Some clients disconnect as soon as they have sent the request, which must not abort it.
      await cancelRequests.forward(request.key, AbortSignal.timeout(connectTimeoutMs));
      return undefined;
    },
    verify,
    close: () => Promise.resolve(),
  };
}

function createClient(client: Socket, startup: StartupMessage, cancelRequests: CancelRequests): AuthenticatedClient {
  return {
    connect: async (credential, signal) => {
      const session = await logIn(credential, startup, signal);
      cancelRequests.register(session, credential.servers);
      client.write(Buffer.concat(session.messages.map(({ type, body }) => encodeMessage(type, body))));
      return new RelayedConnection(client, session.socket, new TransactionTracker());
    },
    refuse: (error) => {
      const isFromDatabase = error instanceof DatabaseRefusal;
      client.write(isFromDatabase ? error.encoded : encodeFatalError(sqlStates.connectionFailure, error.message));
      client.destroySoon();
    },
  };
}

async function verify(credential: Credential, signal: AbortSignal): Promise<void> {
  const parameters = new Map([['application_name', Buffer.from('lockstep relay')]]);
  const { socket } = await logIn(credential, { kind: 'startup', version: protocolVersion3, parameters }, signal);
  socket.write(encodeMessage(frontend.terminate));
  socket.destroySoon();
}
