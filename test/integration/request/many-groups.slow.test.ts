import { generateKeyPairSync, randomUUID, sign } from 'node:crypto';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import { lookUpSelf } from '../../support/fleet.fixture.ts';
import type { TestClient } from '../../support/test-client.ts';
import { decodeClaims, RelyingParty, setUpProvider } from '../api/oidc-provider/relying-party.fixture.ts';

const node = await startTestNode();
const root = node.client;
const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
/** Entra ID names groups by UUID. Each has an alias and a policy name of its own. */
const names = Array.from({ length: 1_025 }, () => randomUUID());
let groupIds: readonly string[];

async function createMany(count: number, create: (index: number) => Promise<string>): Promise<readonly string[]> {
  const ids: string[] = [];
  while (ids.length < count) {
    const length = Math.min(50, count - ids.length);
    ids.push(...(await Promise.all(Array.from({ length }, (_, index) => create(ids.length + index)))));
  }
  return ids;
}

const createGroup = (fields = {}) => root.write('identity/group', fields, 'data.id');

function logIn(sub: string, groups: readonly string[]): Promise<TestClient> {
  const input = [{ alg: 'ES256' }, { sub, aud: 'test', groups, exp: Math.floor(Date.now() / 1000) + 60 }]
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.');
  const signature = sign('sha256', Buffer.from(input), { key: privateKey, dsaEncoding: 'ieee-p1363' });
  return root.obtainToken('auth/jwt/login', { role: 'web', jwt: `${input}.${signature.toString('base64url')}` });
}

/** Returns the most CPU time that one turn of the event loop takes during `work`. */
async function measureLongestTurnMs(work: () => Promise<unknown>): Promise<number> {
  let previous = process.threadCpuUsage();
  let longestMs = 0;
  const sample = () => {
    const { user, system } = process.threadCpuUsage(previous);
    previous = process.threadCpuUsage();
    longestMs = Math.max(longestMs, (user + system) / 1000);
  };
  const timer = setInterval(sample, 1);
  await work().finally(() => clearInterval(timer));
  sample();
  return longestMs;
}

beforeAll(async () => {
  await setUpProvider(root);
  await root.write('sys/auth/jwt', { type: 'jwt' });
  const pem = publicKey.export({ type: 'spki', format: 'pem' }).toString();
  await root.write('auth/jwt/config', { jwt_validation_pubkeys: [pem] });
  const role = { role_type: 'jwt', user_claim: 'sub', bound_audiences: 'test', groups_claim: 'groups' };
  await root.write('auth/jwt/role/web', role);
  const mount_accessor = await root.read<string>('sys/auth/jwt', 'data.accessor');
  groupIds = await createMany(names.length, async (index) => {
    const name = names[index];
    const id = await createGroup({ name, type: 'external', policies: `app-${index}` });
    await root.write('identity/group-alias', { name, mount_accessor, canonical_id: id });
    return id;
  });
  await root.write('sys/policy/app-149', { policy: 'path "sys/mounts" { capabilities = ["read"] }' });
  await root.write('sys/policy/app-999', { policy: 'path "sys/mounts" { capabilities = ["deny"] }' });
});
afterAll(() => node.close());

test('a login gets the policies of each of its groups, and is refused if it would lose some', async () => {
  for (const [count, status] of [
    [150, 200],
    [1_000, 403],
    [999, 200],
    [149, 403],
  ] as const) {
    const ann = await logIn('ann', names.slice(0, count));
    expect(await lookUpSelf(ann, 'identity_policies')).toHaveLength(count);
    expect(await ann.status('GET', 'sys/mounts')).toBe(status);
  }
  await expect(logIn('ann', names)).rejects.toThrow('at most 1024 group aliases');
});

test('joining or leaving 1,000 groups blocks the event loop for less than half of the shortest election timeout', async () => {
  for (const groups of [names.slice(0, 1_000), names.slice(0, 1_000), []])
    expect(await measureLongestTurnMs(() => logIn('bob', groups))).toBeLessThan(250);
});

test('a token can have a policy of its own for each of 1,000 groups, as LDAP and GitHub mappings give', async () => {
  const token_policies = names.slice(0, 1_000).map((_, index) => `app-${index}`);
  await root.write('auth/userpass/users/kim', { password: 'pw', token_policies });
  const kim = await root.obtainToken('auth/userpass/login/kim', { password: 'pw' });
  expect(await lookUpSelf(kim, 'policies')).toHaveLength(1_001);
  await kim.write('cubbyhole/note', { text: 'hello' });
});

test('an ID token names all 300 groups of an entity', async () => {
  const eve = await logIn('eve', []);
  const member_entity_ids = await lookUpSelf(eve, 'entity_id');
  await createMany(300, () => createGroup({ member_entity_ids }));
  const tokens = await (await RelyingParty.register(root, 'wiki')).logIn(eve, { scope: 'openid profile' });
  expect(decodeClaims(tokens['id_token'])['groups']).toHaveLength(300);
});

test('an entity can write, renew and use an application at the limits, and is denied above them', async () => {
  const joe = await logIn('joe', names.slice(1));
  const member_entity_ids = await lookUpSelf(joe, 'entity_id');
  await expect(createGroup({ member_entity_ids })).rejects.toThrow('is in 1024 groups already');
  const from_entity_ids = await lookUpSelf(await logIn('joseph', names.slice(0, 1)), 'entity_id');
  const conflicting_alias_ids_to_keep = await root.read<string>(
    `identity/entity/id/${member_entity_ids}`,
    'data.aliases.0.id',
  );
  const merge = { to_entity_id: member_entity_ids, from_entity_ids, conflicting_alias_ids_to_keep };
  expect((await root.call('POST', 'identity/entity/merge', { body: merge })).text).toContain('more than 1024 groups');
  const parents = await createMany(1_024, (at) =>
    createGroup({ member_group_ids: groupIds[at + 1], policies: `team-${at}` }),
  );
  await joe.write('cubbyhole/note', { text: 'hello' });
  await joe.write('auth/token/renew-self');
  const tokens = await (await RelyingParty.register(root, 'shop')).logIn(joe, { scope: 'openid profile' });
  expect(decodeClaims(tokens['id_token'])['groups']).toHaveLength(2_048);
  await createGroup({ member_group_ids: parents[0] });
  expect((await joe.call('GET', 'auth/token/lookup-self')).text).toContain('more than 2048 groups');
});
