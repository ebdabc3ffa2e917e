import type { JsonObject } from '@lockstep/contract/json';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';

let node: TestNode;
beforeAll(async () => {
  node = await startTestNode();
});
afterAll(() => node.close());

test('lists configured devices at the top level and in data, as Vault does', async () => {
  const { status, body } = await node.call('GET', 'sys/audit');
  const device = {
    type: 'file',
    description: '',
    options: { file_path: node.auditFile },
    local: false,
    path: 'file/',
  };
  expect([status, body['file/'], body['data']]).toEqual([200, device, { 'file/': device }]);
});

test.each([
  ['POST', 'sys/audit/new', { type: 'file', options: { file_path: '/tmp/x' } }, /cannot enable audit device via API/],
  ['DELETE', 'sys/audit/file', undefined, /cannot disable configuration-managed audit device/],
  ['POST', 'sys/audit-hash/none', { input: 'x' }, /unknown audit backend "none\/"/],
  ['POST', 'sys/audit-hash/file', {}, /the "input" parameter is empty/],
])("rejects %s %s with OpenBao's error", async (method, path, given, message) => {
  const { status, body } = await node.call(method, path, given === undefined ? {} : { body: given });
  expect([status, String(body['errors'])]).toEqual([400, expect.stringMatching(message)]);
});

test('disabling an unknown device succeeds', async () => {
  expect((await node.call('DELETE', 'sys/audit/none')).status).toBe(204);
});

describe('sys/audit-hash', () => {
  test('returns the hash that the audit log uses for a token or accessor', async () => {
    const created = await node.call('POST', 'auth/token/create', { body: { ttl: '1h' } });
    const { client_token: token, accessor } = created.body['auth'] as { client_token: string; accessor: string };
    await node.call('GET', 'auth/token/lookup-self', { token });
    for (const [member, input] of [
      ['client_token', token],
      ['accessor', accessor],
    ]) {
      const { body } = await node.call('POST', 'sys/audit-hash/file', { body: { input } });
      const { hash } = body['data'] as { hash: string };
      const lines = node.audited.trim().split('\n');
      const found = lines.map((line) => JSON.parse(line)).filter(({ auth }) => auth[member ?? ''] === hash);
      expect(found.map(({ request }) => request.path)).toContain('auth/token/lookup-self');
    }
    expect(node.audited).not.toContain(token);
  });
});

describe('sys/audit-query', () => {
  const query = async (
    queryString: string,
    token?: string,
  ): Promise<{ readonly status: number; readonly body: object }> =>
    await node.call('GET', `sys/audit-query?${queryString}`, token === undefined ? {} : { token });

  test('returns matching requests in pages, newest first', async () => {
    const created = await node.call('POST', 'auth/token/create', {
      body: { policies: ['default'], display_name: 'clerk' },
    });
    const { client_token: token, accessor } = created.body['auth'] as { client_token: string; accessor: string };
    for (const name of ['a', 'b', 'c']) await node.call('GET', `sys/policies/acl/${name}`, { token });
    const first = await query(`path=sys/policies/*&display_name=token-clerk&limit=2`);
    const requests = [
      { path: 'sys/policies/acl/c', operation: 'read', outcome: 'refused' },
      { path: 'sys/policies/acl/b' },
    ];
    expect(first).toMatchObject({ status: 200, body: { data: { device: 'file/', requests } } });
    const { next } = (first.body as { data: { next: string } }).data;
    const second = await query(`accessor=${accessor}&operation=read&since=1h&after=${next}`);
    expect(second).toMatchObject({ body: { data: { requests: [{ path: 'sys/policies/acl/a' }], next: '' } } });
    // The results exclude the query's own request, which has no response yet.
    expect(await query('path=sys/audit-query&display_name=nobody')).toMatchObject({ body: { data: { requests: [] } } });
    expect((await query('', token)).status).toBe(403);
  });

  test.each([
    ['since=yesterday', /since must be like 2026-03-01/],
    ['since=2027-02-31', /since must be like 2026-03-01/],
    ['after=x', /after must be the value of next from an earlier page/],
    ['node=none', /node must be the name or id of a member/],
    ['limit=201', /limit must be from 1 to 200/],
    ['device=none', /device must be an audit device that is a file/],
  ])('rejects %s', async (queryString, message) => {
    const { status, body } = await query(queryString);
    expect([status, JSON.stringify(body)]).toEqual([400, expect.stringMatching(message)]);
  });
});

