import { createSecretKey, type KeyObject } from 'node:crypto';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  RecordBatchEncryptor,
  type RecordEncryptionContext,
  RecordDecryptor,
  recordOverheadBytes,
  recordBytesMax,
  derivedKeyCacheSize,
} from './aead.ts';
import { encryptionContextFieldBytesMax, recordStorageLocationBytesMax } from './limits.ts';
import { createPooledRandom } from './random.ts';

const random = createPooledRandom();
const key = createSecretKey(Buffer.alloc(32, 7));
const otherKey = createSecretKey(Buffer.alloc(32, 8));
const context: RecordEncryptionContext = { clusterId: 'c1', purpose: 'state' };
const location = 's/root/kv1/a';

const createSealer = (
  overrides: { context?: RecordEncryptionContext; version?: number; key?: KeyObject } = {},
): RecordBatchEncryptor =>
  new RecordBatchEncryptor({
    purposeKey: { version: overrides.version ?? 3, key: overrides.key ?? key },
    context: overrides.context ?? context,
    salt: random(24),
  });
const createOpener = (overrides: { context?: RecordEncryptionContext; key?: KeyObject } = {}): RecordDecryptor =>
  new RecordDecryptor({
    context: overrides.context ?? context,
    getKey: (version) => (version >= 3 && version < 9 ? (overrides.key ?? key) : undefined),
  });
const record = createSealer().seal(location, Buffer.from('the secret'));
const decryptionError = expect.objectContaining({
  code: 'internal',
  message: expect.stringContaining('does not open'),
});

describe('a sealed record', () => {
  it('matches a test vector generated with Python hashlib and cryptography', () => {
    const use = Buffer.from('fc802984d0d80e45f3d413d98e853613b775629a46d443242050c92850223530', 'hex');
    const salt = Buffer.from(Array.from({ length: 24 }, (_, i) => 100 + i));
    const sealer = new RecordBatchEncryptor({ purposeKey: { version: 1, key: createSecretKey(use) }, context, salt });
    const sealed = sealer.seal('s/root/kv1/a', Buffer.from('hello'));
    expect(sealed.toString('hex')).toBe(
      `01${'00000001'}${salt.toString('hex')}b6a04feec218936010f667bb87bf98d0${'00000001'}f46470f3b4c2d33c86d9db3c739a6fda4034dfa5e0`,
    );
  });

  it('does not open with any one bit flipped', () => {
    for (let bit = 0; bit < record.length * 8; bit++) {
      const changed = Buffer.from(record);
      changed[bit >> 3] = (changed[bit >> 3] ?? 0) ^ (1 << (bit & 7));
      expect(() => createOpener().open(location, changed), `bit ${bit}`).toThrow();
    }
  });

  it('does not open if it is truncated or has trailing bytes', () => {
    for (const length of [0, 1, recordOverheadBytes - 1, recordOverheadBytes, record.length - 1])
      expect(() => createOpener().open(location, record.subarray(0, length))).toThrow(decryptionError);
    expect(() => createOpener().open(location, Buffer.concat([record, Buffer.alloc(1)]))).toThrow(decryptionError);
  });

  it('does not open at another location', () => {
    expect(() => createOpener().open('s/root/kv1/b', record)).toThrow(decryptionError);
    expect(() => createOpener().open('', record)).toThrow(decryptionError);
  });

  it('does not open in another cluster or for another purpose, even with the same key', () => {
    expect(() => createOpener({ context: { ...context, clusterId: 'c2' } }).open(location, record)).toThrow(
      decryptionError,
    );
    expect(() => createOpener({ context: { ...context, purpose: 'log' } }).open(location, record)).toThrow(
      decryptionError,
    );
  });

  it('encodes cluster ID, purpose and location unambiguously', () => {
    const sealed = createSealer({ context: { clusterId: 'ab', purpose: 'c' } }).seal('de', Buffer.from('x'));
    expect(() => createOpener({ context: { clusterId: 'a', purpose: 'bc' } }).open('de', sealed)).toThrow(
      decryptionError,
    );
    expect(() => createOpener({ context: { clusterId: 'ab', purpose: 'cd' } }).open('e', sealed)).toThrow(
      decryptionError,
    );
  });

  it('reports a key version that is missing from the keyring', () => {
    const sealed = createSealer({ version: 9 }).seal(location, Buffer.from('x'));
    expect(() => createOpener().open(location, sealed)).toThrow(
      expect.objectContaining({ code: 'unavailable', message: expect.stringContaining('key version 9') }),
    );
  });

  it('does not open when its key version is rewritten, though both versions have the same key', () => {
    const sealed = createSealer({ version: 3 }).seal(location, Buffer.from('x'));
    sealed.writeUInt32BE(4, 1);
    expect(() => createOpener().open(location, sealed)).toThrow(decryptionError);
  });

  it('commits to its key, so a wrong key is rejected before decryption', () => {
    expect(() => createOpener({ key: otherKey }).open(location, record)).toThrow(/belongs to another key/);
  });

  it('cannot be swapped with another record in its batch', () => {
    const sealer = createSealer();
    const a = sealer.seal('a', Buffer.from('for a'));
    const b = sealer.seal('b', Buffer.from('for b'));
    const opener = createOpener();
    expect(() => opener.open('a', b)).toThrow(decryptionError);
    expect(() => opener.open('b', a)).toThrow(decryptionError);
    expect(opener.open('a', a).toString()).toBe('for a');
  });

  it('round-trips any plaintext at any location', async () => {
    const opener = createOpener();
    // Any code point except a surrogate. The unit 'binary' has the same range, but takes over a second to set up.
    const unit = fc.nat(0x10_ffff - 0x800).map((n) => String.fromCodePoint(n < 0xd800 ? n : n + 0x800));
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 2000 }), fc.string({ unit, maxLength: 300 }), (plain, where) => {
        const sealed = createSealer().seal(where, plain);
        expect(sealed.length).toBe(plain.length + recordOverheadBytes);
        expect(opener.open(where, sealed)).toEqual(Buffer.from(plain));
      }),
      { numRuns: 200 },
    );
  });

  it('never reuses a key and nonce pair', () => {
    const seen = new Set<string>();
    for (let batch = 0; batch < 100; batch++) {
      const sealer = createSealer();
      for (let i = 0; i < 20; i++) seen.add(sealer.seal(location, Buffer.from('same')).toString('hex', 5, 49));
    }
    expect(seen.size).toBe(2000);
  });
});

