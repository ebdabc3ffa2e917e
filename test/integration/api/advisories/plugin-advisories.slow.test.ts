// Published vulnerabilities of Vault and OpenBao that a plugin mount could reach. README.md lists the others.
import { mkdirSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { systemFacts } from '@lockstep/engine-system/facts.generated';
import { type ScriptedPlugin, writeScriptedPlugin } from '@lockstep/plugin-host/scripted-plugin.fixture';
import type { NodeConfig } from '@lockstep/server/node/config/config';
import { clusterMounts } from '@lockstep/storage/mounts';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { JsonFields, TestNode } from '../../../support/cluster/test-node.ts';
import { waitTimeoutMs } from '../../../support/wait.ts';
import { countPoints, createToken, PluginDirectory } from '../plugins/scripted-mounts.fixture.ts';

const directory = new PluginDirectory();
let node: TestNode;
let plugin: ScriptedPlugin;
let runtime: TestNode['runtime'];

beforeAll(async () => {
  node = await startTestNode({ settings: directory.settings });
  plugin = await directory.mount(node, 'acme');
  runtime = node.runtime;
  await directory.mount(node, 'corp', { type: 'auth' });
  await node.data('POST', 'sys/mounts/database', { type: 'database' });
});

afterAll(async () => {
  await node.close();
  directory[Symbol.dispose]();
});

const getStatus = async (...request: Parameters<TestNode['call']>): Promise<number> =>
  (await node.call(...request)).status;

describe.each([
  ['command', '../outside', []],
  ['env', 'inside', ['BASH_ENV=$(exit)']],
])('a stored catalog entry with an unsafe %s (CVE-2026-105816, GHSA-j6wc-jpvg-xfxq)', (field, command, env) => {
  it.each([
    ['secret', `sys/mounts/${field}`, { type: field }],
    ['', `database/config/${field}`, { plugin_name: field }],
  ])('is not run for the class "%s"', async (engineClass, path, body) => {
    const forged = writeScriptedPlugin(join(directory.path, command), join(directory.path, '..', field));
    const entry = { engineClass, name: field, version: '', command, sha256: forged.file.sha256, args: [], env };
    // A forged snapshot bypasses the checks of the registration route, as this fact does.
    const fact = systemFacts.encode({ type: 'pluginRegistered', ...entry });
    const facts = [{ mount: clusterMounts.system, factVersion: runtime.factVersion, fact }];
    await runtime.recordFacts({ facts, expects: [] }, performance.now() + waitTimeoutMs);
    expect(JSON.stringify((await node.call('POST', path, { body })).body)).toContain(`its ${field} must`);
    expect(forged.listEvents()).toEqual([]);
  });
});

it('does not start a node whose audit devices may write plugins (CVE-2025-6000, CVE-2026-5051)', async () => {
  const shareDirectory = (config: NodeConfig): NodeConfig => {
    const [devices = '', link] = ['devices', 'link'].map((name) => join(dirname(config.dataDirectory), name));
    mkdirSync(devices);
    symlinkSync(devices, String(link));
    const auditBounds = { directory: devices, addresses: [], allowsPrefix: false, rotation: undefined };
    return { ...config, auditBounds, pluginDirectory: link };
  };
  const started = startTestNode({ change: shareDirectory }).then((other) => other.close());
  await expect(started).rejects.toThrow('plugin_directory must not');
});

describe('the audit log', () => {
  const fail = (text: string, body: JsonFields): Promise<number> =>
    getStatus('POST', 'acme/script', { body: { ...body, reply: { error: { type: 0, text } } } });

  it('omits the values that an error repeats (CVE-2025-4166, CVE-2025-52893, GHSA-8xxq-mq9m-xmhw)', async () => {
    const login = { token: '', body: { password: 'my hunter2' } };
    expect(await getStatus('POST', 'auth/corp/login/ann', login)).toBe(400);
    await fail('cannot convert [nested-secret 86753091]', { pairs: [{ a: 'nested-secret' }, 86_753_091] });
    await fail('cannot convert crowded-secret-99', {
      many: Array.from({ length: 100 }, (_, at) => `crowded-secret-${at}`),
    });
    expect(node.audited).toContain('cannot parse [secret]');
    expect(node.audited).not.toMatch(/hunter2|nested-secret|86753091|crowded-secret/);
  });

  it('omits the values that a warning repeats, which the client still receives', async () => {
    const warnings = ['the password warned-secret is weak', 'the TTL is long'];
    const body = { password: 'warned-secret', reply: { warnings } };
    expect((await node.call('POST', 'acme/script', { body })).body['warnings']).toEqual(warnings);
    expect(node.audited).not.toContain('warned-secret');
  });

  it('omits them also when the response is unwrapped', async () => {
    const warnings = ['the password wrapped-secret is weak'];
    const body = { password: 'wrapped-secret', reply: { data: '{"a":"b"}', warnings } };
    const { text } = await node.call('POST', 'acme/script', { body, headers: { 'X-Vault-Wrap-TTL': '60' } });
    const unwrapped = await node.call('POST', 'sys/wrapping/unwrap', { token: JSON.parse(text).wrap_info.token });
    expect(unwrapped.body['warnings']).toEqual(warnings);
    expect(node.audited).not.toContain('wrapped-secret');
  });

  it('omits a raw body (CVE-2025-62513, CVE-2025-62705)', async () => {
    const encoded = btoa('{"key":"raw-secret"}');
    const data = JSON.stringify({
      http_status_code: 200,
      http_content_type: 'application/json',
      http_raw_body: encoded,
    });
    expect((await node.call('POST', 'acme/script', { body: { reply: { data } } })).body).toEqual({ key: 'raw-secret' });
    for (const text of ['raw-secret', encoded]) expect(node.audited).not.toContain(text);
  });
});

it('applies a deny rule to other spellings and to lists (CVE-2026-89322, CVE-2026-3605, GHSA-xp3c-3jw3-4vcr)', async () => {
  await node.data('POST', 'acme/data/hidden/a', { a: 'b' });
  await node.data('POST', 'acme/data/open/a', { a: 'b' });
  const token = await createToken(
    node,
    `path "acme/data/*" { capabilities = ["read", "list", "scan"] }
     path "acme/data/hidden/*" { capabilities = ["deny"] }`,
  );
  const paths = ['open/a', 'HIDDEN/a', '/hidden//a/', '%68idden%2Fa', 'open%2F..%2Fhidden/a'];
  const queries = ['open?list=true', 'hidden?list=true', 'hidden/?list=true', 'hidden?scan=true'];
  const statuses = [...paths, ...queries].map((path) => getStatus('GET', `acme/data/${path}`, { token }));
  expect(await Promise.all(statuses)).toEqual([200, 403, 403, 403, 400, 200, 403, 403, 403]);
});

it('does not reveal a mount to a client without a token (CVE-2020-25594)', async () => {
  for (const path of ['echo', 'echo?help=1']) {
    const read = (mount: string): Promise<number> => getStatus('GET', `${mount}/${path}`, { token: '' });
    expect([await read('acme'), await read('absent')]).toEqual([403, 403]);
  }
});

it('refuses complex JSON before the plugin sees it (CVE-2025-6203, CVE-2025-59043)', async () => {
  const before = countPoints(plugin, 'login');
  const body = `{"a":${'['.repeat(5_000)}${']'.repeat(5_000)}}`;
  const response = await fetch(`${node.http}/v1/acme/login/ann`, { method: 'POST', body });
  expect([400, 413]).toContain(response.status);
  expect(countPoints(plugin, 'login')).toBe(before);
});

it('discards a login that comes with an error (CVE-2026-46405)', async () => {
  const reply = { data: '{}', policies: ['web'], error: { type: 0, text: 'permission denied' } };
  const { status, body } = await node.call('POST', 'auth/corp/script', { body: { reply } });
  expect([status, body['auth']]).toEqual([403, undefined]);
});

it("limits a lease to the plugin's TTL and to its batch token (CVE-2020-12757, CVE-2020-25816)", async () => {
  const token = await createToken(node, 'path "acme/*" { capabilities = ["update"] }', { type: 'batch', ttl: 600 });
  const issue = async (ttl: number): Promise<unknown> =>
    (await node.call('POST', 'acme/creds/web', { token, body: { ttl } })).body['lease_duration'];
  expect(await issue(60)).toBe(60);
  expect(await issue(3_600)).toBeLessThanOrEqual(600);
});

it("keeps a tenant from the catalog and from another's leases (GHSA-cg72-x35g-xfp8, CVE-2026-55774)", async () => {
  await node.data('POST', 'sys/namespaces/team', {});
  const entry = { command: 'acme', sha256: plugin.file.sha256 };
  expect(await getStatus('POST', 'team/sys/plugins/catalog/secret/own', { body: entry })).toBeGreaterThanOrEqual(400);
  expect(await getStatus('GET', 'sys/plugins/catalog/secret/own')).toBe(404);
  await node.data('POST', 'team/sys/policy/all', { policy: 'path "*" { capabilities = ["update", "sudo"] }' });
  const created = await node.call('POST', 'team/auth/token/create', { body: { policies: ['all'] } });
  const token = String(Object(created.body['auth']).client_token);
  const { lease_id } = (await node.call('POST', 'acme/creds/victim', { body: {} })).body;
  for (const path of ['leases/renew', 'leases/revoke', 'renew', 'revoke', 'leases/revoke-prefix/acme'])
    await node.call('POST', `team/sys/${path}`, { token, body: { lease_id, sync: true } });
  expect(await getStatus('POST', 'sys/leases/lookup', { body: { lease_id } })).toBe(200);
  expect([countPoints(plugin, 'renew'), countPoints(plugin, 'revoke')]).toEqual([0, 0]);
});
