import type { Call, Decision, Route } from '@lockstep/contract/engine';
import { createRouteFactory } from '@lockstep/contract/engine';
import { type PasswordPolicy, generatePassword } from '@lockstep/contract/generate-password';
import { LockstepError } from '@lockstep/contract/errors';
import { textField } from '@lockstep/contract/fields';
import { parsePolicyName } from '@lockstep/contract/policy-name';
import type { ReadableState } from '@lockstep/contract/state';
import { caseInsensitiveField } from '@lockstep/contract/canonical';
import { buildDeletion } from '@lockstep/contract/read-set';
import type { PolicyFact } from '../facts.generated.ts';
import { passwordPolicyStorageKey, passwordPolicyPrefix } from '../keys.ts';
import { policiesPerNamespaceMax } from '../limits.ts';
import { parsePasswordPolicy } from './password-policy.ts';

/** Maximum size of a password policy, which is parsed for each password. */
const passwordPolicyBytesMax = 64 * 1024;

const route = createRouteFactory<PolicyFact>();
const name = caseInsensitiveField(textField({ description: 'Name of the password policy', required: true }));

export const passwordRoutes: readonly Route<PolicyFact>[] = [
  route.harmless({
    operation: 'list',
    path: 'policies/password',
    summary: 'List the password policies',
    fields: {},
    handle: listPasswordPolicies,
  }),
  route.harmless({
    operation: 'read',
    path: 'policies/password/:name',
    summary: 'Read a password policy',
    fields: { name },
    handle: (call, fields) => ({ reply: { data: { policy: requireText(call.state, fields.name) } } }),
  }),
  route.reviewed({
    operation: 'write',
    path: 'policies/password/:name',
    changes: 'nothing',
    summary: 'Create or replace a password policy',
    fields: {
      name,
      policy: textField({ description: 'The policy, in HCL or JSON', default: '', max: passwordPolicyBytesMax }),
    },
    handle: writePasswordPolicy,
  }),
  route.reviewed({
    operation: 'delete',
    path: 'policies/password/:name',
    summary: 'Delete a password policy',
    fields: { name },
    handle: deletePasswordPolicy,
  }),
  route.harmless({
    operation: 'read',
    path: 'policies/password/:name/generate',
    summary: 'Generate a password from a policy',
    fields: { name },
    handle: (call, fields) => ({
      isSecret: true,
      reply: { data: { password: generatePassword(call.random, loadPasswordPolicy(call.state, fields.name)) } },
    }),
  }),
];

/** Reads and parses a stored password policy. Throws `not-found` if it does not exist. */
export function loadPasswordPolicy(state: Pick<ReadableState, 'get'>, rawName: string): PasswordPolicy {
  return parsePasswordPolicy(requireText(state, rawName));
}

function requireText(state: Pick<ReadableState, 'get'>, rawName: string): string {
  const stored = state.get(passwordPolicyStorageKey(parsePolicyName('name', rawName)));
  if (stored === undefined) throw new LockstepError('not-found', 'policy does not exist');
  return Buffer.from(stored).toString();
}

function writePasswordPolicy(
  _call: Call,
  fields: { readonly name: string; readonly policy: string },
): Decision<PolicyFact> {
  if (fields.policy.trim() === '') throw new LockstepError('invalid-input', 'missing policy');
  const isBase64 = /^[A-Za-z0-9+/]+={0,2}$/.test(fields.policy);
  const text = isBase64 ? Buffer.from(fields.policy, 'base64').toString() : fields.policy;
  parsePasswordPolicy(text);
  return { facts: [{ type: 'passwordPolicyWritten', name: parsePolicyName('name', fields.name), text }], reply: {} };
}

function deletePasswordPolicy(call: Call, fields: { readonly name: string }): Decision<PolicyFact> {
  const normalizedName = parsePolicyName('name', fields.name);
  if (call.state.get(passwordPolicyStorageKey(normalizedName)) === undefined) return { reply: {} };
  return buildDeletion([{ type: 'passwordPolicyDeleted', name: normalizedName }]);
}

async function listPasswordPolicies(call: Call): Promise<Decision<PolicyFact>> {
  const keys = await call.state.keys({ prefix: passwordPolicyPrefix, limit: policiesPerNamespaceMax + 1 });
  if (keys.length > policiesPerNamespaceMax)
    throw new LockstepError(
      'failed-precondition',
      `cannot list more than ${policiesPerNamespaceMax} password policies`,
    );
  if (keys.length === 0) throw new LockstepError('not-found', '');
  return { reply: { data: { keys: keys.map((key) => key.slice(passwordPolicyPrefix.length)) } } };
}
