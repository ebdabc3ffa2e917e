import { generateKeyPairSync } from 'node:crypto';
import type { EngineHarness } from '@lockstep/contract/try-engine';
import { expect, test } from 'vitest';
import { dayMs, issueLeaf, listIds, read, readIssuerId, readRoots, TestNamespace } from './rotation.fixture.ts';

const nameKey = (mount: EngineHarness, reference: string): Promise<unknown> =>
  mount.request('write', 'config/rotation', { next_external_key_ref: reference });
const readKeyRef = async (mount: EngineHarness): Promise<unknown> =>
  (await read(mount, 'issuer/default'))['external_key_ref'];
const command = 'lockstep write root/config/rotation next_external_key_ref=CONFIG:KEY';

async function setUp() {
  const namespace = new TestNamespace();
  const key = namespace.addExternalKey('hsm:a');
  const root = await namespace.mountExternalRoot('hsm:a', 60);
  const passDays = async (days: number): Promise<void> => {
    for (let day = 0; day < days; day++) await namespace.pass(dayMs);
  };
  return { namespace, key, root, passDays };
}

test('asks for the next key early, never generates one, and continues when the operator names it', async () => {
  const { namespace, root, passDays } = await setUp();
  const child = await namespace.mountChild('child', 'root', 9);
  const oldRoots = await readRoots(root);
  await passDays(19);
  expect(await read(root, 'rotation')).toMatchObject({ stage: 'active' });
  await passDays(1);
  const asking = { stage: 'awaiting-key', delayed_by: expect.stringContaining(command) };
  expect(await read(root, 'rotation')).toMatchObject({ ...asking, problem: '' });
  await expect(root.request('write', 'rotation/start')).rejects.toThrow(command);
  await passDays(12);
  expect(await read(root, 'rotation')).toMatchObject({ ...asking, problem: expect.stringContaining(command) });
  expect(await listIds(root, 'keys')).toHaveLength(1);

  namespace.addExternalKey('hsm:b');
  await nameKey(root, 'hsm:b');
  expect(await read(root, 'rotation')).toMatchObject({ stage: 'prepared', problem: '' });
  await passDays(19);
  expect(await readKeyRef(root)).toBe('hsm:b');
  const leaf = await issueLeaf(child);
  for (const roots of [oldRoots, (await readRoots(root)).slice(1)]) namespace.verify(leaf, roots);

  await passDays(12);
  expect(await listIds(root, 'keys')).toHaveLength(1);
  expect(await read(root, 'rotation')).toMatchObject({ stage: 'awaiting-key', external_key_problem: '' });
  await expect(nameKey(root, 'hsm:a')).rejects.toThrow('already used');
});

test.each([
  ['the current key under another name', 'hsm:alias', 'already used'],
  ['a key of another type', 'hsm:ed25519', 'names an ed25519 key, but the current CA has an ec-256 key'],
  ['a key without a grant', 'hsm:missing', 'hsm:missing'],
])('refuses %s', async (_name, reference, message) => {
  const { namespace, key, root } = await setUp();
  namespace.externalKeys.set('hsm:alias', key);
  namespace.addExternalKey('hsm:ed25519', generateKeyPairSync('ed25519').privateKey);
  await expect(nameKey(root, reference)).rejects.toThrow(message);
  expect(await read(root, 'config/rotation')).not.toHaveProperty('next_external_key_ref');
});

test('a key that is named in advance causes no notice, and replaces a tainted root at once', async () => {
  const { namespace, root, passDays } = await setUp();
  namespace.addExternalKey('hsm:b');
  await nameKey(root, 'hsm:b');
  await passDays(25);
  expect(await read(root, 'rotation')).toMatchObject({ stage: 'active', problem: '' });
  await root.request('write', 'rotation/taint', { issuer_ref: 'default' });
  expect(await readKeyRef(root)).toBe('hsm:b');

  const { warnings } = await root.request('write', 'rotation/taint', { issuer_ref: 'default' });
  expect([warnings?.[0], await readKeyRef(root)]).toEqual([expect.stringContaining(command), 'hsm:b']);
});

test('an outage of either key delays the successor, and leaves nothing behind', async () => {
  const { namespace, key, root, passDays } = await setUp();
  const next = namespace.addExternalKey('hsm:b');
  await nameKey(root, 'hsm:b');
  await passDays(29);
  for (const failing of [key, next]) {
    failing.failure = 'unavailable';
    await passDays(1);
    expect([await listIds(root, 'keys'), await listIds(root, 'issuers')].flat()).toHaveLength(2);
    failing.failure = undefined;
  }
  await namespace.pass(60_000);
  expect(await read(root, 'rotation')).toMatchObject({ stage: 'prepared', problem: '' });
});

test('a root whose key is lost can be replaced without a cross certificate', async () => {
  const { namespace, root } = await setUp();
  namespace.externalKeys.clear();
  namespace.addExternalKey('hsm:b');
  await nameKey(root, 'hsm:b');
  const lost = await readIssuerId(root);
  await root.request('patch', `issuer/${lost}`, { usage: 'crl-signing,ocsp-signing' });
  await root.request('write', 'rotation/start');
  await root.request('write', 'rotation/activate');
  await root.request('patch', `issuer/${lost}`, { usage: 'read-only' });
  await namespace.pass(1000);
  expect(await readKeyRef(root)).toBe('hsm:b');
  expect(await read(root, 'rotation')).toMatchObject({ problem: '', external_key_problem: '' });
  await root.request('read', 'crl');
});

test('moves a software root and an intermediate CA to external keys', async () => {
  const namespace = new TestNamespace();
  const root = await namespace.mountRoot();
  const child = await namespace.mountChild('child', 'root', 9);
  const roots = await readRoots(root);
  const first = await readIssuerId(child);
  for (const [mount, reference] of [
    [root, 'hsm:a'],
    [child, 'hsm:b'],
  ] as const) {
    namespace.addExternalKey(reference);
    await nameKey(mount, reference);
    await mount.request('write', 'rotation/start');
    await mount.request('write', 'rotation/activate');
    expect(await readKeyRef(mount)).toBe(reference);
  }
  expect(await readIssuerId(child)).not.toBe(first);
  namespace.verify(await issueLeaf(child), roots);
});

test('generates no software key after a rewind has returned to the software root', async () => {
  const namespace = new TestNamespace();
  const root = await namespace.mountRoot();
  namespace.addExternalKey('hsm:a');
  await nameKey(root, 'hsm:a');
  await namespace.jump(35 * dayMs);
  await root.request('write', 'rotation/activate');
  await nameKey(root, '');
  await namespace.rewind(35 * dayMs);
  expect(await readKeyRef(root)).toBeUndefined();
  await expect(root.request('write', 'rotation/start')).rejects.toThrow(command);
});
