// Clears each field of each generated form against a real node. No save may succeed and keep the cleared value.
import { join } from 'node:path';
import { rootCertificates } from 'node:tls';
import { isDeepStrictEqual } from 'node:util';
import type { JsonObject } from '@lockstep/console/api/fields';
import { listMounts, readMountForm } from '@lockstep/console/api/mounts';
import type { ApiError, Requester } from '@lockstep/console/api/request';
import { collectChanges, getInitialInput, isEmptyValue } from '@lockstep/console/forms/draft';
import { createResource, getResourcePath, readResource, type ResourceRef } from '@lockstep/console/forms/resources';
import { type Field, type FormSchema, readRouteForm, type ResourceType } from '@lockstep/console/forms/schema';
import { expect, it, onTestFinished } from 'vitest';
import { startTestNode } from '../support/cluster/test-cluster.ts';
import { installRealPlugin } from '../support/real-plugins.ts';
import { createTemporaryFolder } from '../support/temporary-folder.ts';
import { createRequester, createSamples, editLatest, pickOtherInput } from './resource-samples.ts';

interface Editor {
  readonly path: string;
  readonly form: FormSchema;
  readonly read: () => Promise<JsonObject>;
  readonly save: (changes: JsonObject) => Promise<unknown>;
}

/** Other values of these fields would make the node connect to another address, or need other fields. */
const fixedFields = /^(plugin_name|connection_url|db_name|key_type|role_type|url|base_url|\w*endpoint)$/;
const certificateFields = /(certificate|ca_certificates|_cert|_pem|pem_keys|tls_ca)$/;
/** Inputs for the fields that refuse those of `pickOtherInput`. */
const inputs: { readonly [field: string]: string } = {
  aia_path: 'https://127.0.0.1:2/v1/pki',
  algorithm_signer: 'rsa-sha2-512',
  alias_name_source: 'serviceaccount_name',
  allowed_metadata_extensions: '1.2.3',
  allowed_other_sans: '*',
  allowed_user_key_lengths: '{"rsa":2048}',
  assignments: 'allow_all',
  bound_service_account_namespace_selector: '{"matchLabels":{"team":"shop"}}',
  bundle_refresh_hint: '5m',
  challenge_excluded_ip_ranges: '127.0.0.0/8',
  challenge_permitted_ip_ranges: '127.0.0.0/8',
  check_servers: '127.0.0.1:2',
  cn_validations: 'hostname',
  digits: '8',
  dns_resolver: '127.0.0.1:2',
  email: 'ada@example.com',
  excluded_ip_ranges: '127.0.0.0/8',
  ext_key_usage: 'ServerAuth',
  ext_key_usage_oids: '1.2.3',
  issuer: 'https://127.0.0.1:2',
  jwt_supported_algs: 'ES256',
  jwt_ttl: '7m',
  key_bits: '384',
  listing_visibility: 'unauth',
  min_encryption_version: '1',
  not_after: '2099-01-01T00:00:00Z',
  not_after_bound: 'forbid',
  not_before: '2020-01-01T00:00:00Z',
  oauth2_metadata: 'id_token',
  oidc_response_types: 'code',
  path: 'https://127.0.0.1:2/v1/pki',
  permissions_boundary_arn: 'arn:aws:iam::123456789012:policy/limit',
  permitted_ip_ranges: '127.0.0.0/8',
  policy_identifiers: '1.2.3',
  propagation_delay: '1m',
  redirect_uris: 'https://127.0.0.1:2',
  required_extensions: '1.2.3:a',
  scopes_supported: 'sample',
  signature_bits: '384',
  skew: '0',
  token_type: 'batch',
  ttl: '7m',
  user_lockout_config: '{"lockout_threshold":9}',
  user_path: '/shop/',
  userfilter: '(cn={{.Username}})',
  username_template: 'v-{{random 20}}',
};

