// Routes of the policy engine, which serves Vault's policy endpoints under sys/.
import {
  type Call,
  defineEngine,
  type Engine,
  type Route,
  createRouteFactory,
  type Decision,
} from '@lockstep/contract/engine';
import { buildDeletion } from '@lockstep/contract/read-set';
import { rootNamespace } from '@lockstep/contract/ids';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { decodeStoredPolicy, type PolicySource } from './stored-policy.ts';
import { rejectVaultFields } from '@lockstep/contract/vault-fields';
import { LockstepError } from '@lockstep/contract/errors';
import { textField, booleanField, refuseNull } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { parsePolicyName, isPolicyName } from '@lockstep/contract/policy-name';
import { unsupportedField } from '@lockstep/contract/unsupported-field';
import { aliasField, lowerCaseField } from '@lockstep/contract/canonical';
import { applyPolicyFact } from './apply.ts';
import { defaultPolicyName, defaultPolicyText, rootPolicyName } from './built-in.ts';
import { type PolicyFact, policyFacts } from './facts.generated.ts';
import { policyStorageKey, policyPrefix } from './keys.ts';
import { policyBytesMax } from './limits.ts';
import { passwordRoutes } from './passwords/routes.ts';
import { writePolicy } from './write-policy.ts';

/** Maximum total length of the policy texts in a detailed list, which is built in memory. */
const policyTextPerListResponseLengthMax = 8 * 1024 * 1024;

const name = lowerCaseField(textField({ description: 'Name of the policy', required: true }));
const policyText = textField({ description: 'The rules, in HCL or JSON', default: '', max: policyBytesMax });
const legacyRulesField = aliasField(
  'policy',
  textField({ description: 'Deprecated: use policy', default: '', max: policyBytesMax }),
);
const optionFields = {
  allow_slashes_in_identity_templates: booleanField({
    description: 'Allow "/" in the values of identity templates; a write that omits this turns it off',
    default: false,
  }),
  allow_ineffective_deny_rules: refuseNull(
    booleanField({
      description: 'Accept a deny rule with a misplaced wildcard, as Vault does; lockstep import sets this',
      default: false,
    }),
  ),
};
const prefix = textField({ description: 'List only the policies in this folder', default: '' });
/**
 * OpenBao fields that Lockstep does not support. They are rejected because ignoring them is unsafe: for example, a
 * policy with a `ttl` would never expire.
 */
const unsupportedFields = {
  ttl: unsupportedField('policies do not expire', 0),
  expiration: unsupportedField('policies do not expire', ''),
  cas: unsupportedField('policies have no versions', ''),
  cas_required: unsupportedField('policies have no versions', false),
  allow_wildcards_in_identity_templates: unsupportedField('a name must not widen a rule', false),
};
const route = createRouteFactory<PolicyFact>();

/** Returns a policy, or undefined if it does not exist. The text of `root` is empty. */
function readPolicySource(call: Call, normalizedName: string): PolicySource | undefined {
  if (normalizedName === rootPolicyName) return { text: '', allowsSlashes: false };
  const stored = call.state.get(policyStorageKey(normalizedName));
  if (stored !== undefined) return decodeStoredPolicy(stored);
  return normalizedName === defaultPolicyName ? { text: defaultPolicyText, allowsSlashes: false } : undefined;
}

/** Omits the option while it is off, because Vault does not have it. */
function formatOptions({ allowsSlashes }: PolicySource): JsonObject {
  return allowsSlashes ? { allow_slashes_in_identity_templates: true } : {};
}

/** Creates the policy routes under `path`. Vault's legacy endpoint returns the text as `rules` instead of `policy`. */
function createPolicyRoutes(path: string, textProperty: 'policy' | 'rules'): readonly Route<PolicyFact>[] {
  return [
    route.harmless({
      operation: 'read',
      path,
      summary: 'Read a policy',
      fields: { name },
      handle: (call, fields) => {
        const normalizedName = parsePolicyName('name', fields.name);
        const policy = readPolicySource(call, normalizedName);
        if (policy === undefined) throw new LockstepError('not-found', '');
        return { reply: { data: { name: normalizedName, [textProperty]: policy.text, ...formatOptions(policy) } } };
      },
    }),
    route.reviewed({
      operation: 'write',
      path,
      changes: 'permissions',
      summary: 'Create or replace a policy',
      fields: { name, policy: policyText, rules: legacyRulesField, ...optionFields, ...unsupportedFields },
      handle: (call, fields) => {
        const isLegacy = fields.policy === '' && fields.rules !== '';
        const decision = writePolicy(call, {
          name: fields.name,
          text: isLegacy ? fields.rules : fields.policy,
          allowsSlashes: fields.allow_slashes_in_identity_templates,
          allowsIneffectiveDeny: fields.allow_ineffective_deny_rules,
        });
        if (!isLegacy) return decision;
        const warnings = ["'rules' is deprecated, please use 'policy' instead", ...(decision.reply.warnings ?? [])];
        return { ...decision, reply: { warnings } };
      },
    }),
    route.reviewed({
      operation: 'delete',
      path,
      changes: 'permissions',
      summary: 'Delete a policy',
      fields: { name },
      handle: deletePolicy,
    }),
    route.harmless({
      operation: 'list',
      path,
      summary: 'List the policies in a folder',
      fields: { name: prefix },
      handle: async (call, fields) => ({ reply: { data: { keys: await listPoliciesInFolder(call, fields.name) } } }),
    }),
  ];
}