describe('bounds', () => {
  it('accepts a plaintext of recordBytesMax and rejects one byte more', () => {
    const largest = Buffer.alloc(recordBytesMax, 1);
    expect(createOpener().open(location, createSealer().seal(location, largest)).equals(largest)).toBe(true);
    expect(() => createSealer().seal(location, Buffer.alloc(recordBytesMax + 1))).toThrow(
      expect.objectContaining({ code: 'too-large' }),
    );
  });

  it('authenticates a location of recordStorageLocationBytesMax in full and rejects one byte more', () => {
    const longest = 'é'.repeat(recordStorageLocationBytesMax / 2);
    const sealed = createSealer().seal(longest, Buffer.from('x'));
    expect(createOpener().open(longest, sealed).toString()).toBe('x');
    expect(() => createOpener().open(`${longest.slice(0, -1)}e`, sealed)).toThrow(decryptionError);
    expect(() => createSealer().seal(`${longest}e`, Buffer.from('x'))).toThrow(
      expect.objectContaining({ code: 'too-large' }),
    );
  });

  it('a cluster id is 1 to encryptionContextFieldBytesMax bytes long', () => {
    expect(() => createSealer({ context: { ...context, clusterId: '' } })).toThrow(/cluster id/);
    expect(() =>
      createSealer({ context: { ...context, clusterId: 'c'.repeat(encryptionContextFieldBytesMax + 1) } }),
    ).toThrow(/cluster id/);
    expect(() =>
      createSealer({ context: { ...context, clusterId: 'c'.repeat(encryptionContextFieldBytesMax) } }),
    ).not.toThrow();
  });

  it('derives a key again after it is evicted from the cache', () => {
    const opener = createOpener();
    for (let i = 0; i <= derivedKeyCacheSize; i++) {
      const sealed = createSealer().seal(location, Buffer.from([i & 255]));
      expect(opener.open(location, sealed)[0]).toBe(i & 255);
    }
    expect(opener.open(location, record).toString()).toBe('the secret');
  });

  // Keys in V8's old space made a scan of a large state pause the node for most of an election timeout.
  it('does not promote evicted keys to the old space', () => {
    setFlagsFromString('--expose-gc');
    const collectGarbage: () => void = runInNewContext('gc');
    const readOldSpace = (): number =>
      getHeapSpaceStatistics().find(({ space_name }) => space_name === 'old_space')?.space_used_size ?? Number.NaN;
    const records = Array.from({ length: 5_000 }, () => createSealer().seal(location, Buffer.from('a')));
    const opener = createOpener();
    for (const sealed of records) opener.open(location, sealed);
    collectGarbage();
    const before = readOldSpace();
    const rounds = 8;
    for (let round = 0; round < rounds; round++) for (const sealed of records) opener.open(location, sealed);
    expect((readOldSpace() - before) / (rounds * records.length)).toBeLessThan(25);
  });

  it('the random pool returns distinct values and serves large requests', () => {
    const generated = new Set(Array.from({ length: 1000 }, () => random(24).toString('hex')));
    expect(generated.size).toBe(1000);
    expect(random(5000).length).toBe(5000);
  });
});
