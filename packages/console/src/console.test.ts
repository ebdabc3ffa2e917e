import { describe, expect, it } from 'vitest';
import { commandFor } from './api/kv.ts';
import { placeOf } from './place.ts';
import { columnsOf } from './pages/certificate-horizon.tsx';
import { rowsOf, valueOfRows } from './pages/edit-secret.tsx';
import { howChanged } from './pages/secret-versions.tsx';
import { inWords } from './components/time.tsx';

describe('a place', () => {
  it('keeps slashes within a mount apart from those of a path', () => {
    expect(placeOf('#/secrets/team%2Fkv/a/b?version=2')).toMatchObject({
      room: 'secrets',
      parts: ['team/kv', 'a', 'b'],
    });
    expect(placeOf('#/secrets/kv/folder/').parts).toEqual(['kv', 'folder', '']);
  });

  it('that was typed wrongly is still one', () => {
    expect(placeOf('#/secrets/100%')).toMatchObject({ parts: ['100%'] });
    expect(placeOf('')).toMatchObject({ room: '', parts: [] });
  });
});

describe('editing by rows', () => {
  it('gives back what was there, of any type', () => {
    const value = {
      text: 'a',
      number: 1.5,
      list: [1, null],
      nothing: null,
      yes: true,
      object: { a: 'b' },
      digits: '007',
    };
    expect(valueOfRows(rowsOf(value))).toEqual(value);
  });

  it('refuses a value without a name, a name given twice, and broken JSON', () => {
    const row = { id: 1, key: 'a', text: '1', isJson: false };
    expect(() => valueOfRows([{ ...row, key: '' }])).toThrow('a field has a value and no name');
    expect(() => valueOfRows([row, { ...row, id: 2 }])).toThrow('there are two fields "a"');
    expect(() => valueOfRows([{ ...row, text: '{', isJson: true }])).toThrow('"a" was no text');
  });
});

it('a command that is copied does nothing else, whatever a secret is called', () => {
  const mount = { path: 'team/kv', description: '', isVersioned: true };
  expect(commandFor(mount, 'web/app')).toBe('lockstep kv get -mount=team/kv web/app');
  expect(commandFor(mount, "it's; $(reboot)")).toBe(`lockstep kv get -mount=team/kv 'it'\\''s; $(reboot)'`);
});

it('a field of two versions is added, removed, changed or the same', () => {
  const before = { a: 1, b: [1], c: 'x' };
  const after = { b: [1], c: 'y', d: 1 };
  expect(['a', 'b', 'c', 'd'].map((key) => howChanged(before, after, key))).toEqual([
    'removed',
    'same',
    'changed',
    'added',
  ]);
});

it('each certificate stands in one column, and what ends later in none', () => {
  const day = 86_400_000;
  const columns = columnsOf([0, day - 1, day, 30 * day - 1, 30 * day], { now: 0, days: 30 });
  expect(columns).toHaveLength(30);
  expect(columns.map(({ count }) => count).filter((count) => count > 0)).toEqual([2, 1, 1]);
});

it.each([
  [500, '1 second'],
  [90_000, '90 seconds'],
  [3 * 3_600_000, '3 hours'],
  [47 * 3_600_000, '47 hours'],
  [400 * 86_400_000, '400 days'],
])('%i ms are %s', (ms, words) => {
  expect(inWords(ms)).toBe(words);
});
