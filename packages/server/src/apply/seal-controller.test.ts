import { randomBytes } from 'node:crypto';
import { LogIndex, Term } from '@lockstep/contract/ids';
import { Secret } from '@lockstep/contract/secret';
import { Barrier } from '@lockstep/seal/barrier';
import { initialiseSeals } from '@lockstep/seal/initialise';
import { createStaticSeal } from '@lockstep/seal/static/static-seal';
import { expect, test } from 'vitest';
import { SealController } from './seal-controller.ts';

const clusterId = 'c1';
const { signal } = new AbortController();
const position = { index: LogIndex(7), term: Term(1) };
const newBarrier = (): Barrier => new Barrier({ clusterId, random: randomBytes });

/** Creates a cluster whose keyring was rotated once, and an entry encrypted with the new key. */
async function createRotatedCluster(seals: Parameters<typeof initialiseSeals>[0]['seals']) {
  const initialized = await initialiseSeals({ clusterId, seals, nowMs: 1, random: randomBytes, signal });
  const leader = newBarrier();
  leader.unseal(initialized.configuration, initialized.rootKey.copy());
  const rotated = leader.prepareRotation({ nowMs: 2, lastIndex: 6 });
  leader.adopt(rotated);
  const sealed = leader.entryEncoder()!.encode(position, 3, []);
  return { first: initialized.configuration, rotated, sealed, shares: initialized.shares };
}

test('uses a keyring that was rotated during auto-unseal', async () => {
  const autoSeal = createStaticSeal({ key: new Secret(randomBytes(32)), random: randomBytes });
  const { first, rotated, sealed } = await createRotatedCluster([{ kind: 'auto', seal: autoSeal }]);
  let timesUnsealed = 0;
  const sealController = new SealController({
    barrier: newBarrier(),
    autoSeals: [autoSeal],
    random: randomBytes,
    onUnsealed: () => timesUnsealed++,
    onSealed: () => undefined,
  });
  sealController.adopt(first);
  const opening = sealController.autoUnseal(signal);
  sealController.adopt(rotated);
  await opening;
  expect(timesUnsealed).toBe(1);
  expect(sealController.barrier.openEntry({ ...position, sealed }).timeMs).toBe(3);
});

test('names the seals of both sides if a node has none of the cluster’s', async () => {
  const seal = createStaticSeal({ name: 'west', key: new Secret(randomBytes(32)), random: randomBytes });
  const { first } = await createRotatedCluster([{ kind: 'auto', seal }]);
  const findMismatch = (autoSeals: SealController['autoSeals']): string | undefined => {
    const callbacks = { onUnsealed: () => undefined, onSealed: () => undefined };
    const sealController = new SealController({ barrier: newBarrier(), autoSeals, random: randomBytes, ...callbacks });
    sealController.adopt(first);
    return sealController.sealMismatch;
  };
  expect(findMismatch([{ ...seal, name: 'east' }])).toContain('by "west" (static), but this node has only "east"');
  expect([findMismatch([seal]), findMismatch([])]).toEqual([undefined, undefined]);
});
