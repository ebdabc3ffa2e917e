import type { EngineHarness } from '@lockstep/contract/try-engine';
import { expect, test } from 'vitest';
import { getReplyData, getStringField, type RawFields } from '../pki-mount.fixture.ts';
import { issueLeaf, read, readRoots, TestNamespace, writeWebRole } from '../rotation/rotation.fixture.ts';

const refusal = /it is revoked.*config\/issuers/;

async function write(mount: EngineHarness, path: string, fields = {}, field = 'certificate'): Promise<string> {
  return getStringField(getReplyData(await mount.request('write', path, fields)), field);
}

const getImportedId = (data: RawFields = {}): string => String(Object.keys(data['mapping'] ?? {})[0]);

const generateCsr = (mount: EngineHarness, name: string): Promise<string> =>
  write(mount, 'intermediate/generate/internal', { common_name: name, key_type: 'ec' }, 'csr');

const signCa = (parent: EngineHarness, csr: string, ttl = '240h'): Promise<string> =>
  write(parent, 'root/sign-intermediate', { csr, use_csr_values: true, ttl });

/** Mounts a CA that `parent` signs without a delegation. */
async function mountSigned(space: TestNamespace, path: string, parent: EngineHarness, ttl?: string) {
  const mount = space.mount(path);
  const csr = await generateCsr(mount, path);
  const certificate = await signCa(parent, csr, ttl);
  await mount.request('write', 'intermediate/set-signed', { certificate });
  await writeWebRole(mount, 1);
  return { mount, csr, certificate };
}

test('stops every way to issue with a CA that its parent has revoked, and no other CA', async () => {
  const space = new TestNamespace();
  const root = await space.mountRoot();
  const { mount, certificate } = await mountSigned(space, 'child', root);
  const sibling = await mountSigned(space, 'sibling', root);
  expect(await read(mount, 'rotation')).not.toHaveProperty('issuer_revoked_by');
  await root.request('write', 'revoke', { certificate });
  await expect(issueLeaf(mount)).rejects.toThrow(refusal);
  const fields = { csr: sibling.csr, common_name: 'a.example.com', ttl: '1h' };
  for (const path of ['sign/web', 'sign-verbatim', 'root/sign-intermediate'])
    await expect(mount.request('write', path, fields), path).rejects.toThrow(refusal);
  expect(await read(mount, 'rotation')).toMatchObject({ issuer_revoked_by: 'child/' });
  expect(await read(mount, 'issuer/default/crl')).toHaveProperty('crl');
  await issueLeaf(sibling.mount);
  await issueLeaf(root);
});

test('stops a CA in the mount of its parent', async () => {
  const root = await new TestNamespace().mountRoot();
  const certificate = await signCa(root, await generateCsr(root, 'Child'));
  const { data } = await root.request('write', 'intermediate/set-signed', { certificate });
  const path = `issuer/${getImportedId(data)}/issue/web`;
  const fields = { common_name: 'a.example.com', ttl: '1h' };
  await root.request('write', path, fields);
  await root.request('write', 'revoke', { certificate });
  await expect(root.request('write', path, fields)).rejects.toThrow(refusal);
  await issueLeaf(root);
});

test("ignores a mount that lacks the signer's key", async () => {
  const space = new TestNamespace();
  const root = await space.mountRoot();
  const child = await mountSigned(space, 'child', root);
  const grandchild = await mountSigned(space, 'grandchild', child.mount, '100h');
  const other = space.mount('other');
  await other.request('write', 'root/generate/internal', { common_name: 'Other', key_type: 'ec', ttl: '480h' });
  await other.request('write', 'revoke', { certificate: await signCa(other, child.csr) });
  const { data } = await other.request('write', 'issuers/import/cert', { pem_bundle: (await readRoots(root))[0] });
  await other.request('write', 'revoke', { certificate: child.certificate });
  await other.request('write', `issuer/${getImportedId(data)}/revoke`);
  await issueLeaf(child.mount);
  await issueLeaf(grandchild.mount);
});

test('only reports the CAs further below, which a new certificate for their signer can repair', async () => {
  const space = new TestNamespace();
  const root = await space.mountRoot();
  const child = await mountSigned(space, 'child', root);
  const grandchild = await mountSigned(space, 'grandchild', child.mount, '100h');
  await root.request('write', 'revoke', { certificate: child.certificate });
  expect(await read(grandchild.mount, 'rotation')).toMatchObject({ issuer_revoked_by: 'child/' });
  await issueLeaf(grandchild.mount);
});

test('a rotating CA stops, and replaces itself without waiting for its next poll', async () => {
  const space = new TestNamespace();
  const root = await space.mountRoot();
  const child = await space.mountChild('child', 'root', 18);
  const [certificate] = (await issueLeaf(child)).chain;
  await root.request('write', 'revoke', { certificate });
  await expect(issueLeaf(child)).rejects.toThrow(refusal);
  await space.pass(1000);
  const leaf = await issueLeaf(child);
  expect(leaf.chain[0]).not.toBe(certificate);
  space.verify(leaf, await readRoots(root));
});

test('stops the other mounts that have a CA, when a rotating child has its parent revoke it', async () => {
  const space = new TestNamespace();
  const root = await space.mountRoot();
  const child = space.mount('child');
  const request = { common_name: 'Shared', key_type: 'ec' };
  const generated = getReplyData(await child.request('write', 'intermediate/generate/exported', request));
  const certificate = await signCa(root, getStringField(generated, 'csr'));
  await child.request('write', 'intermediate/set-signed', { certificate });
  await root.request('write', 'delegations/child', { mount: 'child', common_name: 'Shared', max_ttl: '240h' });
  await child.request('write', 'config/rotation', { enabled: true, ttl: '240h', parent: 'root' });
  const copy = space.mount('copy');
  await copy.request('write', 'config/ca', {
    pem_bundle: `${getStringField(generated, 'private_key')}\n${certificate}`,
  });
  await writeWebRole(copy, 1);
  await issueLeaf(copy);

  await child.request('write', 'rotation/taint', { issuer_ref: 'default', grace_period: '1h' });
  await space.pass(1000);
  await issueLeaf(copy);
  await space.pass(3_600_000);
  await expect(issueLeaf(copy)).rejects.toThrow(refusal);
});

test("does not report a revocation by a mount that has imported the signer's certificate again", async () => {
  const space = new TestNamespace();
  const root = await space.mountRoot();
  const child = await mountSigned(space, 'child', root);
  const other = space.mount('other');
  const bundle = { pem_bundle: (await readRoots(root))[0] };
  const { data } = await other.request('write', 'issuers/import/cert', bundle);
  await other.request('write', 'revoke', { certificate: child.certificate });
  await other.request('delete', `issuer/${getImportedId(data)}`);
  await other.request('write', 'issuers/import/cert', bundle);
  expect(await read(child.mount, 'rotation')).not.toHaveProperty('issuer_revoked_by');
});
