import { lowerCaseField } from '@lockstep/contract/canonical';
import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import {
  booleanField,
  durationField,
  type FieldValues,
  ignoreEmpty,
  listField,
  refuseNull,
  textField,
} from '@lockstep/contract/fields';
import { buildDeletion, ignoreConflicts } from '@lockstep/contract/read-set';
import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import { filterYielding } from '@lockstep/contract/work-budget';
import { computeLeafTtlSecondsMax } from '@lockstep/x509/rotation-schedule';
import { type Config, type Role, roleCodec, type SpiffeFact } from './facts.generated.ts';
import { getIssuerTtlSeconds } from './issuer.ts';
import { roleKey, rolePrefix } from './keys.ts';
import { listedMax } from './limits.ts';
import { createListRoute } from './list-route.ts';
import { listPlaceholders } from './placeholders.ts';
import { requireConfig } from './records.ts';
import { type ParsedRole, parseRole, validateRoleNames } from './workload-names.ts';

/** Maximum length of a role's name, which is part of its storage key. */
const roleNameLengthMax = 128;
/** Maximum number of role names in a warning. */
const rolesPerWarningMax = 10;
/** Maximum length of a template. With its values, a JWT must still fit into an HTTP header. */
const templateLengthMax = 8_192;
/** Maximum number of DNS names in a role. */
const dnsNamesMax = 32;
/** Maximum number of patterns in `allowed_workloads`. Each request of a batch is matched against all of them. */
const allowedWorkloadsMax = 256;

const defaultTtlSeconds = 300;

export const roleNameFields = {
  name: lowerCaseField(textField({ description: "The role's name", required: true, max: roleNameLengthMax })),
};

const roleFields = {
  ...roleNameFields,
  template: ignoreEmpty(
    textField({
      description:
        'The SPIFFE ID, or JSON claims with the ID in "sub"; may have {{identity.…}} and {{workload.…}} placeholders',
      display: 'multiline',
      max: templateLengthMax,
    }),
  ),
  ttl: durationField({ description: 'Lifetime of the SVIDs', creationDefault: { value: defaultTtlSeconds } }),
  jwt_ttl: refuseNull(
    durationField({ description: 'Lifetime of the JWT-SVIDs, if it should differ from ttl; 0 uses ttl' }),
  ),
  use_jti_claim: booleanField({ description: 'Give each JWT-SVID a unique jti claim' }),
  dns_names: refuseNull(
    listField({ description: 'DNS names of the X.509-SVIDs; may have placeholders', max: dnsNamesMax }),
  ),
  allowed_workloads: refuseNull(
    listField({
      description:
        'Workloads that the caller may name, with * wildcards; several values of one workload are joined by "/"',
      max: allowedWorkloadsMax,
      elementMax: 256,
    }),
  ),
};

const decodeRole = memoizeParser((bytes) => parseRole(roleCodec.decode(bytes)));

const route = createRouteFactory<SpiffeFact>();

export const roleRoutes: readonly Route<SpiffeFact>[] = [
  createListRoute('role', rolePrefix, 'List roles'),
  route.reviewed({
    operation: 'write',
    path: 'role/:name',
    summary: 'Create or update a role',
    fields: roleFields,
    form: { noun: 'role', update: 'merge', common: ['template', 'ttl'] },
    exists: (call, { name }) => call.state.get(roleKey(name)) !== undefined,
    handle: writeRole,
  }),
  route.harmless({
    operation: 'read',
    path: 'role/:name',
    summary: 'Read a role',
    fields: roleNameFields,
    handle: readRole,
  }),
  route.reviewed({
    operation: 'delete',
    path: 'role/:name',
    summary: 'Delete a role',
    fields: roleNameFields,
    handle: (_call, { name }) => buildDeletion([{ type: 'roleDeleted', name }]),
  }),
];

export function findRole(state: ReadableState, name: string): ParsedRole | undefined {
  const stored = state.get(roleKey(name));
  return stored === undefined ? undefined : decodeRole(stored);
}

