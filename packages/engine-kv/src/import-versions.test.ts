import { randomBytes } from 'node:crypto';
import { tryEngine } from '@lockstep/contract/try-engine';
import { expect, test } from 'vitest';
import { kv } from './engine.ts';
import { retainedVersionsMax } from './limits.ts';

const created = '2020-01-01T00:00:00.123456789Z';
const liveVersion = (value: unknown) => ({
  created_time: created,
  deletion_time: '',
  destroyed: false,
  data: { value },
});
const destroyedVersion = { created_time: created, deletion_time: '2020-02-01T00:00:00Z', destroyed: true };
const times = { created_time: created, updated_time: '2021-01-01T00:00:00Z' };
const mount = () => tryEngine(kv, { random: randomBytes });

test('imported versions keep their numbers and timestamps, and later writes continue the numbering', async () => {
  const engine = mount();
  await engine.request('write', 'import/a', {
    ...times,
    oldest_version: 4,
    versions: { 5: liveVersion('five'), 4: destroyedVersion },
  });
  await engine.request('write', 'import/a', { ...times, oldest_version: 4, versions: { 9: liveVersion('nine') } });
  expect((await engine.request('read', 'metadata/a')).data).toMatchObject({
    created_time: '2020-01-01T00:00:00.123Z',
    updated_time: '2021-01-01T00:00:00.000Z',
    current_version: 9,
    oldest_version: 4,
    versions: {
      4: { created_time: '2020-01-01T00:00:00.123Z', deletion_time: '2020-02-01T00:00:00.000Z', destroyed: true },
      5: { created_time: '2020-01-01T00:00:00.123Z', deletion_time: '', destroyed: false },
      9: { destroyed: false },
    },
  });
  expect((await engine.request('read', 'data/a', { version: 5 })).data).toMatchObject({ data: { value: 'five' } });
  await expect(engine.request('read', 'data/a', { version: 4 })).rejects.toMatchObject({ code: 'not-found' });
  expect((await engine.request('write', 'data/a', { data: { value: 'ten' } })).data).toMatchObject({ version: 10 });
});

test('imports a secret that has metadata but no versions', async () => {
  const engine = mount();
  await engine.request('write', 'import/a', { ...times, versions: {} });
  expect((await engine.request('read', 'metadata/a')).data).toMatchObject({ current_version: 0, versions: {} });
});

test.each([
  { name: 'a non-numeric version key', versions: { x: liveVersion(1) }, pattern: /version numbers/ },
  { name: 'a version that is not an object', versions: { 1: 'x' }, pattern: /versions\.1 must be an object/ },
  {
    name: 'a version without data',
    versions: { 1: { ...liveVersion(1), data: undefined } },
    pattern: /data must be present/,
  },
  {
    name: 'data of a destroyed version',
    versions: { 1: { ...destroyedVersion, data: {} } },
    pattern: /data must be present if and only if/,
  },
  {
    name: 'a malformed timestamp',
    versions: { 1: { ...liveVersion(1), created_time: 'then' } },
    pattern: /must be a time/,
  },
  {
    name: 'a day that the month lacks',
    versions: { 1: { ...liveVersion(1), created_time: '2026-02-30T12:00:00Z' } },
    pattern: /must be a time/,
  },
  {
    name: 'too many versions',
    versions: Object.fromEntries(
      Array.from({ length: retainedVersionsMax + 1 }, (_, at) => [at + 1, destroyedVersion]),
    ),
    pattern: /at most 1000/,
  },
])('rejects $name without changing state', async ({ versions, pattern }) => {
  const engine = mount();
  await expect(engine.request('write', 'import/a', { ...times, versions })).rejects.toMatchObject({
    code: 'invalid-input',
    message: expect.stringMatching(pattern),
  });
  expect(engine.state.size).toBe(0);
});

test('never overwrites an existing version', async () => {
  const engine = mount();
  await engine.request('write', 'data/a', { data: { value: 'mine' } });
  await expect(
    engine.request('write', 'import/a', { ...times, versions: { 1: liveVersion('theirs') } }),
  ).rejects.toMatchObject({ code: 'failed-precondition' });
  expect((await engine.request('read', 'data/a')).data).toMatchObject({ data: { value: 'mine' } });
});
