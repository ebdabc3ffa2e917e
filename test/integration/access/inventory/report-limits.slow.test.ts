// Covers what the record cannot show, and the bounds on a report's work.
import { generateKeyPairSync, sign } from 'node:crypto';
import { HttpClient } from '@lockstep/dev-cluster/admin-call';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { JsonFields, TestNode } from '../../../support/cluster/test-node.ts';
import { subscribeToEvents } from '../../../support/subscriber.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import {
  addWorkload,
  createChildNamespace,
  obtainSession,
  reportImpact,
  reportPath,
  reportTighten,
  rule,
  writePolicy,
} from './reports.fixture.ts';

const agent = new HttpClient();
let node: TestNode;
let root: TestClient;
beforeAll(async () => {
  node = await startTestNode();
  root = node.client.with({ agent });
});
afterAll(async () => {
  agent.destroy();
  await node.close();
});

async function createTenant(name: string): Promise<TestClient> {
  const api = await createChildNamespace(root, name, 'key');
  await writePolicy(api, 'key', rule('kv/data/key', 'read'));
  await writePolicy(api, 'spawn', rule('auth/token/create*', 'update'));
  return api;
}

/** Evaluates a write, or a deletion if there are no fields. */
async function listImpact(api: TestClient, path: string, fields?: JsonFields): Promise<readonly string[]> {
  const { impacted, unevaluated } = await reportImpact(
    api,
    fields === undefined ? { operation: 'delete', path } : { operation: 'write', path, fields },
  );
  const uses = impacted.items.map((use) => `${use.outcome} ${use.caller.name} ${use.display_path}`);
  return [...uses.sort(), ...unevaluated.map(() => 'unevaluated')];
}

test('destroying an old version concerns only the readers without a later one', async () => {
  const api = await createTenant('versions');
  const fast = await addWorkload(api, 'fast', 'key');
  const slow = await addWorkload(api, 'slow', 'key');
  for (const reader of [fast, slow]) await reader.api.read('kv/data/key');
  await api.write('kv/data/key', { data: { key: 'new' } });
  await fast.api.read('kv/data/key');
  expect(await listImpact(api, 'kv/destroy/key', { versions: [1] })).toEqual(['may-be-denied slow kv/key']);
  expect(await listImpact(api, 'kv/destroy/key', { versions: [1, 2] })).toHaveLength(2);
  expect((await reportPath(api, 'kv/key')).notes.join()).toContain('share a login');
});

test("an orphan token is denied when its creator's role loses a policy, and a later one may be", async () => {
  const api = await createTenant('orphans');
  const broker = await addWorkload(api, 'broker', 'spawn', 'key');
  const orphan = await obtainSession(broker.api, 'auth/token/create-orphan', { policies: ['key'] });
  await orphan.api.read('kv/data/key');
  expect(await listImpact(api, 'auth/approle/role/broker', { policies: 'spawn' })).toEqual(['denied token kv/key']);
  await api.write('auth/token/revoke', { token: orphan.token });
  expect(await listImpact(api, 'auth/approle/role/broker', { policies: 'spawn' })).toEqual([
    'may-be-denied token kv/key',
  ]);
});

test("a token role's tokens depend on the role", async () => {
  const api = await createTenant('token-roles');
  const path = 'auth/token/roles/job';
  await api.write(path, { allowed_policies: ['key'] });
  await (await obtainSession(api, 'auth/token/create/job', {})).api.read('kv/data/key');
  expect(await listImpact(api, path)).toEqual(['denied job kv/key']);
  expect(await listImpact(api, path, { allowed_policies: ['spawn'] })).toEqual(['may-be-denied job kv/key']);
  expect((await reportPath(api, 'kv/key')).can.items.map(({ principal }) => principal.path)).toContain(path);
});

