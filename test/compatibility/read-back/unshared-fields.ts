// Checks the fields and paths that only one server has, which cannot be compared by reading them back.
import { readFileSync } from 'node:fs';
import { matchesGlob } from '@lockstep/contract/glob';
import { extractFieldSchemas, findRoute } from '../../integration/api/openapi/request-fields.fixture.ts';
import type { Fields } from '../differential/scenario.ts';
import type { ProbedServer } from '../route-probes/probed-server.ts';
import { listRoutes } from '../route-probes/routes.ts';

interface Lockstep {
  readonly client: ProbedServer;
  /** The OpenAPI document, with every engine mounted. */
  readonly document: unknown;
}

/** Reviewed exceptions, by reason. A pattern matches the end of `method path field`. */
type Exceptions = { readonly [reason: string]: RegExp | readonly RegExp[] };

/** Lockstep's fields that need not refuse `null`, although neither reference lists them. */
const nullableFields: Exceptions = {
  "an import passes on Vault's values, in which null is an empty list": /[/-]import(?:\/\S+)? (?!dry_run)\w+$/,
  'a reference has the field on a similar path, and clears it': [
    /auth\/\w+\/(?:roles?|certs|users|config)\S* (?:num_uses|period|bound_cidrs|token_strictly_bind_ip)$/,
    /alias\S* (?:custom_metadata|entity_id)$/,
    /pki\/\S+ (?:certificate|pem_bundle|format|private_key_format|remove_roots_from_chain)$/,
    /ssh\/config\/ca set_default$/,
    /force_no_cache$/,
    /sync$/,
    /url_lease_id$/,
    /rules$/,
    /sha_256$/,
    /otp$/,
    /convergent_encryption$/,
    /rewrap\S+ \w+$/,
    /rollback\/\S+ options$/,
  ],
  'a reference has the field, but omits it from the document of a dev server': [
    /autopilot\/configuration \w+$/,
    /lease-count\S+ \w+$/,
    /(?:jwt|oidc)\/role\S+ (?:callback_mode|poll_interval|oauth2_metadata|oidc_disable_confirmation|token_policies_template_claims)$/,
    /allow_token_displayname$/,
    /static-roles\S+ (?:skip_import_rotation|password)$/,
    /pkcs12_\w+$/,
  ],
  "OpenBao takes the field as a plugin's parameter, which null removes":
    /external-keys\/configs\/\{config\}(?:\/keys\/\{key\})? (?!public_key)\w+$/,
  'Vault Enterprise has the field':
    /(?:spiffe\/config (?!mount|parent)\w+|spiffe\/role\/\{name\} (?!dns_names|allowed_workloads|jwt_ttl)\w+|spiffe\/login (?:role|type))$/,
  'a protocol defines the request, which stores no setting':
    /(?:acme\/\S+|callback|provider\/\S+\/(?:authorize|token)|cluster\/(?:admit|gather)) \w+$/,
  'the key is checked before the fields, and the request stores no setting':
    /(?:break-glass|regions\/promote|time\/(?:accept|rewind)) \w+$/,
  'the name stands for the whole body':
    /(?:\{path\} (?:value|secret)|wrap values|details|service(?:-owner)?s\/\S+ body|cel\/\S+ request)$/,
};

/** Vault's fields that Lockstep may ignore, because they restrict nothing. */
const harmlessFields: Exceptions = {
  'Vault ignores it on this path too':
    /(?:-self token|name\/\{name\} id|data\/\{path\} (?:version|exclude_deleted)|cross-sign exported|backend|stored_shares)$/,
  'it only permits more':
    / (?:unsupported_critical_cert_extensions|enable_self_enrollment|absolute_rate_limit_exempt_paths|enable_metadata_on_failures|trim_request_trailing_slashes)$/,
  'it only tunes performance': / (?:role_cache_size|drbg)$/,
  'it configures an operation that Lockstep refuses': [
    /ldap\/config (?:password_policy|rotation_url|disable_automated_rotation)$/,
    /aws\/config\/root (?:identity_token_ttl|disable_automated_rotation)$/,
    /aws\/login nonce$/,
    /_snapshot_id$/,
    /mac_length$/,
    /distributed_claim_access_token$/,
  ],
  'it tidies data that Lockstep does not have': /tidy \w*(?:revocation_queue|cross_cluster)\w*$/,
  'it guards against cancelling a rekey without a token, which Lockstep never allows': /rekey\/init nonce$/,
};

/** Checks that each writable field that neither reference has refuses `null`. Returns the failures. */
export async function checkOwnFields(lockstep: Lockstep, references: readonly unknown[]): Promise<readonly string[]> {
  const ours = extractFieldSchemas(lockstep.document);
  const shared = new Set(
    references
      .flatMap((document) => [...extractFieldSchemas(document)])
      .flatMap(([operation, fields]) => {
        const route = findRoute(ours.keys(), operation);
        return Object.keys(fields).map((name) => `${route} ${name}`);
      }),
  );
  const cases = [...ours]
    .filter(([route]) => /^(?:post|patch) /.test(route))
    .flatMap(([route, fields]) => Object.keys(fields).map((name) => ({ route, name, value: null })))
    .filter(({ route, name }) => name !== '*' && !shared.has(`${route} ${name}`));
  return await requireRefusals(lockstep, cases, nullableFields, 'must not be null|is required');
}

