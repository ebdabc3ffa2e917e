import { Secret } from '@lockstep/contract/secret';
import { expect, test } from 'vitest';
import { Barrier } from './barrier.ts';
import { initialise } from './initialise.ts';
import { memberBatchRecords } from './limits.ts';
import type { MemberSealer } from './member-sealer.ts';
import { pooledRandom } from './random.ts';
import type { SealConfiguration } from './seal-configuration.ts';
import { staticSeal } from './static/static-seal.ts';

const random = pooledRandom();
const [place, words] = [Buffer.from('1 to 2'), Buffer.from('written')];

/** Creates two unsealed barriers that share a keyring. */
async function members(secondClusterId = 'c1'): Promise<{
  readonly configuration: SealConfiguration;
  readonly barriers: readonly [Barrier, Barrier];
}> {
  const seal = staticSeal({ key: new Secret(Buffer.alloc(32, 1)), random });
  const { signal } = new AbortController();
  const options = { clusterId: 'c1', seals: [{ kind: 'auto', seal } as const], nowMs: 1, random, signal };
  const { configuration, rootKey } = await initialise(options);
  const barriers = [
    new Barrier({ clusterId: 'c1', random }),
    new Barrier({ clusterId: secondClusterId, random }),
  ] as const;
  for (const barrier of barriers) barrier.unseal({ ...configuration, restoredInto: secondClusterId }, rootKey.copy());
  return { configuration, barriers };
}

const sealerOf = (barrier: Barrier): MemberSealer => barrier.memberSealer() ?? expect.unreachable();

test('another member decrypts a message only with the same location and keys', async () => {
  const { barriers } = await members();
  const [from, to] = barriers.map(sealerOf);
  const sealed = from?.seal(place, words) ?? expect.unreachable();
  expect(Buffer.from(sealed).includes(words)).toBe(false);
  expect(to?.open(place, sealed)).toEqual(words);
  expect(to?.open(Buffer.from('1 to 3'), sealed)).toBeUndefined();
  expect(to?.open(place, Buffer.from('anything'))).toBeUndefined();
  const stranger = sealerOf((await members()).barriers[0]);
  expect(to?.open(place, stranger.seal(place, words))).toBeUndefined();
});

test('uses the previous key version for one more batch after rotation, so lagging members can decrypt', async () => {
  const { barriers } = await members();
  const [ahead, behind] = barriers;
  const next = ahead.rotated({ nowMs: 2, lastIndex: 1 });
  ahead.adopt(next);
  expect(sealerOf(ahead).open(place, sealerOf(behind).seal(place, words))).toEqual(words);
  for (let sealed = 0; sealed < memberBatchRecords; sealed++)
    expect(sealerOf(behind).open(place, sealerOf(ahead).seal(place, words))).toEqual(words);
  const newer = sealerOf(ahead).seal(place, words);
  expect(sealerOf(behind).open(place, newer)).toBeUndefined();
  behind.adopt(next);
  expect(sealerOf(behind).open(place, newer)).toEqual(words);
});

test('replaces the derived key at the message limit and is unavailable while sealed', async () => {
  const { barriers } = await members();
  const sealer = sealerOf(barriers[0]);
  // The record header contains the key derivation salt.
  const saltOf = (sealed: Uint8Array): string => Buffer.from(sealed.subarray(5, 29)).toString('hex');
  const salts = Array.from({ length: memberBatchRecords + 1 }, () => saltOf(sealer.seal(place, words)));
  expect(new Set(salts.slice(0, -1)).size).toBe(1);
  expect(salts.at(-1)).not.toBe(salts[0]);
  barriers[0].seal();
  expect(barriers[0].memberSealer()).toBeUndefined();
});

test('a MAC survives key rotation, and depends on the message, the keys and the cluster', async () => {
  const mac = (barrier: Barrier): Uint8Array => sealerOf(barrier).mac(words);
  const [ahead, behind] = (await members()).barriers;
  ahead.adopt(ahead.rotated({ nowMs: 2, lastIndex: 1 }));
  expect(mac(ahead)).toEqual(mac(behind));
  expect(sealerOf(ahead).mac(place)).not.toEqual(mac(ahead));
  const [original, clone] = (await members('c2')).barriers;
  expect(mac(original)).not.toEqual(mac(ahead));
  expect(mac(clone)).not.toEqual(mac(original));
});
