import { type AutoSeal, SealError, type SealFault } from '@lockstep/contract/seal';
import { Secret } from '@lockstep/contract/secret';
import { describe, expect, test } from 'vitest';
import { sealPauseMs, sealTriesMax } from './limits.ts';
import { patientSeal, type SealCall } from './patient-seal.ts';

const key = new Secret(Buffer.alloc(32, 1));
const context = Buffer.from('c');

/** Creates a retrying seal whose calls fail with each of `faults` in turn and then succeed. */
function failing(...faults: SealFault[]): { seal: AutoSeal; calls: SealCall[]; pauses: number[] } {
  const calls: SealCall[] = [];
  const pauses: number[] = [];
  const answer = async <T>(good: T): Promise<T> => {
    const fault = faults.shift();
    if (fault !== undefined) throw new SealError(fault, `it is ${fault}`);
    return good;
  };
  const plain: AutoSeal = {
    name: 'kms',
    kind: 'test',
    wrap: () => answer(Buffer.from('wrapped')),
    unwrap: () => answer(key),
  };
  const seal = patientSeal(plain, {
    nowMs: () => 0,
    pause: async (ms) => void pauses.push(ms),
    chance: () => 0.5,
    onCall: (call) => calls.push(call),
  });
  return { seal, calls, pauses };
}

describe('a retrying seal', () => {
  test('retries transient failures with exponential backoff and reports each attempt', async () => {
    const { seal, calls, pauses } = failing('down', 'throttled', 'slow');
    expect(await seal.unwrap(Buffer.alloc(1), context, new AbortController().signal)).toBe(key);
    expect(pauses).toEqual([0.75, 1.5, 3].map((part) => part * sealPauseMs));
    expect(calls.map(({ outcome }) => outcome)).toEqual(['down', 'throttled', 'slow', 'ok']);
    expect(calls[0]).toEqual({ seal: 'kms', operation: 'unwrap', outcome: 'down', seconds: 0 });
  });

  test.each(['forbidden', 'nonsense'] as const)('does not retry a %s failure', async (fault) => {
    const { seal, calls } = failing(fault);
    await expect(seal.wrap(key, context, new AbortController().signal)).rejects.toMatchObject({ fault });
    expect(calls).toHaveLength(1);
  });

  test(`stops after ${sealTriesMax} attempts`, async () => {
    const { seal, calls } = failing(...Array.from({ length: sealTriesMax }, () => 'down' as const));
    await expect(seal.wrap(key, context, new AbortController().signal)).rejects.toMatchObject({ fault: 'down' });
    expect(calls).toHaveLength(sealTriesMax);
  });

  test('ends a hung call when the caller aborts', async () => {
    const caller = new AbortController();
    const hanging: AutoSeal = { name: 'kms', kind: 'test', wrap: () => new Promise(() => {}), unwrap: async () => key };
    const calls: SealCall[] = [];
    const seal = patientSeal(hanging, {
      nowMs: () => 0,
      pause: async () => undefined,
      chance: () => 0,
      onCall: (call) => calls.push(call),
    });
    const asked = seal.wrap(key, context, caller.signal);
    caller.abort();
    await expect(asked).rejects.toMatchObject({ fault: 'slow', code: 'deadline-exceeded' });
    expect(calls).toMatchObject([{ outcome: 'slow' }]);
  });
});
