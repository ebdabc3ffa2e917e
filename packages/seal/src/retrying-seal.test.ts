import { type AutoSeal, SealError, type SealFailureReason } from '@lockstep/contract/seal';
import { Secret } from '@lockstep/contract/secret';
import { describe, expect, test } from 'vitest';
import {
  createRetryingSeal,
  type AutoSealAttemptResult,
  autoSealCallAttemptsMax,
  autoSealRetryBackoffMs,
} from './retrying-seal.ts';

const key = new Secret(Buffer.alloc(32, 1));
const context = Buffer.from('c');

/** Creates a retrying seal whose calls fail with each of `faults` in turn and then succeed. */
function createFailingSeal(...faults: SealFailureReason[]): {
  seal: AutoSeal;
  calls: AutoSealAttemptResult[];
  pauses: number[];
} {
  const calls: AutoSealAttemptResult[] = [];
  const pauses: number[] = [];
  const respond = async <T>(good: T): Promise<T> => {
    const kind = faults.shift();
    if (kind !== undefined) throw new SealError(kind, `it is ${kind}`);
    return good;
  };
  const plain: AutoSeal = {
    name: 'kms',
    kind: 'test',
    wrap: () => respond(Buffer.from('wrapped')),
    unwrap: () => respond(key),
  };
  const seal = createRetryingSeal(plain, {
    nowMs: () => 0,
    pause: async (ms) => void pauses.push(ms),
    jitter: () => 0.5,
    onCall: (call) => calls.push(call),
  });
  return { seal, calls, pauses };
}

describe('a retrying seal', () => {
  test('retries transient failures with exponential backoff and reports each attempt', async () => {
    const { seal, calls, pauses } = createFailingSeal('unreachable', 'throttled', 'timeout');
    expect(await seal.unwrap(Buffer.alloc(1), context, new AbortController().signal)).toBe(key);
    expect(pauses).toEqual([0.75, 1.5, 3].map((part) => part * autoSealRetryBackoffMs));
    expect(calls.map(({ outcome }) => outcome)).toEqual(['unreachable', 'throttled', 'timeout', 'ok']);
    expect(calls[0]).toEqual({ seal: 'kms', operation: 'unwrap', outcome: 'unreachable', seconds: 0 });
  });

  test.each(['forbidden', 'invalid-response'] as const)('does not retry a %s failure', async (kind) => {
    const { seal, calls } = createFailingSeal(kind);
    await expect(seal.wrap(key, context, new AbortController().signal)).rejects.toMatchObject({ fault: kind });
    expect(calls).toHaveLength(1);
  });

  test(`stops after ${autoSealCallAttemptsMax} attempts`, async () => {
    const { seal, calls } = createFailingSeal(
      ...Array.from({ length: autoSealCallAttemptsMax }, () => 'unreachable' as const),
    );
    await expect(seal.wrap(key, context, new AbortController().signal)).rejects.toMatchObject({ fault: 'unreachable' });
    expect(calls).toHaveLength(autoSealCallAttemptsMax);
  });

  test('ends a hung call when the caller aborts', async () => {
    const caller = new AbortController();
    const hanging: AutoSeal = { name: 'kms', kind: 'test', wrap: () => new Promise(() => {}), unwrap: async () => key };
    const calls: AutoSealAttemptResult[] = [];
    const seal = createRetryingSeal(hanging, {
      nowMs: () => 0,
      pause: async () => undefined,
      jitter: () => 0,
      onCall: (call) => calls.push(call),
    });
    const pending = seal.wrap(key, context, caller.signal);
    caller.abort();
    await expect(pending).rejects.toMatchObject({ fault: 'timeout', code: 'deadline-exceeded' });
    expect(calls).toMatchObject([{ outcome: 'timeout' }]);
  });
});
