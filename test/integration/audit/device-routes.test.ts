import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { openRealNode, type RealNode } from '../../support/real-node.fixture.ts';

let node: RealNode;
beforeAll(async () => {
  node = await openRealNode();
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
    ['after=x', /after must be the value of next from an earlier page/],
    ['limit=201', /limit must be from 1 to 200/],
    ['device=none', /device must be an audit device that is a file/],
  ])('rejects %s', async (queryString, message) => {
    const { status, body } = await query(queryString);
    expect([status, JSON.stringify(body)]).toEqual([400, expect.stringMatching(message)]);
  });
});
