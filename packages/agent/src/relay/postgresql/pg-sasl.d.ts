// The SCRAM client of node-postgres. The module is internal, so the tests of a login pin its behavior.
declare module 'pg/lib/crypto/sasl.js' {
  import type { TLSSocket } from 'node:tls';

  interface Session {
    readonly mechanism: string;
    /** The client's next message. */
    readonly response: string;
  }

  /** With a `stream`, the session uses channel binding if the server offers it. */
  export function startSession(mechanisms: readonly string[], stream: TLSSocket | undefined): Session;
  /** It rejects if the server's message is invalid, or demands over 100,000 iterations. */
  export function continueSession(
    session: Session,
    password: string,
    serverFirstMessage: string,
    stream: TLSSocket | undefined,
  ): Promise<void>;
  /** It throws unless the server has proven that it knows the password's verifier. */
  export function finalizeSession(session: Session, serverFinalMessage: string): void;
}
