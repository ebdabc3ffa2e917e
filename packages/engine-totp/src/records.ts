import { memoise, type ReadableState } from '@lockstep/contract/state';
import { type Failures, failuresCodec, type TotpKey, totpKeyCodec, usedCodesCodec } from './facts.generated.ts';
import { failuresKey, totpKeyKey, usedKey } from './keys.ts';

type PointState = Pick<ReadableState, 'get'>;
const parseKey = memoise((bytes) => totpKeyCodec.decode(bytes));

export function readKey(state: PointState, name: string): TotpKey | undefined {
  const stored = state.get(totpKeyKey(name));
  return stored === undefined ? undefined : parseKey(stored);
}

export function readUsed(state: PointState, name: string): readonly number[] {
  const stored = state.get(usedKey(name));
  return stored === undefined ? [] : usedCodesCodec.decode(stored).counters;
}

export function readFailures(state: PointState, name: string): Failures {
  const stored = state.get(failuresKey(name));
  return stored === undefined ? failuresCodec.initial : failuresCodec.decode(stored);
}
