import { TimeMs } from '@lockstep/contract/ids';
import * as engines from '@lockstep/server/engines';
import { type Grant, iterateGrants, listGrantSources } from '@lockstep/server/features/access/inventory/grants';
import type { Runtime } from '@lockstep/server/request/runtime/runtime';
import { resolveKvPath } from '@lockstep/server/request/routing/kv-path';
import { rootScope } from '@lockstep/server/request/scope';
import { rootCertificates } from 'node:tls';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { mountEveryEngine } from '../../../support/mount-types.fixture.ts';
import { resolveMount } from '@lockstep/server/request/routing/resolve-mount';
import { createKvTenant, grantPolicy } from '../../../support/tenants.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';

let node: TestNode;
let root: TestClient;
let runtime: Runtime;
beforeAll(async () => {
  node = await startTestNode();
  root = node.client;
  await mountEveryEngine(node);
  runtime = node.runtime;
});
afterAll(() => node.close());

const token_policies = ['Ordres', 'default'];
const jwt = { role_type: 'jwt', user_claim: 'sub', bound_audiences: 'a' };
const objects = {
  'auth/approle/role/a': { token_policies },
  'auth/aws/role/a': { token_policies, bound_iam_principal_arn: 'arn:aws:iam::123456789012:*' },
  'auth/cert/certs/a': { token_policies, certificate: rootCertificates.at(-1), allowed_dns_sans: 'a.example.com' },
  'auth/github/config': { token_policies, organization: 'acme', organization_id: 7 },
  'auth/github/map/teams/a': { value: token_policies.join(', ') },
  'auth/github/map/users/a': { value: token_policies.join() },
  'auth/jwt/role/a': { ...jwt, token_policies: [...token_policies, 'r-{{.r}}'], token_policies_template_claims: true },
  'auth/kubernetes/role/a': { token_policies, bound_service_account_names: 'a', bound_service_account_namespaces: 'a' },
  'auth/ldap/config': { token_policies, url: 'ldaps://127.0.0.1:1' },
  'auth/ldap/groups/a': { policies: token_policies },
  'auth/ldap/users/a': { policies: token_policies },
  'auth/oidc/role/a': { ...jwt, policies: token_policies },
  'auth/spiffe/role/a': { token_policies, workload_id_patterns: 'a' },
  'auth/token/roles/a': { allowed_policies: token_policies, allowed_policies_glob: 'r-*' },
  'auth/userpass/users/a': { token_policies, password: 'correct horse' },
};

async function writeForWarnings(
  session: TestClient,
  path: string,
  fields: { [name: string]: unknown },
): Promise<string> {
  const response = await session.call('POST', path, { body: fields });
  expect(response.status, response.text).toBeLessThan(300);
  return [response.status, response.body['warnings'], response.headers['x-lockstep-warning']]
    .flat()
    .filter(Boolean)
    .join(' ');
}

async function listGrants(): Promise<readonly Grant[]> {
  const call = runtime.createInternalCall(
    resolveMount(runtime, rootScope, 'read', 'sys/mounts')!.view,
    TimeMs(Date.now()),
    new AbortController().signal,
  );
  const grants: Grant[] = [];
  for await (const grant of iterateGrants(runtime, rootScope, call)) grants.push(grant);
  return grants;
}

test('warns of unknown policies in every auth method, and lists its grants', async () => {
  expect((await listGrants()).flatMap(({ policies }) => policies)).toEqual([]);
  const identities = { 'identity/entity': { policies: token_policies }, 'identity/group': { policies: 'ordres' } };
  for (const [path, fields] of Object.entries({ ...objects, ...identities }))
    expect(await writeForWarnings(root, path, fields)).toContain(`unknown policy: ${path} names "ordres";`);
  const grants = await listGrants();
  expect(grants.map(({ path }) => path).toSorted()).toEqual(Object.keys(objects));
  for (const { path, policies, policyGlobs } of grants)
    expect([policies, policyGlobs], path).toEqual([['default', 'ordres'], /jwt|token/.test(path) ? ['r-*'] : []]);
  for (const engine of Object.values(engines).filter((one) => one.class === 'auth')) {
    const listed = grants.filter(({ mount }) => mount.path === `auth/${engine.kind}/`);
    expect(listed, `add each kind of grant of ${engine.kind} to this test`).toHaveLength(
      Math.max(1, listGrantSources(engine).length),
    );
  }
});

test('keeps status 204, and reveals only the absence of policies that the caller may see', async () => {
  const path = 'auth/approle/role/b';
  const write = async (rules: string): Promise<string> => {
    const session = await grantPolicy(
      root,
      'writer',
      `path "auth/*" { capabilities = ["create", "update"] }\n${rules}`,
    );
    return await writeForWarnings(session, path, { token_policies: 'web-a,db-a,writer' });
  };
  const readWeb = 'path "sys/policies/acl/web-*" { capabilities = ["read"] }\n';
  expect(await write('')).toBe('204');
  expect(await write(`${readWeb}path "sys/policy/*" { capabilities = ["deny"] }`)).toBe('204');
  expect(await write(readWeb)).toContain(`204 unknown policy: ${path} names "web-a";`);
  expect(await write('path "sys/policies/acl" { capabilities = ["list"] }')).toContain('names "web-a", "db-a";');
  const tenant = await createKvTenant(root, 'shop');
  expect(await writeForWarnings(tenant, 'identity/entity', { policies: 'admin,writer' })).toContain('names "writer";');
  expect(await writeForWarnings(root, 'auth/token/create', { policies: ['x'] })).toBe('200 Policy "x" does not exist');
});

test.each([
  ['secret/a/b', 'secret/data/a/b', 'secret/a/b'],
  ['secret/data/a/b', 'secret/data/a/b', 'secret/a/b'],
  ['secret/a/*', 'secret/data/a/*', 'secret/a/*'],
  ['secret/', 'secret/data/', 'secret/'],
  ...['secret/data/delete/a', 'secret/metadata/a', 'secret/config', 'kv-v1/data/a', 'none/a'].map((path) => [
    path,
    path,
    path,
  ]),
])('resolves the path %s', (path, apiPath, shortPath) => {
  expect(resolveKvPath(runtime, rootScope, path)).toMatchObject({ apiPath, shortPath });
});

test.each([
  ['sys/access/unused', undefined],
  ['sys/access/impact', { changes: [{ operation: 'write', path: 'identity/entity/name/a', fields: {} }] }],
])("gives the client's context, but not its sudo, to the handlers that %s runs", async (path, body) => {
  const spy = vi.spyOn(runtime, 'createCall');
  onTestFinished(() => spy.mockRestore());
  const response = await node.call(body === undefined ? 'GET' : 'POST', path, { body });
  expect(response.status, response.text).toBe(200);
  const calls = spy.mock.calls.map(([options]) => options);
  const signal = calls.find(({ presentedToken }) => presentedToken !== undefined)?.signal;
  const [outer, ...nested] = calls
    .filter((call) => call.signal === signal)
    .map(({ caller, from, deadline }) => ({
      accessor: caller?.accessor,
      links: caller?.provenance,
      hasSudo: caller?.hasSudo,
      address: from?.address,
      deadline,
    }));
  expect(nested).not.toEqual([]);
  for (const call of nested) expect(call).toEqual({ ...outer, hasSudo: false });
});
