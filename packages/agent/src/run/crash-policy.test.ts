import { expect, test } from 'vitest';
import type { CommandResult } from './command-process.ts';
import { CrashPolicy } from './crash-policy.ts';

function crashAfter(policy: CrashPolicy, durationMs: number): number | string {
  policy.recordRun(durationMs);
  const decision = policy.decide({ kind: 'exited', code: 1 });
  return decision.kind === 'restart' ? decision.delayMs : decision.kind;
}

test.each<[CommandResult, string]>([
  [{ kind: 'exited', code: 0 }, 'end'],
  [{ kind: 'exited', code: 130 }, 'end'],
  [{ kind: 'signaled', signal: 'SIGTERM' }, 'end'],
  [{ kind: 'signaled', signal: 'SIGPIPE' }, 'end'],
  [{ kind: 'not-started', errorCode: 'ENOENT' }, 'end'],
  [{ kind: 'exited', code: 137 }, 'restart'],
  [{ kind: 'signaled', signal: 'SIGSEGV' }, 'restart'],
])('%j leads to %s', (result, kind) => {
  expect(new CrashPolicy().decide(result).kind).toBe(kind);
});

test('gives up a command that never starts successfully', () => {
  const policy = new CrashPolicy();
  expect(Array.from({ length: 5 }, () => crashAfter(policy, 9_999))).toEqual([500, 1_000, 2_000, 4_000, 'give-up']);
});

test('never gives up a command that has run, and shortens the delay once it runs again', () => {
  const policy = new CrashPolicy();
  const delays = [10_000, 0, 0, 0, 0, 0, 0, 0, 10_000].map((durationMs) => crashAfter(policy, durationMs));
  expect(delays).toEqual([500, 1_000, 2_000, 4_000, 8_000, 16_000, 30_000, 30_000, 500]);
});
