// Fixed cases. test/integration/api/cluster-file has the same promise for generated data.
import { X509Certificate } from 'node:crypto';
import type { JsonObject } from '@lockstep/client/client';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import { formatValue } from '../../program/output.ts';
import { type ClusterFileHarness, openClusterFileHarness } from './cluster-file.fixture.ts';

let cluster: ClusterFileHarness;
beforeAll(async () => {
  cluster = await openClusterFileHarness();
  await cluster.write('sys/namespaces/acme');
});
afterAll(() => cluster.close());

const unchanged = { code: 0, out: 'Nothing differs.\n', err: '' };
const connection = {
  plugin_name: 'postgresql-database-plugin',
  connection_url: 'postgresql://127.0.0.1:1/shop',
  verify_connection: false,
};

test("a tenant's data that looks like a reference or a setting stays data", async () => {
  const settings = {
    note: { env: 'VAULT_TOKEN' },
    list: [{ file: 'cluster.yaml' }],
    random: { generate: 32 },
    marked: '\0generated12345678',
    literal: { literal: { env: 'VAULT_TOKEN' } },
    ignore_changes: 7,
    connection_details: { a: null },
    supports_encryption: true,
    parent: 'v1',
    empty: '',
  };
  await cluster.write('acme/sys/mounts/v1', { type: 'database' });
  await cluster.write('acme/v1/config/rotation', { ...connection, ...settings });
  const { out: file } = await cluster.lockstep('export');
  expect(await cluster.lockstep('apply', file)).toEqual(unchanged);
  await cluster.node.call('DELETE', 'acme/v1/config/rotation');
  const completed = file.replace(/^( +)plugin_name: .*$/m, '$&\n$1verify_connection: false');
  expect(await cluster.lockstep('apply', completed)).toMatchObject({ code: 0 });
  const { connection_details: stored } = await cluster.node.data('GET', 'acme/v1/config/rotation');
  expect(stored).toEqual({ ...settings, connection_url: connection.connection_url });
});

test('exports groups whose names a path cannot carry, and checks the impact of their changes', async () => {
  for (const name of ['/engineering/platform', 'CORP\\Domain Admins'])
    await cluster.write('acme/identity/group', { name, type: 'external', policies: ['web'] });
  const { out: file } = await cluster.lockstep('export');
  expect(file).toMatch(/groups\/\/engineering\/platform:\n +type: external\n +policies:\n +- web\n/);
  expect(await cluster.lockstep('plan --prune', file)).toEqual(unchanged);
  const { code, out } = await cluster.lockstep('apply', file.replaceAll('- web', '- other'));
  expect([code, out]).toEqual([0, expect.stringContaining('Impact: no recorded use would be denied (')]);
});

test('omits only the entities that a login would recreate', async () => {
  await cluster.write('acme/sys/auth/userpass', { type: 'userpass' });
  const ids = new Map<string, string>();
  for (const name of ['plain', 'barred']) {
    await cluster.write(`acme/auth/userpass/users/${name}`, { password: 'a' });
    ids.set(
      name,
      formatValue((await cluster.write(`acme/auth/userpass/login/${name}`, { password: 'a' }))['entity_id']),
    );
  }
  await cluster.write(`acme/identity/entity/id/${ids.get('barred')}`, { disabled: true });
  const identity: JsonObject = parse((await cluster.lockstep('export')).out).namespaces.acme.identity;
  const entities = Object.keys(identity).filter((name) => name.startsWith('entities/'));
  expect(entities.map((name) => identity[name])).toEqual([{ aliases: { 'auth/userpass': 'barred' }, disabled: true }]);
});

test('withholds the URL of a webhook that may contain a token', async () => {
  const secret = `whsec_${'a'.repeat(32)}`;
  const paths = ['events', 'events?key=hunter2', 'T0123/hunter2hunter2hunter2'];
  for (const [at, path] of paths.entries())
    await cluster.write(`sys/events/webhooks/w${at}`, { url: `https://127.0.0.1:1/${path}`, path: 'none', secret });
  const { out: file } = await cluster.lockstep('export');
  expect(paths.map((_, at) => parse(file).objects[`sys/events/webhooks/w${at}`])).toEqual(
    [
      { url: 'https://127.0.0.1:1/events', path: 'none' },
      { path: 'none', ignore_changes: ['url'] },
      { path: 'none', ignore_changes: ['url'] },
    ].map((fields) => expect.objectContaining(fields)),
  );
  expect(file).not.toMatch(/hunter2|whsec_/);
  expect(await cluster.lockstep('plan --prune', file)).toEqual(unchanged);
});

