// Tests the logic of the console's generated forms against a real node, for every resource that the console discovers.
import { rootCertificates } from 'node:tls';
import { isDeepStrictEqual } from 'node:util';
import type { JsonObject } from '@lockstep/console/api/fields';
import { buildEnableBody, listMounts } from '@lockstep/console/api/mounts';
import { ApiError, type Requester } from '@lockstep/console/api/request';
import { declareMount, declareResource, formatClusterFile } from '@lockstep/console/forms/cluster-file';
import { collectChanges, getInitialInput, listApplicableFields } from '@lockstep/console/forms/draft';
import {
  createResource,
  editResource,
  getResourcePath,
  readResource,
  type ResourceRef,
  readSeenResource,
} from '@lockstep/console/forms/resources';
import type { ResourceType } from '@lockstep/console/forms/schema';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { startTestNode } from '../support/cluster/test-cluster.ts';
import type { TestNode } from '../support/cluster/test-node.ts';
import { runWithClusterFile } from './apply-cluster-file.ts';
import { createRequester, createSamples, editLatest, pickOtherInput, samples, secret } from './resource-samples.ts';
import { describeUnstoredChanges } from './unstored-changes.ts';

let node: TestNode;
let types: readonly ResourceType[];
let resources: readonly ResourceRef[];

let request: Requester;
const find = (path: string, name = ''): ResourceRef => ({
  type: types.find((type) => `${type.mount}/${type.path}` === path)!,
  name,
});
const read = async (resource: ResourceRef): Promise<JsonObject> => (await readResource(request, resource))!;

beforeAll(async () => {
  node = await startTestNode();
  request = createRequester(node);
  ({ types, resources } = await createSamples(node));
});
afterAll(() => node.close());

it('finds the roles, users and configurations of each mount', () => {
  const list = (mount: string): readonly string[] =>
    types.filter((type) => type.mount === mount).map(({ path }) => path);
  expect(list('database')).toEqual(['config', 'roles', 'static-roles']);
  expect(list('auth/ldap').toSorted()).toEqual(['config', 'groups', 'users']);
  expect(list('auth/approle')).toEqual(['role']);
  expect(list('identity').slice(0, 2)).toEqual(['entity/name', 'group/name']);
  expect(list('identity').filter((path) => path.endsWith('/id'))).toEqual(['entity-alias/id', 'group-alias/id']);
  expect(find('auth/userpass/users').type.createForm.fields.slice(0, 4)).toMatchObject([
    { name: 'password', isCommon: true, isSensitive: true },
    { name: 'token_policies', isCommon: true },
    { name: 'token_ttl', isCommon: true, type: 'duration' },
    { isCommon: false },
  ]);
});

it('leaves a declared secret that is not a string out of the cluster file', () => {
  const entry = declareResource(find('auth/jwt/config'), undefined, { provider_config: { provider: secret } });
  expect(entry?.fields).toEqual({ ignore_changes: ['provider_config'] });
});

it('has hints only for fields and actions that exist', async () => {
  const { paths } = (await node.call('GET', 'sys/internal/specs/openapi')).body as { paths: JsonObject };
  const unknown = Object.entries(paths).flatMap(([path, item]) => {
    const { post } = JSON.parse(JSON.stringify(item));
    const hints = post?.['x-lockstep-form'] ?? {};
    const known = { ...post?.requestBody?.content['application/json'].schema.properties, ...hints.properties };
    return (hints.common ?? []).filter((name: string) => !(name in known)).map((name: string) => `${path} ${name}`);
  });
  expect(unknown).toEqual([]);
  const templates = Object.keys(paths).map((path) => path.replace(/\{\w+\}/, '{name}'));
  for (const { mount, actions } of types)
    for (const { path } of actions) expect(templates).toContain(`/${mount}/${path}`);
});

/** Reports whether the server derives a response field from the edited one. */
function isDerived(name: string, edited: string): boolean {
  const pairs = ['key_type key_bits', 'key_type signature_bits', 'safety_buffer revoked_safety_buffer'];
  return `token_${name}` === edited || name === edited || pairs.includes(`${edited} ${name}`);
}

