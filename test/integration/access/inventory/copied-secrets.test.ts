import { kvFacts } from '@lockstep/engine-kv/facts.generated';
import { resolveKvPath } from '@lockstep/server/request/routing/kv-path';
import { rootScope } from '@lockstep/server/request/scope';
import type { PathReport, PrincipalReport } from '@lockstep/reports/access-reports';
import type { ContainmentPreview } from '@lockstep/reports/containment-reports';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestClient } from '../../../support/test-client.ts';

const node = await startTestNode();
afterAll(() => node.close());
const root = node.client;

beforeAll(async () => {
  for (const mount of ['kv', 'old']) await root.write(`sys/mounts/${mount}`, { type: 'kv-v2' });
  await root.write('sys/auth/approle', { type: 'approle' });
  await root.write('sys/policies/acl/reader', { policy: 'path "+/data/*" { capabilities = ["read"] }' });
});

async function logIn(name: string): Promise<TestClient & { readonly entityId: string }> {
  await root.write(`auth/approle/role/${name}`, { role_id: name, token_policies: 'reader' });
  const secretId = await root.write(`auth/approle/role/${name}/secret-id`, {}, 'data.secret_id');
  const client = await root.obtainToken('auth/approle/login', { role_id: name, secret_id: secretId });
  return Object.assign(client, { entityId: String(await client.read('auth/token/lookup-self', 'data.entity_id')) });
}

async function put(path: string): Promise<void> {
  // Versions differ in their times.
  node.advance(10);
  await root.write(path, { data: { key: 'value' } });
}

async function reportPath(path: string): Promise<PathReport> {
  return (await root.read(`sys/access/path?path=${path}`)) as PathReport;
}

/** Lists each role that has read a path's values, with the path at which it has read them. */
async function listReaders(path: string): Promise<readonly string[]> {
  const { items } = (await reportPath(path)).did;
  return items
    .flatMap(({ caller, ...use }) => (caller.role ? `${caller.role.name} ${use.read_at ?? use.path}` : []))
    .sort();
}

async function listExposed(entityId: string): Promise<readonly string[]> {
  const preview = await root.write('sys/containment/contain', { principal: entityId, dry_run: true });
  const { items } = (preview as ContainmentPreview).replace;
  return items.map(({ path }) => path).sort();
}

test('a reader follows a secret through moves of it and of its folder, and through a remount', async () => {
  const kim = await logIn('kim');
  await put('old/data/a');
  await kim.read('old/data/a');
  await root.write('old/move/a', { to: 'team/b' });
  await root.write('old/move/team', { to: 'shop', recursive: true });
  await root.write('sys/remount', { from: 'old', to: 'new' });
  expect(await listReaders('new/shop/b')).toEqual(['kim new/data/a']);
  expect(await listReaders('new/shop/')).toEqual(['kim new/data/a']);
  expect((await reportPath('new/shop/b')).evidence.is_complete).toBe(true);
  await put('new/data/shop/b');
  expect((await reportPath('new/shop/b')).current_version?.not_read_by.items).toContainEqual(
    expect.objectContaining({ read_at: 'new/data/a', caller: expect.objectContaining({ name: 'kim' }) }),
  );
  const { did } = (await root.write('sys/access/principal', { name: kim.entityId })) as PrincipalReport;
  expect(did.items.map(({ path }) => path)).toContain('new/data/shop/b');
  expect(await listExposed(kim.entityId)).toEqual(['new/data/a', 'new/data/shop/b']);
});

test('the reader of only a new secret at the old path has not read the moved one', async () => {
  const both = await logIn('both');
  const late = await logIn('late');
  await put('kv/data/key');
  await both.read('kv/data/key');
  await root.write('kv/move/key', { to: 'previous' });
  await put('kv/data/key');
  for (const reader of [both, late]) await reader.read('kv/data/key');
  expect(await listReaders('kv/previous')).toEqual(['both kv/data/key']);
  expect(await listExposed(late.entityId)).toEqual(['kv/data/key']);
});

