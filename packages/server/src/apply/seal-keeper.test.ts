import { randomBytes } from 'node:crypto';
import { LogIndex, Term } from '@lockstep/contract/ids';
import { Secret } from '@lockstep/contract/secret';
import { Barrier } from '@lockstep/seal/barrier';
import { initialise } from '@lockstep/seal/initialise';
import { staticSeal } from '@lockstep/seal/static/static-seal';
import { expect, test } from 'vitest';
import { SealKeeper } from './seal-keeper.ts';

const clusterId = 'c1';
const { signal } = new AbortController();
const place = { index: LogIndex(7), term: Term(1) };
const newBarrier = (): Barrier => new Barrier({ clusterId, random: randomBytes });

/** Creates a cluster whose keyring was rotated once, and an entry encrypted with the new key. */
async function rotatedCluster(seals: Parameters<typeof initialise>[0]['seals']) {
  const founded = await initialise({ clusterId, seals, nowMs: 1, random: randomBytes, signal });
  const leader = newBarrier();
  leader.unseal(founded.configuration, founded.rootKey.copy());
  const rotated = leader.rotated({ nowMs: 2, lastIndex: 6 });
  leader.adopt(rotated);
  const sealed = leader.entryEncoder()!.encode(place, 3, []);
  return { first: founded.configuration, rotated, sealed, shares: founded.shares };
}

test('uses a keyring that was rotated during auto-unseal', async () => {
  const autoSeal = staticSeal({ key: new Secret(randomBytes(32)), random: randomBytes });
  const { first, rotated, sealed } = await rotatedCluster([{ kind: 'auto', seal: autoSeal }]);
  let timesUnsealed = 0;
  const keeper = new SealKeeper({
    barrier: newBarrier(),
    autoSeals: [autoSeal],
    random: randomBytes,
    onUnsealed: () => timesUnsealed++,
    onSealed: () => undefined,
  });
  keeper.adopt(first);
  const opening = keeper.openByItself(signal);
  keeper.adopt(rotated);
  await opening;
  expect(timesUnsealed).toBe(1);
  expect(keeper.barrier.openEntry({ ...place, sealed }).timeMs).toBe(3);
});
