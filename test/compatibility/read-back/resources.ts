import { generateKeyPairSync } from 'node:crypto';
import type { Fields } from '../differential/scenario.ts';
import { type Fixture, buildBody, fillPath } from '../route-probes/fixtures.ts';
import type { Field, Route } from '../route-probes/routes.ts';

/** An object that can be written and read back. */
export interface Resource {
  readonly route: Route;
  readonly method: string;
  readonly path: string;
  readonly readPath: string;
  /** The path of an object that the same request creates, if there is one. */
  readonly newPath: string | undefined;
  /** A valid request, to which the field under test is added. */
  readonly body: Fields;
  readonly fields: readonly Field[];
  /** True if the object must be deleted before each write. */
  readonly isImmutable: boolean;
}

/** A form of a resource. An undefined value removes a field from the fixture's request. */
interface Form {
  readonly body: Fields;
  /** The fields to compare in this form. By default, all that no other form names. */
  readonly fields?: RegExp;
  /** Replaces the last segment of the path. */
  readonly id?: string;
}

type RouteForms = readonly [routes: RegExp, ...forms: Form[]];

const defaultForms: RouteForms = [/^/, { body: {} }];
const cidr = '127.0.0.0/8';
const withoutKeys = { jwt_validation_pubkeys: undefined };
// Vault resolves an ARN with a request to AWS, unless it ends in a wildcard or resolving is off.
const awsRole = { auth_type: 'iam', bound_iam_principal_arn: 'arn:aws:iam::123456789012:role/*' };

