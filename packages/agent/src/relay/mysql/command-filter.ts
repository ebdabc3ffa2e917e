import { FrameScanner, type Framing } from '../frame-scanner.ts';
import type { SessionObserver } from '../relayed-connection.ts';
import { commands, encodeError, encodePacket, errorKinds, headerBytes } from './packets.ts';

const framing: Framing = { headerBytes, getBodyLength: (header) => header.readUIntLE(0, 3) };
const sequenceIdMax = 255;

/**
 * Refuses COM_CHANGE_USER, which would start a second login without the relay. It cannot tell when a session is between
 * transactions, because only a parser of result sets could find the status flags.
 */
export class CommandFilter implements SessionObserver {
  readonly #client = new FrameScanner(framing, (header, firstByte) => this.#recordPacket(header, firstByte));
  /** True if a packet with the sequence ID 0 continues a file of LOAD DATA LOCAL, and so starts no command. */
  #isSequenceWrapping = false;
  #changesUser = false;

  observeClient(chunk: Buffer): Buffer | undefined {
    this.#client.scan(chunk);
    if (!this.#changesUser) return undefined;
    return encodePacket(1, encodeError(errorKinds.notSupported, 'COM_CHANGE_USER is not supported; connect again'));
  }

  observeServer(): void {
    // Responses pass unread.
  }

  getIdleTermination(): undefined {
    return undefined;
  }

  #recordPacket(header: Buffer, firstByte: number | undefined): void {
    const sequenceId = header.readUInt8(3);
    this.#changesUser ||= sequenceId === 0 && !this.#isSequenceWrapping && firstByte === commands.changeUser;
    // An empty packet ends a file.
    this.#isSequenceWrapping = sequenceId === sequenceIdMax && firstByte !== undefined;
  }
}