describe('editing', () => {
  it('changes only the edited field, for each field of each resource', async () => {
    const unexpected: string[] = [];
    const unstored: string[] = [];
    const unreadable: string[] = [];
    let edits = 0;
    const editEveryField = async (resource: ResourceRef): Promise<void> => {
      const { editForm } = resource.type;
      const fields = editForm.fields.filter(
        ({ name, isSensitive }) =>
          !isSensitive &&
          !/^(plugin_name|connection_url|db_name|key_type|role_type|url|resolve_aws_unique_ids)$/.test(name),
      );
      const extra =
        resource.type.mount === 'database' && resource.type.path === 'config' ? { verify_connection: false } : {};
      let before = await read(resource);
      // A write without changes must succeed, or every edit would count as rejected.
      await editLatest(request, resource, extra);
      // The first field is edited again, so that a reset of the last one is noticed.
      for (const field of [...fields, ...fields.slice(0, 1)]) {
        const draft = { [field.name]: pickOtherInput(field, getInitialInput(field, before)) };
        const changes = { ...collectChanges(editForm, before, draft), ...extra };
        const isAccepted = await editLatest(request, resource, changes).then(
          () => true,
          (error: ApiError) => {
            expect(error.status, error.message).toBe(error.message.includes('see config/cluster') ? 500 : 400);
            return false;
          },
        );
        if (!isAccepted) continue;
        edits += 1;
        const after = await read(resource);
        const path = getResourcePath(resource);
        unstored.push(...describeUnstoredChanges(editForm, changes, after).map((text) => `${path}: ${text}`));
        if (field.name in changes && after[field.name] === undefined && field.isWriteOnly !== true)
          unreadable.push(`${path} ${field.name}`);
        for (const { name } of editForm.fields)
          if (!isDerived(name, field.name) && !isDeepStrictEqual(before[name], after[name]))
            unexpected.push(`${getResourcePath(resource)}: ${field.name} changed ${name}`);
        before = after;
      }
    };
    const results = await Promise.allSettled(resources.map(editEveryField));
    expect(results.filter(({ status }) => status === 'rejected')).toEqual([]);
    expect(unexpected).toEqual([]);
    expect(edits).toBeGreaterThan(250);
    // The server warns that `no_store` takes priority.
    expect(unstored).toEqual(['pki/roles/sample: Generate lease was not saved as entered. It is off.']);
    // These are options of a request, or are read under another name. Any other such field needs `showOnlyIf`, or
    // `writeOnly` and a place in the object's state.
    expect([...new Set(unreadable)].toSorted()).toEqual([
      'auth/aws/role/sample imported_role_id',
      'auth/jwt/config skip_jwks_validation',
      'auth/spiffe/config defer_bundle_fetch',
      'database/config/sample disable_automated_rotation',
      'database/config/sample verify_connection',
      'spiffe/federation/sample defer_bundle_fetch',
    ]);
  });

  it("keeps a user's password, and a change that was made after the form was opened", async () => {
    const user = find('auth/userpass/users', 'ada');
    await createResource(request, user, { password: secret });
    await editLatest(request, user, { token_ttl: '1h' });
    await node.data('POST', 'auth/userpass/login/ada', { password: secret });

    const role = find('pki/roles', 'shared');
    await createResource(request, role, {});
    const { value, state } = (await readSeenResource(request, role))!;
    const changes = collectChanges(role.type.editForm, value, { max_ttl: '2h' });
    await node.data('POST', 'pki/roles/shared', { allow_subdomains: true });
    await expect(editResource(request, role, { value, precondition: state }, changes)).rejects.toMatchObject({
      subcode: 'stale',
    });
    await editLatest(request, role, changes);
    expect(await read(role)).toMatchObject({ allow_subdomains: true, max_ttl: 7200 });
  });

  it('does not erase a write-only secret unless the user removes it', async () => {
    const config = find('auth/kubernetes/config');
    await editLatest(request, config, { token_reviewer_jwt: secret });
    await expect(editLatest(request, config, { issuer: 'new' })).rejects.toThrow('Enter Token reviewer JWT again');
    expect(await read(config)).toMatchObject({ token_reviewer_jwt_set: true });
    const removal = collectChanges(config.type.editForm, await read(config), { token_reviewer_jwt: null });
    await editLatest(request, config, removal);
    expect(await read(config)).toMatchObject({ token_reviewer_jwt_set: false });
  });

  it('manages MFA methods, whose IDs are generated, and enforcements', async () => {
    const created = { issuer: 'Shop', method_name: 'phone', digits: 8 };
    const { data } = await createResource(request, find('identity/mfa/method/totp'), created);
    await expect(createResource(request, find('identity/mfa/method/totp'), created)).rejects.toMatchObject({
      subcode: 'exists',
    });
    const method = find('identity/mfa/method/totp', String(data['method_id']));
    await editLatest(request, method, { period: '1m' });
    expect(await read(method)).toMatchObject({ ...created, period: 60 });
    const enforcement = find('identity/mfa/login-enforcement', 'all');
    await createResource(request, enforcement, { mfa_method_ids: [method.name], auth_method_types: ['ldap'] });
    await editLatest(request, enforcement, { auth_method_types: ['cert'] });
    expect(await read(enforcement)).toMatchObject({ mfa_method_ids: [method.name], auth_method_types: ['cert'] });
    const other = await createResource(request, find('identity/mfa/method/totp'), { issuer: 'Mail' });
    const methods = { mfa_method_ids: [other.data['method_id']] };
    await editLatest(request, enforcement, methods);
    expect(await read(enforcement)).toMatchObject({ ...methods, auth_method_types: ['cert'] });
  });

  it.each([
    ['auth/spiffe/config', '', { profile: 'https_web_pem' }],
    ['auth/spiffe/config', '', { trust_domain: 'example.com', endpoint_url: 'https://127.0.0.1:2/bundle' }],
    ['spiffe/federation', 'example.net', { profile: 'https_web_pem', endpoint_url: 'https://127.0.0.1:2/bundle' }],
    ['spiffe/federation', 'example.net', { profile: 'static', bundle: rootCertificates[1]! }],
  ])('stores what the form of %s shows after change %#', async (path, name, draft) => {
    const resource = find(path, name);
    const { editForm } = resource.type;
    await node.data('POST', getResourcePath(resource), {
      profile: 'https_web_bundle',
      endpoint_url: 'https://127.0.0.1:1/bundle',
      endpoint_root_ca_truststore_pem: rootCertificates[0]!,
      defer_bundle_fetch: true,
    });
    onTestFinished(async () => {
      if (name === '') await node.data('POST', path, samples[path]);
      else await node.data('DELETE', getResourcePath(resource));
    });
    const before = await read(resource);
    const changes = collectChanges(editForm, before, { ...draft, defer_bundle_fetch: 'true' });
    await editLatest(request, resource, changes);
    const after = await read(resource);
    const shown: JsonObject = { ...before, ...draft };
    for (const { name } of listApplicableFields(editForm, before, draft))
      expect(after[name], name).toEqual(shown[name]);
    const declared = declareResource(resource, before, changes)!.fields;
    expect(declared['endpoint_url'] ?? '').toBe(after['endpoint_url']);
  });

  it('does not overwrite an existing resource with a new one, or recreate a deleted one', async () => {
    await expect(createResource(request, find('pki/roles', 'sample'), {})).rejects.toMatchObject({ subcode: 'exists' });
    const role = find('pki/roles', 'gone');
    await createResource(request, role, {});
    const { value, state } = (await readSeenResource(request, role))!;
    await node.data('DELETE', 'pki/roles/gone');
    await expect(editResource(request, role, { value, precondition: state }, {})).rejects.toMatchObject({
      subcode: 'stale',
    });
  });
});

