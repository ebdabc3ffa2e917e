import { LogIndex, Term } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import { InMemoryLogTail } from './entry-tail.ts';

test('an entry does not retain the larger buffer that it arrived in', () => {
  const tail = new InMemoryLogTail(LogIndex(1));
  const data = Buffer.alloc(64 * 1024, 'entry').subarray(5, 605);
  tail.push({ index: LogIndex(1), term: Term(1), type: 'transactions', data });
  expect(tail.at(LogIndex(1))?.data).toEqual(data);
  expect(tail.at(LogIndex(1))?.data.buffer.byteLength).toBe(600);
});
