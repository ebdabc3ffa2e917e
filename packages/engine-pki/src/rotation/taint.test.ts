// Trust in a compromised CA must end, whatever else an operator does with the issuers.
import { X509Certificate } from 'node:crypto';
import type { EngineHarness } from '@lockstep/contract/try-engine';
import { expect, test } from 'vitest';
import { openssl } from '../openssl.fixture.ts';
import { getReplyData, getStringField } from '../pki-mount.fixture.ts';
import {
  describeCrl,
  getSerial,
  issueLeaf,
  listIds,
  read,
  readIssuerId,
  readRoots,
  TestNamespace,
  writeWebRole,
} from './rotation.fixture.ts';

async function mountTwoLevels(): Promise<{ space: TestNamespace; root: EngineHarness; child: EngineHarness }> {
  const space = new TestNamespace();
  return { space, root: await space.mountRoot(), child: await space.mountChild('child', 'root', 18) };
}

const taint = (mount: EngineHarness, grace = '10m'): ReturnType<EngineHarness['request']> =>
  mount.request('write', 'rotation/taint', { issuer_ref: 'default', grace_period: grace });

test('a tainted issuer cannot be deleted before its parent has revoked it', async () => {
  const { space, root, child } = await mountTwoLevels();
  const id = await readIssuerId(child);
  const serial = getSerial((await issueLeaf(child)).chain[0]);
  await taint(child);
  for (const path of [`issuer/${id}`, 'root'])
    await expect(child.request('delete', path)).rejects.toThrow('is tainted');
  await space.pass(600_000);
  expect(await describeCrl(root, 'default')).toContain(serial);
  await child.request('delete', `issuer/${id}`);
});

test('an issuer cannot be deleted while children need it to learn of a taint', async () => {
  const { space, root, child } = await mountTwoLevels();
  const id = await readIssuerId(root);
  await expect(root.request('delete', 'root')).rejects.toThrow('child mounts');
  await taint(root, '0s');
  await expect(root.request('delete', `issuer/${id}`)).rejects.toThrow('child mounts');
  await space.pass(60_000);
  expect(await readRoots(child)).toEqual(await readRoots(root));
  await root.request('delete', 'delegations/child');
  await root.request('delete', `issuer/${id}`);
});

test('a cross certificate cannot be deleted, because a taint finds the old root by it', async () => {
  const root = await new TestNamespace().mountRoot();
  const firstId = await readIssuerId(root);
  const nextId = getStringField(getReplyData(await root.request('write', 'rotation/start')), 'next_issuer_id');
  const [crossId] = (await listIds(root, 'issuers')).filter((id) => id !== firstId && id !== nextId);
  await expect(root.request('delete', `issuer/${crossId}`)).rejects.toThrow('cross certificate');
  for (const id of [nextId, crossId]) await root.request('delete', `issuer/${id}`);
});

test('an update of a tainted issuer does not let it issue again', async () => {
  const space = new TestNamespace();
  const root = await space.mountRoot();
  const id = await readIssuerId(root);
  await taint(root);
  await root.request('write', `issuer/${id}`, { issuer_name: 'stolen' });
  await expect(root.request('write', 'issuer/stolen/issue/web', { common_name: 'a.example.com' })).rejects.toThrow(
    'may not issue',
  );
});

test('another certificate for a tainted key neither issues nor hides the taint from a child', async () => {
  const { space, root, child } = await mountTwoLevels();
  const childId = await readIssuerId(child);
  const { key_id } = await read(root, 'issuer/default');
  await taint(root);
  const twin = { common_name: 'Root', key_ref: String(key_id), issuer_name: 'twin' };
  await root.request('write', 'root/generate/existing', twin);
  await expect(root.request('write', 'issuer/twin/issue/web', { common_name: 'a.example.com' })).rejects.toThrow(
    'its key is tainted',
  );
  await space.pass(60_000);
  expect(await readIssuerId(child)).not.toBe(childId);
  await space.pass(540_000);
  expect(await readRoots(root)).toHaveLength(1);
});

test("a CA that an operator revokes in the child is replaced, and appears in the parent's CRL", async () => {
  const { space, root, child } = await mountTwoLevels();
  const serial = getSerial((await issueLeaf(child)).chain[0]);
  await child.request('write', 'issuer/default/revoke');
  await expect(child.request('delete', 'issuer/default')).rejects.toThrow('not yet revoked in "root"');
  await space.pass(0);
  expect(getSerial((await issueLeaf(child)).chain[0])).not.toBe(serial);
  expect(await describeCrl(root, 'default')).toContain(serial);
});

/**
 * Mounts a child of `root` whose first CA was signed by `signer`. The parent has no record of it, as after a migration.
 */
async function mountImportedChild(space: TestNamespace, signer: EngineHarness): Promise<EngineHarness> {
  const child = space.mount('child');
  const subject = { common_name: 'Issuing', key_type: 'ec' };
  const { csr } = getReplyData(await child.request('write', 'intermediate/generate/internal', subject));
  const request = { csr: String(csr), ttl: '18d', format: 'pem_bundle', max_path_length: 0 };
  const { reply } = await signer.decide('write', 'root/sign-intermediate', request);
  const certificate = getStringField(getReplyData(typeof reply === 'function' ? {} : reply), 'certificate');
  await child.request('write', 'intermediate/set-signed', { certificate });
  await writeWebRole(child, 6);
  await space.mounts
    .get('root')
    ?.request('write', 'delegations/a', { mount: 'child', common_name: 'CA', max_ttl: '18d' });
  await child.request('write', 'config/rotation', { enabled: true, ttl: '18d', parent: 'root' });
  return child;
}

test('the taint of a root replaces a CA whose certificate the root has not stored', async () => {
  const space = new TestNamespace();
  const root = await space.mountRoot();
  const child = await mountImportedChild(space, root);
  await taint(root);
  await space.pass(60_000);
  const leaf = await issueLeaf(child);
  expect(new X509Certificate(leaf.certificate).issuer).toBe('CN=CA');
  await space.pass(540_000);
  space.verify(leaf, await readRoots(child));
});

test('taint warns if the parent has not signed the CA, and so cannot revoke it', async () => {
  const space = new TestNamespace();
  await space.mountRoot();
  const other = space.mount('other');
  await other.request('write', 'root/generate/internal', { common_name: 'Other', key_type: 'ec', ttl: '60d' });
  const child = await mountImportedChild(space, other);
  expect((await taint(child)).warnings).toEqual([expect.stringContaining('ask the external CA to revoke')]);
  expect((await taint(child)).warnings ?? []).toEqual([]);
});

test("a child cannot revoke a sibling's CA with a certificate that has the same serial number", async () => {
  const space = new TestNamespace();
  const root = space.mount('root');
  const subject = { common_name: 'Root', key_type: 'ec', ttl: '60d' };
  const stolen = getReplyData(await root.request('write', 'root/generate/exported', subject));
  const serial = getSerial((await issueLeaf(await space.mountChild('sibling', 'root', 18))).chain[0]);
  const child = await space.mountChild('child', 'root', 18);
  const forged = openssl(
    `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout - -days 9000 -subj /CN=Forged -CA ca -CAkey key -set_serial 0x${serial}`,
    { ca: getStringField(stolen, 'certificate'), key: getStringField(stolen, 'private_key') },
  );
  const data = getReplyData(await child.request('write', 'issuers/import/bundle', { pem_bundle: forged }));
  await child.request('write', 'rotation/taint', { issuer_ref: String(data['imported_issuers']), grace_period: 0 });
  expect(await describeCrl(root, 'default')).not.toContain(serial);
});
