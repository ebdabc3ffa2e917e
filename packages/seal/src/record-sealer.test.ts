import { describe, expect, it } from 'vitest';
import { readKeyVersion } from './aead.ts';
import { createKeyring, generateSymmetricKey } from './keyring.ts';
import { createPooledRandom } from './random.ts';
import { RecordSealer } from './record-sealer.ts';

const random = createPooledRandom();
const plaintext = Buffer.from('value');

function createSealer() {
  const keyring = createKeyring({ clusterId: 'c1', nowMs: 1, random });
  return { keyring, sealer: new RecordSealer({ keyring, use: 'state', random }) };
}

describe('continueBatch', () => {
  it('never repeats a nonce, and starts another batch before the counter runs out', () => {
    const { sealer } = createSealer();
    const headers = new Set<string>();
    const salts = new Set<string>();
    for (let batch = sealer.continueBatch(undefined), n = 0; n < 1500; n++, batch = sealer.continueBatch(batch)) {
      const record = batch.seal('key', plaintext);
      headers.add(record.toString('hex', 0, 49));
      salts.add(record.toString('hex', 5, 29));
    }
    expect([headers.size, salts.size]).toEqual([1500, 2]);
  });

  it('uses the new key after a rotation', () => {
    const { keyring, sealer } = createSealer();
    const before = sealer.startBatch();
    sealer.setKeyring(keyring.withVersion({ key: generateSymmetricKey(random), createdMs: 2 }));
    expect(readKeyVersion(sealer.continueBatch(before).seal('key', plaintext))).toBe(2);
  });

  it('does not continue the batch of another keyring', () => {
    const { sealer } = createSealer();
    const record = sealer.continueBatch(createSealer().sealer.startBatch()).seal('key', plaintext);
    expect(sealer.open('key', record)).toEqual(plaintext);
  });
});
