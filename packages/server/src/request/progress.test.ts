import { type ErrorCode, LockstepError } from '@lockstep/contract/errors';
import { expect, test } from 'vitest';
import { type FailedWrite, WriteProgress, type WriteStage } from './progress.ts';

const write: FailedWrite = { operation: 'write', isPublic: false };

test.each<[WriteStage, ErrorCode, ErrorCode]>([
  ['nothing', 'sealed', 'sealed'],
  ['nothing', 'no-leader', 'no-leader'],
  ['partial', 'sealed', 'outcome-unknown'],
  ['partial', 'no-leader', 'no-leader'],
  ['applied', 'sealed', 'outcome-unknown'],
  ['applied', 'rate-limited', 'outcome-unknown'],
  ['applied', 'denied', 'denied'],
  ['applied', 'internal', 'internal'],
])('a write at the stage %s that fails with %s reports %s', (stage, code, expected) => {
  const progress = new WriteProgress();
  if (stage !== 'nothing') progress.advance(stage);
  expect(classify(progress, code)).toBe(expected);
});

test('an applied write stays applied', () => {
  const progress = new WriteProgress();
  progress.advance('applied');
  progress.advance('partial');
  expect(classify(progress, 'no-leader')).toBe('outcome-unknown');
});

test('a later refusal does not replace an unknown outcome', () => {
  const progress = new WriteProgress();
  progress.noteErrorCode('no-leader');
  expect(classify(progress, 'unavailable')).toBe('unavailable');
  progress.noteErrorCode('outcome-unknown');
  expect(classify(progress, 'unavailable')).toBe('outcome-unknown');
});

test('a read and a rate-limited login are refused even after their commit', () => {
  const progress = new WriteProgress();
  progress.advance('applied');
  expect(classify(progress, 'sealed', { ...write, operation: 'read' })).toBe('sealed');
  expect(classify(progress, 'rate-limited', { ...write, isPublic: true })).toBe('rate-limited');
});

function classify(progress: WriteProgress, code: ErrorCode, request = write): ErrorCode | undefined {
  const error = progress.classifyError(new LockstepError(code, 'failed'), request);
  return error instanceof LockstepError ? error.code : undefined;
}