describe('cluster file', () => {
  it('has no drift from the resources that it declares', async () => {
    const { id } = await read(find('identity/entity/name', 'sample'));
    const { accessor } = (await request('sys/auth/userpass')).data;
    await createResource(request, find('identity/entity-alias/id'), {
      name: 'grace',
      canonical_id: id,
      mount_accessor: accessor,
    });
    const tuning = { description: 'People', max_lease_ttl: '90m', user_lockout_config: { lockout_threshold: 9 } };
    await node.data('POST', 'sys/auth/userpass/tune', tuning);
    const mounted = [...(await listMounts(request, 'secret')), ...(await listMounts(request, 'auth'))];
    const yaml = formatClusterFile([
      ...mounted.map(({ path, type, settings }) => declareMount(path, buildEnableBody({ type, ...settings }))),
      ...(await Promise.all(resources.map(async (resource) => declareResource(resource, await read(resource), {})!))),
    ]);
    expect(yaml).toContain('auth/userpass: grace');
    const url = { DATABASE_CONFIG_SAMPLE_CONNECTION_URL: 'postgresql://admin:xxxxx@127.0.0.1:1/shop' };
    expect(await runWithClusterFile(node, ['drift'], yaml, url)).toBe('ok');
  });

  it('refers to a stored secret, or says that it may omit one', async () => {
    const declare = async (resource: ResourceRef) => declareResource(resource, await read(resource), {});
    expect((await declare(find('aws/config/root')))?.fields['secret_key']).toEqual({
      env: 'AWS_CONFIG_ROOT_SECRET_KEY',
    });
    const connection = find('database/config', 'stored');
    await createResource(request, connection, { ...samples['database/config'], username: 'admin' });
    expect((await declare(connection))?.fields).not.toHaveProperty('password');
    expect((await declare(connection))?.omittedSecrets).toContain('password');
    expect((await declare(find('auth/ldap/config')))?.omittedSecrets).toContain('bindpass');
    expect((await declare(find('auth/userpass/users', 'sample')))?.omittedSecrets).toContain('password');
  });

  it('refers to environment variables instead of containing secrets', async () => {
    const key = `-----BEGIN PRIVATE KEY-----\n${secret}`;
    const yaml = formatClusterFile([
      declareResource(find('auth/userpass/users', 'mia'), undefined, { password: secret, token_ttl: '1h' })!,
      declareResource(find('database/config', 'shop'), undefined, samples['database/config']!)!,
      declareResource(find('database/roles', 'shop'), undefined, {
        db_name: 'shop',
        creation_statements: ['SELECT 1'],
        credential_config: { ca_private_key: key },
      })!,
    ]);
    expect(yaml).not.toContain(secret);
    const variables = {
      AUTH_USERPASS_USERS_MIA_PASSWORD: secret,
      DATABASE_CONFIG_SHOP_CONNECTION_URL: 'postgresql://{{username}}:{{password}}@127.0.0.1:1/shop',
    };
    expect(await runWithClusterFile(node, ['apply'], yaml, variables)).toBe('ok');
    const { auth } = await node.data('POST', 'auth/userpass/login/mia', { password: secret });
    expect(auth).toMatchObject({ lease_duration: 3600 });
  });
});