test('a policy from a JWT claim is conditional for the role, and counts for its caller', async () => {
  const api = await createTenant('claims');
  const { publicKey, privateKey } = generateKeyPairSync('ed25519');
  await api.write('sys/auth/jwt', { type: 'jwt' });
  const pem = publicKey.export({ type: 'spki', format: 'pem' }).toString();
  await api.write('auth/jwt/config', { jwt_validation_pubkeys: [pem], jwt_supported_algs: ['EdDSA'] });
  const binding = { role_type: 'jwt', user_claim: 'sub', bound_audiences: 'a' };
  await api.write('auth/jwt/role/ci', {
    ...binding,
    token_policies: ['k{{.p}}'],
    token_policies_template_claims: true,
  });
  const claims = { sub: 'job', aud: 'a', p: 'ey', exp: Math.floor(Date.now() / 1_000) + 60 };
  const text = [{ alg: 'EdDSA' }, claims]
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.');
  const jwt = `${text}.${sign(null, Buffer.from(text), privateKey).toString('base64url')}`;
  await (await obtainSession(api, 'auth/jwt/login', { role: 'ci', jwt })).api.read('kv/data/key');
  expect((await reportPath(api, 'kv/key')).can.items.map(({ conditions }) => conditions.join())).toEqual([
    'template',
    'login',
    '',
  ]);
  expect(await listImpact(api, 'sys/policies/acl/key')).toEqual(['denied job kv/key']);
  expect(await listImpact(api, 'auth/jwt/role/ci', { token_policies: [] })).toContain('may-be-denied job kv/key');
});

test('a subscriber without events depends on the rules for its events', async () => {
  const subscribe = rule('sys/events/subscribe/*', 'read');
  const events = 'path "kv/*" { capabilities = ["list", "subscribe"] subscribe_event_types = ["*"] }\n';
  await writePolicy(root, 'watch', subscribe, events);
  const subscriber = await subscribeToEvents(
    node,
    'kv*',
    (await obtainSession(root, 'auth/token/create', { policies: ['watch'] })).token,
  );
  onTestFinished(() => subscriber.close());
  const change = (policy: string) => listImpact(root, 'sys/policies/acl/watch', { policy });
  expect(await change((await reportTighten(root, 'watch')).policy)).toEqual([]);
  expect(await change(subscribe + events + rule('other/*', 'read'))).toEqual([]);
  // A more specific rule without `subscribe` ends the events of its paths.
  for (const policy of [subscribe, subscribe + events + rule('kv/data/key', 'read')])
    expect(await change(policy)).toEqual(['may-be-denied token sys/events/subscribe/kv*']);
});

test('does not present a hidden value or the deletion of an ACME server as harmless', async () => {
  await root.write('identity/group/name/staff', { policies: ['default'] });
  await root.write('sys/mounts/pki', { type: 'pki' });
  await root.write('pki/config/cluster', { path: `${node.http}/v1/pki` });
  await root.write('pki/config/acme', { enabled: true });
  expect(await listImpact(root, 'sys/mounts/pki')).toContain('unevaluated');
  expect(await listImpact(root, 'identity/group/name/staff', { policies: null })).toEqual(['unevaluated']);
});

test('refuses small changes that would fill the memory with copies of a large record', async () => {
  const path = 'identity/entity/name/large';
  await root.write(path, {
    metadata: Object.fromEntries(Array.from({ length: 64 }, (_, at) => [`k${at}`, 'v'.repeat(512)])),
  });
  const changes = Array.from({ length: 1_100 }, (_, at) => ({
    operation: 'write',
    path,
    fields: { policies: [`p${at}`] },
  }));
  expect((await root.call('POST', 'sys/access/impact', { body: { changes } })).status).toBe(413);
});

test('refuses a page that nested groups make too large', async () => {
  const api = await createChildNamespace(root, 'nested');
  await writePolicy(api, 'wide', ...Array.from({ length: 40 }, (_, at) => rule(`kv/${at}`, 'read')));
  const { id: name } = await api.write<{ readonly id: string }>('identity/group/name/inner');
  for (let depth = 0, id = name; depth < 30; depth++)
    ({ id } = await api.write<{ readonly id: string }>('identity/group', {
      name: `${depth}`.padEnd(500, 'g'),
      member_group_ids: [id],
      policies: depth < 5 ? [] : ['wide'],
    }));
  expect((await api.call('POST', 'sys/access/principal', { body: { name, limit: 1_000 } })).status).toBe(413);
  expect((await api.call('POST', 'sys/access/principal', { body: { name, limit: 10 } })).status).toBe(200);
});
