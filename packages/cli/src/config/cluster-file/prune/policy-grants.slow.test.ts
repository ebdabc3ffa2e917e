import { rootCertificates } from 'node:tls';
import type { Json, JsonObject } from '@lockstep/client/client';
import { listMountTypes } from '@lockstep/test/support/mount-types.fixture';
import { recordOlderUser } from '@lockstep/test/support/older-roles.fixture';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { formatValue } from '../../../program/output.ts';
import { type ClusterFileHarness, openClusterFileHarness } from '../cluster-file.fixture.ts';
import { getNestedObject } from '../writable-paths.ts';

let cluster: ClusterFileHarness;
beforeAll(async () => {
  cluster = await openClusterFileHarness();
});
afterAll(() => cluster.close());

/** The fields without which a write fails, by the start of its path. */
const requiredFields: { readonly [prefix: string]: JsonObject } = {
  'auth/aws/role': { bound_iam_principal_arn: 'arn:aws:iam::111122223333:role/*' },
  'auth/cert/certs': { certificate: rootCertificates[0] ?? '', allowed_dns_sans: 'a.example.com' },
  'auth/github/config': { organization: 'acme', organization_id: 7, base_url: 'http://127.0.0.1:1/' },
  'auth/jwt/role': { user_claim: 'sub', role_type: 'jwt', bound_subject: 'a' },
  'auth/kubernetes/role': { bound_service_account_names: 'a', bound_service_account_namespaces: 'a' },
  'auth/ldap/config': { url: 'ldaps://127.0.0.1:1', userdn: 'dc=test' },
  'auth/oidc/role': { user_claim: 'sub', role_type: 'jwt', bound_subject: 'a' },
  'auth/spiffe/role': { workload_id_patterns: 'a' },
  'auth/userpass/users': { password: 'a' },
};
const getRequiredFields = (path: string): JsonObject =>
  Object.entries(requiredFields).find(([prefix]) => path.startsWith(prefix))?.[1] ?? {};

/** Returns the fields with `grantsPolicies` of every write route that the server publishes. */
async function listGrantingRoutes(): Promise<readonly (readonly [string, readonly string[]])[]> {
  const paths = getNestedObject(Object((await cluster.node.call('GET', 'sys/internal/specs/openapi')).body), 'paths');
  // A token or an invitation is a credential with a lifetime, and not configuration.
  return Object.keys(paths)
    .filter((template) => !template.startsWith('/auth/token/create') && template !== '/sys/users/{name}/invite')
    .flatMap((template) =>
      ['post', 'patch'].flatMap((method) => {
        const fields = getNestedObject(
          paths,
          template,
          method,
          'requestBody',
          'content',
          'application/json',
          'schema',
          'properties',
        );
        const names = Object.keys(fields).filter(
          (name) => 'x-lockstep-grants-policies' in getNestedObject(fields, name),
        );
        return names.length === 0 ? [] : [[template.slice(1), names] as const];
      }),
    );
}

/** Gives each route a resource of its own. `path` may be below it, as in `role/n1/policies`. */
function selectPaths(template: string, index: number): { readonly path: string; readonly resource: string } {
  const path = template.replace(/\{\w+\}/, `n${index}`);
  return { path, resource: path.replace(/(n\d+)\/.*/, '$1') };
}

const auth = Object.fromEntries(listMountTypes('auth').map((type) => [type, { type }]));
const read = async (path: string): Promise<JsonObject> => Object((await cluster.node.call('GET', path)).body['data']);
const drift = async (file: object): Promise<readonly string[]> => {
  const { code, out, err } = await cluster.lockstep('drift --prune --format json', file);
  expect(err).toBe('');
  const paths = JSON.parse(out).map(({ path }: { path: string }) => path);
  expect(code).toBe(paths.length === 0 ? 0 : 2);
  return paths;
};

/** One use of a route: its request, and the resource that `drift` must then report. */
type Use = readonly [path: string, body: JsonObject, reported: string];

