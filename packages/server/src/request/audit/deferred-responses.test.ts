import { ReadSet } from '@lockstep/contract/read-set';
import { expect, test } from 'vitest';
import { DeferredResponses } from './deferred-responses.ts';

test.each([
  { lineCount: 4, linesAtOnce: 80 },
  { lineCount: 769, linesAtOnce: 0 },
])('20 attempts with $lineCount lines write $linesAtOnce before their turns', async ({ lineCount, linesAtOnce }) => {
  const turn = Promise.withResolvers<void>();
  const deferred = new DeferredResponses(
    () => undefined,
    () => ({ kind: 'error', code: 'contended', messages: [] }),
    () => turn.promise,
  );
  let written = 0;
  const write = async (): Promise<void> => {
    written++;
  };
  const response = {
    requestId: 'a',
    lines: { writeRequest: write, writeResponse: write, writeError: write },
    reply: {},
  };
  const attempts = Array.from({ length: 20 }, () => new ReadSet());
  for (const attempt of attempts) for (let line = 0; line < lineCount; line++) await deferred.add(response, attempt);
  const writes = attempts.map((attempt) => deferred.write(attempt));
  expect(written).toBe(linesAtOnce);
  turn.resolve();
  await Promise.all(writes);
  expect(written).toBe(20 * lineCount);
});
