import { LockstepError } from '@lockstep/contract/errors';
import { policyName } from '@lockstep/contract/policy-name';
import { policiesPerTokenMax } from './limits.ts';
import type { Token } from './lookup.ts';

const rootPolicy = 'root';
const defaultPolicy = 'default';

/**
 * Resolves a new token's policies, defaulting to the parent's. Without sudo they must be a subset of the parent's, and
 * only root can grant `root`.
 */
export function policiesOfNew(
  parent: Token,
  asked: { readonly policies: readonly string[]; readonly wantsDefault: boolean; readonly maySurpass: boolean },
): readonly string[] {
  const own = new Set(parent.policies);
  const isRoot = own.has(rootPolicy);
  const named = [...new Set(asked.policies.map((name) => policyName('policies', name)))];
  if (!isRoot && !asked.maySurpass && !named.every((name) => own.has(name)))
    throw new LockstepError('invalid-input', 'child policies must be subset of parent');
  const policies = new Set(named.length === 0 ? parent.policies : named);
  if (policies.has(rootPolicy) && !isRoot)
    throw new LockstepError('invalid-input', 'root tokens may not be created without parent token being root');
  if (policies.has(rootPolicy)) return [rootPolicy];
  if (!asked.wantsDefault) policies.delete(defaultPolicy);
  else if (isRoot || asked.maySurpass || own.has(defaultPolicy)) policies.add(defaultPolicy);
  if (policies.size > policiesPerTokenMax)
    throw new LockstepError('invalid-input', `policies must have at most ${policiesPerTokenMax} elements`);
  return [...policies].sort();
}
