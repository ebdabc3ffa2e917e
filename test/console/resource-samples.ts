// Creates one of every resource for which the console generates a form.
import { rootCertificates } from 'node:tls';
import type { JsonObject } from '@lockstep/console/api/fields';
import { buildStateHeaders, parseState } from '@lockstep/console/api/precondition';
import { ApiError, parseResponse, type Requester } from '@lockstep/console/api/request';
import type { Input } from '@lockstep/console/forms/draft';
import { editResource, getResourcePath, readSeenResource, type ResourceRef } from '@lockstep/console/forms/resources';
import { type Field, listResourceTypes, readMountDocument, type ResourceType } from '@lockstep/console/forms/schema';
import type { TestNode } from '../support/cluster/test-node.ts';
import { listMountTypes } from '../support/mount-types.fixture.ts';

const engines = listMountTypes('secret');
// `oidc` has the routes of `jwt`.
const methods = listMountTypes('auth').filter((type) => type !== 'oidc');
const mounts = [...engines, 'identity', ...[...methods, 'token'].map((type) => `auth/${type}`)];
export const secret = 'made-up-secret';
const certificate = rootCertificates[0];

/**
 * The fields without which a resource cannot be created, and its secrets. Other required fields get arbitrary values.
 */
export const samples: { readonly [path: string]: JsonObject } = {
  'auth/aws/config/client': {
    access_key: 'AKIAMADEUP',
    secret_key: secret,
    sts_endpoint: 'http://127.0.0.1:1',
    iam_endpoint: 'http://127.0.0.1:1',
  },
  'auth/aws/role': { bound_iam_principal_arn: ['arn:aws:iam::123456789012:role/web'], resolve_aws_unique_ids: false },
  'auth/cert/certs': { certificate, allowed_organizations: ['Acme'] },
  'auth/github/config': { organization: 'acme', organization_id: 7, base_url: 'http://127.0.0.1:1/' },
  'auth/jwt/config': { jwt_validation_pubkeys: [certificate] },
  'auth/jwt/role': { role_type: 'jwt', user_claim: 'sub', bound_subject: 'web', bound_claims_type: 'glob' },
  'auth/kubernetes/config': { kubernetes_host: 'https://127.0.0.1:1' },
  'auth/kubernetes/role': { bound_service_account_names: ['web'], bound_service_account_namespaces: ['shop'] },
  'auth/ldap/config': { bindpass: secret },
  'auth/spiffe/config': { trust_domain: 'example.org', profile: 'local', mount: 'spiffe' },
  'auth/spiffe/role': { workload_id_patterns: ['web'] },
  'auth/userpass/users': { password: secret },
  'aws/config/root': { access_key: 'AKIAMADEUP', secret_key: secret, region: 'eu-west-1' },
  'aws/config/lease': { lease: '1h', lease_max: '2h' },
  'aws/roles': { credential_type: 'iam_user', policy_document: '{"Statement":[]}', iam_tags: { team: 'shop' } },
  'database/config': {
    plugin_name: 'postgresql-database-plugin',
    connection_url: `postgresql://admin:${secret}@127.0.0.1:1/shop`,
    verify_connection: false,
    allowed_roles: ['*'],
  },
  'database/roles': { db_name: 'sample', creation_statements: ['CREATE ROLE "{{name}}";\nGRANT a, b TO "{{name}}"'] },
  'identity/oidc/key': { allowed_client_ids: ['*'] },
  'identity/oidc/role': { key: 'sample' },
  'pki/delegations': { mount: 'spiffe', common_name: 'Workloads', max_ttl: '48h' },
  'pki/roles': { ou: ['Sales, North'], key_type: 'ec' },
  'public-ca/accounts': { directory_url: 'https://127.0.0.1:1/directory', agree_to_terms: true },
  'public-ca/roles': { account: 'main' },
  'public-ca/zones': { server: '127.0.0.1:1', tsig_name: 'acme', tsig_secret: btoa(secret) },
  'spiffe/config': { trust_domain: 'example.org', jwt_signing_algorithm: 'ES256' },
  'spiffe/federation': { profile: 'static', bundle: certificate },
  'spiffe/role': { template: '/web' },
  'ssh/roles': { key_type: 'ca', allow_user_certificates: true },
};
/** Resources that need a database, a CA, generated IDs or a program. Other tests cover aliases and MFA. */
const unsampled =
  /static-roles|public-ca\/certificates|config\/sts|mfa|alias\/id|cel\/roles|zeroaddress|config\/issuers|pki\/config\/keys/;

/** Sends the console's requests with the root token. */
export function createRequester(node: TestNode): Requester {
  return async (path, { method = 'GET', precondition, query, body } = {}) => {
    const target = query === undefined ? path : `${path}?list=true`;
    const response = await node.call(method, target, {
      headers: buildStateHeaders(precondition),
      body: body as JsonObject | undefined,
    });
    const headers = new Headers(Object.entries(response.headers).map(([name, value]) => [name, String(value)]));
    if (response.status >= 300) throw new ApiError(response.status, `${path}: ${response.text}`, headers);
    return { ...parseResponse(response.body), state: parseState(headers) };
  };
}

/** Opens a resource's form, and saves it with `changes`. */
export async function editLatest(request: Requester, resource: ResourceRef, changes: JsonObject): Promise<void> {
  const seen = await readSeenResource(request, resource);
  if (seen === undefined) throw new Error(`${getResourcePath(resource)} does not exist`);
  const { value, state } = seen;
  await editResource(request, resource, { value, precondition: state }, changes);
}

export async function createSamples(
  node: TestNode,
): Promise<{ readonly types: readonly ResourceType[]; readonly resources: readonly ResourceRef[] }> {
  const request = createRequester(node);
  for (const type of engines) await node.data('POST', `sys/mounts/${type}`, { type });
  for (const type of methods) await node.data('POST', `sys/auth/${type}`, { type });
  await node.data('POST', 'public-ca/accounts/main', samples['public-ca/accounts']);
  const documents = await Promise.all(mounts.map((mount) => readMountDocument(request, mount)));
  const types = documents.flatMap(listResourceTypes);
  const resources = types
    .filter((type) => type.editForm.update !== 'none' && type.createPath === undefined)
    .filter((type) => !unsampled.test(`${type.mount}/${type.path}`))
    .map((type) => ({ type, name: type.isCollection ? 'sample' : '' }));
  for (const resource of resources) {
    const required = resource.type.createForm.fields.filter(({ isRequired }) => isRequired);
    const body =
      samples[`${resource.type.mount}/${resource.type.path}`] ??
      Object.fromEntries(required.map((field) => [field.name, pickOtherInput(field, '')]));
    await node.data('POST', getResourcePath(resource), body);
  }
  return { types, resources };
}

/** Returns an input that differs from the current one. The server may reject it. */
export function pickOtherInput(field: Field, current: Input): Input {
  if (field.allowed.length > 0) return field.allowed.findLast((value) => value !== current) ?? '';
  if (field.type === 'boolean') return current === 'true' ? 'false' : 'true';
  const text = /cidr/.test(field.name)
    ? '127.0.0.0/8'
    : /url|points|servers|issuing/.test(field.name)
      ? 'https://127.0.0.1:2'
      : 'other';
  const inputs = { integer: '7', duration: '26h', map: 'team=shop', object: '{"team":"shop"}', string: text };
  return field.type === 'list' ? [text] : inputs[field.type];
}