async function listPoliciesInFolder(call: Call, folder: string): Promise<readonly string[]> {
  // Match the folder name case-sensitively. Otherwise listing `TEAM` would bypass a rule that denies listing `team`.
  return (await listPolicies(call)).filter((one) => folder === '' || one.startsWith(`${folder}/`));
}

function buildDetailedList(call: Call, keys: readonly string[]): JsonObject {
  let length = 0;
  const entries = keys.flatMap((one) => {
    const policy = readPolicySource(call, one);
    if (policy === undefined) return [];
    length += policy.text.length;
    if (length > policyTextPerListResponseLengthMax)
      throw new LockstepError(
        'too-large',
        'these policies do not fit in one reply; list a folder, or read them one by one',
      );
    return [[one, { name: one, policy: policy.text, ...formatOptions(policy) }] as const];
  });
  return { keys: entries.map(([one]) => one), key_info: Object.fromEntries(entries) };
}

const routes: readonly Route<PolicyFact>[] = [
  route.harmless({
    operation: 'list',
    path: 'policies/acl',
    summary: 'List the policies',
    fields: {},
    handle: async (call) => ({ reply: { data: { keys: await listPolicies(call) } } }),
  }),
  ...createPolicyRoutes('policies/acl/:name*', 'policy'),
  ...(['read', 'list'] as const).map((operation) =>
    route.harmless({
      operation,
      path: 'policy',
      aliasOf: 'policies/acl',
      restrictedBy: ['policies/acl/'],
      summary: 'List the policies (legacy endpoint)',
      fields: {},
      handle: async (call) => {
        const keys = await listPolicies(call);
        return { reply: { data: { keys, policies: keys } } };
      },
    }),
  ),
  ...createPolicyRoutes('policy/:name*', 'rules').map((legacy) => ({ ...legacy, aliasOf: 'policies/acl/:name*' })),
  route.harmless({
    operation: 'list',
    path: 'policies/detailed/acl/:name*',
    restrictedBy: ['policies/acl/:name*'],
    summary: 'List the policies with their texts, even those that the token may not read',
    fields: { name: prefix },
    handle: async (call, fields) => ({
      reply: { data: buildDetailedList(call, await listPoliciesInFolder(call, fields.name)) },
    }),
  }),
  ...passwordRoutes,
];

export const policyEngine: Engine = defineEngine<PolicyFact>({
  kind: 'policy',
  description: 'ACL and password policies',
  facts: policyFacts,
  vaultFields: [
    rejectVaultFields('policies/password/*', 'entropy_source', 'Lockstep has no external entropy source', 'platform'),
  ],
  routes,
  apply: applyPolicyFact,
});

/** Deletes a policy other than `root` or `default`. Succeeds if it does not exist, as in Vault. */
function deletePolicy(call: Call, request: { readonly name: string }): Decision<PolicyFact> {
  if (!isPolicyName(request.name)) return { reply: {} };
  const name = parsePolicyName('name', request.name);
  if (name === rootPolicyName || name === defaultPolicyName)
    throw new LockstepError('invalid-input', `cannot delete "${name}" policy`);
  if (call.state.get(policyStorageKey(name)) === undefined) return { reply: {} };
  return buildDeletion([{ type: 'policyDeleted', name }]);
}

/** Returns all policy names in byte order, including `default` and, in the root namespace, `root`. */
async function listPolicies(call: Call): Promise<readonly string[]> {
  const names = new Set([defaultPolicyName, ...(call.namespace.id === rootNamespace ? [rootPolicyName] : [])]);
  for await (const key of scanKeys(call.state, policyPrefix)) names.add(key.slice(policyPrefix.length));
  return [...names].sort();
}
