import { validateUndeclaredFields } from '@lockstep/contract/vault-fields';
import type { JsonObject } from '@lockstep/contract/json';
import type { Runtime } from '@lockstep/server/request/runtime/runtime';
import { listMountedEngines } from '@lockstep/server/request/routing/resolve-mount';
import { rootScope } from '@lockstep/server/request/scope';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { mountEveryEngine } from '../../../support/mount-types.fixture.ts';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import {
  extractRequestFields,
  findRoute,
  listBodyFields,
  type RequestFieldsByOperation,
  readOpenBaoFields,
} from './request-fields.fixture.ts';

let node: TestNode;
let runtime: Runtime;
const write = (path: string, body: JsonObject): ReturnType<TestNode['call']> => node.call('POST', path, { body });

beforeAll(async () => {
  node = await startTestNode();
  await mountEveryEngine(node);
  runtime = node.runtime;
});
afterAll(async () => await node?.close());

/** Returns the fields of the most specific route for an operation, or undefined if it has no route. */
function findDeclaredFields(routes: RequestFieldsByOperation, operation: string): readonly string[] | undefined {
  const best = findRoute(routes.keys(), operation);
  return best === undefined ? undefined : [...(routes.get(best) ?? []), ...(best.match(/(?<=\{)\w+/g) ?? [])];
}

it('every OpenBao field of a routed operation is declared or has a rule in its engine', async () => {
  const routes = extractRequestFields((await node.call('GET', 'sys/internal/specs/openapi')).body);
  const mounted = listMountedEngines(runtime, rootScope);
  const missing: string[] = [];
  let checked = 0;
  for (const [operation, fields] of readOpenBaoFields()) {
    const declared = findDeclaredFields(routes, operation);
    // Skip operations that have no route, because openbao-paths.test.ts covers them.
    if (declared === undefined || declared.includes('*')) continue;
    const [, mount = '', path = ''] = / ((?:auth\/)?[^/]+\/)(.*)/.exec(operation) ?? [];
    const undeclared = fields.filter((name) => !declared.includes(name));
    const rules = mounted.flatMap((one) => (one.path === mount ? (one.engine.vaultFields ?? []) : []));
    const unknown = validateUndeclaredFields(rules, { path, data: {} }, undeclared);
    missing.push(...unknown.map((name) => `${operation} ${name}`));
    checked += fields.length;
  }
  expect(missing).toEqual([]);
  expect(checked).toBeGreaterThan(1_500);
});

it('every field that is named like a list of policies or members declares that it grants policies', async () => {
  const named = listBodyFields((await node.call('GET', 'sys/internal/specs/openapi')).body).filter(({ name }) =>
    /(^|_)policies(_|$)|^member_/.test(name),
  );
  const undeclared = named.filter(({ schema }) => !('x-lockstep-grants-policies' in schema));
  expect(undeclared.map(({ path, name }) => `${path} ${name}`)).toEqual([]);
  expect(named.length).toBeGreaterThan(30);
});

const otpRole = { key_type: 'otp', default_user: 'root' };

it.each([
  ['transit/keys/external', 'managed_key_name', {}],
  ['ssh/roles/dynamic', 'admin_user', otpRole],
  ['auth/approle/role/annotated', 'alias_metadata', {}],
  ['sys/namespaces/sealed', 'seal', {}],
])('%s rejects %s and changes nothing', async (path, field, body) => {
  const response = await write(path, { ...body, [field]: 'x' });
  expect([response.status, response.text]).toEqual([400, expect.stringContaining(`${field} must be`)]);
  expect((await node.call('GET', path)).status).toBe(404);
});

it.each([
  ['ssh/roles/hvac', { ...otpRole, key: '', admin_user: '', key_bits: 1024 }, 204],
  ['auth/approle/role/zero', { alias_metadata: {}, future_option: false }, 204],
  ['sys/mounts/ssh/tune', { allowed_managed_keys: [], identity_token_key: null }, 204],
  ['auth/token/lookup-self', { token: 'x' }, 200],
  ['identity/entity/name/ann', { id: 'x' }, 200],
  ['secret/data/a', { data: {}, version: 1 }, 200],
])('%s accepts %j without a warning', async (path, body, status) => {
  const response = await write(path, body);
  expect([response.status, response.body['warnings'] ?? null]).toEqual([status, null]);
});

it('warns about a misspelled field', async () => {
  expect((await write('auth/approle/role/typo', { token_polices: 'web' })).text).toContain('[token_polices]');
});

it.each([
  ['ssh/roles/again', otpRole],
  ['pki/roles/again', {}],
  ['pki/config/crl', {}],
  ['auth/approle/role/again', {}],
  ['identity/group/name/again', {}],
  ['sys/mounts/pki/tune', {}],
])('%s accepts its own read response', async (path, body) => {
  await write(path, body);
  const read = await node.call('GET', path);
  expect(read.status).toBe(200);
  expect((await write(path, read.body['data'] as JsonObject)).body['errors']).toBeUndefined();
});
