import { randomUUID, X509Certificate } from 'node:crypto';
import { type EngineHarness, harnessCaller } from '@lockstep/contract/try-engine';
import { expect, test } from 'vitest';
import { parentCertificatesMax } from '../rotation/serve-child.ts';
import { getReplyData, getStringField, type RawFields } from '../pki-mount.fixture.ts';
import { listIds, read, readIssuerId, readRoots, TestNamespace } from '../rotation/rotation.fixture.ts';

const withoutSudo = { ...harnessCaller, hasSudo: false };
const subject = { common_name: 'CA', key_type: 'ec' };

const write = async (mount: EngineHarness, path: string, fields: RawFields = {}): Promise<RawFields> =>
  getReplyData(await mount.request('write', path, fields));

const readOrigins = async (mount: EngineHarness): Promise<readonly unknown[]> =>
  Object.values((await read(mount, 'trust-bundle'))['origins'] ?? {});

async function createExternalCa(name: string) {
  const mount = new TestNamespace().mount(name);
  const data = await write(mount, 'root/generate/exported', { ...subject, common_name: name, ttl: '90d' });
  const sign = async (csr: unknown, ttl = '18d'): Promise<string> => {
    const request = { csr: String(csr), common_name: 'CA', ttl, format: 'pem_bundle' };
    return getStringField(await write(mount, 'root/sign-intermediate', request), 'certificate');
  };
  return { root: getStringField(data, 'certificate'), key: getStringField(data, 'private_key'), sign };
}
const offline = await createExternalCa('Offline');
const hostile = await createExternalCa('Hostile');

/** Mounts an intermediate CA below `offline`. */
async function mountIntermediate(space: TestNamespace): Promise<{ mount: EngineHarness; csr: unknown }> {
  const mount = space.mount('issuing');
  const { csr } = await write(mount, 'intermediate/generate/internal', subject);
  await write(mount, 'intermediate/set-signed', { certificate: await offline.sign(csr) });
  return { mount, csr };
}

test.each([
  ['intermediate/set-signed', ''],
  ['issuers/import/cert', ''],
  ['issuers/import/bundle', hostile.key],
  ['config/ca', hostile.key],
])('%s adds a trust anchor to a mount and its child only with sudo', async (path, key) => {
  const space = new TestNamespace();
  const root = await space.mountRoot();
  const child = await space.mountChild('child', 'root', 18);
  const before = await readRoots(root);
  const request = { pem_bundle: `${hostile.root}\n${key}` };
  space.caller = withoutSudo;
  const { warnings } = await root.request('write', path, request);
  await space.pass(60_000);
  expect([await readRoots(root), await readRoots(child)]).toEqual([before, before]);
  expect(warnings).toContainEqual(expect.stringContaining('sudo'));
  await expect(write(root, path, { ...request, trust_roots: true })).rejects.toMatchObject({
    code: 'denied',
    subcode: 'policy',
  });
  space.caller = harnessCaller;
  await write(root, path, { ...request, trust_roots: false });
  expect(await readRoots(root)).toEqual(before);
  await write(root, path, request);
  await space.pass(60_000);
  expect(await readOrigins(root)).toEqual(['operator', 'generated']);
  expect(await readOrigins(child)).toEqual(['parent', 'parent']);
});

test('a root gains no trust from its key, an update, becoming the default issuer or rotation', async () => {
  const space = new TestNamespace();
  space.caller = withoutSudo;
  const mount = await space.mountRoot();
  const before = await readRoots(mount);
  const id = String((await write(mount, 'intermediate/set-signed', { certificate: hostile.root }))['imported_issuers']);
  await write(mount, 'keys/import', { pem_bundle: hostile.key });
  await write(mount, `issuer/${id}`, { issuer_name: 'next' });
  await write(mount, 'root/replace');
  await expect(write(mount, 'rotation/start')).rejects.toThrow('not in the trust bundle');
  expect(await readRoots(mount)).toEqual(before);
});

test('rotation does not adopt a successor below a root that is not trusted', async () => {
  const space = new TestNamespace();
  const { mount } = await mountIntermediate(space);
  space.caller = withoutSudo;
  await write(mount, 'config/rotation', { enabled: true, ttl: '18d', parent: 'external' });
  const { csr } = await write(mount, 'rotation/start');
  await write(mount, 'intermediate/set-signed', { certificate: await hostile.sign(csr, '30d') });
  await expect(write(mount, 'rotation/activate')).rejects.toThrow('no chain to a root of the trust bundle');
  const signed = await write(mount, 'intermediate/set-signed', { certificate: await offline.sign(csr) });
  expect([(await write(mount, 'rotation/activate'))['issuer_id']]).toEqual(signed['imported_issuers']);
  expect(await readRoots(mount)).toEqual([offline.root]);
});