test('names the webhooks and plugins that the token may not read', async () => {
  const rules = {
    '*': { capabilities: ['read', 'list', 'update', 'sudo'] },
    'sys/events/webhooks*': { capabilities: ['deny'] },
    'sys/plugins/catalog*': { capabilities: ['deny'] },
  };
  await cluster.write('sys/policies/acl/exporter', { policy: JSON.stringify({ path: rules }) });
  const { client_token: token } = await cluster.write('auth/token/create', { policies: ['exporter'] });
  const { code, err } = await cluster.lockstep('export', undefined, formatValue(token));
  expect([code, err.match(/sys\/[\w/]+/g)?.toSorted()]).toEqual([0, ['sys/events/webhooks', 'sys/plugins/catalog']]);
});

test('omits the secrets of KV version 1', async () => {
  await cluster.write('acme/sys/mounts/flat', { type: 'kv-v1' });
  await cluster.write('acme/flat/hidden', { connection_details: { a: 'b' } });
  expect((await cluster.lockstep('export')).out).not.toContain('hidden');
});

test("gives a tenant's CA no more authority than its parent has signed", async () => {
  const constraints = {
    max_path_length: 0,
    permitted_dns_domains: ['acme.example'],
    permitted_ip_ranges: ['10.1.0.0/16'],
    excluded_ip_ranges: ['2001:db8:0:0:0:0:0:0/32'],
    excluded_email_addresses: ['example.com'],
    permitted_uri_domains: ['.acme.example'],
    ext_key_usage_oids: ['1.3.6.1.5.5.7.3.1'],
  };
  const ca = { common_name: 'Shop', key_type: 'ec', ttl: '1h' };
  const company = { common_name: 'Company', key_type: 'ec', ttl: '24h' };
  const pki = { type: 'pki' };
  const own = {
    mounts: { signed: pki, keyless: pki },
    pki: { signed: { ...ca, ...constraints, issuer: '../company' } },
  };
  const file = { mounts: { company: pki }, pki: { company }, namespaces: { acme: own } };
  expect(await cluster.lockstep('apply', file)).toMatchObject({ code: 0 });
  const { certificate } = await cluster.node.data('GET', 'acme/signed/issuer/default');
  await cluster.write('acme/keyless/issuers/import/cert', { pem_bundle: String(certificate) });
  const { keys } = await cluster.node.data('GET', 'acme/keyless/issuers?list=true');
  await cluster.write('acme/keyless/config/issuers', { default: String(keys) });
  // This certificate names the parent's CA and its key identifier, but that CA did not sign it.
  await cluster.write('acme/sys/mounts/forged', pki);
  const { csr = '' } = await cluster.write('acme/forged/intermediate/generate/internal', ca);
  const { certificate: der } = await cluster.write('company/root/sign-intermediate', { ...ca, csr, format: 'der' });
  const forged = Buffer.from(formatValue(der), 'base64');
  forged.writeUInt8(forged.readUInt8(forged.length - 1) ^ 1, forged.length - 1);
  await cluster.write('acme/forged/intermediate/set-signed', { certificate: new X509Certificate(forged).toString() });

  const exported: JsonObject = parse((await cluster.lockstep('export')).out).namespaces.acme.pki;
  const plain = { ...ca, key_bits: 256 };
  expect(exported).toEqual({
    signed: { ...plain, ...constraints, issuer: '../company' },
    keyless: { ...plain, ...constraints },
    forged: plain,
  });
});

test('exports all else if a tenant has locked its namespace, and says so', async () => {
  await cluster.write('sys/mounts/own', { type: 'transit' });
  await cluster.write('acme/sys/namespaces/api-lock/lock');
  const { code, out, err } = await cluster.lockstep('export');
  expect([code, err]).toEqual([2, expect.stringMatching(/lacks the contents of acme\/: .*lock/)]);
  expect(out).toContain('  own:\n');
  expect(await cluster.lockstep('plan --prune', out)).toEqual(unchanged);
});
