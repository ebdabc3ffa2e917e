import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import { type Failures, failuresCodec, type TotpKey, totpKeyCodec, usedCodesCodec } from './facts.generated.ts';
import { failuresKey, totpRecordKey, usedCodesKey } from './keys.ts';

type PointState = Pick<ReadableState, 'get'>;
const parseKey = memoizeParser((bytes) => totpKeyCodec.decode(bytes));

export function readKey(state: PointState, name: string): TotpKey | undefined {
  const stored = state.get(totpRecordKey(name));
  return stored === undefined ? undefined : parseKey(stored);
}

export function readUsedCounters(state: PointState, name: string): readonly number[] {
  const stored = state.get(usedCodesKey(name));
  return stored === undefined ? [] : usedCodesCodec.decode(stored).counters;
}

export function readFailures(state: PointState, name: string): Failures {
  const stored = state.get(failuresKey(name));
  return stored === undefined ? failuresCodec.initial : failuresCodec.decode(stored);
}
