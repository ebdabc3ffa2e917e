import { NodeId } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import { FrameEncoder, frameEncodeBufferBytesMax } from './frame-encoder.ts';
import { type Frame, packFrames } from './pack-frames.ts';
import { encodeMessages, frameHeaderBytes } from './peer-codec.ts';

/** Builds a frame of exactly `bytes` bytes that contains one proposal. */
function buildFrame(bytes: number): Frame {
  const proposal = (length: number): Frame => {
    const transactions = [new Uint8Array(length).fill(length % 251)];
    const [frame] = packFrames([{ kind: 'propose', from: NodeId(1), id: 7, transactions }], () => undefined);
    if (frame === undefined) throw new Error('no frame');
    return frame;
  };
  return proposal(bytes - proposal(0).bytes);
}

test.each([
  ['a small frame', buildFrame(100)],
  ['a frame at the buffer limit', buildFrame(frameEncodeBufferBytesMax)],
  ['a frame above the buffer limit', buildFrame(frameEncodeBufferBytesMax + 1)],
])('encodes %s like encodeMessages', (_what, frame) => {
  const encoder = new FrameEncoder();
  encoder.encode(buildFrame(5_000));
  const bytes = encoder.encode(frame);
  expect(bytes.length).toBe(frame.bytes);
  expect(Buffer.compare(bytes, encodeMessages(frame.messages))).toBe(0);
});

test('reuses its buffer across frames', () => {
  const encoder = new FrameEncoder();
  const { buffer } = encoder.encode(buildFrame(10_000));
  expect(encoder.encode(buildFrame(9_000)).buffer).toBe(buffer);
  expect(encoder.encode(buildFrame(frameEncodeBufferBytesMax + 1)).buffer).not.toBe(buffer);
  expect(encoder.encode(buildFrame(frameHeaderBytes + 100)).buffer).toBe(buffer);
});
