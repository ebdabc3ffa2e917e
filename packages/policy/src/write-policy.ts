import { readCounter } from '@lockstep/contract/counter';
import type { Call, Decision } from '@lockstep/contract/engine';
import { withFieldNameInErrors, LockstepError } from '@lockstep/contract/errors';
import { parsePolicyName } from '@lockstep/contract/policy-name';
import { ignoreUpdates } from '@lockstep/contract/read-set';
import { responseWrappingPolicyName, rootPolicyName } from './built-in.ts';
import { compilePolicy } from './compile.ts';
import type { PolicyFact } from './facts.generated.ts';
import { policyCountStorageKey, policyStorageKey } from './keys.ts';
import { policiesPerNamespaceMax } from './limits.ts';

/**
 * Creates or replaces a policy. Throws `invalid-input` if it does not compile, or is named `root` or
 * `response-wrapping`.
 */
export function writePolicy(
  call: Call,
  request: { readonly name: string; readonly text: string },
): Decision<PolicyFact> {
  const name = parsePolicyName('name', request.name);
  if (name === rootPolicyName || name === responseWrappingPolicyName)
    throw new LockstepError('invalid-input', `cannot update "${name}" policy`, { field: 'name' });
  const text = decodeIfBase64(request.text);
  if (text.trim() === '')
    throw new LockstepError('invalid-input', "'policy' parameter not supplied or empty", { field: 'policy' });
  withFieldNameInErrors('policy', () => compilePolicy(text));
  const isNew = ignoreUpdates(call.state, 'the text is replaced as a whole').get(policyStorageKey(name)) === undefined;
  if (isNew && readCounter(call.state.get(policyCountStorageKey)) >= policiesPerNamespaceMax)
    throw new LockstepError('failed-precondition', `the limit of ${policiesPerNamespaceMax} policies has been reached`);
  return {
    facts: [{ type: 'policyWritten', name, text }],
    expects: isNew ? [{ kind: 'below', key: policyCountStorageKey, limit: policiesPerNamespaceMax }] : [],
    reply: {},
  };
}

/**
 * Decodes the policy text if it is base64, as Vault does. Plain policy text cannot be mistaken for base64, because
 * rules contain characters such as braces.
 */
function decodeIfBase64(text: string): string {
  return /^[A-Za-z0-9+/]+={0,2}$/.test(text) ? Buffer.from(text, 'base64').toString('utf8') : text;
}
