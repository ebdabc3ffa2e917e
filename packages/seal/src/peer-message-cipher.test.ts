import { Secret } from '@lockstep/contract/secret';
import { expect, test } from 'vitest';
import { Barrier } from './barrier.ts';
import { initialiseSeals } from './initialise.ts';
import { peerMessagesPerDerivedKeyMax } from './peer-message-cipher.ts';
import type { PeerMessageCipher } from './peer-message-cipher.ts';
import { createPooledRandom } from './random.ts';
import type { SealConfiguration } from './seal-configuration.ts';
import { createStaticSeal } from './static/static-seal.ts';

const random = createPooledRandom();
const place = Buffer.from('1 to 2');
const message = Buffer.from('written');

/** Creates two unsealed barriers that share a keyring. */
async function createMembers(secondClusterId = 'c1'): Promise<{
  readonly configuration: SealConfiguration;
  readonly barriers: readonly [Barrier, Barrier];
}> {
  const seal = createStaticSeal({ key: new Secret(Buffer.alloc(32, 1)), random });
  const { signal } = new AbortController();
  const options = { clusterId: 'c1', seals: [{ kind: 'auto', seal } as const], nowMs: 1, random, signal };
  const { configuration, rootKey } = await initialiseSeals(options);
  const barriers = [
    new Barrier({ clusterId: 'c1', random }),
    new Barrier({ clusterId: secondClusterId, random }),
  ] as const;
  for (const barrier of barriers) barrier.unseal({ ...configuration, restoredInto: secondClusterId }, rootKey.copy());
  return { configuration, barriers };
}

const getSealer = (barrier: Barrier): PeerMessageCipher => barrier.memberSealer() ?? expect.unreachable();

test('another member decrypts a message only with the same location and keys', async () => {
  const { barriers } = await createMembers();
  const [from, to] = barriers.map(getSealer);
  const sealed = from?.seal(place, message) ?? expect.unreachable();
  expect(Buffer.from(sealed).includes(message)).toBe(false);
  expect(to?.open(place, sealed)).toEqual(message);
  expect(to?.open(Buffer.from('1 to 3'), sealed)).toBeUndefined();
  expect(to?.open(place, Buffer.from('anything'))).toBeUndefined();
  const foreignSealer = getSealer((await createMembers()).barriers[0]);
  expect(to?.open(place, foreignSealer.seal(place, message))).toBeUndefined();
});

test('a message of a restored copy does not decrypt in the original cluster, so its key proof cannot be relayed', async () => {
  const [original, clone] = (await createMembers('c2')).barriers;
  const proof = getSealer(clone).seal(place, new Uint8Array(0), 'first');
  expect(getSealer(original).open(place, proof)).toBeUndefined();
});

test('uses the previous key version for one more batch after rotation, so lagging members can decrypt', async () => {
  const { barriers } = await createMembers();
  const [ahead, behind] = barriers;
  const next = ahead.prepareRotation({ nowMs: 2, lastIndex: 1 });
  ahead.adopt(next);
  expect(getSealer(ahead).open(place, getSealer(behind).seal(place, message))).toEqual(message);
  for (let sealed = 0; sealed < peerMessagesPerDerivedKeyMax; sealed++)
    expect(getSealer(behind).open(place, getSealer(ahead).seal(place, message))).toEqual(message);
  const newer = getSealer(ahead).seal(place, message);
  expect(getSealer(behind).open(place, newer)).toBeUndefined();
  behind.adopt(next);
  expect(getSealer(behind).open(place, newer)).toEqual(message);
});

test('replaces the derived key at the message limit and is unavailable while sealed', async () => {
  const { barriers } = await createMembers();
  const sealer = getSealer(barriers[0]);
  // The record header contains the key derivation salt.
  const getSalt = (sealed: Uint8Array): string => Buffer.from(sealed.subarray(5, 29)).toString('hex');
  const salts = Array.from({ length: peerMessagesPerDerivedKeyMax + 1 }, () => getSalt(sealer.seal(place, message)));
  expect(new Set(salts.slice(0, -1)).size).toBe(1);
  expect(salts.at(-1)).not.toBe(salts[0]);
  barriers[0].seal();
  expect(barriers[0].memberSealer()).toBeUndefined();
});

test('a MAC survives key rotation, and depends on the message, the keys and the cluster', async () => {
  const mac = (barrier: Barrier): Uint8Array => getSealer(barrier).mac(message);
  const [ahead, behind] = (await createMembers()).barriers;
  ahead.adopt(ahead.prepareRotation({ nowMs: 2, lastIndex: 1 }));
  expect(mac(ahead)).toEqual(mac(behind));
  expect(getSealer(ahead).mac(place)).not.toEqual(mac(ahead));
  const [original, clone] = (await createMembers('c2')).barriers;
  expect(mac(original)).not.toEqual(mac(ahead));
  expect(mac(clone)).not.toEqual(mac(original));
});
