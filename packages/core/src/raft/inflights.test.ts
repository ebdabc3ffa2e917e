import { LogIndex } from '@lockstep/contract/ids';
import { describe, expect, test } from 'vitest';
import { InflightAppends } from './inflights.ts';

describe('Inflights', () => {
  test('throws when the message limit is exceeded', () => {
    const inflights = new InflightAppends({ messages: 2, bytes: 1000 });
    inflights.add(LogIndex(1), 1);
    expect(inflights.isFull).toBe(false);
    inflights.add(LogIndex(2), 1);
    expect(inflights.isFull).toBe(true);
    expect(() => inflights.add(LogIndex(3), 1)).toThrow('full');
  });

  test('lets only the last message exceed the byte limit', () => {
    const inflights = new InflightAppends({ messages: 100, bytes: 10 });
    inflights.add(LogIndex(1), 9);
    expect(inflights.isFull).toBe(false);
    inflights.add(LogIndex(2), 50);
    expect(inflights).toMatchObject({ isFull: true, bytes: 59 });
    inflights.freeUpTo(LogIndex(2));
    expect(inflights).toMatchObject({ isFull: false, bytes: 0, count: 0 });
  });

  test('frees only messages up to the acknowledged index', () => {
    const inflights = new InflightAppends({ messages: 20, bytes: 1000 });
    for (let index = 1; index <= 20; index += 1) inflights.add(LogIndex(index * 10), 1);
    inflights.freeUpTo(LogIndex(55));
    expect(inflights.count).toBe(15);
    inflights.freeUpTo(LogIndex(9));
    expect(inflights.count).toBe(15);
  });

  test('wraps around its ring buffer', () => {
    const inflights = new InflightAppends({ messages: 3, bytes: 1000 });
    for (let index = 1; index <= 100; index += 1) {
      inflights.add(LogIndex(index), 2);
      if (index >= 3) inflights.freeUpTo(LogIndex(index - 2));
      expect(inflights.bytes).toBe(inflights.count * 2);
    }
    expect(inflights.count).toBe(2);
    inflights.clear();
    expect(inflights).toMatchObject({ count: 0, bytes: 0 });
  });
});
