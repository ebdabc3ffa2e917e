// What the relay needs from a database's wire protocol. The relay takes part only in the two logins. It then copies
// bytes.
import type { Socket } from 'node:net';
import type { Credential } from './accounts/credential.ts';
import type { RelayedConnection } from './relayed-connection.ts';

export interface Protocol {
  /**
   * Authenticates a client with the relay's own password. No login to the database precedes that.
   *
   * @returns Undefined if the client wanted no session, and its request is complete.
   * @throws If the client is refused. It has received the reason, where the protocol allows that.
   */
  readonly authenticate: (client: Socket, signal: AbortSignal) => Promise<AuthenticatedClient | undefined>;
  /** Logs in to the database, and disconnects. */
  readonly verify: (credential: Credential, signal: AbortSignal) => Promise<void>;
  /** Ends the connections to the database that no client has. */
  readonly close: () => Promise<void>;
}

/** A client that waits for the result of its login. */
export interface AuthenticatedClient {
  /** Logs in to the database, and completes the client's login. After a failure, it can be called again. */
  readonly connect: (credential: Credential, signal: AbortSignal) => Promise<RelayedConnection>;
  /** Sends the error to the client, and disconnects it. */
  readonly refuse: (error: Error) => void;
}
