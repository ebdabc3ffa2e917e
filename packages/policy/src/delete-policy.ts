import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { isPolicyName, parsePolicyName } from '@lockstep/contract/policy-name';
import { buildDeletion } from '@lockstep/contract/read-set';
import { defaultPolicyName, rootPolicyName } from './built-in.ts';
import type { PolicyFact } from './facts.generated.ts';
import { policyStorageKey } from './keys.ts';

/** Deletes a policy other than `root` or `default`. Succeeds if it does not exist, as in Vault. */
export function deletePolicy(call: Call, request: { readonly name: string }): Decision<PolicyFact> {
  if (!isPolicyName(request.name)) return { reply: {} };
  const name = parsePolicyName('name', request.name);
  if (name === rootPolicyName || name === defaultPolicyName)
    throw new LockstepError('invalid-input', `cannot delete "${name}" policy`);
  if (call.state.get(policyStorageKey(name)) === undefined) return { reply: {} };
  return buildDeletion([{ type: 'policyDeleted', name }]);
}
