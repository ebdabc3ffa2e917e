// Entities of the root namespace use a tenant's namespace through its groups.
import { identityFacts } from '@lockstep/auth/identity/facts.generated';
import { NamespaceId } from '@lockstep/contract/ids';
import type { Runtime } from '@lockstep/server/request/runtime/runtime';
import { getNamespaceMounts } from '@lockstep/storage/mounts';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { createKvTenant, logInNewUser } from '../../../support/tenants.fixture.ts';
import type { TestClient, TestResponse } from '../../../support/test-client.ts';

let node: TestNode;
let runtime: Runtime;
let root: TestClient;
let team: TestClient;
let dev: TestClient;
let methodId: string;

beforeAll(async () => {
  node = await startTestNode();
  runtime = node.runtime;
  root = node.client;
  team = await createKvTenant(root, 'team');
  dev = await createKvTenant(team, 'dev');
  for (const session of [root, team]) await session.write('sys/auth/userpass', { type: 'userpass' });
  methodId = await team.write('identity/mfa/method/totp', { issuer: 'Team' }, 'data.method_id');
});
afterAll(() => node.close());

const createGroup = (owner: TestClient, body = {}): Promise<string> => owner.write('identity/group', body, 'data.id');
const rule = (path: string, capability: string): string => `path "${path}" { capabilities = ["${capability}"] }\n`;

describe("a tenant's MFA enforcement on a group", () => {
  const enforce = (groupId: string): Promise<TestResponse> =>
    team.call('POST', `identity/mfa/login-enforcement/${groupId}`, {
      body: {
        mfa_method_ids: [methodId],
        identity_group_ids: [groupId],
      },
    });

  /** Stores an enforcement without validation, as a concurrent request can. */
  async function storeEnforcement(groupId: string): Promise<void> {
    const mount = getNamespaceMounts(NamespaceId(String(await root.read('sys/namespaces/team', 'data.id')))).identity;
    const targets = { mountAccessors: [], mountTypes: [], entityIds: [], groupIds: [groupId] };
    const enforcement = { id: groupId, name: groupId, methodIds: [methodId], ...targets };
    const fact = identityFacts.encode({ type: 'mfaEnforcementStored', ...enforcement });
    const facts = [{ mount, factVersion: runtime.factVersion, fact }];
    await runtime.recordFacts({ facts, expects: [] }, performance.now() + 10_000);
  }

  test.each([
    ['member', 'subgroup', 'enforcement'],
    ['member', 'enforcement', 'subgroup'],
    ['subgroup', 'enforcement', 'member'],
  ] as const)("cannot be combined with an ancestor's members: %s, %s, %s", async (...order) => {
    const staff = await createGroup(root);
    const inner = await createGroup(team);
    const outer = await createGroup(team);
    const steps = {
      member: () => team.call('POST', `identity/group/id/${inner}`, { body: { member_group_ids: [staff] } }),
      subgroup: () => team.call('POST', `identity/group/id/${outer}`, { body: { member_group_ids: [inner] } }),
      enforcement: () => enforce(outer),
    };
    for (const step of order.slice(0, 2)) expect((await steps[step]()).status).toBe(204);
    expect(await steps[order[2]]()).toMatchObject({ status: 400, text: expect.stringContaining(staff) });
  });

  test("accepts the namespace's own members", async () => {
    const ids = [
      await team.write('identity/entity', {}, 'data.id'),
      await team.write('identity/entity', {}, 'data.id'),
    ];
    const group = await createGroup(team, { member_entity_ids: ids.slice(1) });
    expect((await enforce(group)).status).toBe(204);
    await team.write(`identity/group/id/${group}`, { member_entity_ids: ids });
  });

  test("gives an ancestor's existing member no access there or below, and changes nothing above", async () => {
    await root.write('sys/policies/acl/own', { policy: rule('sys/mounts', 'read') + rule('team/kv/own*', 'read') });
    await team.write('sys/policies/acl/limits', { policy: rule('kv/own-denied', 'deny') });
    const { session, entityId } = await logInNewUser(root, 'ann', ['own']);
    const inner = await createGroup(team, { member_entity_ids: [entityId], policies: ['admin'] });
    const outer = await createGroup(team, { member_group_ids: [inner], policies: ['admin', 'limits'] });
    await createGroup(dev, { member_group_ids: [outer], policies: ['admin'] });
    const paths = ['team/kv/secret', 'team/dev/kv/secret', 'team/kv/own-denied', 'team/kv/own', 'sys/mounts'];
    const check = (caller: TestClient): Promise<number[]> =>
      Promise.all(paths.map((path) => caller.status('GET', path)));
    expect(await check(session)).toEqual([200, 200, 403, 404, 200]);

    await storeEnforcement(outer);
    for (const caller of [session, (await logInNewUser(root, 'ann', ['own'])).session])
      expect(await check(caller)).toEqual([403, 403, 403, 404, 200]);
    const query = { token: session.token, paths: ['team/kv/secret'] };
    expect(await root.write('sys/capabilities', query, 'data.capabilities')).toEqual(['deny']);
    const denialId = /explain ([\w-]+)/.exec((await session.call('GET', 'team/kv/secret')).text)?.[1];
    expect((await root.send('POST', 'sys/policies/explain', { id: denialId }))['data']).toMatchObject({
      allowed_now: false,
      reason: expect.stringContaining('MFA'),
    });

    expect((await enforce(outer)).status).toBe(204);
    await team.send('DELETE', `identity/mfa/login-enforcement/${outer}`);
    expect(await check(session)).toEqual([200, 200, 403, 404, 200]);
  });
});