/** Creates the identities that a use needs, which grant nothing so far. Returns the uses of the identity routes. */
async function prepareIdentityUses(namespace: string): Promise<{ readonly [template: string]: Use }> {
  const create = async (path: string, body: JsonObject = {}) => (await cluster.write(namespace + path, body))['id'];
  const mount_accessor = (await read(`${namespace}sys/auth/userpass`))['accessor'];
  const addAlias = (kind: string, name: string, owner: Json = '') =>
    create(`identity/${kind}-alias`, { name, mount_accessor, canonical_id: owner });
  const getId = async (kind: string, name: string) => (await read(`${namespace}identity/${kind}/name/${name}`))['id'];
  const policies = ['admin'];
  const uses: { [template: string]: Use } = {};
  for (const kind of ['entity', 'group']) {
    const named = `identity/${kind}/name`;
    const id = kind === 'entity' ? await create(`${named}/by-id`) : await getId(kind, 'by-id');
    uses[`identity/${kind}`] = [`identity/${kind}`, { name: 'new', policies }, `${named}/new`];
    uses[`${named}/{name}`] = [`${named}/by-name`, { policies }, `${named}/by-name`];
    uses[`identity/${kind}/id/{id}`] = [`identity/${kind}/id/${formatValue(id)}`, { policies }, `${named}/by-id`];
  }
  for (const folder of aliasFolders) {
    const kind = folder === 'group-alias' ? 'group' : 'entity';
    const path = `identity/${folder}`;
    const owner = `identity/${kind}/name/${folder}`;
    uses[path] = [path, { name: `${folder}-new`, mount_accessor, canonical_id: await getId(kind, folder) }, owner];
    const id =
      kind === 'entity'
        ? await addAlias(kind, `${folder}-old`)
        : Object((await read(`${namespace}${owner}-2`))['alias']).id;
    const moved = { name: `${folder}-moved`, canonical_id: await getId(kind, `${folder}-2`) };
    uses[`${path}/id/{id}`] = [`${path}/id/${formatValue(id)}`, moved, `${owner}-2`];
  }
  const record = 'sys/service-owners/by-id';
  const rule = 'sys/access-rules/by-id';
  uses['sys/service-owners/{name}'] = [record, { runs_on: [], policies }, record];
  uses['sys/access-rules/{name}'] = [rule, { requesters: 'by-id', approvers: 'by-id', auth_mount: 'userpass' }, rule];
  const source = await create('identity/entity/name/source');
  await addAlias('entity', 'source', source);
  const merge = { from_entity_ids: source, to_entity_id: await getId('entity', 'target') };
  return { ...uses, 'identity/entity/merge': ['identity/entity/merge', merge, 'identity/entity/name/target'] };
}

const aliasFolders = ['alias', 'entity-alias', 'group-alias'];
const admin = { policies: ['admin'] };
const identity = {
  ...Object.fromEntries(
    ['alias', 'alias-2', 'entity-alias', 'entity-alias-2', 'target'].map((name) => [`entities/${name}`, admin]),
  ),
  'groups/by-id': {},
  'groups/group-alias': { ...admin, type: 'external' },
  'groups/group-alias-2': { ...admin, type: 'external', aliases: { userpass: 'admins' } },
};

describe.each(['', 'team/'])('in the namespace "%s"', (namespace) => {
  const toFile = (sections: object): object => (namespace === '' ? sections : { namespaces: { team: sections } });

  test('drift reports the use of every route that can grant a policy', async () => {
    const file = toFile({ auth, identity });
    expect((await cluster.lockstep('apply', file)).code).toBe(0);
    const identityUses = await prepareIdentityUses(namespace);
    const before = await drift(file);
    // LDAP returns a configuration even if none was written.
    expect(before.filter((path) => path.startsWith(namespace))).toEqual([`${namespace}auth/ldap/config`]);
    // An access rule names no policy, but grants those of its group.
    const routes = [...(await listGrantingRoutes()), ['sys/access-rules/{name}', []] as const];
    expect(routes.length).toBeGreaterThan(20);
    const expected: string[] = [];
    for (const [index, [template, fields]] of routes.entries()) {
      const { path, resource } = selectPaths(template, index);
      const generic: Use = [
        path,
        { ...(path === resource && getRequiredFields(path)), [fields[0] ?? '']: 'admin' },
        resource,
      ];
      const [target, body, reported] = identityUses[template] ?? generic;
      if (resource !== path && !(template in identityUses))
        await cluster.write(namespace + resource, getRequiredFields(path));
      await cluster.write(namespace + target, body);
      expected.push(namespace + reported);
    }
    expect(new Set(expected).size).toBe(routes.length);
    expect((await drift(file)).toSorted()).toEqual([...new Set([...before, ...expected])].toSorted());
  });
});

