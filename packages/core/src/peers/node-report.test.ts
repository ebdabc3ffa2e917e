import { expect, test } from 'vitest';
import { FrameReader } from './frame-reader.ts';
import { FrameWriter } from './frame-writer.ts';
import { readNodeReport, writeNodeReport } from './node-report.ts';

function encode(write: (writer: FrameWriter) => void): Uint8Array {
  const sizing = new FrameWriter(undefined);
  write(sizing);
  const writer = new FrameWriter(Buffer.alloc(sizing.length));
  write(writer);
  return writer.bytes();
}

/** Encodes the report of a sealed node with a full disk. Earlier builds end it before the region or the problems. */
function encodeReport(region?: string, problemBits?: number): Uint8Array {
  const build = encode((writer) => {
    writer.u53('version', 1);
    writer.text('program', 'test', 64);
    if (region === undefined) return;
    writer.u8(0);
    writer.text('region', region, 64);
    writer.flag(true);
    if (problemBits !== undefined) writer.u53('problems', problemBits);
  });
  return encode((writer) => {
    for (const field of ['run', 'sequence', 'term', 'last index', 'floor']) writer.u53(field, 1);
    writer.u8(2);
    for (const field of ['free bytes', 'stop bytes']) writer.u53(field, 1);
    writer.blob(build);
    writer.flag(false);
  });
}

test.each([
  ['an earlier build', encodeReport(), ['disk-full']],
  ['an earlier build in a region', encodeReport('east'), ['disk-full', 'sealed']],
  ['a later build with an unknown problem', encodeReport('', 2 ** 30 + 0b11_1000), ['disk-full', 'corrupt', 'sealed']],
])('reads the problems of %s', (_build, bytes, problems) => {
  expect(readNodeReport(new FrameReader(bytes)).problems).toEqual(problems);
});

test('writes the problems after all fields that earlier builds read', () => {
  const bytes = encodeReport('', 0b10_1000);
  const report = readNodeReport(new FrameReader(bytes));
  expect(report.region).toBeUndefined();
  expect(encode((writer) => writeNodeReport(writer, report))).toEqual(bytes);
});
