import { expect, it } from 'vitest';
import { VerifiedRuns } from './verified-runs.ts';

const verifying = (byte: number) => (): Uint8Array => new Uint8Array(32).fill(byte);

it('verifies only the runs that the previous view did not have', () => {
  const first = new VerifiedRuns();
  first.getDigest(Buffer.from('kept'), verifying(1));
  first.getDigest(Buffer.from('replaced'), verifying(2));
  const second = new VerifiedRuns(first.export());
  expect(second.getDigest(Buffer.from('kept'), verifying(3))[31]).toBe(1);
  expect(second.getDigest(Buffer.from('Replaced'), verifying(4))[31]).toBe(4);
  const third = new VerifiedRuns(second.export());
  expect(third.getDigest(Buffer.from('kept'), verifying(5))[31]).toBe(1);
  expect(third.getDigest(Buffer.from('replaced'), verifying(6))[31]).toBe(6);
});
