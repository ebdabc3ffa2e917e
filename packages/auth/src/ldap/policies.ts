import { type Call, type Decision, type Route, createRouteFactory } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { type FieldSpec, listField, textField } from '@lockstep/contract/fields';
import { caseInsensitiveField } from '@lockstep/contract/canonical';
import { parseIdentityPolicyNames } from '../identity/validate-fields.ts';
import { listNames, paginationFields } from '../roles/list-names.ts';
import { findConfig } from './config.ts';
import { type LdapFact, type LdapGroup, ldapGroupCodec, type LdapUser, ldapUserCodec } from './facts.generated.ts';
import { groupPrefix, userPrefix } from './keys.ts';
import { ldapFieldLengthMax } from './limits.ts';

/** Maximum groups or policies in one user or group mapping. */
const groupsOrPoliciesPerMappingMax = 64;

const route = createRouteFactory<LdapFact>();

/**
 * Field for an LDAP user or group name. It rejects variants that LDAP would treat as the same name, such as extra
 * spaces.
 */
export const ldapNameField = requireCanonicalForm(
  textField({ description: 'Name in the LDAP directory', required: true, max: ldapFieldLengthMax }),
);

/**
 * Field for the login username. Rejects U+0130 (dotted capital I), which OpenLDAP and JavaScript lowercase differently.
 * The mismatch would give one user two identities and two lockout counters.
 */
export const loginNameField: FieldSpec<string> = {
  ...ldapNameField,
  parse: (field, raw) => {
    const name = ldapNameField.parse(field, raw);
    if (name.includes('\u0130')) throw fieldError(field, 'must be in canonical form: use "i" for a dotted capital I');
    return name;
  },
};

function requireCanonicalForm(spec: FieldSpec<string>): FieldSpec<string> {
  const parse = (field: string, raw: unknown): string => {
    const name = spec.parse(field, raw);
    // Reject invisible characters and extra spaces, because LDAP servers ignore them when comparing names (RFC 4518
    // §2.2).
    if (
      name === '' ||
      name !== name.normalize('NFKC').trim() ||
      /[\p{Cc}\p{Default_Ignorable_Code_Point}]|\s\s/u.test(name)
    )
      throw fieldError(
        field,
        'must be in canonical form: NFKC, without invisible characters or leading, trailing or repeated spaces',
      );
    return name;
  };
  return { ...spec, parse };
}

/** Lowercases a name for storage, unless the mount is case-sensitive. */
export function normalizeName(call: Pick<Call, 'state'>, name: string): string {
  return findConfig(call).isCaseSensitive ? name : name.toLowerCase();
}

export function findUser(call: Pick<Call, 'state'>, name: string): LdapUser | undefined {
  const stored = call.state.get(userPrefix + normalizeName(call, name));
  return stored === undefined ? undefined : ldapUserCodec.decode(stored);
}

export function findGroup(call: Pick<Call, 'state'>, name: string): LdapGroup | undefined {
  const stored = call.state.get(groupPrefix + normalizeName(call, name));
  return stored === undefined ? undefined : ldapGroupCodec.decode(stored);
}

const nameFields = { name: caseInsensitiveField(ldapNameField) };
const policies = listField({
  grantsPolicies: 'names',
  description: "Policies to grant in addition to the mount's token_policies",
  default: [],
  max: groupsOrPoliciesPerMappingMax,
});
const groups = listField({
  grantsPolicies: 'indirect',
  description: 'Additional groups of the user',
  default: [],
  max: groupsOrPoliciesPerMappingMax,
});

function writeUser(
  call: Call,
  input: { readonly name: string; readonly policies: readonly string[]; readonly groups: readonly string[] },
): Decision<LdapFact> {
  const name = normalizeName(call, input.name);
  const groupNames = [...new Set(input.groups.map((group) => normalizeName(call, group)))].sort();
  const user: LdapUser = { name, policies: parseIdentityPolicyNames(input.policies), groups: groupNames };
  return { facts: [{ type: 'userWritten', ...user }], reply: {} };
}

function writeGroup(
  call: Call,
  input: { readonly name: string; readonly policies: readonly string[] },
): Decision<LdapFact> {
  const name = normalizeName(call, input.name);
  return { facts: [{ type: 'groupWritten', name, policies: parseIdentityPolicyNames(input.policies) }], reply: {} };
}

function requireFound<T>(found: T | undefined): T {
  if (found === undefined) throw new LockstepError('not-found', '');
  return found;
}

export const policyRoutes: readonly Route<LdapFact>[] = [
  route.reviewed({
    operation: 'write',
    path: 'users/:name*',
    summary: "Set an LDAP user's additional policies and groups",
    fields: { ...nameFields, policies, groups },
    handle: writeUser,
  }),
  route.harmless({
    operation: 'read',
    path: 'users/:name*',
    summary: "Read an LDAP user's additional policies and groups",
    fields: nameFields,
    handle: (call, { name }) => {
      const found = requireFound(findUser(call, name));
      return { reply: { data: { policies: found.policies, groups: found.groups.join(',') } } };
    },
  }),
  route.reviewed({
    operation: 'delete',
    path: 'users/:name*',
    summary: 'Delete an LDAP user mapping; the user can still log in',
    fields: nameFields,
    handle: (call, { name }) => ({ facts: [{ type: 'userDeleted', name: normalizeName(call, name) }], reply: {} }),
  }),
  route.reviewed({
    operation: 'write',
    path: 'groups/:name*',
    summary: "Set an LDAP group's policies",
    fields: { ...nameFields, policies },
    handle: writeGroup,
  }),
  route.harmless({
    operation: 'read',
    path: 'groups/:name*',
    summary: "Read an LDAP group's policies",
    fields: nameFields,
    handle: (call, { name }) => ({ reply: { data: { policies: requireFound(findGroup(call, name)).policies } } }),
  }),
  route.reviewed({
    operation: 'delete',
    path: 'groups/:name*',
    summary: 'Delete an LDAP group mapping',
    fields: nameFields,
    handle: (call, { name }) => ({ facts: [{ type: 'groupDeleted', name: normalizeName(call, name) }], reply: {} }),
  }),
  ...[
    { path: 'users', summary: 'List LDAP user mappings', prefix: userPrefix },
    { path: 'groups', summary: 'List LDAP group mappings', prefix: groupPrefix },
  ].map(({ path, summary, prefix }) =>
    route.harmless({
      operation: 'list',
      path,
      summary,
      fields: paginationFields,
      handle: async (call, page) => ({ reply: { data: { keys: await listNames(call, prefix, page) } } }),
    }),
  ),
];
