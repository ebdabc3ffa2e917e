import type { ClientReadableStream, ServerWritableStream, ServiceError } from '@grpc/grpc-js';
import { getErrorMessage, LockstepError } from '@lockstep/contract/errors';
import { snapshotChunkBytesMax } from './limits.ts';
import type { PeerDialer } from './peer-dialer.ts';
import { passThroughBuffer, pullSnapshotMethodPath, toBuffer } from './peer-method.ts';
import { refuseCall } from './peer-server.ts';
import type { PeerAddress } from './peers.ts';
import {
  toSnapshotChunk,
  decodeSnapshotChunk,
  decodeSnapshotRequest,
  encodeSnapshotChunk,
  encodeSnapshotRequest,
  type SnapshotPullHandlers,
  type SnapshotPullRequest,
  type SnapshotSource,
} from './snapshot-transfer.ts';

/** Streams a snapshot to a peer, with backpressure. Throws `invalid-input` for a malformed request. */
export function serveSnapshot(call: ServerWritableStream<Buffer, Buffer>, source: SnapshotSource): void {
  const { id, offset } = decodeSnapshotRequest(call.request);
  sendFrom({ call, source, id }, offset);
}

interface Transfer {
  readonly call: ServerWritableStream<Buffer, Buffer>;
  readonly source: SnapshotSource;
  readonly id: string;
}

function sendFrom(transfer: Transfer, offset: number): void {
  const { call, source, id } = transfer;
  source.read(id, offset, snapshotChunkBytesMax, (read) => {
    if (call.cancelled || call.destroyed) return;
    const chunk = toSnapshotChunk(offset, read);
    if (chunk === 'gone') {
      refuseCall(call, new LockstepError('not-found', `snapshot "${id}" has no bytes at ${offset} here`));
      return;
    }
    if (chunk === 'end') {
      call.end();
      return;
    }
    // Read the next chunk only after this one is sent, so that one chunk is buffered at a time.
    call.write(toBuffer(encodeSnapshotChunk(chunk)), () => sendFrom(transfer, offset + chunk.data.length));
  });
}

/** Downloads a snapshot over a dedicated connection, so that it does not delay heartbeats. */
export function pullSnapshotFromPeer(
  dialer: PeerDialer,
  peer: PeerAddress,
  request: SnapshotPullRequest & { readonly handlers: SnapshotPullHandlers },
): { readonly cancel: () => void } {
  const client = dialer.dial(peer);
  const frame = toBuffer(encodeSnapshotRequest({ id: request.id, offset: request.offset }));
  const call = client.makeServerStreamRequest(pullSnapshotMethodPath, passThroughBuffer, passThroughBuffer, frame);
  const close = (): void => {
    call.cancel();
    client.close();
  };
  const pull = new Pull(call, request, close);
  call.on('data', (data: Buffer) => pull.handleChunk(data));
  call.on('error', (error: ServiceError) => pull.fail(error.details || error.message));
  call.on('end', () => pull.handleEnd());
  return { cancel: () => pull.cancel() };
}

class Pull {
  readonly #call: ClientReadableStream<Buffer>;
  readonly #handlers: SnapshotPullHandlers;
  readonly #close: () => void;
  #offset: number;
  #total: number | undefined;
  #isClosed = false;

  constructor(
    call: ClientReadableStream<Buffer>,
    request: { readonly offset: number; readonly handlers: SnapshotPullHandlers },
    close: () => void,
  ) {
    this.#call = call;
    this.#handlers = request.handlers;
    this.#close = close;
    this.#offset = request.offset;
  }

  handleChunk(frame: Buffer): void {
    if (this.#isClosed) return;
    let chunk: ReturnType<typeof decodeSnapshotChunk>;
    try {
      chunk = decodeSnapshotChunk(frame);
    } catch (error) {
      this.fail(getErrorMessage(error));
      return;
    }
    if (chunk.offset !== this.#offset) {
      this.fail(`received offset ${chunk.offset}, expected ${this.#offset}`);
      return;
    }
    this.#offset += chunk.data.length;
    this.#total = chunk.total;
    this.#call.pause();
    this.#handlers.onChunk(chunk.data, chunk.offset, chunk.total, () => {
      if (!this.#isClosed) this.#call.resume();
    });
  }

  /**
   * Completes the download, or fails it if bytes are missing. An empty stream succeeds: it means that this node already
   * had the whole snapshot.
   */
  handleEnd(): void {
    if (this.#offset === (this.#total ?? this.#offset)) this.#end(undefined);
    else this.fail(`the peer ended the snapshot at ${this.#offset} of ${this.#total} bytes`);
  }

  fail(reason: string): void {
    this.#end(new LockstepError('unavailable', `snapshot pull failed: ${reason}`));
  }

  cancel(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#close();
  }

  #end(error: LockstepError | undefined): void {
    if (this.#isClosed) return;
    this.cancel();
    if (error === undefined) this.#handlers.onEnd();
    else this.#handlers.onEnd(error);
  }
}
