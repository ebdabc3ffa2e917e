import { createRouteFactory } from '@lockstep/contract/engine';
import { isObject } from '@lockstep/contract/fields';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { serializeOpenApi } from '@lockstep/server/features/api/capabilities/describe/openapi';

let node: TestNode;
let token: string;

beforeAll(async () => {
  node = await startTestNode();
  await node.call('POST', 'sys/mounts/team/pki', { body: { type: 'pki' } });
  await node.call('POST', 'sys/mounts/plain', { body: { type: 'kv' } });
  await node.call('POST', 'sys/policies/acl/team', {
    body: { policy: 'path "team/pki/*" { capabilities = ["read"] }' },
  });
  const created = await node.call('POST', 'auth/token/create', {
    body: { policies: ['team'], no_default_policy: true },
  });
  token = isObject(created.body['auth']) ? String(created.body['auth']['client_token']) : '';
});
afterAll(async () => await node?.close());

const fetchPaths = async (callerToken?: string): Promise<{ readonly [path: string]: unknown }> => {
  const { body } = await node.call(
    'GET',
    'sys/internal/specs/openapi',
    callerToken === undefined ? {} : { token: callerToken },
  );
  expect(body).toMatchObject({ openapi: '3.0.2', info: { title: 'Lockstep API' } });
  return isObject(body['paths']) ? body['paths'] : {};
};

describe('the OpenAPI document', () => {
  it('has each path with its fields', async () => {
    expect((await fetchPaths())['/team/pki/issue/{role}']).toMatchObject({
      parameters: [{ name: 'role', in: 'path', required: true }],
      post: {
        operationId: 'team-pki-write-issue-role',
        requestBody: {
          content: { 'application/json': { schema: { properties: { common_name: { type: 'string' } } } } },
        },
      },
    });
  });

  it('lists only the paths of a KV mount’s version', async () => {
    const paths = Object.keys(await fetchPaths()).filter((path) => path.startsWith('/plain/'));
    expect(paths).toEqual(['/plain/{path}']);
  });

  it('merges read, list and scan into one GET operation', async () => {
    const { get } = (await fetchPaths())['/plain/{path}'] as {
      readonly get: { readonly parameters: readonly object[] };
    };
    expect(get).toMatchObject({ summary: 'Read a secret' });
    expect(get).not.toHaveProperty('x-vault-list');
    expect(get.parameters).toEqual(
      expect.arrayContaining(['list', 'scan'].map((name) => expect.objectContaining({ name, required: false }))),
    );
  });

  it('has unique operation ids', async () => {
    const ids = Object.values(await fetchPaths())
      .filter(isObject)
      .flatMap((path) => Object.values(path).filter(isObject))
      .map((operation) => operation['operationId'])
      .filter((id) => id !== undefined);
    expect(ids.length).toBeGreaterThan(300);
    expect(ids.filter((id, at) => ids.indexOf(id) !== at)).toEqual([]);
  });

  it('lists only accessible mounts, and none without a token', async () => {
    const seen = Object.keys(await fetchPaths(token));
    expect(seen.length).toBeGreaterThan(50);
    expect(seen.filter((path) => !path.startsWith('/team/pki/'))).toEqual([]);
    expect(await fetchPaths('')).toEqual({});
  });
});

describe('help', () => {
  it('describes a path and its parameters', async () => {
    const { body } = await node.call('GET', 'team/pki/roles/web?help=1', { token });
    expect(body['help']).toContain('team/pki/roles/{name}');
    expect(body['help']).toMatch(/allowed_domains \(list\)/);
  });

  it('on a mount describes every operation of a path', async () => {
    const { body } = await node.call('GET', 'team/pki/?help=1');
    expect(body['help']).toMatch(/roles\/\{name\}\n( +(read|write|patch|delete) .*\n){4}/);
  });

  it('on a mount lists its paths', async () => {
    expect((await node.call('GET', 'team/pki/?help=1')).body['help']).toContain('team/pki/issue/{role}');
  });

  it.each([
    ['team/pki/roles/web?help=1', '', 403],
    ['secret/x?help=1', undefined, 404],
    ['sys/mounts?help=maybe', undefined, 400],
  ])('rejects %s with token "%s" with status %i', async (path, callerToken, status) => {
    expect((await node.call('GET', path, callerToken === undefined ? {} : { token: callerToken })).status).toBe(status);
  });
});

it('describes more mounts than one step of the work budget allows', async () => {
  for (let index = 0; index < 30; index++) await node.call('POST', `sys/mounts/ca${index}`, { body: { type: 'pki' } });
  const paths = Object.keys(await fetchPaths());
  expect(paths.filter((path) => /^\/ca\d+\/issue\/\{role\}$/.test(path))).toHaveLength(30);
  expect(paths).toEqual(paths.toSorted());
});

it('rejects an OpenAPI document above 16 MiB', async () => {
  const route = createRouteFactory<never>()({
    operation: 'read',
    path: 'x',
    summary: 'x'.repeat(2 ** 19),
    fields: {},
    handle: () => ({ reply: {} }),
  });
  const engine = { class: 'secret', kind: 'large', description: '', routes: [route] } as const;
  const mounts = Array.from({ length: 17 }, (_, index) => ({ path: `m${index}/`, engine }));
  await expect(serializeOpenApi(mounts, '1')).rejects.toThrow('exceeds 16 MiB');
});

it('describes the engine types, but no mount, to a client without a token', async () => {
  const { body } = await node.call('GET', 'sys/internal/specs/openapi', { token: '' });
  expect(body['paths']).toEqual({});
  expect(body['x-lockstep-engines']).toMatchObject({
    secret: { transit: { irreplaceableLists: { keys: 'key versions' } } },
    auth: {
      approle: { login: { path: 'login', required: ['role_id'], prompts: { secret_id: 'Secret ID' } } },
      ldap: { secretConfigurations: ['config'], policyGrants: { collections: ['users', 'groups'] } },
      userpass: { login: { path: 'login/{username}', fields: ['username', 'password'] } },
    },
  });
});
