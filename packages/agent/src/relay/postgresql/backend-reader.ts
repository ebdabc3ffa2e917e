import type { Socket } from 'node:net';
import { FieldReader } from '../field-reader.ts';
import { ProtocolError } from '../socket-reads.ts';
import { parseErrorResponse } from './error-response.ts';
import { authenticationCodes, backend, encodeInt32, type Message, readMessage } from './messages.ts';

/** Maximum messages from PostgreSQL during a login. A server sends about twenty. */
const loginMessagesMax = 256;

const sessionStartTypes: ReadonlySet<string> = new Set([
  backend.backendKeyData,
  backend.noticeResponse,
  backend.parameterStatus,
  backend.readyForQuery,
]);

/**
 * Reads a server's messages during a login. Each method throws a `DatabaseRefusal` for an ErrorResponse, and a
 * `ProtocolError` for a message that does not belong there.
 */
export class BackendReader {
  readonly socket: Socket;
  #count = 0;
  /** Says that the server has an older protocol than the client asked for. The client must learn that. */
  #negotiation: Message | undefined;

  constructor(socket: Socket) {
    this.socket = socket;
  }

  async readAuthentication(): Promise<{ readonly code: number; readonly data: Buffer }> {
    for (;;) {
      const message = await this.#read();
      if (message.type === backend.authentication) {
        const fields = new FieldReader(message.body);
        return { code: fields.readBytes(4).readUInt32BE(), data: fields.readRest() };
      }
      if (message.type === backend.negotiateProtocolVersion) this.#negotiation = message;
      else if (message.type !== backend.noticeResponse)
        throw new ProtocolError('the server skipped the authentication');
    }
  }

  /** Returns the data of the next Authentication message, which must have the given code. */
  async expectAuthentication(expectedCode: number): Promise<Buffer> {
    const { code, data } = await this.readAuthentication();
    if (code !== expectedCode) throw new ProtocolError('the server did not complete the authentication exchange');
    return data;
  }

  /** Reads what follows AuthenticationOk, and returns all messages that complete a client's login. */
  async readSessionStart(): Promise<readonly Message[]> {
    const messages = await this.readUntilReady();
    if (!messages.every(({ type }) => sessionStartTypes.has(type)))
      throw new ProtocolError('the server sent an unexpected message after the authentication');
    const ok = { type: backend.authentication, body: encodeInt32(authenticationCodes.ok) };
    return [...(this.#negotiation === undefined ? [] : [this.#negotiation]), ok, ...messages];
  }

  /** Returns the messages up to and including the next ReadyForQuery. */
  async readUntilReady(): Promise<readonly Message[]> {
    const messages: Message[] = [];
    while (messages.at(-1)?.type !== backend.readyForQuery) messages.push(await this.#read());
    return messages;
  }

  async #read(): Promise<Message> {
    this.#count += 1;
    if (this.#count > loginMessagesMax) throw new ProtocolError('the server sent too many messages during the login');
    const message = await readMessage(this.socket);
    if (message.type === backend.errorResponse) throw parseErrorResponse(message.body);
    return message;
  }
}
