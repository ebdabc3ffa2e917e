import { expect, it } from 'vitest';
import { findStaleCopies, followStaleCopies } from './stale-copies.ts';

const long = 'sk_live/0123+456789=';

function find(before: { readonly [name: string]: string }, change: { readonly [name: string]: string }) {
  return findStaleCopies(before, { fields: { ...before, ...change }, references: {} });
}

it.each([
  ['pw', 'postgres://app:pw@db/pw?a=$b', 'postgres://app:${P}@db/pw?a=$$b'],
  ['pw', 'redis://:pw@db', 'redis://:${P}@db'],
  ['p@s/s', 'db://app:p%40s%2Fs@db', 'db://app:${P}@db'],
  ['p@s/s', 'db://app:p@s/s@db', 'db://app:${P}@db'],
  ['pw', 'app:pw@tcp(db)/app', 'app:${P}@tcp(db)/app'],
  ['pw', 'jdbc:mysql://db/app?password=pw&ssl=true', 'jdbc:mysql://db/app?password=${P}&ssl=true'],
  ['p w', 'Server=db;Password=p w;', 'Server=db;Password=${P};'],
  ['p"w', 'Server=db;Password="p""w"', 'Server=db;Password="${P}"'],
  ['p;w', 'DSN=a;PWD={p;w}', 'DSN=a;PWD={${P}}'],
  ['pw', 'host=db password=pw dbname=app', 'host=db password=${P} dbname=app'],
  [long, long, '${P}'],
  [long, `sk_live/Bearer ${long}, ${long}`, 'sk_live/Bearer ${P}, ${P}'],
  [long.repeat(100), long.repeat(100), '${P}'],
])('finds copy %# and its reference', (P, COPY, template) => {
  expect(find({ P, COPY }, { P: 'new' })).toEqual([{ field: 'COPY', sources: ['P'], template }]);
});

it.each([
  [{ P: 'true', OTHER: 'true' }],
  [{ P: 'app', URL: 'db://app:other@db/app' }],
  [{ P: 'pw', URL: 'db://app:pw2@db' }],
  [{ P: '', URL: 'db://app:@db' }],
  [{ P: 'postgres', PASSWORD: 'postgres', URL: 'db://postgres:postgres@db' }],
])('finds none in %j', (before) => expect(find(before, { P: 'new' })).toEqual([]));

it.each([
  ['DB_NAME', 'app', 'postgres://app:app@db/app'],
  ['POSTGRES_USER', 'postgres', 'postgres://postgres:postgres@db'],
  ['POSTGRES_DB', 'postgres', 'postgres://postgres:postgres@db'],
  ['DEBUG', 'true', '-Dldap.usePassword=true'],
  ['ADMIN', 'admin', 'mailto:admin@example.com'],
])('does not take %s=%s for the password of %s', (name, value, OTHER) => {
  expect(find({ [name]: value, OTHER }, { [name]: 'new' })).toEqual([]);
});

it('finds none in a field that has the new value, which contains the old one', () => {
  const BASE = 'https://example.com';
  const before = { BASE, NEW: `${BASE}/v2/login`, OLD: `${BASE}/login` };
  expect(find(before, { BASE: `${BASE}/v2` })).toMatchObject([{ field: 'OLD' }]);
});

it('does not make a URL follow one password while another keeps the same value', () => {
  const before = { DB_PASSWORD: 'pw', REDIS_PASSWORD: 'pw', REDIS_URL: 'redis://:pw@cache' };
  expect(find(before, { DB_PASSWORD: 'new' })).toMatchObject([{ field: 'REDIS_URL', template: undefined }]);
});

it('finds a value that ends within the start of another', () => {
  const before = { A: `x${long}y`, B: long, COPY: `x${long}z` };
  expect(find(before, { A: '1', B: '2' })).toMatchObject([{ template: 'x${B}z' }]);
});

it('does not choose between two fields that had the same value', () => {
  const copies = find({ A: 'pw', B: 'pw', URL: 'db://a:pw@db' }, { A: '1', B: '2' });
  expect(() => followStaleCopies({ fields: {}, references: {} }, copies)).toThrow('URL cannot follow A');
});

it('examines 20,000 similar fields, and repetitive text, within the time of a test', () => {
  const build = (prefix: string, value: string) =>
    Object.fromEntries(
      Array.from({ length: 10_000 }, (_, at) => [`${prefix}${at}`, `https://example.com/${at}/${value}`]),
    );
  const repetitive = { C: '//a:'.repeat(50_000), D: 'pwd="'.repeat(50_000), E: `pwd${' '.repeat(200_000)}` };
  expect(find({ ...build('A', 'old'), ...build('B', 'other'), ...repetitive }, build('A', 'new'))).toEqual([]);
});
