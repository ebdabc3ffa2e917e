import { crc32 } from 'node:zlib';
import type { NodeId } from '@lockstep/contract/ids';
import { FrameReader } from './frame-reader.ts';
import { FrameWriter } from './frame-writer.ts';
import { encodedSnapshotIdBytesMax, snapshotChunkBytesMax } from './limits.ts';

/*
 * Wire format of the snapshot RPC, in the notation of peer-codec.ts:
 *
 *   request := 0x50 id:str offset:u53
 *   chunk   := 0x43 offset:u53 total:u53 crc32:u32 bytes
 */

const requestFrame = 0x50;
const chunkFrame = 0x43;

/**
 * Reads chunks of local snapshots. Yields undefined if the snapshot no longer exists. `total` is the snapshot's size in
 * bytes. While the size is unknown, `total` is an estimate that exceeds the end of the chunk.
 */
export interface SnapshotSource {
  readonly read: (
    id: string,
    offset: number,
    bytesMax: number,
    done: (chunk: { readonly data: Uint8Array; readonly total: number } | undefined) => void,
  ) => void;
}

/**
 * Callbacks of a snapshot download: contiguous chunks in order, then one `onEnd`. No callback runs after `onEnd` or
 * `cancel`.
 */
export interface SnapshotPullHandlers {
  /** Receives a chunk with a verified checksum. Call `next` to receive the following chunk. */
  readonly onChunk: (data: Uint8Array, offset: number, total: number, next: () => void) => void;
  /** Called when the download ends. No error means that all bytes were delivered. */
  readonly onEnd: (error?: Error) => void;
}

/** Downloads snapshot `id` from a peer, starting at byte `offset`. */
export type SnapshotDownloader = (
  from: NodeId,
  id: string,
  offset: number,
  handlers: SnapshotPullHandlers,
) => { readonly cancel: () => void };

export interface SnapshotPullRequest {
  readonly id: string;
  readonly offset: number;
}

export interface SnapshotChunk {
  readonly offset: number;
  readonly total: number;
  readonly data: Uint8Array;
}

export function encodeSnapshotRequest(request: SnapshotPullRequest): Uint8Array {
  const write = (writer: FrameWriter): void => {
    writer.u8(requestFrame);
    writer.text('snapshot id', request.id, encodedSnapshotIdBytesMax);
    writer.u53('offset', request.offset);
  };
  return encodeFrame(write);
}

export function decodeSnapshotRequest(frame: Uint8Array): SnapshotPullRequest {
  const reader = new FrameReader(frame);
  if (reader.u8('kind') !== requestFrame) throw reader.refusal('is not a snapshot request');
  const request = { id: reader.text('snapshot id', encodedSnapshotIdBytesMax), offset: reader.u53('offset') };
  reader.end();
  return request;
}

export function encodeSnapshotChunk(chunk: SnapshotChunk): Uint8Array {
  const write = (writer: FrameWriter): void => {
    writer.u8(chunkFrame);
    writer.u53('offset', chunk.offset);
    writer.u53('total', chunk.total);
    writer.u32(crc32(chunk.data));
    writer.blob(chunk.data);
  };
  return encodeFrame(write);
}

/** Decodes a chunk. Throws `invalid-input` if it is empty, oversized, extends past `total` or fails its checksum. */
export function decodeSnapshotChunk(frame: Uint8Array): SnapshotChunk {
  const reader = new FrameReader(frame);
  if (reader.u8('kind') !== chunkFrame) throw reader.refusal('is not a snapshot chunk');
  const offset = reader.u53('offset');
  const total = reader.u53('total');
  const checksum = reader.u32('checksum');
  const data = reader.blob('chunk');
  reader.end();
  if (data.length > snapshotChunkBytesMax) {
    throw reader.refusal(`chunk is ${data.length} bytes, at most ${snapshotChunkBytesMax} are allowed`);
  }
  if (offset + data.length > total) throw reader.refusal(`chunk at ${offset} ends past the snapshot's ${total} bytes`);
  if (data.length === 0) throw reader.refusal(`chunk at ${offset} is empty`);
  if (crc32(data) !== checksum) throw reader.refusal(`chunk at ${offset} fails its checksum`);
  return { offset, total, data };
}

/** Converts a read result to a chunk, `end` if the snapshot is complete, or `gone` if the data is unavailable. */
export function toSnapshotChunk(
  offset: number,
  read: { readonly data: Uint8Array; readonly total: number } | undefined,
): SnapshotChunk | 'end' | 'gone' {
  if (read === undefined || offset > read.total) return 'gone';
  if (offset === read.total) return 'end';
  if (read.data.length === 0) return 'gone';
  return { offset, total: read.total, data: read.data };
}

function encodeFrame(write: (writer: FrameWriter) => void): Uint8Array {
  const sizing = new FrameWriter(undefined);
  write(sizing);
  const writer = new FrameWriter(Buffer.allocUnsafeSlow(sizing.length));
  write(writer);
  return writer.bytes();
}
