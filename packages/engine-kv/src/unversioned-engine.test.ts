import { randomBytes } from 'node:crypto';
import { type EngineHarness, tryEngine } from '@lockstep/contract/try-engine';
import { expect, test } from 'vitest';
import { kv } from './engine.ts';
import { secretPathLengthMax } from './limits.ts';
import { secretBytesMax } from './secret-json.ts';
import { unversionedKv } from './unversioned-engine.ts';

const mount = (): EngineHarness => tryEngine(unversionedKv, { random: randomBytes });

test.each([
  { name: 'an empty secret', path: 'a', fields: {}, code: 'invalid-input', message: 'missing data fields' },
  { name: 'no path', path: '', fields: { a: 1 }, code: 'invalid-input', message: 'path must not be empty' },
  {
    name: 'a path over the length limit',
    path: 'p'.repeat(secretPathLengthMax + 1),
    fields: { a: 1 },
    code: 'invalid-input',
    message: `path must be at most ${secretPathLengthMax} characters long`,
  },
  {
    name: 'a secret that is too large',
    path: 'a',
    fields: { a: 'x'.repeat(secretBytesMax) },
    code: 'too-large',
    message: `data must be at most ${secretBytesMax} bytes`,
  },
])('rejects $name without changing state', async ({ path, fields, code, message }) => {
  const engine = mount();
  const expectedError = { code, message: expect.stringContaining(message) };
  await expect(engine.request('write', path, fields)).rejects.toMatchObject(expectedError);
  expect(engine.state.size).toBe(0);
});

test('a write replaces the secret and accepts any field names', async () => {
  const engine = mount();
  await engine.request('write', 'data/app', { old: 1 });
  await engine.request('write', 'data/app', { path: 'p', secret: { deep: [1, null] }, limit: 3 });
  expect((await engine.request('read', 'data/app')).data).toEqual({ path: 'p', secret: { deep: [1, null] }, limit: 3 });
});

test('delete removes the secret and is idempotent', async () => {
  const engine = mount();
  await engine.request('write', 'a/b', { x: 1 });
  expect((await engine.request('list', '')).data).toEqual({ keys: ['a/'] });
  await engine.request('delete', 'a/b');
  await engine.request('delete', 'a/b');
  await expect(engine.request('read', 'a/b')).rejects.toMatchObject({ code: 'not-found' });
  await expect(engine.request('list', '')).rejects.toMatchObject({ code: 'not-found' });
  expect(engine.state.size).toBe(0);
});

test.each([
  [{ x: 1 }, 768 * 3600],
  [{ ttl: '3h' }, 10_800],
  [{ lease: 30 }, 30],
  [{ ttl: 'soon', lease: '1h' }, 768 * 3600],
  [{ ttl: null }, 768 * 3600],
])('%j has a refresh interval of %i seconds', async (secret, seconds) => {
  const engine = mount();
  await engine.request('write', 'a', secret);
  expect((await engine.request('read', 'a')).refreshSeconds).toBe(seconds);
});

test('each secret becomes version 1 after an upgrade to KV v2', async () => {
  const before = mount();
  await before.request('write', 'app/db', { password: 'first' });
  await before.request('write', 'app/db', { password: 'second' });
  const after = tryEngine(kv, { random: randomBytes, startMs: before.nowMs() + 1000 });
  after.state.transact(1, (state) => {
    for (const [key, value] of before.state.entries()) state.put(key, value);
  });
  expect((await after.request('read', 'data/app/db')).data).toMatchObject({
    data: { password: 'second' },
    metadata: { version: 1, created_time: new Date(before.nowMs()).toISOString() },
  });
  const third = { data: { password: 'third' }, options: { cas: 1 } };
  expect((await after.request('write', 'data/app/db', third)).data).toMatchObject({ version: 2 });
  expect((await after.request('read', 'data/app/db', { version: 1 })).data).toMatchObject({
    data: { password: 'second' },
  });
});