test('the reader of a copied version has read every copy, even if its own copy is deleted', async () => {
  const ann = await logIn('ann');
  const bob = await logIn('bob');
  await put('kv/data/source');
  for (const to of ['temporary', 'sibling', 'changed']) await root.write('kv/copy/source', { to });
  await ann.read('kv/data/temporary');
  await root.send('DELETE', 'kv/metadata/temporary');
  await put('kv/data/changed');
  await bob.read('kv/data/changed');
  expect(await listReaders('kv/sibling')).toEqual(['ann kv/data/temporary']);
  await bob.read('kv/data/changed?version=1');
  expect(await listReaders('kv/source')).toEqual(['ann kv/data/temporary', 'bob kv/data/changed']);
  expect(await listExposed(ann.entityId)).toEqual(
    ['changed', 'sibling', 'source', 'temporary'].map((name) => `kv/data/${name}`),
  );
  // The readers of a copy do not need the source's next version.
  await put('kv/data/source');
  const outdated = (await reportPath('kv/source')).current_version?.not_read_by.items;
  expect(outdated?.filter(({ caller }) => caller.role !== null)).toEqual([]);
});

test('a patch of a copy keeps the copied values', async () => {
  const eve = await logIn('eve');
  await put('kv/data/template');
  await root.write('kv/copy/template', { to: 'patched' });
  node.advance(10);
  const headers = { 'Content-Type': 'application/merge-patch+json' };
  await root.with({ headers }).send('PATCH', 'kv/data/patched', { data: { host: 'other' } });
  await eve.read('kv/data/patched');
  expect(await listReaders('kv/template')).toEqual(['eve kv/data/patched']);
});

test('a rollback of a copy restores the copied values', async () => {
  const max = await logIn('max');
  await put('kv/data/original');
  await root.write('kv/copy/original', { to: 'restored' });
  await put('kv/data/restored');
  node.advance(10);
  await root.write('kv/rollback/restored', {});
  await max.read('kv/data/restored');
  expect(await listExposed(max.entityId)).toEqual(['kv/data/original', 'kv/data/restored']);
});

test('a report does not name a path that its client cannot read', async () => {
  const joe = await logIn('joe');
  await put('kv/data/hidden');
  await joe.read('kv/data/hidden');
  await root.write('kv/move/hidden', { to: 'shown' });
  const policy = `path "sys/access/path" { capabilities = ["read"] }
    path "kv/data/shown" { capabilities = ["read"] }
    path "identity/entity/*" { capabilities = ["read"] }`;
  await root.write('sys/policies/acl/shown', { policy });
  const report = await (await root.createToken({ policies: ['shown'] })).read('sys/access/path?path=kv/shown');
  expect((report as PathReport).did.items.map(({ caller }) => caller.entity?.path).join()).toContain(joe.entityId);
  expect(JSON.stringify(report)).not.toContain('data/hidden');
});

test('the reports state a gap for a move of fact version 14, even after another move', async () => {
  const old = await logIn('old');
  await put('kv/data/first');
  await old.read('kv/data/first');
  const { runtime } = node;
  const mount = resolveKvPath(runtime, rootScope, 'kv/first').secret?.mount.id ?? expect.unreachable();
  const fact = kvFacts.encode({ type: 'secretCopied', source: 'first', path: 'second', isMove: true });
  await runtime.recordFacts({ facts: [{ mount, factVersion: 14, fact }], expects: [] });
  const gap = { is_complete: false, gaps: [{ reason: 'untraced-copy' }] };
  expect((await reportPath('kv/second')).evidence).toMatchObject(gap);
  await root.write('kv/move/second', { to: 'third' });
  expect((await reportPath('kv/third')).evidence).toMatchObject(gap);
  expect((await reportPath('kv/source')).evidence.is_complete).toBe(true);
  expect(await root.write('sys/access/principal', { name: old.entityId }, 'data.evidence')).toMatchObject(gap);
  expect(
    await root.write('sys/containment/contain', { principal: old.entityId, dry_run: true }, 'data.gaps'),
  ).toContainEqual(expect.stringContaining('may have read kv/data/third at an earlier path'));
});