/** Additions to the requests of the route probes' fixtures. */
const formsByRoute: readonly RouteForms[] = [
  [/^auth\/approle\/role\/\{\w+\}$/, { body: { secret_id_bound_cidrs: cidr } }],
  [
    /^auth\/approle\/role\/\{\w+\}\/(?:period|.*cidr|secret-id-num)/,
    {
      body: {
        token_period: 60,
        token_bound_cidrs: cidr,
        secret_id_bound_cidrs: cidr,
        bound_cidr_list: cidr,
        secret_id_num_uses: 3,
      },
    },
  ],
  [/^auth\/aws\/role\//, { body: { ...awsRole, resolve_aws_unique_ids: false } }],
  [/^auth\/aws\/config\/sts/, { body: { sts_role: 'arn:aws:iam::123456789012:role/a' }, id: '123456789012' }],
  [
    /^aws\/roles\//,
    { body: { credential_type: 'assumed_role' }, fields: /^(?:role_arns|\w+_sts_ttl|session_tags|external_id)$/ },
    { body: {}, fields: /./ },
  ],
  [/^auth\/github\/config$/, { body: { organization: 'acme', organization_id: 7, base_url: 'http://127.0.0.1:1/' } }],
  [/^auth\/ldap\/config$/, { body: { url: 'ldap://127.0.0.1:1', userdn: 'dc=a' } }],
  [
    /^auth\/jwt\/config$/,
    { body: {} },
    { body: { ...withoutKeys, jwks_url: '$issuerUrl/jwks', jwks_ca_pem: '$issuerCa' }, fields: /^jwks_/ },
    {
      body: { ...withoutKeys, oidc_discovery_url: '$issuerUrl/', oidc_discovery_ca_pem: '$issuerCa' },
      fields: /^oidc_discovery/,
    },
  ],
  [/^identity\/group\/name/, { body: {}, id: 'new' }],
  [/^pki\/(?:issuer|key)\/\{\w+\}$/, { body: { issuer_name: 'old', key_name: 'old' }, id: 'default' }],
  [/^ssh\/issuer\/\{\w+\}$/, { body: {}, id: 'default' }],
  [/^pki\/config\/crl$/, { body: {} }, { body: { auto_rebuild: true }, fields: /^enable_delta/ }],
  [/^pki\/config\/auto-tidy$/, { body: { tidy_acme: true, maintain_stored_certificate_counts: true } }],
  [/^sys\/quotas\/config$/, { body: { enable_rate_limit_response_headers: undefined } }],
  [/^sys\/quotas\/lease-count/, { body: { max_leases: 90_000 } }],
  [
    /^ssh\/roles\//,
    { body: { key_type: 'ca', allow_user_certificates: true, allow_host_certificates: true, cidr_list: undefined } },
    { body: {}, fields: /cidr_list$|^port$/ },
  ],
  [
    /^ssh\/config\/ca$/,
    {
      body: {
        generate_signing_key: undefined,
        key_type: undefined,
        public_key: '$sshPublic',
        private_key: '$sshPrivate',
      },
    },
  ],
];

/** Routes that store no fields, repeat another engine's, or change the node. */
const excludedRoutes = [
  /^(?:auth\/oidc|secret|kv-v1|cubbyhole|kv-v2\/data|totp\/code|aws\/(?:creds|sts|static-roles))\//,
  /\/login(?:\/|$)/,
  /lookup/,
  /callback/,
  /ocsp/,
  /secret-id$/,
  /method\/totp$/,
  /^sys\/(?:external-keys|rekey|rotate\/|generate-root|init|storage|wrapping|loggers|internal|audit|plugins)/,
];
/** Routes whose object is read at the parent path. */
const subresourceRoutes = /^transit\/keys\/\{\w+\}\/config$|^auth\/userpass\/users\/\{\w+\}\/policies$/;
/** Descriptions of the fields that Lockstep refuses. compatibility.md lists them. */
const unsupportedPattern = /^(?:must be |Not supported)/;
const immutableRoutes = /^(?:ssh\/config\/ca|transit\/keys\/\{\w+\}|totp\/keys\/\{\w+\})$/;

/** Lists the resources of a fixture's routes: one for each write method and form. */
export function listResources(routes: readonly Route[], fixture: Fixture): readonly Resource[] {
  return routes
    .filter(({ template, methods }) => methods.includes('GET') || subresourceRoutes.test(template))
    .filter(({ template }) => !excludedRoutes.some((pattern) => pattern.test(template)))
    .flatMap((route) => {
      const [, ...forms] = formsByRoute.find(([pattern]) => pattern.test(route.template)) ?? defaultForms;
      const findForm = ({ name }: Field): Form | undefined =>
        forms.find(({ fields }) => fields?.test(name)) ?? forms[0];
      const supported = route.fields.filter(({ schema }) => !unsupportedPattern.test(String(schema['description'])));
      return forms.flatMap((form) => {
        const fields = supported.filter((field) => findForm(field) === form);
        const writes = route.methods.filter((method) => method.startsWith('P'));
        return writes.map((method) => ({ ...locateResource(route, fixture, form), route, method, fields }));
      });
    });
}

function locateResource(route: Route, fixture: Fixture, form: Form): Omit<Resource, 'route' | 'method' | 'fields'> {
  const { template, methods } = route;
  const isImmutable = immutableRoutes.test(template);
  const old = fillPath(route, fixture, 'old');
  const created = fillPath(route, fixture, 'new');
  const path = form.id === undefined ? (isImmutable ? created : old) : old.replace(/[^/]+$/, form.id);
  const canCreate = path === old && old !== created && methods.includes('DELETE') && template.endsWith('}');
  const body = Object.entries({ ...buildBody(route, fixture), ...form.body });
  return {
    path,
    readPath: subresourceRoutes.test(template) ? path.replace(/\/\w+$/, '') : path,
    newPath: canCreate ? created : undefined,
    body: Object.fromEntries(body.filter(([name]) => route.fields.some((field) => field.name === name))),
    isImmutable,
  };
}

/** Generates the variables that the forms use: an SSH key pair, whose public key has no final newline. */
export function generateVariables(): ReadonlyMap<string, string> {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519');
  const point = Buffer.from(publicKey.export({ format: 'jwk' }).x ?? '', 'base64url');
  // RFC 8709, section 4: the algorithm and the key, each after its length.
  const blob = Buffer.concat([Buffer.from('\0\0\0\x0bssh-ed25519\0\0\0\x20'), point]);
  return new Map([
    ['sshPublic', `ssh-ed25519 ${blob.toString('base64')} ca@example.com`],
    ['sshPrivate', privateKey.export({ type: 'pkcs8', format: 'pem' }).toString()],
  ]);
}
