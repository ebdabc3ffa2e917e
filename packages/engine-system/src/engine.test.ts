import { randomBytes } from 'node:crypto';
import { tryEngine } from '@lockstep/contract/try-engine';
import { expect, test } from 'vitest';
import { systemEngine } from './system-engine.fixture.ts';
import { mountsMax } from './limits.ts';
import { mountsKey } from './keys.ts';
import { findMountByPath, findMountById, readMountTable } from './mount-table.ts';
import { storedMountsCodec, systemFacts } from './facts.generated.ts';

const system = () => tryEngine(systemEngine, { random: randomBytes, mountPath: 'sys/' });
const kv = { type: 'kv', options: { version: '2' } };

test.each([
  {
    name: 'an unknown type',
    path: 'mounts/a',
    fields: { type: 'azure' },
    pattern: /type must be one of kv, kv-v1, kv-v2, pki/,
  },
  {
    name: 'an unknown kv version',
    path: 'mounts/a',
    fields: { type: 'kv', options: { version: '3' } },
    pattern: /invalid version provided: 3/,
  },
  {
    name: 'an unknown option',
    path: 'mounts/a',
    fields: { type: 'pki', options: { x: '1' } },
    pattern: /options has unknown keys: x/,
  },
  {
    name: 'an unsupported setting',
    path: 'mounts/a',
    fields: { ...kv, config: { force_no_cache: true } },
    pattern: /force_no_cache is not supported/,
  },
  {
    name: 'a malformed TTL',
    path: 'mounts/a',
    fields: { ...kv, config: { max_lease_ttl: 'soon' } },
    pattern: /max_lease_ttl must be a duration/,
  },
  {
    name: 'a default TTL above the maximum',
    path: 'mounts/a',
    fields: { ...kv, config: { default_lease_ttl: '2h', max_lease_ttl: '1h' } },
    pattern: /must not be longer/,
  },
  { name: 'a reserved path', path: 'mounts/sys/x', fields: kv, pattern: /path is already in use at sys\// },
  { name: 'invalid characters', path: 'mounts/a*b', fields: kv, pattern: /mount path may contain/ },
])('rejects $name without creating a mount', async ({ path, fields, pattern }) => {
  const engine = system();
  await expect(engine.request('write', path, fields)).rejects.toMatchObject({
    code: 'invalid-input',
    message: expect.stringMatching(pattern),
  });
  expect(engine.state.size).toBe(0);
});

test.each(['secret', 'secret/inner', 'team'])('rejects the overlapping mount path %s', async (path) => {
  const engine = system();
  await engine.request('write', 'mounts/secret', kv);
  await engine.request('write', 'mounts/team/kv', kv);
  await expect(engine.request('write', `mounts/${path}`, kv)).rejects.toThrow(/path is already in use at/);
});

test('resolves only paths within a mount to that mount', async () => {
  const engine = system();
  await engine.request('write', 'mounts/team/kv', kv);
  const findPath = (path: string) => findMountByPath(engine.state.readable, path)?.view.path;
  expect(['team/kv', 'team/kv/data/x', 'team/kvx/data', 'team', 'other'].map(findPath)).toEqual([
    'team/kv/',
    'team/kv/',
    undefined,
    undefined,
    undefined,
  ]);
});

test('a closing mount is unreachable but reserves its path until it is disabled', async () => {
  const engine = system();
  await engine.request('write', 'mounts/pki', { type: 'pki' });
  const id = findMountByPath(engine.state.readable, 'pki')?.view.id ?? '';
  expect(findMountById(engine.state.readable, id)?.kind).toBe('pki');
  await engine.request('delete', 'mounts/pki');
  expect(findMountByPath(engine.state.readable, 'pki')).toBeUndefined();
  expect(findMountById(engine.state.readable, id)?.kind).toBe('pki');
  expect((await engine.request('read', 'mounts')).data).toMatchObject({ 'pki/': { closing: true } });
  await expect(engine.request('write', 'mounts/pki', { type: 'pki' })).rejects.toThrow(
    'path is already in use at pki/',
  );
  engine.record({ facts: [systemFacts.encode({ type: 'mountDisabled', id })], reply: {} });
  expect((await engine.request('read', 'mounts')).data).not.toHaveProperty('pki/');
  await engine.request('write', 'mounts/pki', { type: 'pki' });
  expect(findMountByPath(engine.state.readable, 'pki')?.view.id).not.toBe(id);
});

test('tuning preserves omitted settings', async () => {
  const engine = system();
  await engine.request('write', 'mounts/pki', {
    type: 'pki',
    description: 'ours',
    config: { max_lease_ttl: '87600h' },
  });
  await engine.request('write', 'mounts/pki/tune', { default_lease_ttl: '1h' });
  expect(findMountByPath(engine.state.readable, 'pki')?.view).toMatchObject({
    defaultLeaseTtlSeconds: 3600,
    maxLeaseTtlSeconds: 87_600 * 3600,
  });
  expect((await engine.request('read', 'mounts/pki')).data).toMatchObject({ description: 'ours', type: 'pki' });
});

test('lists secrets engine mounts with the fields that clients expect', async () => {
  const engine = system();
  await engine.request('write', 'mounts/secret', kv);
  const { data } = await engine.request('read', 'mounts');
  expect(Object.keys(data ?? {}).sort()).toEqual(['cubbyhole/', 'identity/', 'secret/', 'sys/']);
  expect(data?.['secret/']).toMatchObject({
    type: 'kv',
    options: { version: '2' },
    config: { default_lease_ttl: 0, max_lease_ttl: 0 },
    local: false,
  });
});

test('reports a missing mount with the message that Terraform expects', async () => {
  await expect(system().request('read', 'mounts/none')).rejects.toMatchObject({
    code: 'invalid-input',
    message: 'No secret engine mount at none/',
  });
});

test('enforces the maximum number of mounts', async () => {
  const engine = system();
  await engine.request('write', 'mounts/first', { type: 'pki' });
  const [first] = readMountTable(engine.state.readable).all;
  if (first === undefined) throw new Error('nothing is mounted');
  const others = Array.from({ length: mountsMax - 2 }, (_, n) => ({ ...first, id: `m${n}`, path: `m${n}/` }));
  engine.state.transact(2, (state) => state.put(mountsKey, storedMountsCodec.encode({ mounts: [first, ...others] })));
  await engine.request('write', 'mounts/last', { type: 'pki' });
  await expect(engine.request('write', 'mounts/one-more', { type: 'pki' })).rejects.toThrow(/at most 1000 mounts/);
});

test('concurrent mount changes conflict', async () => {
  const engine = system();
  const first = await engine.decide('write', 'mounts/a', kv);
  const second = await engine.decide('write', 'mounts/a', kv);
  expect(engine.record(first).kind).toBe('applied');
  expect(engine.record(second).kind).toBe('conflict');
});