/** Checks that Lockstep refuses each field of Vault that it does not declare, unless the field is harmless. */
export async function checkVaultFields(lockstep: Lockstep, vault: unknown): Promise<readonly string[]> {
  const ours = extractFieldSchemas(lockstep.document);
  const cases = [...extractFieldSchemas(vault)].flatMap(([operation, fields]) => {
    const route = findRoute(ours.keys(), operation);
    if (route === undefined) return [];
    const declared = ['*', 'list', ...Object.keys(ours.get(route) ?? {}), ...(route.match(/(?<=\{)\w+/g) ?? [])];
    return Object.entries(fields)
      .filter(([name]) => !declared.includes(name))
      .map(([name, schema]) => ({ route, name, value: schema['default'] === true ? false : 'other' }));
  });
  return await requireRefusals(lockstep, cases, harmlessFields, 'must be|is not supported');
}

/** Checks that compatibility.md lists exactly those paths of Vault that neither Lockstep nor OpenBao has. */
export function checkVaultPaths(vault: unknown, others: readonly unknown[]): readonly string[] {
  const page = readFileSync(new URL('../../../docs/reference/compatibility.md', import.meta.url), 'utf8');
  const section = page.split('\n## ').find((part) => part.startsWith('Absent features of Vault')) ?? '';
  const globs = [...section.matchAll(/^\| `(.+?)` \|/gm)].flatMap(([, cell = '']) => cell.split('`, `'));
  const listPaths = (document: unknown): readonly string[] => listRoutes(document).map(({ template }) => template);
  const known = others.flatMap(listPaths);
  const absent = listPaths(vault).filter((path) => findRoute(known, path) === undefined);
  return [
    ...absent.filter((path) => !globs.some((glob) => matchesGlob(glob, path))).map((path) => `${path} is not listed`),
    ...globs.filter((glob) => !absent.some((path) => matchesGlob(glob, path))).map((glob) => `${glob} is not absent`),
  ];
}

/** Sends each value with the route's required fields, and expects a 400 that names the field and the rule. */
async function requireRefusals(
  { client, document }: Lockstep,
  cases: readonly { readonly route: string; readonly name: string; readonly value: unknown }[],
  exceptions: Exceptions,
  rule: string,
): Promise<readonly string[]> {
  const schemas = extractFieldSchemas(document);
  const unused = new Set(Object.keys(exceptions));
  const failures: string[] = [];
  for (const { route, name, value } of cases) {
    const exception = Object.entries(exceptions).find(([, patterns]) =>
      [patterns].flat().some((pattern) => pattern.test(`${route} ${name}`)),
    );
    unused.delete(exception?.[0] ?? '');
    if (exception !== undefined) continue;
    const [method = '', path = ''] = fillParameters(route).split(' ');
    const required = Object.entries(schemas.get(route) ?? {}).filter(
      ([key, schema]) => schema['required'] === true || `${path} ${key}` === 'database/config/a plugin_name',
    );
    const body = Object.fromEntries(required.map(([key, schema]) => [key, samples[key] ?? chooseSample(schema)]));
    const query = method.startsWith('p') ? '' : `?${name}=${String(value)}`;
    const { status, body: response } = await client.send(method.toUpperCase(), path + query, {
      ...body,
      [name]: value,
    });
    const errors = String(response['errors']);
    if (status !== 400 || !new RegExp(`\\b${name}\\W+(?:${rule})`).test(errors))
      failures.push(`${route} ${name}=${String(value)}: ${status} ${errors}`);
  }
  return [...failures, ...[...unused].map((reason) => `nothing matches the exception "${reason}"`)];
}

const uuid = '00000000-0000-0000-0000-000000000000';
/** Values of the required fields that have a syntax. */
const samples: { readonly [name: string]: string } = {
  exported: 'internal',
  issuer_id: uuid,
  key_id: uuid,
  plaintext: 'wrapped',
  plugin_name: 'redis-database-plugin',
  subject: uuid,
};

function fillParameters(route: string): string {
  // The name of a public certificate has the form ROLE/NAME.
  const fallback = route.includes('public-ca/certificates/') ? 'a/a' : 'a';
  return route.replaceAll(/\{(\w+)\}/g, (_, key: string) => samples[key] ?? fallback);
}

function chooseSample(schema: Fields): unknown {
  if (Object(schema['items']).type === 'object') return [{}];
  if (Array.isArray(schema['enum'])) return schema['enum'][0];
  return schema['type'] === 'object' ? {} : '1';
}
