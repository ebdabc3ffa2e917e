// Follows failures of CA rotation and federation from a real node to its metrics, `doctor` and `rotation status`.
// Also covers the other reports that `doctor` reads for all namespaces.
import { tmpdir } from 'node:os';
import { startTestNode } from '@lockstep/test/support/cluster/test-cluster';
import type { TestNode } from '@lockstep/test/support/cluster/test-node';
import { recordOlderPkiRoles, recordOlderTokenRole } from '@lockstep/test/support/older-roles.fixture';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { run } from '../../program/program.ts';

const unreachable = { endpoint_url: 'https://127.0.0.1:1/', defer_bundle_fetch: true };
const trustDomain = { trust_domain: 'example.org', jwt_signing_algorithm: 'ES256' };
let node: TestNode;
beforeAll(async () => {
  node = await startTestNode();
});
afterAll(() => node.close());

async function lockstep(line: string): Promise<string> {
  let out = '';
  const print = (text: string): void => {
    out += text;
  };
  const environment = { VAULT_ADDR: node.http, VAULT_TOKEN: node.rootToken };
  const terminal = { print, printError: print, readStdin: async () => '', promptHidden: undefined };
  return `${await run(line.split(' '), { ...terminal, environment, homeDirectory: tmpdir() })} ${out}`;
}

/** Returns the series of the rotation and condition gauges that are not zero. */
async function scrape(): Promise<readonly string[]> {
  const { text } = await node.call('GET', 'sys/metrics?format=prometheus');
  return (text.match(/^lockstep_(mount_conditions|spiffe_rotations)\S+ [^0].*/gm) ?? []).toSorted();
}

test('reports blocked rotations in a namespace until they recover or the mount is disabled', async () => {
  await node.client.write('sys/namespaces/shop');
  for (const [path, type] of Object.entries({ top: 'pki', pki: 'pki', spiffe: 'spiffe' }))
    await node.client.write(`shop/sys/mounts/${path}`, { type });
  await node.client.write('shop/top/root/generate/internal', { common_name: 'Root', key_type: 'ec', ttl: '700h' });
  const delegate = (mount: string): Promise<void> =>
    node.client.write(`shop/top/delegations/${mount}`, { mount, common_name: mount, max_ttl: '48h' });
  for (const mount of ['pki', 'spiffe']) await delegate(mount);
  await node.client.write('shop/pki/config/rotation', { enabled: true, ttl: '48h', parent: 'top' });
  await node.client.write('shop/spiffe/config', { ...trustDomain, parent: 'top' });
  expect(await scrape()).toEqual([]);

  for (const mount of ['pki', 'spiffe']) await node.call('DELETE', `shop/top/delegations/${mount}`);
  node.advance(61_000);
  await expect.poll(scrape).toEqual(['lockstep_mount_conditions{condition="rotation-blocked"} 2']);
  const report = await lockstep('doctor');
  for (const mount of ['pki', 'spiffe']) expect(report).toContain(`shop/${mount}/rotation: the CA can't rotate`);
  expect(await lockstep('read shop/spiffe/rotation')).toContain('no delegation');
  expect((await node.call('GET', 'shop/sys/mount-conditions')).text).toContain('root namespace');

  await delegate('spiffe');
  await node.client.write('shop/pki/config/rotation', { parent: 'external' });
  await node.client.write('shop/pki/rotation/start');
  node.advance(61_000);
  await expect.poll(scrape).toEqual(['lockstep_mount_conditions{condition="awaiting-signature"} 1']);

  await node.call('DELETE', 'shop/sys/mounts/pki');
  const scrapeLater = (): Promise<readonly string[]> => {
    node.advance(30_000);
    return scrape();
  };
  await expect.poll(scrapeLater).toEqual([]);
});

