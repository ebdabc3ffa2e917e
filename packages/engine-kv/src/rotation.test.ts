import { randomBytes } from 'node:crypto';
import type { JsonObject } from '@lockstep/contract/json';
import { type EngineHarness, tryEngine } from '@lockstep/contract/try-engine';
import { beforeEach, expect, it } from 'vitest';
import { kv } from './engine.ts';
import { parseRotationIndexKey, rotationIndexPrefix } from '@lockstep/contract/rotation-index';

const dayMs = 86_400_000;
let mount: EngineHarness;
beforeEach(() => {
  mount = tryEngine(kv, { random: randomBytes, startMs: Date.UTC(2026, 0, 1) });
});

/** Writes one day later, and returns the due date, on which the metadata and the index must agree. */
async function write(prefix: string, fields: JsonObject): Promise<string | undefined> {
  mount.advance(dayMs);
  await mount.request('write', `${prefix}/web`, fields);
  const [indexed, ...others] = await listIndexedTimes();
  expect([indexed, others]).toEqual([(await mount.request('read', 'metadata/web')).data?.['next_rotation_time'], []]);
  return indexed?.slice(0, 10);
}

async function listIndexedTimes(): Promise<readonly string[]> {
  const keys = await mount.state.readable.keys({ prefix: rotationIndexPrefix, limit: 10 });
  return keys.map((key) => new Date(parseRotationIndexKey(key).dueMs).toISOString());
}

const put = (key: string): Promise<string | undefined> => write('data', { data: { key } });

it.each(['soon', '2026-02-30', '2026-13-01', '1969-01-01', '2026-03-01T00:00:00Z'])('rejects the date %s', (date) =>
  expect(write('metadata', { rotate_by: date })).rejects.toThrow('rotate_by must be a date'),
);

it('starts the period again for a new value, but not for a repeated one or a rollback', async () => {
  expect(await write('metadata', { rotation_period: '10d' })).toBeUndefined();
  expect([await put('a'), await put('a')]).toEqual(['2026-01-13', '2026-01-13']);
  expect([await put('b'), await put('a')]).toEqual(['2026-01-15', '2026-01-13']);
  for (let count = 0; count < 12; count++) expect(await put('a')).toBe('2026-01-13');
  expect(await write('metadata', { rotation_period: 0 })).toBeUndefined();
});

it('applies a date to the values that existed when it was set', async () => {
  await write('metadata', { rotate_by: '2026-06-01' });
  expect([await put('a'), await put('b')]).toEqual(['2026-06-01', undefined]);
  expect(await write('metadata', { rotate_by: '2026-06-01' })).toBeUndefined();
  expect([await put('a'), await put('b')]).toEqual(['2026-06-01', undefined]);
  expect(await write('metadata', { rotate_by: '2026-07-01', rotation_period: '365d' })).toBe('2026-07-01');
  mount.rewind(dayMs);
  expect(await write('metadata', { rotate_by: '' })).toBe('2027-01-04');
});

it('keeps a secret due until its versions are destroyed or it is removed', async () => {
  await write('metadata', { rotation_period: '10d' });
  await put('a');
  await put('b');
  expect(await write('delete', { versions: [2] })).toBe('2026-01-14');
  expect(await write('destroy', { versions: [2] })).toBe('2026-01-13');
  expect(await write('destroy', { versions: [1] })).toBeUndefined();
  expect(await put('c')).toBe('2026-01-18');
  await mount.request('delete', 'metadata/web');
  expect(await listIndexedTimes()).toEqual([]);
});

it('keeps the age and the author of an imported version', async () => {
  await write('metadata', { rotation_period: '10d' });
  const times = { created_time: '2020-01-01T00:00:00Z', updated_time: '2020-01-01T00:00:00Z' };
  const author = { actor: 'ldap-kim', operation: 'patch', entity_id: 'e1' };
  const versions = { 4: { ...times, data: {}, created_by: { ...author, client_id: 'e1' } } };
  expect(await write('import', { ...times, versions })).toBe('2020-01-11');
  expect((await mount.request('read', 'metadata/web')).data).toHaveProperty('versions.4.created_by', author);
});
