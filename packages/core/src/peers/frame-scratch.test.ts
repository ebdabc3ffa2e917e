import { NodeId } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import { FrameScratch } from './frame-scratch.ts';
import { type Frame, framesOf } from './frames-of.ts';
import { frameScratchBytesMax } from './limits.ts';
import { encodeMessages, frameHeadBytes } from './peer-codec.ts';

/** Builds a frame of exactly `bytes` bytes that contains one proposal. */
function frameOf(bytes: number): Frame {
  const proposal = (length: number): Frame => {
    const transactions = [new Uint8Array(length).fill(length % 251)];
    const [frame] = framesOf([{ kind: 'propose', from: NodeId(1), id: 7, transactions }], () => undefined);
    if (frame === undefined) throw new Error('no frame');
    return frame;
  };
  return proposal(bytes - proposal(0).bytes);
}

test.each([
  ['a small frame', frameOf(100)],
  ['a frame at the buffer limit', frameOf(frameScratchBytesMax)],
  ['a frame above the buffer limit', frameOf(frameScratchBytesMax + 1)],
])('encodes %s like encodeMessages', (_what, frame) => {
  const scratch = new FrameScratch();
  scratch.encode(frameOf(5_000));
  const bytes = scratch.encode(frame);
  expect(bytes.length).toBe(frame.bytes);
  expect(Buffer.compare(bytes, encodeMessages(frame.messages))).toBe(0);
});

test('reuses its buffer across frames', () => {
  const scratch = new FrameScratch();
  const { buffer } = scratch.encode(frameOf(10_000));
  expect(scratch.encode(frameOf(9_000)).buffer).toBe(buffer);
  expect(scratch.encode(frameOf(frameScratchBytesMax + 1)).buffer).not.toBe(buffer);
  expect(scratch.encode(frameOf(frameHeadBytes + 100)).buffer).toBe(buffer);
});
