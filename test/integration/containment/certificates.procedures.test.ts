import { X509Certificate } from 'node:crypto';
import { TestCertificate } from '@lockstep/auth/cert/test-certificate.fixture';
import type { ContainmentPreview } from '@lockstep/reports/containment-reports';
import { buildCsrPem, generateTestKeyPair } from '@lockstep/x509/csr.fixture';
import { buildProvenanceExtension, readCertificateOrigin } from '@lockstep/x509/provenance-extension';
import { loadSigningKey } from '@lockstep/x509/sign-der';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import { Client, createCsr, keyPair, listPaths, setUpFleet } from './fleet.fixture.ts';

const node = await startTestNode({ hasTls: true });
const root = new Client({ node });
const role = { allow_any_name: true, key_type: 'ec', ttl: '1h' };
const sign = (client: Client, path: string, csr = createCsr('app')): Promise<string> =>
  client.ask(path, { csr, ttl: path.includes('intermediate') ? '99h' : '1h' }, 'data.certificate');
const logIn = (client: Client, name = ''): Promise<Client> => client.obtain('auth/cert/login', { name });
const tryLogin = async (client: Client, name = ''): Promise<number> =>
  (await client.with({ token: '' }).send('auth/cert/login', { name })).status;

beforeAll(() => setUpFleet(root));
afterAll(() => node.close());

async function enableCa(mount: string, client = root): Promise<void> {
  await client.ask(`sys/mounts/${mount}`, { type: 'pki' });
  const ca = { common_name: mount, key_type: 'ec', ttl: '700h' };
  const certificate = await client.ask(`${mount}/root/generate/internal`, ca, 'data.certificate');
  await client.ask(`${mount}/roles/web`, role);
  await root.ask(`auth/cert/certs/${mount}`, { certificate, token_policies: 'all' });
}

/** Returns a client with a certificate that the CA's holder has signed outside the cluster. */
async function issueBelow(ca: TestCertificate, ...chain: readonly TestCertificate[]): Promise<Client> {
  const { pem, signer } = await ca.issue({ commonName: 'below' });
  const key = String(signer.key.export({ type: 'pkcs8', format: 'pem' }));
  return root.with({ cert: [pem, ...chain.map((one) => one.pem)].join('\n'), key });
}

async function signCa(client: Client, commonName: string): Promise<TestCertificate> {
  const key = await generateTestKeyPair({ type: 'ec', bits: 256 });
  const { raw } = new X509Certificate(
    await sign(client, 'pki/root/sign-intermediate', buildCsrPem({ key, commonName })),
  );
  return new TestCertificate(raw, loadSigningKey({ type: 'ec', bits: 256, pkcs8: key.pkcs8 }), Date.now());
}

test('refuses a certificate that no mount of the namespace stores, whatever extension its CSR had', async () => {
  await root.ask('pki/roles/unstored', { ...role, no_store: true });
  await root.ask('sys/namespaces/team', {});
  await enableCa('child', root.with({ namespace: 'team/' }));
  await enableCa('deleted');
  const thief = await root.enroll('thief');
  const innocent = await sign(root, 'pki/sign/unstored');
  const { signed } = readCertificateOrigin(new X509Certificate(innocent).raw);
  const forged = [signed, 'AAAA'].map((text) =>
    buildCsrPem({ key: keyPair, commonName: 'app', extensions: [buildProvenanceExtension(text)] }),
  );
  const certificates = await Promise.all([
    ...['pki/sign/unstored', 'team/child/sign/web', 'deleted/sign/web'].map((path) => sign(thief, path)),
    ...forged.map((csr) => sign(thief, 'pki/sign-verbatim/unstored', csr)),
  ]);
  await root.ask('sys/mounts/deleted', 'DELETE');
  const tokens = await Promise.all(certificates.map((cert) => logIn(root.with({ cert }))));
  await root.block('thief');
  for (const token of tokens) expect.soft(await token.works()).toBe(false);
  for (const cert of certificates) expect.soft(await tryLogin(root.with({ cert }))).toBe(403);
  expect(await tryLogin(root.with({ cert: innocent }))).toBe(200);
});

test('revokes and lists the CAs that the principal signed, and refuses all below them', async () => {
  const thief = await root.enroll('signer');
  const ca = await signCa(thief, 'Rogue');
  const own = await TestCertificate.root('Own', Date.now());
  const sub = await ca.issue({ commonName: 'Sub', isCa: true });
  const crossed = await thief.ask('pki/root/sign-self-issued', { certificate: own.pem }, 'data.certificate');
  await root.ask('auth/cert/certs/rogue', { certificate: ca.pem });
  const logins = [
    [await issueBelow(sub, sub, ca), 'pki'],
    [await issueBelow(ca), 'rogue'],
    [await issueBelow(own, new TestCertificate(new X509Certificate(crossed).raw, own.signer, 0)), 'pki'],
  ] as const;
  const tokens = await Promise.all(logins.map(([client, name]) => logIn(client, name)));
  const bystander = await logIn(root.with({ cert: `${await sign(root, 'pki/sign/web')}\n${ca.pem}` }));
  await root.block('signer');
  for (const token of tokens) expect.soft(await token.works()).toBe(false);
  for (const [client, name] of logins) expect.soft(await tryLogin(client, name)).toBe(403);
  expect(listPaths((await root.waitForScan('signer')).review)).toEqual([
    'pki/root/sign-intermediate',
    'pki/root/sign-self-issued',
  ]);
  expect((await root.send('pki/crl')).bytes.includes(ca.parsed.serial, 0, 'hex')).toBe(true);
  expect(await bystander.works()).toBe(true);
});