test('an export declares every grant, and a change of each granting field is found and reverted', async () => {
  const file = parse((await cluster.lockstep('export')).out);
  expect(await drift(file)).toEqual([]);
  const routes = [...(await listGrantingRoutes()).entries()].filter(([, [template]]) => template.startsWith('auth/'));
  for (let position = 0; routes.some(([, [, fields]]) => position < fields.length); position++) {
    const objects: { [path: string]: object } = {};
    for (const [index, [template, { [position]: field }]] of routes) {
      if (field === undefined) continue;
      const { path, resource } = selectPaths(template, index);
      const value = field.endsWith('template_claims') ? true : `other-${field}`;
      await cluster.write(path, { ...(path === resource && getRequiredFields(path)), [field]: value });
      objects[resource] = file.objects[resource];
    }
    const { code, out } = await cluster.lockstep('apply', { objects });
    expect([code, out.match(/(?<=^[~!] ).*/gm)?.toSorted()]).toEqual([0, Object.keys(objects).toSorted()]);
  }
});

describe('in a namespace of its own', () => {
  const run = async (line: string, file: object, token?: string) =>
    await cluster.lockstep(`${line} --ns own`, file, token);
  const file = { auth: { people: { type: 'userpass' } }, objects: { 'auth/people/users/ann': { password: 'a' } } };

  test("reports a login's entity only once it has a policy, and apply fails if it keeps it", async () => {
    await cluster.write('sys/namespaces/own');
    await run('apply', file);
    const { entity_id: id } = await cluster.write('own/auth/people/login/ann', { password: 'a' });
    expect(await run('drift --prune', file)).toEqual({ code: 0, out: 'Nothing differs.\n', err: '' });
    await cluster.write(`own/identity/entity/id/${formatValue(id)}`, { name: 'ann', ...admin });
    const applied = await run('apply --prune --yes', file);
    expect(applied).toMatchObject({ code: 2, err: expect.stringContaining('such as identity/entity/name/ann') });
    expect(await run('drift --prune', file)).toMatchObject({
      code: 2,
      out: expect.stringContaining('? identity/entity/name/ann'),
    });
    await run('apply --prune --yes --accept-loss identity/entity/name', file);
    expect((await run('drift --prune', file)).code).toBe(0);
  });

  test('reports an undeclared member of a declared group, because its aliases are not compared', async () => {
    await cluster.write('own/identity/entity/name/Bob');
    const groups = { 'groups/ops': { ...admin, members: ['Bob'] } };
    await run('apply', { identity: groups });
    const { out } = await run('plan --prune --accept-loss identity/entity/name', { ...file, identity: groups });
    expect(out.match(/^[-?] .*/gm)).toEqual(['? identity/entity/name/Bob']);
    expect((await run('drift --prune', { ...file, identity: { ...groups, 'entities/bob': {} } })).code).toBe(0);
  });

  test('reports a collection that the token may not list', async () => {
    const policy =
      'path "*" { capabilities = ["read", "list", "sudo"] }\npath "auth/token/roles/*" { capabilities = ["deny"] }';
    await cluster.write('own/sys/policies/acl/ci', { policy });
    const { client_token: token } = await cluster.write('own/auth/token/create', { policies: ['ci'] });
    expect((await run('drift --prune', file, formatValue(token))).out).toMatch(
      /^\? auth\/token\/roles\n.*may not examine/m,
    );
  });

  test('reports nothing in a namespace without contents, or with prune: false', async () => {
    const listOwn = async (own: object) =>
      (await drift({ namespaces: { own } })).filter((path) => path.startsWith('own/'));
    expect(await listOwn(file)).toEqual(['own/identity/group/name/ops']);
    expect([await listOwn({}), await listOwn({ ...file, prune: false })]).toEqual([[], []]);
  });
});