/** Creates a role, or updates the given fields of an existing one. */
function writeRole(call: Call, fields: FieldValues<typeof roleFields>): Decision<SpiffeFact> {
  if (!/^\w(?:[\w.-]*\w)?$/.test(fields.name))
    throw fieldError(
      'name',
      'must be ascii letters, digits, "_", "-" and ".", and must not start or end with "-" or "."',
    );
  const config = requireConfig(call.state);
  const role = mergeRole(findRole(call.state, fields.name), fields);
  if (role.template === '') throw fieldError('template', 'is required');
  const ttlSecondsMax = computeLeafTtlSecondsMax(getIssuerTtlSeconds(config));
  if (getLongestTtlSeconds(role) > ttlSecondsMax)
    throw fieldError(
      role.ttlSeconds > ttlSecondsMax ? 'ttl' : 'jwt_ttl',
      `must be at most ${ttlSecondsMax}s, two thirds of key_lifetime; lower it or raise key_lifetime`,
    );
  const parsed = parseRole(role);
  validateRoleNames(parsed, config.trustDomain);
  const namesCaller = listPlaceholders(parsed.claims.subject).some((name) => name.startsWith('identity.'));
  const warnings = [
    'The SPIFFE ID has no {{identity.…}} placeholder, so each caller of this role can mint for every allowed workload.',
  ];
  return {
    facts: [{ type: 'roleWritten', ...role }],
    reply: namesCaller || role.allowedWorkloads.length === 0 ? {} : { warnings },
  };
}

/** Returns a warning if the mount has roles whose TTL is too long for the `key_lifetime` of `config`. */
export async function getUncoveredRoleWarnings(state: ReadableState, config: Config): Promise<readonly string[]> {
  const limit = computeLeafTtlSecondsMax(getIssuerTtlSeconds(config));
  const scanned = ignoreConflicts(state, 'the roles cause only a warning');
  const keys = await scanned.keys({ prefix: rolePrefix, limit: listedMax });
  const isUncovered = (name: string): boolean => getLongestTtlSeconds(findRole(scanned, name)) > limit;
  const names = await filterYielding(
    keys.map((key) => key.slice(rolePrefix.length)),
    isUncovered,
  );
  const listed =
    names.slice(0, rolesPerWarningMax).join(', ') + (names.length > rolesPerWarningMax ? ' and others' : '');
  return names.length === 0
    ? []
    : [`SVIDs may be shortened unless you lower ttl and jwt_ttl to ${limit}s in these roles: ${listed}.`];
}

const getLongestTtlSeconds = (role: Role | undefined): number =>
  Math.max(role?.ttlSeconds ?? 0, role?.jwtTtlSeconds ?? 0);

function mergeRole(before: Role | undefined, fields: FieldValues<typeof roleFields>): Role {
  return {
    name: fields.name,
    template: fields.template ?? before?.template ?? '',
    ttlSeconds: (fields.ttl ?? before?.ttlSeconds) || defaultTtlSeconds,
    jwtTtlSeconds: fields.jwt_ttl ?? before?.jwtTtlSeconds ?? 0,
    hasJtiClaim: fields.use_jti_claim ?? before?.hasJtiClaim ?? false,
    dnsNames: fields.dns_names ?? before?.dnsNames ?? [],
    allowedWorkloads: fields.allowed_workloads ?? before?.allowedWorkloads ?? [],
  };
}

function readRole(call: Call, { name }: { readonly name: string }): Decision<SpiffeFact> {
  const role = findRole(call.state, name);
  if (role === undefined) throw new LockstepError('not-found', '');
  const data = {
    name,
    template: role.template,
    ttl: role.ttlSeconds,
    jwt_ttl: role.jwtTtlSeconds,
    use_jti_claim: role.hasJtiClaim,
    dns_names: role.dnsNames,
    allowed_workloads: role.allowedWorkloads,
  };
  return { reply: { data } };
}