test('the status of a rotation warns until the trust bundle has a root', async () => {
  const space = new TestNamespace();
  space.caller = withoutSudo;
  const { mount } = await mountIntermediate(space);
  await write(mount, 'config/rotation', { enabled: true, ttl: '18d', parent: 'external' });
  expect((await mount.request('read', 'rotation')).warnings).toEqual([expect.stringContaining('bundle is empty')]);
  space.caller = harnessCaller;
  await write(mount, 'issuers/import/cert', { pem_bundle: offline.root });
  expect((await mount.request('read', 'rotation')).warnings).toBeUndefined();
});

test('a mount with issuers takes the roots of another parent only with sudo', async () => {
  const space = new TestNamespace();
  const { mount } = await mountIntermediate(space);
  await expect(write(mount, 'config/rotation', { parent: 'first' })).resolves.toBeDefined();
  space.caller = withoutSudo;
  await expect(write(mount, 'config/rotation', { parent: 'first' })).resolves.toBeDefined();
  await expect(write(mount, 'config/rotation', { parent: 'second' })).rejects.toMatchObject({ code: 'denied' });
});

test("unrelated CAs do not displace the parent's root in a child", async () => {
  const space = new TestNamespace();
  const root = await space.mountRoot(60, { not_before_duration: '1h' });
  const { csr } = await mountIntermediate(space);
  space.caller = withoutSudo;
  const chains = await Promise.all(Array.from({ length: parentCertificatesMax }, () => hostile.sign(csr)));
  await write(root, 'intermediate/set-signed', { certificate: chains.join('\n').replaceAll(hostile.root, '') });
  const child = await space.mountChild('child', 'root', 18);
  expect(await readRoots(child)).toEqual(await readRoots(root));
  expect(await listIds(child, 'issuers')).toHaveLength(2);
});

test("a certificate for a revoked root's key does not hide the revocation from a child", async () => {
  const space = new TestNamespace();
  const root = await space.mountRoot(60, subject);
  const child = await space.mountChild('child', 'root', 18);
  const childId = await readIssuerId(child);
  const { csr } = await write(root, 'intermediate/cross-sign', { common_name: 'CA', key_ref: 'default' });
  await write(root, 'rotation/taint', { issuer_ref: 'default', grace_period: 0 });
  space.caller = withoutSudo;
  await write(root, 'intermediate/set-signed', { certificate: await hostile.sign(csr) });
  await space.pass(60_000);
  expect(await readIssuerId(child)).not.toBe(childId);
});

test("an import from Vault's storage trusts only the roots of the mount's own CAs", async () => {
  const mount = new TestNamespace().mount('pki');
  await write(mount, `import/keys/${randomUUID()}`, { pem_bundle: offline.key });
  await write(mount, `import/issuers/${randomUUID()}`, { certificate: offline.root });
  await write(mount, `import/issuers/${randomUUID()}`, { certificate: hostile.root });
  await write(mount, 'keys/import', { pem_bundle: hostile.key });
  expect(await readRoots(mount)).toEqual([offline.root]);
});

test('an imported CA inherits its root despite a manual chain, and a cross certificate adds no other', async () => {
  const space = new TestNamespace();
  const { csr, private_key } = await write(space.mount('vault'), 'intermediate/generate/exported', subject);
  const mount = space.mount('pki');
  const id = randomUUID();
  const certificate = new X509Certificate(await offline.sign(csr)).toString();
  await write(mount, `import/keys/${randomUUID()}`, { pem_bundle: String(private_key) });
  await write(mount, `import/issuers/${id}`, { certificate, manual_chain: id });
  for (const { root } of [offline, hostile])
    await write(mount, `import/issuers/${randomUUID()}`, { certificate: root });
  expect(await readRoots(mount)).toEqual([offline.root]);
  space.caller = withoutSudo;
  await write(mount, 'intermediate/set-signed', { certificate: await hostile.sign(csr) });
  expect([await readRoots(mount), await readOrigins(mount)]).toEqual([[offline.root], ['inherited']]);
});