describe("a tenant's identity templates", () => {
  /** Two entities with the same name, metadata, alias name and group name. */
  let local: TestClient;
  let foreign: TestClient;
  let foreignId: string;

  beforeAll(async () => {
    const inside = await logInNewUser(team, 'bob');
    const above = await logInNewUser(root, 'bob');
    local = inside.session;
    foreign = above.session.with({ namespace: 'team/' });
    foreignId = above.entityId;
    for (const [owner, { entityId }] of [
      [team, inside],
      [root, above],
    ] as const) {
      await owner.write(`identity/entity/id/${entityId}`, { name: 'bob', metadata: { unit: 'sales' } });
      await createGroup(owner, { name: 'ops', member_entity_ids: [entityId] });
    }
    const members = [inside.entityId, above.entityId];
    await createGroup(team, { name: 'users', member_entity_ids: members, policies: ['templated', 'default'] });
  });

  test("in a policy do not take an ancestor's entity for the tenant's entity of the same name", async () => {
    const accessors = await Promise.all([team, root].map((owner) => owner.read('sys/auth/userpass', 'data.accessor')));
    const attributes = [
      'entity.id',
      'entity.name',
      'entity.metadata.unit',
      'groups.names.ops.name',
      'groups.names.users.name',
      ...accessors.map((accessor) => `entity.aliases.${String(accessor)}.name`),
    ];
    const policy = attributes.map((attribute) => rule(`kv/{{identity.${attribute}}}`, 'read')).join('');
    await team.write('sys/policies/acl/templated', { policy });
    const paths = ['kv/bob', 'kv/sales', 'kv/ops', 'identity/entity/name/bob', 'kv/users', `kv/${foreignId}`];
    const check = (caller: TestClient): Promise<number[]> =>
      Promise.all(paths.map((path) => caller.status('GET', path)));
    expect(await check(local)).toEqual([404, 404, 404, 200, 404, 403]);
    expect(await check(foreign)).toEqual([403, 403, 403, 403, 404, 404]);
  });

  test("in a deny rule still apply to an ancestor's entity", async () => {
    const policy = rule('kv/*', 'read') + rule('kv/{{identity.entity.name}}', 'deny');
    await team.write('sys/policies/acl/templated', { policy });
    expect([await foreign.status('GET', 'kv/bob'), await foreign.status('GET', 'kv/cy')]).toEqual([403, 404]);
  });

  // OpenBao 2.7 also finds no entity for such a caller.
  test.each([
    ['entity.name', 'bob'],
    ['entity.metadata.unit', 'sales'],
    ['groups.names.ops.name', 'ops'],
  ])("in PKI and SSH roles have no %s for an ancestor's entity", async (attribute, name) => {
    const template = `{{identity.${attribute}}}`;
    await team.write('sys/policies/acl/templated', { policy: rule('+/issue/*', 'update') });
    for (const type of ['pki', 'ssh']) await team.write(`sys/mounts/${type}-${name}`, { type });
    await team.write(`pki-${name}/root/generate/internal`, { common_name: 'CA', key_type: 'ec' });
    const domains = { allowed_domains: template, allowed_domains_template: true, allow_bare_domains: true };
    await team.write(`pki-${name}/roles/own`, { ...domains, key_type: 'ec', ttl: '1h' });
    await team.write(`ssh-${name}/config/ca`, { key_type: 'ed25519' });
    const users = { allowed_users: template, allowed_users_template: true, allow_user_certificates: true };
    await team.write(`ssh-${name}/roles/own`, { ...users, key_type: 'ca' });
    const issue = async (caller: TestClient): Promise<number[]> => [
      await caller.status('POST', `pki-${name}/issue/own`, { body: { common_name: name } }),
      await caller.status('POST', `ssh-${name}/issue/own`, { body: { valid_principals: name, key_type: 'ed25519' } }),
    ];
    expect(await issue(local)).toEqual([200, 200]);
    expect(await issue(foreign)).toEqual([400, 400]);
  });
});