test("an offboarding spares an administrator's CA, and each preview shows it", async () => {
  const admin = await root.enroll('admin');
  await admin.ask('pki/issue-many/web', { requests: Array.from({ length: 60 }, () => ({ common_name: 'a' })) });
  const ca = await signCa(admin, 'Company');
  node.advance(1000);
  const preview = (since: string): Promise<ContainmentPreview> =>
    root.ask('sys/containment/contain', { principal: 'admin', dry_run: true, since });
  const listed = expect.objectContaining({ name: 'CA: Company', handed_over: true });
  expect((await preview('')).ending.items).toContainEqual(listed);
  expect((await preview('0s')).spared.items).toContainEqual(listed);
  expect((await root.contain('admin', { since: '0s' })).valid_elsewhere.total).toBe(0);
  expect(await tryLogin(await issueBelow(ca, ca))).toBe(200);
  expect((await root.send('pki/crl')).bytes.includes(ca.parsed.serial, 0, 'hex')).toBe(false);
});

test('a client renews its own certificate through any number of CAs', async () => {
  await enableCa('issuing');
  let client = root;
  for (let generation = 0; generation < 12; generation++) {
    const request = { common_name: `CA ${generation}`, key_type: 'ec' };
    const csr = await root.ask('issuing/intermediate/generate/internal', request, 'data.csr');
    const certificate = await sign(await root.enroll(`admin-${generation}`), 'pki/root/sign-intermediate', csr);
    const id = await root.ask('issuing/intermediate/set-signed', { certificate }, 'data.imported_issuers.0');
    client = await logIn(root.with({ cert: `${await sign(client, `issuing/issuer/${id}/sign/web`)}\n${certificate}` }));
  }
  await root.block('admin-11');
  expect(await client.works()).toBe(false);
});

test('clients log in although each CA was signed with a certificate below its predecessor', async () => {
  await enableCa('yearly');
  let admin = root;
  for (let year = 0; year < 12; year++) {
    const request = { common_name: `Year ${year}`, key_type: 'ec' };
    const csr = await root.ask('yearly/intermediate/generate/internal', request, 'data.csr');
    const certificate = await sign(admin, 'pki/root/sign-intermediate', csr);
    const id = await root.ask('yearly/intermediate/set-signed', { certificate }, 'data.imported_issuers.0');
    const leaf = await sign(await root.enroll(`desk-${year}`), `yearly/issuer/${id}/sign/web`, createCsr(`a${year}`));
    admin = await logIn(root.with({ cert: `${leaf}\n${certificate}` }));
  }
  expect(await admin.works()).toBe(true);
});

test('a client renews its certificate below two CAs whose signers have many links', async () => {
  const chain: string[] = [];
  for (const [parent, mount] of Object.entries({ pki: 'upper', upper: 'lower' })) {
    let signer = await root.enroll(`${mount}-signer`);
    for (let depth = 0; depth < 10; depth++) signer = await signer.obtain('auth/token/create');
    await root.ask(`sys/mounts/${mount}`, { type: 'pki' });
    const request = { common_name: mount, key_type: 'ec' };
    const csr = await root.ask(`${mount}/intermediate/generate/internal`, request, 'data.csr');
    const ttl = `${99 - chain.length}h`;
    const certificate = await signer.ask(`${parent}/root/sign-intermediate`, { csr, ttl }, 'data.certificate');
    await root.ask(`${mount}/intermediate/set-signed`, { certificate });
    chain.unshift(certificate);
  }
  await root.ask('lower/roles/web', role);
  let client = await root.enroll('deep');
  for (let renewal = 0; renewal < 6; renewal++)
    client = await logIn(root.with({ cert: [await sign(client, 'lower/sign/web'), ...chain].join('\n') }));
  const batch = await client.obtain('auth/token/create', { type: 'batch' });
  expect(await batch.works()).toBe(true);
  await root.contain('upper-signer');
  expect([await client.works(), await batch.works()]).toEqual([false, false]);
});

test("a host's removal revokes its leaf certificate, and spares its CA", async () => {
  const token = await root.ask('sys/hosts/groups/web/invite', { name: 'signing' }, 'data.wrapping_token');
  const { role_id, secret_id } = await root
    .with({ token })
    .ask<{ role_id: string; secret_id: string }>('sys/wrapping/unwrap', {});
  const host = await root.obtain('auth/approle/login', { role_id, secret_id });
  await root.ask('identity/entity/name/host-signing', { policies: 'all' });
  const ca = await signCa(host, 'Host');
  const leaf = await sign(host, 'pki/sign/web');
  await root.ask('sys/hosts/groups/web/remove', { name: 'signing' });
  const isOnCrl = async (serial: string) => (await root.send('pki/crl')).bytes.includes(serial, 0, 'hex');
  await expect.poll(() => isOnCrl(new X509Certificate(leaf).serialNumber)).toBe(true);
  expect([await isOnCrl(ca.parsed.serial), await tryLogin(await issueBelow(ca, ca))]).toEqual([false, 200]);
});

test('refuses a certificate that a restore has lost', async () => {
  const thief = await root.enroll('restored');
  const { bytes } = await root.send('sys/storage/raft/snapshot');
  const client = root.with({ cert: await sign(thief, 'pki/sign/web') });
  await root.contain('restored');
  await root.ask('sys/storage/raft/snapshot', bytes);
  expect(await tryLogin(client)).toBe(403);
  expect((await root.waitForScan('restored')).gaps.join()).toContain('on no CRL');
});
