import { neverRolledBack } from '@lockstep/contract/rollback';
import { expect, test } from 'vitest';
import { readLastRestoreOrRecovery, writeLastRecovery } from './last-rollback.ts';

test('the later of a restore and a recovery counts, even if the snapshot came from a longer log', () => {
  const values = new Map<string, Uint8Array>();
  const internal = {
    get: (key: string) => values.get(key),
    put: (key: string, value: Uint8Array) => void values.set(key, value),
  };
  expect(readLastRestoreOrRecovery(internal)).toEqual(neverRolledBack);
  writeLastRecovery(internal, { index: 900, timeMs: 10, epochId: 'a', region: 'west' });
  const first = { id: 'a', firstIndex: 900 };
  expect(readLastRestoreOrRecovery(internal)).toEqual({
    index: 900,
    timeMs: 10,
    version: 900,
    isPromotion: true,
    epochs: [first],
  });
  const restored = { index: 5, timeMs: 20, versionOffset: 1_000 };
  expect(readLastRestoreOrRecovery(internal, restored)).toEqual({
    index: 5,
    timeMs: 20,
    version: 1_005,
    isPromotion: false,
    epochs: [first],
  });
  writeLastRecovery(internal, { index: 8, timeMs: 30, epochId: 'b', region: '' }, restored);
  const rest = { isPromotion: false, epochs: [first, { id: 'b', firstIndex: 8 }] };
  expect(readLastRestoreOrRecovery(internal, restored)).toEqual({ index: 8, timeMs: 30, version: 1_008, ...rest });
  const elsewhere = { index: 5, timeMs: 40, versionOffset: 2_000 };
  expect(readLastRestoreOrRecovery(internal, elsewhere)).toEqual({ index: 5, timeMs: 40, version: 2_005, ...rest });
});
