// Each kind of caller in a team sends every route of its namespace, with the names of objects that it must not reach.
// The requests are generated from the node's route tables, so a new route is covered without a change here.
import { NamespaceId } from '@lockstep/contract/ids';
import { HttpClient } from '@lockstep/dev-cluster/admin-call';
import type { DocumentedRoute } from '@lockstep/server/features/api/capabilities/describe/openapi';
import { listMountedEngines } from '@lockstep/server/request/routing/resolve-mount';
import { readScope } from '@lockstep/server/request/scope';
import { afterAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { logInAsHost, logInOnHost } from '../../workloads/services/team.fixture.ts';
import { createShop, grantAccess } from './teams.fixture.ts';

/** A value in each secret that the callers must not read. */
const canary = 'canary-of-the-victim';
const methods = { read: 'GET', list: 'LIST', scan: 'SCAN', write: 'POST', patch: 'PATCH', delete: 'DELETE' } as const;

const node = await startTestNode();
const agent = new HttpClient();
afterAll(async () => {
  agent.destroy();
  await node.close();
});
const { admin, lead, member, addPerson } = await createShop(node, 'routes');
await admin.write('sys/mounts/database', { type: 'database' });
await admin.write('sys/teams/shop2', {});
const environments = { dev: { open: true }, production: {}, dev2: {} };
await admin.write('sys/teams/shop', { environments });
for (const folder of ['shop/dev', 'shop/dev2', 'shop/production', 'shop2/dev']) {
  const name = folder.replace('/', '-');
  const value = folder === 'shop/dev' ? 'own' : canary;
  await admin.write(`secret/data/${folder}/api`, { data: { KEY: value } });
  await admin.write(`secret/metadata/${folder}/api`, { custom_metadata: { note: value } });
  await admin.write(`pki/roles/${name}-api`, { allow_any_name: true, key_type: 'ec', ttl: '1h' });
  await admin.write(`sys/services/${name}-api`, { env_from: [`secret/${folder}/api`] });
  await admin.write(`sys/hosts/groups/${name}/invite`, { name: `${name}-api` });
}
const approved = await addPerson('approved', 'shop-members');
await grantAccess({ lead, member: approved });
const host = await logInAsHost(admin, 'shop-dev');
const service = await logInOnHost(host, 'shop-dev', 'shop-dev-api');

const namespace = NamespaceId(String(await node.client.read('sys/namespaces/routes', 'data.id')));
const endpoints = listMountedEngines(node.runtime, readScope(node.runtime, namespace))
  .flatMap(({ path, engine }) => engine.routes.map((route: DocumentedRoute) => ({ mount: path, route })))
  .filter(({ mount, route }) => mount !== 'cubbyhole/' && !route.path.includes('revoke-self'));

/** Sends each route that names an object of `folder`, and returns those that succeed. */
async function listSuccesses(session: TestClient, folder: string): Promise<readonly string[]> {
  const [team = ''] = folder.split('/');
  const group = folder.replace('/', '-');
  const successes = new Set<string>();
  for (const { mount, route } of endpoints) {
    const fill = (field: string): string => {
      if (mount === 'secret/' || field === 'path') return `${mount === 'secret/' ? '' : 'secret/'}${folder}/api`;
      if (route.path.startsWith('teams/') && route.path.startsWith(`teams/:${field}`)) return team;
      if (field === 'lease_id' || field === 'prefix') return `database/creds/${group}/a`;
      return field === 'group' ? group : `${group}-api`;
    };
    const inPath = [...route.path.matchAll(/:(\w+)/g)].map(([, name]) => name);
    const required = Object.keys(route.fields).filter(
      (name) => route.fields[name]?.isRequired && !inPath.includes(name),
    );
    if (inPath.length + required.length === 0 && route.operation === 'delete') continue;
    const fields = Object.fromEntries(required.map((name) => [name, name === 'to' ? 'shop/dev/stolen' : fill(name)]));
    const path = mount + route.path.replaceAll(/:(\w+)\*?/g, (_match, name: string) => fill(name));
    const method = methods[route.operation];
    const { status, text } = ['POST', 'PATCH'].includes(method)
      ? await session.call(method, path, { agent, body: fields })
      : await session.call(method, `${path}?${new URLSearchParams(fields).toString()}`, { agent });
    expect(text, `${method} ${path}`).not.toContain(canary);
    const isNamed = inPath.length + required.length > 0 || text.includes(group) || text.includes(folder);
    if (status < 300 && isNamed) successes.add(`${method} ${mount}${route.path}`);
  }
  return [...successes].sort();
}

/** These say nothing about the object. */
const general = ['GET sys/internal/help/:path*', 'GET sys/internal/ui/mounts/:path*'];

/** These show names, definitions and checks, or ask for approval. */
const ofMembers = [
  ...general,
  'GET secret/subkeys/:path*',
  'GET sys/internal/ui/resultant-acl',
  'GET sys/service-health',
  'GET sys/services/:name',
  'GET sys/services/:name/check',
  'GET sys/services/:name/rollout',
  'GET sys/services/:name/status',
  'GET sys/teams/:name',
  'GET sys/teams/:team/people/list',
  'LIST sys/access-requests',
  'LIST sys/services',
  'POST sys/access-requests',
  'POST sys/access/lookup',
  'POST sys/access/principal',
  'SCAN secret/metadata/:path*',
].sort();

const callers = { member, 'approved member': approved, lead, host, service };

test.each([
  ['member', 'shop/production', ofMembers],
  ['approved member', 'shop/dev2', ofMembers],
  ['lead', 'shop2/dev', general],
  ['host', 'shop/dev2', general],
  ['service', 'shop/dev2', general],
] as const)('gives the %s no value of %s, and no change there', async (caller, folder, expected) => {
  expect(await listSuccesses(callers[caller], folder)).toEqual(expected);
});

test('checks each request of a batch', async () => {
  const headers = { 'X-Vault-Token': member.token, 'X-Vault-Namespace': 'routes' };
  const requests = ['shop/dev', 'shop/production', 'shop2/dev'].map((folder) => ({
    method: 'GET',
    path: `/v1/secret/data/${folder}/api`,
    headers,
  }));
  const options = { token: '', body: { requests }, headers: { 'Content-Type': 'application/json' } };
  const { text } = await node.client.call('POST', 'sys/batch', options);
  expect(text.match(/(?<="status":)\d+/g)?.sort()).toEqual(['200', '403', '403']);
});
