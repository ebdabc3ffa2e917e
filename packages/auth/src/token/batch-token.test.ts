import { expect, test } from 'vitest';
import { openBatchToken, sealBatchToken } from './batch-token.ts';
import { issuedTokenCodec } from './facts.generated.ts';

const hourMs = 3_600_000;

test('a batch token stays expired in a cluster that was rebuilt from a snapshot without the rewind', () => {
  const createdMs = Date.UTC(2030, 0);
  const presented = sealBatchToken(
    { sealToken: (bytes) => Buffer.from(bytes), timeOffsetMs: () => 9 * hourMs },
    { ...issuedTokenCodec.initial, createdMs, expiresMs: createdMs + hourMs },
  );
  const isValid = (offsetMs: number, ageMs: number): boolean =>
    openBatchToken(
      { openToken: (bytes) => Buffer.from(bytes), timeOffsetMs: () => offsetMs },
      { get: () => undefined },
      { presented, nowMs: createdMs + ageMs },
    ) !== undefined;
  expect([isValid(9 * hourMs, -1_000), isValid(9 * hourMs, hourMs), isValid(0, hourMs)]).toEqual([true, false, false]);
});
