import type { FrameReader } from './frame-reader.ts';
import type { FrameWriter } from './frame-writer.ts';
import type { RequestRefusalReason } from './peers.ts';

/** A reason is encoded as its index. Never change the order. */
const reasons = [
  'no-leader',
  'sealed',
  'busy',
  'too-large',
  'disk-full',
] as const satisfies readonly RequestRefusalReason[];

export function writeReason(writer: FrameWriter, reason: RequestRefusalReason): void {
  writer.u8(reasons.indexOf(reason));
}

export function readReason(reader: FrameReader): RequestRefusalReason {
  return reader.oneOf('reason', reasons, 0);
}
