import '@lockstep/x509/reflect.fixture';
import { hasOpenssl, runOpenssl } from '@lockstep/x509/csr.fixture';
import * as x509 from '@peculiar/x509';
import { beforeEach, expect, test } from 'vitest';
import { crlShardCount } from '../limits.ts';
import { issue, type TestPkiMount, getStringField, createTestPkiMount } from '../pki-mount.fixture.ts';
import { getCrlShard } from './revoked-shards.ts';

const urlTemplate = 'http://crl.example.com/issuer/{{issuer_id}}/crl/shard/{{crl_shard}}/der';

let mount: TestPkiMount;
beforeEach(async () => {
  mount = await createTestPkiMount({ startMs: Date.now() });
  await mount.request('write', 'config/urls', { enable_templating: true, crl_distribution_points: urlTemplate });
});

async function issueLeaf(): Promise<{ readonly pem: string; readonly serial: string; readonly shard: number }> {
  const issued = await issue(mount, { common_name: 'a.example.com' });
  const serial = getStringField(issued, 'serial_number');
  return { pem: getStringField(issued, 'certificate'), serial, shard: getCrlShard(serial.replaceAll(':', '')) };
}

async function readShard(shard: number): Promise<string> {
  const { raw } = await mount.request('read', `issuer/default/crl/shard/${shard}/pem`);
  return Buffer.from(raw?.body ?? []).toString();
}

const listSerials = (crl: string): readonly string[] =>
  new x509.X509Crl(crl).entries.map((entry) => entry.serialNumber);

test('a revoked certificate appears only in the shard that its distribution point names', async () => {
  const { pem, serial, shard } = await issueLeaf();
  const points = new x509.X509Certificate(pem).getExtension(x509.CRLDistributionPointsExtension);
  const id = String(mount.root['issuer_id']);
  expect(points?.distributionPoints[0]?.distributionPoint?.fullName?.[0]?.uniformResourceIdentifier).toBe(
    `http://crl.example.com/issuer/${id}/crl/shard/${shard}/der`,
  );
  expect(listSerials(await readShard(shard))).toEqual([]);
  await mount.request('write', 'revoke', { serial_number: serial });
  const crls = await Promise.all(Array.from({ length: crlShardCount }, (_, at) => readShard(at)));
  expect(crls.map((crl) => listSerials(crl).length).reduce((sum, count) => sum + count, 0)).toBe(1);
  expect(listSerials(crls[shard] ?? '')).toEqual([serial.replaceAll(':', '')]);
});

test('OpenSSL accepts only the certificate’s own shard', async ({ skip }) => {
  if (!hasOpenssl) skip('openssl is not installed');
  const good = await issueLeaf();
  const bad = await issueLeaf();
  await mount.request('write', 'revoke', { serial_number: bad.serial });
  const root = getStringField(mount.root, 'certificate');
  const verify = async (certificate: typeof good, shard: number): Promise<string> => {
    const files = { 'r.pem': root, 'l.pem': certificate.pem, 'c.pem': await readShard(shard) };
    return runOpenssl(['verify', '-crl_check', '-CAfile', 'r.pem', '-CRLfile', 'c.pem', 'l.pem'], files).output;
  };
  expect(await verify(good, good.shard)).toContain('l.pem: OK');
  expect(await verify(bad, bad.shard)).toContain('certificate revoked');
  expect(await verify(bad, (bad.shard + 1) % crlShardCount)).toContain('different CRL scope');
});

test('rejects a shard that is out of range or not configured', async () => {
  await expect(readShard(crlShardCount)).rejects.toThrow(`shard must be from 0 to ${crlShardCount - 1}`);
  await mount.request('write', 'config/urls', { crl_distribution_points: 'http://crl.example.com/all' });
  await expect(readShard(1)).rejects.toThrow('no crl_distribution_points with {{crl_shard}} are set');
  const delta = { delta_crl_distribution_points: urlTemplate };
  await expect(mount.request('write', 'config/urls', delta)).rejects.toThrow('{{crl_shard}}, which is not known');
});