describe('in a new namespace', () => {
  const open = async (name: string) => {
    const { id } = await cluster.write(`sys/namespaces/${name}`);
    return {
      id: formatValue(id),
      write: (path: string, body?: JsonObject) => cluster.write(`${name}/${path}`, body),
      invite: async (user: string) => {
        const { secret = '' } = await cluster.write(`${name}/sys/users/${user}/invite`);
        await cluster.write(`${name}/sys/users/${user}/accept`, { secret, password: 'a long password' });
      },
      logIn: async (user: string) =>
        (await cluster.node.call('POST', `${name}/auth/userpass/login/${user}`, { body: { password: 'a' } })).status,
      /** Returns the first line of each entry of the plan. */
      run: async (line: string, file: object, exitCode = 0): Promise<readonly string[]> => {
        const { code, out, err } = await cluster.lockstep(`${line} --ns ${name}`, file);
        expect(code, err).toBe(exitCode);
        return out.match(/^[-+~?] .*/gm) ?? [];
      },
    };
  };

  test('deletes removed logins after its question, also the last of a mount and those of a removed mount', async () => {
    const { run, logIn } = await open('logins');
    const userpass = { type: 'userpass' };
    const identity = { 'entities/mia': { aliases: { userpass: 'mia' } }, 'groups/ops': { ...admin, members: ['mia'] } };
    const objects = {
      'auth/userpass/users/mia': { password: 'a', token_ttl: '8h', token_max_ttl: '8h' },
      'auth/approle/role/ci': {},
      'auth/old/users/ann': { password: 'a' },
    };
    const auth = { userpass, approle: { type: 'approle' } };
    await run('apply', { auth: { ...auth, old: userpass }, objects, identity });
    await run('apply --prune', { auth, identity }, 1);
    expect(await logIn('mia')).toBe(200);
    expect((await run('apply --prune --yes', { auth, identity })).toSorted()).toEqual([
      '- auth/approle/role/ci',
      '- auth/userpass/users/mia',
      '- sys/auth/old',
    ]);
    expect(await logIn('mia')).toBe(400);
  });

  test('keeps the invited user of a declared entity, and a disabled entity, whose logins would work again', async () => {
    const { write, run, invite } = await open('invited');
    const file = {
      auth: { userpass: { type: 'userpass' } },
      identity: { 'entities/ann': { aliases: { userpass: 'ann' } } },
    };
    await run('apply', file);
    await invite('ann');
    await write('auth/userpass/users/ann', { token_ttl: '1h', token_max_ttl: 0 });
    await write('identity/entity/name/eve', { ...admin, disabled: true });
    expect(await run('apply --prune --yes', file, 2)).toEqual(['? identity/entity/name/eve']);
  });

  test('deletes an invited user that a file declared and then omits', async () => {
    const { run, invite } = await open('adopted');
    const file = {
      auth: { userpass: { type: 'userpass' } },
      identity: { 'entities/ann': { aliases: { userpass: 'ann' } }, 'groups/ops': { ...admin, members: ['ann'] } },
    };
    await run('apply', file);
    await invite('ann');
    // Removing the user from an export would not delete it, so only its entity is exported.
    const exported = parse((await cluster.lockstep('export --ns adopted')).out);
    expect(exported.objects ?? {}).not.toHaveProperty(['auth/userpass/users/ann']);
    expect(await run('plan --prune', exported)).toEqual([]);
    await run('apply', { ...file, objects: { 'auth/userpass/users/ann': { token_ttl: '8h', token_max_ttl: '8h' } } });
    expect(await run('apply --prune --yes', file)).toEqual(['- auth/userpass/users/ann']);
  });

  test.each([{ invited: true }, { ignore_changes: ['invited'] }])(
    'refuses a user with %j, whom the removal from the file would not delete',
    async (user) => {
      const identity = { 'entities/ann': { aliases: { userpass: 'Ann' } } };
      const file = { identity, objects: { 'auth/userpass/users/ann': user } };
      const { code, err } = await cluster.lockstep('plan', file);
      expect([code, err]).toEqual([1, expect.stringMatching(/users\/ann would outlast its removal.*invited/s)]);
    },
  );

  test('fails, and deletes nothing, if an earlier release may have invited the user of a declared entity', async () => {
    const { id, write, run } = await open('older');
    const identity = { 'entities/ann': { aliases: { userpass: 'ann' } } };
    const file = { auth: { userpass: { type: 'userpass' } }, identity };
    await run('apply', file);
    await recordOlderUser(cluster.node, id, 'ann');
    expect(await run('plan --prune', { ...file, objects: { 'auth/userpass/users/ann': {} } })).toEqual([]);
    expect(await run('apply --prune --yes', file, 2)).toEqual(['? auth/userpass/users/ann']);
    expect(await run('apply --prune --yes', { auth: { approle: { type: 'approle' } }, identity }, 2)).toEqual([
      '+ sys/auth/approle',
      '? sys/auth/userpass',
      '? auth/userpass/users/ann',
    ]);
    await write('auth/userpass/users/ann', { invited: true });
    expect(await run('apply --prune --yes', file)).toEqual(['- sys/auth/approle']);
  });

  test('reports an undeclared configuration, which decides who may use the declared roles', async () => {
    const { write, run } = await open('trust');
    const role = { ...getRequiredFields('auth/kubernetes/role'), token_policies: ['admin'] };
    const file = { auth: { k8s: { type: 'kubernetes' } }, objects: { 'auth/k8s/role/a': role } };
    await run('apply', file);
    expect(await run('plan --prune', file)).toEqual([]);
    await write('auth/k8s/config', { kubernetes_host: 'https://127.0.0.1:1', kubernetes_ca_cert: rootCertificates[0] });
    expect(await run('plan --prune', file)).toEqual(['? auth/k8s/config']);
  });

  test('deletes the identities that a path cannot name, and no other', async () => {
    const { write, run } = await open('names');
    const file = { identity: { 'groups/ops': {}, 'entities/ops': {} } };
    await run('apply', file);
    const names = ['..', '/ops', 'ops/'];
    for (const name of names)
      for (const kind of ['entity', 'group']) await write(`identity/${kind}`, { name, ...admin });
    expect((await run('apply --prune --yes', file)).toSorted()).toEqual(
      ['entity', 'group'].flatMap((kind) => names.map((name) => `- identity/${kind}/name/${name}`)),
    );
    expect(await run('drift --prune', file)).toEqual([]);
  });

  test.each(['mia ', ' mia'])('reports a member that was replaced by the entity "%s"', async (name) => {
    const { write, run } = await open(`spaces-${name.indexOf(' ')}`);
    const file = { identity: { 'entities/mia': {}, 'groups/ops': { ...admin, members: ['mia'] } } };
    await run('apply', file);
    const { id } = await write('identity/entity', { name });
    await write('identity/group/name/ops', { member_entity_ids: [formatValue(id)] });
    expect(await run('apply', file)).toEqual(['~ identity/group/name/ops']);
  });

  test('keeps a group that a declared group lists as a member', async () => {
    const { write, run } = await open('nested');
    for (const name of ['Team', 'other']) await write(`identity/group/name/${name}`);
    const file = { identity: { 'groups/ops': { ...admin, member_groups: ['Team'] } } };
    await run('apply', file);
    expect(await run('apply --prune --yes', file, 2)).toEqual([
      '? identity/group/name/Team',
      '- identity/group/name/other',
    ]);
  });

  test('--accept-loss names one resource or a collection, and not a prefix', async () => {
    const { write, run } = await open('prefixes');
    for (const name of ['a', 'a/b']) await write('identity/entity', { name, ...admin });
    await write('sys/mounts/team/keys', { type: 'transit' });
    await write('team/keys/keys/a');
    const listDeleted = async (...paths: readonly string[]) => {
      const line = `plan --prune ${paths.map((path) => `--accept-loss ${path}`).join(' ')}`;
      return (await run(line, { mounts: { apps: { type: 'kv' } } })).filter((entry) => entry.startsWith('-'));
    };
    expect(await listDeleted('identity/entity/name/a', 'sys/mounts/team', '/')).toEqual(['- identity/entity/name/a']);
    expect(await listDeleted('sys/mounts')).toEqual(['- sys/mounts/team/keys']);
  });

  test('does not delete a policy or mount that the file declares by another path', async () => {
    const { write, run } = await open('aliases');
    await write('sys/mounts/tuned', { type: 'transit' });
    const policy = 'path "a" { capabilities = ["read"] }';
    await write('sys/policies/acl/web', { policy });
    const objects = { 'sys/policy/web': { policy }, 'sys/mounts/tuned/tune': { description: 'a' } };
    const file = { mounts: { apps: { type: 'kv' } }, policies: { other: policy }, objects };
    expect((await run('plan --prune', file)).filter((entry) => entry.startsWith('-'))).toEqual([]);
  });

  test('creates a resource after the one that it requires, in any order of declaration', async () => {
    const { run } = await open('order');
    const objects = {
      'identity/oidc/role/a': { key: 'a' },
      'identity/oidc/key/a': {},
      'pki/config/acme': { enabled: true },
      'pki/config/cluster': { path: 'https://127.0.0.1:1/v1/pki' },
    };
    expect(await run('apply', { mounts: { pki: { type: 'pki' } }, objects })).toHaveLength(5);
  });
});