test('reports the stage of a SPIFFE mount, and the bundles that cannot be fetched', async () => {
  await node.client.write('sys/mounts/spiffe', { type: 'spiffe' });
  await node.client.write('sys/auth/spiffe', { type: 'spiffe' });
  expect(await lockstep('doctor')).toContain('the mount has no trust domain');
  await node.client.write('spiffe/config', trustDomain);
  await node.client.write('spiffe/federation/partner.example', unreachable);
  await node.client.write('auth/spiffe/config', {
    trust_domain: 'partner.example',
    profile: 'https_web_bundle',
    ...unreachable,
  });
  const active = 'lockstep_spiffe_rotations{state="active"} 1';
  await expect.poll(scrape).toEqual(['lockstep_mount_conditions{condition="bundle-refresh-failed"} 2', active]);
  const report = await lockstep('doctor');
  expect(report).toContain('the CA of spiffe/ rotates; the next step is prepare');
  for (const path of ['spiffe/federation/partner.example', 'auth/spiffe/config'])
    expect(report).toContain(`${path}: the other trust domain's bundle can't be fetched`);
  expect(await lockstep('spiffe rotation status')).toMatch(/stage +active.*partner.example, never fetched: \w/s);

  await node.call('DELETE', 'spiffe/federation/partner.example');
  await node.client.write('auth/spiffe/config', {
    profile: 'static',
    bundle: (await node.call('GET', 'spiffe/trust_bundle/pem')).text,
  });
  expect(await scrape()).toEqual([active]);
});

test('reports an overdue rotation in a namespace', async () => {
  await node.client.write('sys/namespaces/billing');
  await node.client.write('billing/sys/mounts/database', { type: 'database' });
  await node.client.write('billing/database/config/down', {
    plugin_name: 'postgresql-database-plugin',
    connection_url: 'postgresql://{{username}}:{{password}}@127.0.0.1:1/app',
    username: 'admin',
    password: 'made-up-password',
    verify_connection: false,
    rotation_period: '1h',
  });
  expect(await lockstep('doctor')).not.toContain('billing/database');
  node.advance(2 * 3_600_000);
  expect(await lockstep('doctor')).toMatch(
    /^problem +the rotation of billing\/database\/config\/down has been due since/m,
  );
});

test('advises the renewal of an overdue public certificate, and not its rotation', async () => {
  await node.client.write('sys/mounts/public', { type: 'public-ca' });
  await node.client.write('public/accounts/main', { directory_url: 'https://127.0.0.1:1/', agree_to_terms: true });
  await node.client.write('public/roles/shop', { account: 'main', allowed_domains: 'example.com' });
  await node.client.write('public/certificates/shop/web', { names: 'example.com' });
  await expect
    .poll(() => lockstep('read --field=last_error public/certificates/shop/web'))
    .toContain("ECONNREFUSED; the CA cannot be reached, so check the account's directory_url and ca_certificate");
  node.advance(600_000);
  expect(await lockstep('doctor')).toMatch(
    /the renewal of public\/certificates\/shop\/web has been due since .*\n.*lockstep write -f public\/renew\/shop\/web$/m,
  );
});

test('lists the stored settings that the defaults would refuse, in every namespace', async () => {
  const { id: namespace } = await node.data('POST', 'sys/namespaces/older');
  await node.client.write('older/sys/mounts/pki', { type: 'pki' });
  await node.client.write('older/pki/roles/current', { allow_ip_sans: true, allow_localhost: true });
  expect(await lockstep('doctor')).not.toContain('older/');

  await recordOlderPkiRoles(node, String(namespace));
  await recordOlderTokenRole(node, 'ci', String(namespace));
  await node.client.write('older/auth/token/roles/ci', { token_period: '1h' });
  const report = await lockstep('doctor');
  expect(report).toMatch(/^warning +allow_ip_sans of older\/pki\/roles\/r0, .* and 2 more: .*\n.*allow_ip_sans=false/m);
  expect(report).toMatch(/^warning +allowed_policies of older\/auth\/token\/roles\/ci: /m);
});
