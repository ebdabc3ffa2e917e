import { Secret } from '@lockstep/contract/secret';
import { describe, expect, it } from 'vitest';
import {
  generateSymmetricKey,
  Keyring,
  createKeyring,
  openKeyring,
  sealKeyring,
  keyringVersionsMax,
} from './keyring.ts';
import { createPooledRandom } from './random.ts';
import { RecordSealer } from './record-sealer.ts';

const random = createPooledRandom();
const clusterId = 'c1';
const rootKey = new Secret(Buffer.alloc(32, 9));
const createSequentialKey = (): Secret => new Secret(Buffer.from(Array.from({ length: 32 }, (_, i) => i)));

describe('keyring', () => {
  it('rejects a version gap, a short key, an empty keyring and too many versions', () => {
    const one = { version: 1, key: createSequentialKey(), createdMs: 5 };
    expect(() => new Keyring(clusterId, [])).toThrow(/1 to 4096/);
    expect(() => new Keyring(clusterId, [{ ...one, version: 2 }])).toThrow(/out of order/);
    expect(() => new Keyring(clusterId, [{ ...one, key: new Secret(Buffer.alloc(31)) }])).toThrow(/32 bytes/);
    const many = (count: number): Keyring =>
      new Keyring(
        clusterId,
        Array.from({ length: count }, (_, i) => ({ ...one, version: i + 1 })),
      );
    const full = many(keyringVersionsMax);
    expect(
      openKeyring({ sealed: sealKeyring({ keyring: full, rootKey, random }), rootKey, clusterId }).activeVersion,
    ).toBe(keyringVersionsMax);
    expect(() => many(keyringVersionsMax + 1)).toThrow(/1 to 4096/);
  });

  it('does not open under another root key, in another cluster, or with a bit flipped', () => {
    const sealed = sealKeyring({ keyring: createKeyring({ clusterId, nowMs: 1, random }), rootKey, random });
    const other = new Secret(Buffer.alloc(32, 10));
    expect(() => openKeyring({ sealed, rootKey: other, clusterId })).toThrow(/another key/);
    expect(() => openKeyring({ sealed, rootKey, clusterId: 'c2' })).toThrow(/does not open/);
    sealed[60] = (sealed[60] ?? 0) ^ 1;
    expect(() => openKeyring({ sealed, rootKey, clusterId })).toThrow(/does not open/);
  });

  it('derives purpose keys with HKDF (RFC 5869), matching a Python test vector', () => {
    const keyring = new Keyring(clusterId, [{ version: 1, key: createSequentialKey(), createdMs: 1 }]);
    expect(keyring.getPurposeKey('state')?.key.export().toString('hex')).toBe(
      'fc802984d0d80e45f3d413d98e853613b775629a46d443242050c92850223530',
    );
  });

  it('derives a different key for each purpose, version and cluster', () => {
    const keyring = createKeyring({ clusterId, nowMs: 1, random }).withVersion({
      key: generateSymmetricKey(random),
      createdMs: 2,
    });
    const elsewhere = new Keyring('c2', [{ version: 1, key: createSequentialKey(), createdMs: 1 }]);
    const uses = ['log', 'state', 'snapshot', 'audit', 'token'] as const;
    const keys = [keyring, elsewhere].flatMap((ring) =>
      ring
        .versions()
        .flatMap(({ version }) => uses.map((use) => ring.getPurposeKey(use, version)?.key.export().toString('hex'))),
    );
    expect(new Set(keys).size).toBe(15);
  });

  it('seals with the newest version and opens what older ones sealed', () => {
    const before = createKeyring({ clusterId, nowMs: 1, random });
    const old = new RecordSealer({ keyring: before, use: 'state', random }).startBatch().seal('k', Buffer.from('v1'));
    const after = before.withVersion({ key: generateSymmetricKey(random), createdMs: 2 });
    const sealer = new RecordSealer({ keyring: after, use: 'state', random });
    const young = sealer.startBatch().seal('k', Buffer.from('v2'));
    expect([old.readUInt32BE(1), young.readUInt32BE(1)]).toEqual([1, 2]);
    expect(sealer.open('k', old).toString()).toBe('v1');
    expect(() => new RecordSealer({ keyring: before, use: 'state', random }).open('k', young)).toThrow(/key version 2/);
  });

  it('keeps stable keys unchanged across rotations', () => {
    const before = createKeyring({ clusterId, nowMs: 1, random });
    const after = before.withVersion({ key: generateSymmetricKey(random), createdMs: 2 });
    expect(after.getStableKey('token').equals(before.getStableKey('token'))).toBe(true);
    expect(after.getStableKey('token').equals(after.getStableKey('audit'))).toBe(false);
  });

  it('round-trips all versions and creation times through encryption', () => {
    const keyring = createKeyring({ clusterId, nowMs: 1_700_000_000_000, random }).withVersion({
      key: generateSymmetricKey(random),
      createdMs: 1_800_000_000_000,
    });
    const opened = openKeyring({ sealed: sealKeyring({ keyring, rootKey, random }), rootKey, clusterId });
    expect(opened.versions()).toEqual(keyring.versions());
    expect(opened.encode().equals(keyring.encode())).toBe(true);
  });

  it('zeroes its keys on wipe without affecting copies', () => {
    const keyring = createKeyring({ clusterId, nowMs: 1, random });
    const next = keyring.withVersion({ key: generateSymmetricKey(random), createdMs: 2 });
    keyring.wipe();
    expect(
      keyring
        .encode()
        .reveal()
        .subarray(15)
        .every((byte) => byte === 0),
    ).toBe(true);
    expect(
      next
        .encode()
        .reveal()
        .subarray(15, 47)
        .some((byte) => byte !== 0),
    ).toBe(true);
  });
});
