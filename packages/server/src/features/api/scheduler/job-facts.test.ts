import { LockstepError } from '@lockstep/contract/errors';
import { expect, test } from 'vitest';
import { jobDeferredCodec } from '../../../apply/facts.generated.ts';
import { addFailure } from './job-facts.ts';

test.each([
  ['unavailable', 300_000],
  ['contended', 2_000],
] as const)('retries a job whose 21st failure is %s after %d ms', (code, delayMs) => {
  const before = { ...jobDeferredCodec.initial, attempts: 20 };
  expect(addFailure(before, new LockstepError(code, 'failed'), 0)).toMatchObject({ atMs: delayMs, attempts: 21 });
});
