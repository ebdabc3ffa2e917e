import { readTimedRecord } from '@lockstep/contract/cluster-time';
import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import { type Failures, failuresCodec, type TotpKey, totpKeyCodec, usedCodesCodec } from './facts.generated.ts';
import { failedAttemptsStorageKey, totpRecordStorageKey, usedCodesStorageKey } from './keys.ts';

type PointState = Pick<ReadableState, 'get' | 'rewoundMs'>;
const parseKey = memoizeParser((bytes) => totpKeyCodec.decode(bytes));

export function readTotpKey(state: PointState, name: string): TotpKey | undefined {
  const stored = state.get(totpRecordStorageKey(name));
  return stored === undefined ? undefined : parseKey(stored);
}

export function readUsedTimeSteps(state: PointState, name: string): readonly number[] {
  const stored = state.get(usedCodesStorageKey(name));
  return stored === undefined ? [] : usedCodesCodec.decode(stored).counters;
}

export function readFailedAttempts(state: PointState, name: string): Failures {
  return (
    readTimedRecord(state, failedAttemptsStorageKey(name), failuresCodec.decode, ['lockedUntilMs']) ??
    failuresCodec.initial
  );
}
