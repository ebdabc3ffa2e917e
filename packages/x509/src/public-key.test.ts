import { generateKeyPairSync } from 'node:crypto';
import { expect, test } from 'vitest';
import { DerReader } from './der-reader.ts';
import { curves, importPublicKey, type PublicKey, readPublicKey, validatePublicKey } from './public-key.ts';

const read = (spki: Buffer): PublicKey => readPublicKey(new DerReader(spki, 'key'), 'key');

test.each(curves)('accepts only points on $nodeName', ({ nodeName, coordinateBytes }) => {
  const spki = generateKeyPairSync('ec', { namedCurve: nodeName }).publicKey.export({ type: 'spki', format: 'der' });
  const pointAt = spki.length - 2 * coordinateBytes;
  const offCurve = Buffer.from(spki.map((byte, at) => (at === spki.length - 1 ? byte ^ 1 : byte)));
  const invalid = [offCurve, Buffer.from(spki).fill(0, pointAt), Buffer.from(spki).fill(0xff, pointAt)];
  for (const check of [validatePublicKey, importPublicKey]) {
    expect(() => check(read(spki), 'key')).not.toThrow();
    for (const der of invalid) expect(() => check(read(der), 'key')).toThrow('valid key');
  }
});
