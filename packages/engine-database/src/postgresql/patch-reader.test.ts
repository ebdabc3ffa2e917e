import { EventEmitter } from 'node:events';
import { expect, test } from 'vitest';
import { patchPgBufferReader } from './patch-reader.ts';

test.each(['E', 'N'])('rejects an unterminated %s message instead of hanging', (type) => {
  const stream = new EventEmitter();
  patchPgBufferReader().parse(stream);
  const bytes = Buffer.concat([Buffer.from(type), Buffer.from([0, 0, 0, 5]), Buffer.from('S')]);
  expect(() => stream.emit('data', bytes)).toThrow('unterminated message');
});