it('empties a cleared field, resets it, or refuses the save', async () => {
  const node = await startTestNode();
  onTestFinished(() => node.close());
  const request = createRequester(node);
  const { types, resources } = await createSamples(node);
  await node.data('POST', 'sys/mounts/versioned', { type: 'kv', options: { version: '2' } });
  await node.data('POST', 'versioned/data/sample', { data: { key: 'value' } });
  await node.data('POST', 'sys/namespaces/sample');
  const routes = ['versioned/metadata/sample', 'sys/quotas/namespace/sample', 'sys/config/namespace-access/sample'];
  const editors = [
    ...resources.map((resource) => openResource(request, resource)),
    ...(await openIdentityResources(request, types)),
    ...(await Promise.all(routes.map((path) => openRoute(request, path)))),
    await openMountSettings(request, 'secret', 'versioned'),
    await openMountSettings(request, 'auth', 'auth/userpass'),
  ];
  const outcomes: { readonly name: string; readonly outcome: string }[] = [];
  await Promise.all(
    editors.map(async (editor) => {
      for (const field of editor.form.fields.filter(({ type, isSensitive }) => type !== 'boolean' && !isSensitive))
        outcomes.push({ name: `${editor.path} ${field.name}`, outcome: await clearField(editor, field) });
    }),
  );
  const list = (wanted: string): readonly string[] =>
    outcomes.flatMap(({ name, outcome }) => (outcome === wanted ? [name] : [])).toSorted();
  // The page of a mount refuses this before it sends the form's changes.
  expect(list('kept')).toEqual(['sys/mounts/auth/userpass/tune user_lockout_config']);
  // The server accepts no other value for these samples, so each already has its default.
  expect(list('unchanged')).toEqual([
    'auth/aws/role/sample auth_type',
    'identity/oidc/client/sample client_type',
    'identity/oidc/client/sample key',
    'spiffe/config parent',
    'transit/keys/sample min_decryption_version',
  ]);
  expect(list('refused by the form')).toEqual([
    'auth/spiffe/config profile',
    'auth/spiffe/config trust_domain',
    'identity/entity-alias/id canonical_id',
    'identity/entity-alias/id mount_accessor',
    'identity/entity-alias/id name',
    'identity/group-alias/id canonical_id',
    'identity/group-alias/id mount_accessor',
    'identity/group-alias/id name',
    'identity/group/name/sample type',
    'identity/mfa/method/totp method_name',
    'identity/oidc/client/sample client_id',
    'public-ca/accounts/sample directory_url',
    'spiffe/config trust_domain',
    'spiffe/role/sample template',
  ]);
  expect(list('cleared').length).toBeGreaterThan(300);
}, 120_000);

it("refuses to clear a mount's plugin version", async ({ skip }) => {
  const folder = createTemporaryFolder('lockstep-cleared-fields-');
  onTestFinished(() => folder.remove());
  const directory = join(folder.path, 'plugins');
  const plugin = installRealPlugin('openbao-plugin-auth-userpass', directory);
  skip(plugin === undefined, 'needs the plugins of .ci/install-tools');
  const node = await startTestNode({ settings: { plugin_directory: directory } });
  onTestFinished(() => node.close());
  await node.data('POST', 'sys/plugins/catalog/auth/corp', { ...plugin, version: 'v1.0.0' });
  await node.data('POST', 'sys/auth/staff', { type: 'corp' });
  const editor = await openMountSettings(createRequester(node), 'auth', 'auth/staff');
  const version = editor.form.fields.find(({ name }) => name === 'plugin_version')!;
  expect(await clearField(editor, version)).toBe('refused by the form');
});

it('clears a secret together with the field that it belongs to', async () => {
  const node = await startTestNode();
  onTestFinished(() => node.close());
  const request = createRequester(node);
  const { resources } = await createSamples(node);
  const find = (path: string): Editor => openResource(request, resources.find((one) => getResourcePath(one) === path)!);
  for (const { form, read, save } of [find('aws/config/root'), find('auth/aws/config/client')]) {
    const changes = collectChanges(form, await read(), { access_key: '' });
    expect(changes).toEqual({ access_key: '', secret_key: '' });
    await save(changes);
  }
  // Only a mount without any part of a key gives this reason.
  await expect(post(request, 'aws/config/root', { iam_endpoint: 'http://127.0.0.1:1' })).rejects.toThrow(
    "cannot receive the node's credentials",
  );
  const { form } = find('auth/jwt/config');
  const oidc = { oidc_client_id: 'wiki' };
  expect(collectChanges(form, oidc, { oidc_client_id: ' ' })).toEqual({ oidc_client_id: '', oidc_client_secret: '' });
  expect(collectChanges(form, { oidc_client_id: '' }, { oidc_client_id: '' })).toEqual({});
});

