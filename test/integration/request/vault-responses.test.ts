import { hostname } from 'node:os';
import type { JsonObject } from '@lockstep/contract/json';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';

let node: TestNode;
const policy = 'path "a" { capabilities = ["read"] }';

async function write(path: string, body: JsonObject): Promise<JsonObject> {
  const response = await node.call('POST', path, { body });
  expect(response.status, JSON.stringify(response.body)).toBeLessThan(300);
  return (response.body['auth'] ?? response.body['data']) as JsonObject;
}
const fetchData = async (path: string): Promise<JsonObject> =>
  (await node.call('GET', path)).body['data'] as JsonObject;

beforeAll(async () => {
  node = await startTestNode();
  for (const name of ['team/a', 'teams']) await write(`sys/policies/acl/${name}`, { policy });
  await write('sys/config/auditing/request-headers/X-A', { hmac: true });
  await write('sys/auth/ldap', { type: 'ldap' });
  await write('auth/ldap/groups/ci/cd', { policies: 'teams' });
  await write('sys/mounts/old', { type: 'generic' });
  await write('sys/mounts/named', { type: 'plugin', plugin_name: 'transit' });
});
afterAll(async () => await node?.close());

it.each<[string, string, JsonObject | undefined, number, string]>([
  ['POST', 'sys/health', {}, 405, 'unsupported operation'],
  ['GET', 'sys/capabilities', undefined, 405, 'unsupported operation'],
  ['GET', 'auth/token/none', undefined, 404, 'unsupported path'],
  ['GET', 'none/a', undefined, 404, 'no handler for route'],
  ['POST', 'sys/policies/acl/a', { policy, ttl: '1h' }, 400, 'do not expire'],
  ['POST', 'sys/policies/acl/a', { policy, cas: 0 }, 400, 'no versions'],
  ['POST', 'sys/decode-token', { encoded_token: 'AAEC', otp: 'ab' }, 400, 'otp must be 3'],
])('%s %s %j returns %i', async (...[method, path, body, status, message]) => {
  expect(await node.call(method, path, body === undefined ? {} : { body })).toMatchObject({
    status,
    body: { errors: [expect.stringContaining(message)] },
  });
});

it.each<[string, object]>([
  ['sys/internal/ui/mounts/cubbyhole/a', { path: 'cubbyhole/', type: 'cubbyhole', options: null }],
  ['sys/policies/acl/team?list=true', { keys: ['team/a'] }],
  ['sys/policies/detailed/acl?list=true', { key_info: { 'team/a': { policy }, teams: { policy } } }],
  ['sys/config/auditing/request-headers/X-A', { 'X-A': { hmac: true } }],
  ['sys/config/state/sanitized', { storage: { type: 'raft' }, api_addr: expect.stringMatching(/^http/) }],
  ['sys/host-info', { host: { hostname: hostname() }, disk: [{ free: expect.any(Number) }] }],
  ['sys/mounts', { 'old/': { type: 'kv' }, 'named/': { type: 'transit' } }],
  ['auth/ldap/groups/ci/cd', { policies: ['teams'] }],
])('GET %s returns data only to authorized clients', async (path, data) => {
  expect(await fetchData(path)).toMatchObject(data);
  const { client_token } = await write('auth/token/create', { policies: ['teams'], no_default_policy: true });
  expect((await node.call('GET', path, { token: client_token as string })).status).toBe(403);
});

it('decodes a generated root token', async () => {
  expect(await write('sys/decode-token', { encoded_token: 'AAEC', otp: 'abc' })).toEqual({ token: 'aca' });
});

it('counts tokens, entities and the entities in a group', async () => {
  const { id } = await write('identity/entity', {});
  const inner = await write('identity/group', {});
  const group = await write('identity/group', { member_entity_ids: id, member_group_ids: inner['id'] });
  const { keys } = await fetchData('auth/token/accessors?list=true');
  expect(await fetchData('sys/internal/counters/tokens')).toEqual({
    counters: { service_tokens: { total: (keys as string[]).length } },
  });
  expect(await fetchData('sys/internal/counters/entities')).toEqual({ counters: { entities: { total: 1 } } });
  expect(await fetchData('identity/group/id?list=true')).toMatchObject({
    key_info: { [group['id'] as string]: { num_member_entities: 1 } },
  });
});

it('lease is the old name of ttl', async () => {
  expect(await write('auth/token/create', { lease: '1m' })).toMatchObject({ lease_duration: 60 });
});

it('tokens follow the tuned TTLs of auth/token', async () => {
  await write('sys/auth/token/tune', { default_lease_ttl: '1h' });
  await write('sys/mounts/auth/token/tune', { max_lease_ttl: '1000h' });
  expect(await fetchData('sys/auth/token/tune')).toMatchObject({ default_lease_ttl: 3600, max_lease_ttl: 3_600_000 });
  expect(await write('auth/token/create', { policies: 'teams' })).toMatchObject({ lease_duration: 3600 });
  expect(await write('auth/token/create', { policies: 'teams', ttl: '2000h' })).toMatchObject({
    lease_duration: 3_600_000,
  });
});

it('a mount returns the settings it was given, until they are cleared', async () => {
  const config = { listing_visibility: 'hidden', passthrough_request_headers: ['If-Modified-Since'] };
  await write('sys/mounts/acme', { type: 'pki', local: true, seal_wrap: true, config });
  await write('sys/mounts/acme/tune', { allowed_response_headers: 'Link,Location' });
  expect(await fetchData('sys/mounts/acme')).toMatchObject({
    local: true,
    seal_wrap: true,
    config: { ...config, allowed_response_headers: ['Link', 'Location'] },
  });
  await write('sys/mounts/acme/tune', { allowed_response_headers: [''] });
  expect(await fetchData('sys/mounts/acme/tune')).not.toHaveProperty('allowed_response_headers');
});

it('a renewal without an increment repeats the last TTL', async () => {
  const { accessor } = await write('auth/token/create', { ttl: '1h' });
  await write('auth/token/renew-accessor', { accessor, increment: '2h' });
  expect(await write('auth/token/renew-accessor', { accessor })).toMatchObject({ lease_duration: 7200 });
});
