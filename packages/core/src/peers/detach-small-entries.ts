import type { Entry } from '../raft/types.ts';
import type { FrameReader } from './frame-reader.ts';
import { smallEntryCopyThresholdRatio } from './limits.ts';

/**
 * Copies the entries into one new buffer if they fill only a small part of the frame, so that the frame can be garbage
 * collected.
 */
export function copySmallEntriesFromFrame(
  reader: FrameReader,
  start: number,
  entries: readonly Entry[],
): readonly Entry[] {
  const { frame, offset } = reader;
  if (entries.length === 0 || offset - start >= frame.buffer.byteLength * smallEntryCopyThresholdRatio) return entries;
  const copy = frame.slice(start, offset);
  const base = frame.byteOffset + start;
  return entries.map((entry) => {
    const from = entry.data.byteOffset - base;
    return { ...entry, data: copy.subarray(from, from + entry.data.length) };
  });
}
