import { FrameScanner, type Framing } from '../frame-scanner.ts';
import type { SessionObserver } from '../relayed-connection.ts';
import { encodeFatalError, sqlStates } from './error-response.ts';
import { backend, encodeMessage, frontend } from './messages.ts';

const framing: Framing = { headerBytes: 5, getBodyLength: (header) => header.readUInt32BE(1) - 4 };
const getType = (header: Buffer): string => String.fromCodePoint(header.readUInt8(0));
/** The status in ReadyForQuery outside a transaction block. */
const idleStatus = 'I'.codePointAt(0);

/**
 * Knows when a session is between transactions, from the types of its messages alone. The server answers each Query,
 * FunctionCall and Sync with one ReadyForQuery (PostgreSQL manual, "Message Flow", "Pipelining").
 */
export class TransactionTracker implements SessionObserver {
  readonly #client = new FrameScanner(framing, (header) => this.#recordRequest(getType(header)));
  readonly #server = new FrameScanner(framing, (header, status) => this.#recordResponse(getType(header), status));
  /** The number of ReadyForQuery messages that the server still owes. */
  #pendingCount = 0;
  #syncsSinceStatement = 0;
  /** True if the client has sent messages of the extended protocol that no Sync has followed. */
  #isUnsynced = false;
  #isInTransaction = false;

  observeClient(chunk: Buffer): undefined {
    this.#client.scan(chunk);
  }

  observeServer(chunk: Buffer): void {
    this.#server.scan(chunk);
  }

  getIdleTermination(): ReturnType<SessionObserver['getIdleTermination']> {
    if (this.#pendingCount > 0 || this.#isUnsynced || this.#isInTransaction) return undefined;
    if (!this.#client.isBetweenMessages || !this.#server.isBetweenMessages) return undefined;
    const message = "the connection's account is ending; connect again, and limit the lifetime of pooled connections";
    return {
      toClient: encodeFatalError(sqlStates.adminShutdown, message),
      toServer: encodeMessage(frontend.terminate),
    };
  }

  #recordRequest(type: string): void {
    switch (type) {
      case frontend.query:
      case frontend.functionCall:
      case frontend.sync:
        this.#pendingCount += 1;
        this.#syncsSinceStatement = type === frontend.sync ? this.#syncsSinceStatement + 1 : 0;
        this.#isUnsynced = false;
        return;
      case frontend.copyData:
        return;
      case frontend.copyDone:
      case frontend.copyFail:
        // The server ignores a Sync during COPY FROM STDIN, so the client must send another ("COPY Operations").
        this.#pendingCount = Math.max(0, this.#pendingCount - this.#syncsSinceStatement);
        this.#isUnsynced ||= this.#syncsSinceStatement > 0;
        this.#syncsSinceStatement = 0;
        return;
      default:
        if (type === frontend.execute) this.#syncsSinceStatement = 0;
        this.#isUnsynced = true;
    }
  }

  #recordResponse(type: string, status: number | undefined): void {
    if (type !== backend.readyForQuery) return;
    this.#pendingCount = Math.max(0, this.#pendingCount - 1);
    this.#isInTransaction = status !== idleStatus;
  }
}
