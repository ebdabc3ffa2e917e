import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { grpcStatusMessageBytesMax } from '@lockstep/server/listeners/grpc/grpc-error';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';

let node: TestNode;
/** A token with only the `web` policy. */
let token: string;
beforeAll(async () => {
  node = await startTestNode();
  await node.call('POST', 'sys/mounts/kv', { body: { type: 'kv' } });
  await setPolicy('path "kv/*" { capabilities = ["read", "list"] }');
  token = await newToken(['web']);
});
afterAll(() => node.close());

async function setPolicy(policy: string): Promise<void> {
  expect((await node.call('PUT', 'sys/policies/acl/web', { body: { policy } })).status).toBe(204);
}

async function newToken(policies: readonly string[]): Promise<string> {
  const body = { policies, ttl: '1h', no_default_policy: true };
  const created = await node.call('POST', 'auth/token/create', { body });
  return String((created.body['auth'] as { readonly client_token: string }).client_token);
}

/** Sends a request that must be denied and returns its denial id. */
async function getDenialId(path: string, body?: { readonly [name: string]: unknown }): Promise<string> {
  const response = await node.call(body === undefined ? 'DELETE' : 'POST', path, { token, ...(body && { body }) });
  expect(response.status).toBe(403);
  const errors = response.body['errors'] as readonly string[];
  expect(errors).toEqual([expect.stringMatching(/^permission denied\n\* to see why: lockstep policy explain [\w-]+$/)]);
  return errors[0]?.split(' ').at(-1) ?? '';
}

async function explain(id: string): Promise<{ readonly [name: string]: unknown }> {
  const response = await node.call('POST', 'sys/policies/explain', { body: { id } });
  expect(response.status).toBe(200);
  return response.body['data'] as { readonly [name: string]: unknown };
}

describe('a denial id', () => {
  test('reports the missing capabilities and suggests a sufficient rule', async () => {
    const id = await getDenialId('kv/a', { secret: 'CANARY' });
    const found = await explain(id);
    expect(found).toMatchObject({
      allowed_now: false,
      reason: 'the rule for "kv/*" (in web) grants read, list, but not create',
      path: 'kv/a',
      needed_capabilities: ['create'],
      missing_capabilities: ['create'],
      matched_rules: [{ policy: 'web', path: 'kv/*', capabilities: ['read', 'list'], decides: true }],
      suggested_rule: 'path "kv/a" {\n  capabilities = ["create", "read", "list"]\n}',
      policies: ['web'],
      token_is_alive: true,
    });
    expect(JSON.stringify(found)).not.toContain('CANARY');
    await setPolicy(`path "kv/*" { capabilities = ["read", "list"] }\n${String(found['suggested_rule'])}`);
    expect((await node.call('POST', 'kv/a', { token, body: { secret: 'x' } })).status).toBe(204);
    expect(await explain(id)).toMatchObject({ allowed_now: true, suggested_rule: '' });
  });

  test('reports parameter names but never their values', async () => {
    await setPolicy('path "kv/*" { capabilities = ["create", "update"] allowed_parameters = { "a" = ["x"] } }');
    const id = await getDenialId('kv/a', { a: 'CANARY' });
    const found = await explain(id);
    expect(found['reason']).toBe('the value of the parameter "a" is not allowed, according to the rule for "kv/*"');
    expect(JSON.stringify(found)).not.toContain('CANARY');
  });

  test('is opaque to the client, and is rejected if altered or forged', async () => {
    const id = await getDenialId('db/names-of-things');
    expect(Buffer.from(id, 'base64url').toString('latin1')).not.toMatch(/names|web/);
    const changed = `${id.slice(0, -2)}${id.endsWith('AA') ? 'BB' : 'AA'}`;
    for (const other of [changed, id.slice(0, 40), 'x', '💥', 'A'.repeat(2048)]) {
      const response = await node.call('POST', 'sys/policies/explain', { body: { id: other } });
      expect([response.status, response.text]).toEqual([
        400,
        expect.stringContaining('id is incomplete, or was not issued by this cluster'),
      ]);
    }
    expect((await node.call('POST', 'sys/policies/explain', { token, body: { id } })).status).toBe(403);
  });

  test('fits in a gRPC status, and reports a path that was too long to store', async () => {
    const id = await getDenialId(`db/${'x'.repeat(310)}`);
    expect(`permission denied; to see why: lockstep policy explain ${id}`.length).toBeLessThan(
      grpcStatusMessageBytesMax,
    );
    const longer = await getDenialId(`db/${'x'.repeat(400)}`);
    const response = await node.call('POST', 'sys/policies/explain', { body: { id: longer } });
    expect([response.status, response.text]).toEqual([400, expect.stringContaining('the path was too long')]);
  });

  test('can be explained after a restart and after its token is revoked', async () => {
    const id = await getDenialId('db/a');
    await node.call('POST', 'auth/token/revoke', { body: { token } });
    await node.stop();
    await node.start();
    expect(await explain(id)).toMatchObject({
      reason: 'no rule matches "db/a"',
      policies: ['web'],
      token_is_alive: false,
    });
  });
});

test('unauthenticated clients get no denial id', async () => {
  const response = await node.call('GET', 'kv/a', { token: 'hvs.unknown' });
  expect([response.status, response.body['errors']]).toEqual([403, ['permission denied']]);
});

test('marks a denial by policy in a header, but not an invalid token', async () => {
  const getSubcode = async (presented: string): Promise<unknown> => {
    const { headers } = await node.call('GET', 'auth/token/lookup-self', { token: presented });
    return headers['x-lockstep-subcode'];
  };
  expect([await getSubcode(await newToken(['web'])), await getSubcode('hvs.unknown')]).toEqual(['policy', undefined]);
});
