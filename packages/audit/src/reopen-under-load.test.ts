import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { openFileWriter, fileWriteBatchCharsMax } from './file/file-writer.ts';
import { QueuedWriter } from './queued-writer.ts';

const network = { kind: 'socket', label: '', batchLinesMax: 1, send: () => setImmediate(), drop: () => undefined };

test.each([
  ['file', () => openFileWriter('/dev/null')],
  ['network', async () => new QueuedWriter(network)],
])('a %s device reopens before its queue is empty, and then writes the rest', async (_name, open) => {
  const writer = await open();
  // Each line needs a batch of its own.
  const line = 'x'.repeat(fileWriteBatchCharsMax / 2 + 1);
  let writtenCount = 0;
  const writes = Array.from({ length: 6 }, () => writer.write(line).then(() => writtenCount++));
  await writes[0];
  await writer.reopen();
  expect(writtenCount).toBeLessThan(writes.length);
  await writer.close();
  await Promise.all(writes);
});