/** Gives a field another value if it can, clears it, and restores it. */
async function clearField({ form, read, save }: Editor, field: Field): Promise<string> {
  const { name } = field;
  const trySave = (changes: JsonObject): Promise<boolean> =>
    save(changes).then(
      () => true,
      (error: ApiError) => {
        expect(error.status, error.message).toBe(error.message.includes('see config/cluster') ? 500 : 400);
        return false;
      },
    );
  const original = await read();
  const input =
    inputs[name] ??
    (certificateFields.test(name) ? rootCertificates[0]! : pickOtherInput(field, getInitialInput(field, original)));
  if (!fixedFields.test(name) && input !== '') await trySave(collectChanges(form, original, { [name]: input }));
  const before = await read();
  if (isEmptyValue(before[name])) return 'unset';
  try {
    if (!(await trySave(collectChanges(form, before, { [name]: '' })))) return 'refused by the server';
    if (!isDeepStrictEqual((await read())[name], before[name])) return 'cleared';
    return isDeepStrictEqual(before[name], original[name]) ? 'unchanged' : 'kept';
  } catch (error) {
    expect(String(error)).toContain('cannot be empty');
    return 'refused by the form';
  } finally {
    if (original[name] !== undefined) await trySave({ [name]: original[name] });
  }
}

function openResource(request: Requester, resource: ResourceRef): Editor {
  const path = getResourcePath(resource);
  const extra = path.startsWith('database/config') ? { verify_connection: false } : {};
  return {
    path,
    form: resource.type.editForm,
    read: async () => (await readResource(request, resource))!,
    save: (changes) => editLatest(request, resource, { ...changes, ...extra }),
  };
}

/** Creates the resources that have or need generated IDs. An editor's path omits its ID. */
async function openIdentityResources(request: Requester, types: readonly ResourceType[]): Promise<readonly Editor[]> {
  const editors: Editor[] = [];
  const create = async (path: string, body: JsonObject, name = ''): Promise<string> => {
    const type = types.find((one) => one.mount === 'identity' && one.path === path)!;
    const { data } = await createResource(request, { type, name }, body);
    const id = name || String(data['id'] ?? data['method_id']);
    editors.push({ ...openResource(request, { type, name: id }), path: `identity/${path}` });
    return id;
  };
  const { accessor } = (await request('sys/auth/userpass')).data;
  for (const path of ['entity-alias/id', 'group-alias/id'])
    await create(path, { name: 'ada', mount_accessor: accessor });
  const method = await create('mfa/method/totp', { issuer: 'Shop', method_name: 'phone' });
  await create('mfa/login-enforcement', { mfa_method_ids: [method], auth_method_types: ['ldap'] }, 'sample');
  return editors;
}

const post = (request: Requester, path: string, body: JsonObject): Promise<unknown> =>
  request(path, { method: 'POST', precondition: { exempt: 'uncheckable' }, body });

async function openRoute(request: Requester, path: string): Promise<Editor> {
  return {
    path,
    form: await readRouteForm(request, path),
    read: async () => (await request(path)).data,
    save: (changes) => post(request, path, changes),
  };
}

async function openMountSettings(request: Requester, mountClass: 'secret' | 'auth', mount: string): Promise<Editor> {
  const path = `sys/mounts/${mount}/tune`;
  const form = await readMountForm(request, mountClass);
  return {
    path,
    form: { ...form, fields: form.fields.filter(({ name }) => name !== 'type') },
    read: async () => (await listMounts(request, mountClass)).find((one) => one.path === mount)!.settings,
    save: (changes) => post(request, path, changes),
  };
}