describe('audit_non_hmac keys', () => {
  const hashed = expect.stringMatching(/^hmac-sha256:[0-9a-f]{64}$/);

  /** Sends a request that must succeed, and returns the data of its response and its audit line. */
  async function send(path: string, body?: JsonObject) {
    const response = await node.call(body === undefined ? 'GET' : 'POST', path, body === undefined ? {} : { body });
    expect(response.status, JSON.stringify(response.body)).toBeLessThan(300);
    const line = JSON.parse(node.audited.trimEnd().split('\n').at(-1) ?? '');
    return { data: response.body['data'] as JsonObject, request: line.request.data, response: line.response.data };
  }

  const mount = (path: string, type: string, keys: string) =>
    send(path, { type, config: { audit_non_hmac_request_keys: keys, audit_non_hmac_response_keys: keys } });

  test('logs the listed fields in plain text, except a private key in a bundle', async () => {
    await mount('sys/mounts/pki', 'pki', 'common_name,ou,serial_number,certificate');
    const body = { common_name: 'Root "1"', ou: ['a', 'b'], key_type: 'ec' };
    const root = await send('pki/root/generate/internal', body);
    expect(root.request).toEqual({ ...body, key_type: hashed });
    expect(root.response).toMatchObject({ certificate: root.data['certificate'], issuing_ca: hashed });
    await send('pki/roles/web', { allow_any_name: true, key_type: 'ec' });
    const leaf = await send('pki/issue/web', { common_name: 'web', ttl: '1m', format: 'pem_bundle' });
    expect(leaf.response).toMatchObject({ serial_number: leaf.data['serial_number'], certificate: hashed });
    const keyStore = await send('pki/issue/web', { common_name: 'web', ttl: '1m', format: 'pkcs12_bundle' });
    expect(keyStore.response).toMatchObject({ certificate: hashed });
    await send('sys/mounts/pki/tune', { audit_non_hmac_request_keys: '' });
    expect((await send('pki/issue/web', { common_name: 'web', ttl: '1m' })).request.common_name).toEqual(hashed);
  });

  test('logs the listed fields of a login', async () => {
    await mount('sys/auth/approle', 'approle', 'role_id');
    await send('auth/approle/role/web', { role_id: 'web-role' });
    const { data } = await send('auth/approle/role/web/secret-id', {});
    const body = { role_id: 'web-role', secret_id: data['secret_id'] };
    expect((await node.call('POST', 'auth/approle/login', { body, token: '' })).status).toBe(200);
    expect(node.audited).toMatch(/"auth\/approle\/login".*"data":\{"role_id":"web-role","secret_id":"hmac/);
    expect(node.audited).not.toContain(data['secret_id']);
  });

  test('hashes KV values, exported keys and tokens under a listed name', async () => {
    await mount('sys/mounts/v1', 'kv', 'user');
    await mount('sys/mounts/v2', 'kv-v2', 'user,created_time');
    await send('v1/a', { user: 'canary' });
    await send('v1/a');
    await send('v2/data/a', { data: { user: 'canary', deep: { user: ['canary'] } } });
    expect((await send('v2/data/a')).response.metadata.created_time).toMatch(/^\d{4}-/);
    expect(node.audited).not.toContain('canary');
    await mount('sys/mounts/transit', 'transit', '1,name');
    await send('transit/keys/a', { exportable: true });
    expect((await send('transit/export/encryption-key/a')).response).toMatchObject({ name: 'a', keys: { 1: hashed } });
    await send('sys/auth/token/tune', { audit_non_hmac_request_keys: 'note,display_name' });
    const note = `hvs.${'a'.repeat(24)}`;
    const { request } = await send('auth/token/create', { display_name: 'ci', meta: { note } });
    expect(request).toEqual({ display_name: 'ci', meta: { note: hashed } });
  });
});
