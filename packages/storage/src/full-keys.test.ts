import { MountId } from '@lockstep/contract/ids';
import { expect, it } from 'vitest';
import { FullKeyTable } from './full-keys.ts';

it('keeps the keys of mounts apart, however many there are', () => {
  const table = new FullKeyTable();
  const first = table.forMount(MountId('kv'));
  for (let n = 0; n < 10_000; n++) {
    const key = `key-${n % 5000}`;
    if (first.getFullKey(key) !== `s/root/kv/${key}`) expect.unreachable(key);
    if (table.forMount(MountId(`team.${n}`)).getFullKey(key) !== `s/team/${n}/${key}`) expect.unreachable(key);
  }
  expect(first.getFullKey('x'.repeat(1000))).toBe(`s/root/kv/${'x'.repeat(1000)}`);
});
