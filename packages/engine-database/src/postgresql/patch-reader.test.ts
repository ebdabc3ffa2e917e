import { EventEmitter } from 'node:events';
import { expect, test } from 'vitest';
import { patchPgBufferReader } from './patch-reader.ts';

test.each(['E', 'N'])('rejects an unterminated %s message instead of hanging', (type) => {
  const stream = new EventEmitter();
  patchPgBufferReader().parse(stream);
  const bytes = Buffer.concat([Buffer.from(type), Buffer.from([0, 0, 0, 5]), Buffer.from('S')]);
  expect(() => stream.emit('data', bytes)).toThrow('unterminated message');
});

test.each([
  ['has a negative length', '440000000a7ffffffffffc'],
  ['extends into the next message', '440000000a0001000000054900000004'],
])('rejects a value that %s', (_name, hex) => {
  const stream = new EventEmitter();
  patchPgBufferReader().parse(stream);
  expect(() => stream.emit('data', Buffer.from(hex, 'hex'))).toThrow('unterminated message');
});

test('rejects a message that is shorter than its header, instead of building an error for each byte', () => {
  const stream = new EventEmitter();
  patchPgBufferReader().parse(stream);
  expect(() => stream.emit('data', Buffer.alloc(100))).toThrow('invalid length');
});
