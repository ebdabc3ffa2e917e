import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import { decodeStoredPolicy } from './stored-policy.ts';
import {
  defaultPolicyName,
  defaultPolicyText,
  responseWrappingPolicyName,
  responseWrappingPolicyText,
  rootPolicyName,
} from './built-in.ts';
import { type CompiledPolicy, compilePolicy, rootPolicy } from './compile.ts';
import type { NamedPolicy } from './explain.ts';
import { policyStorageKey } from './keys.ts';
import { aclBytesPerMissingPolicy, aclSizeMax } from './limits.ts';
import { requireAclSizeWithinLimit } from './acl-size.ts';

/** Maximum size of the teams' policies that are read for one token. Each is compiled, even if it is then omitted. */
const teamPoliciesSizeMax = 3 * aclSizeMax;

const compileBytes = memoizeParser((bytes) => {
  const { text, allowsSlashes } = decodeStoredPolicy(bytes);
  return compilePolicy(text, { allowsSlashes, allowsIneffectiveDeny: true });
});
const defaultPolicy: CompiledPolicy = compilePolicy(defaultPolicyText);
const responseWrappingPolicy: CompiledPolicy = compilePolicy(responseWrappingPolicyText);

/**
 * Returns a compiled policy from a cache, or undefined if the policy does not exist. If the policy authorizes a write,
 * that write must commit only if the policy is still unchanged.
 */
export function readPolicy(state: Pick<ReadableState, 'get'>, name: string): CompiledPolicy | undefined {
  if (name === rootPolicyName) return rootPolicy;
  if (name === responseWrappingPolicyName) return responseWrappingPolicy;
  const stored = state.get(policyStorageKey(name));
  if (stored !== undefined) return compileBytes(stored);
  return name === defaultPolicyName ? defaultPolicy : undefined;
}

/**
 * Reads a token's policies, and omits those that do not exist. If `root` is among them, the others are ignored.
 * It also omits the policies of teams for which the others leave no room, so that joining a team locks nobody out.
 *
 * @throws {LockstepError} `denied` as soon as the others exceed `aclSizeMax`, without compiling the rest.
 */
export function readPolicies(state: Pick<ReadableState, 'get'>, names: readonly string[]): readonly NamedPolicy[] {
  if (names.includes(rootPolicyName)) return [{ name: rootPolicyName, policy: rootPolicy }];
  const policies: NamedPolicy[] = [];
  let size = 0;
  let teamsSize = 0;
  for (const name of names) {
    const policy = readPolicy(state, name);
    if (policy !== undefined && isOmissible(policy) && teamsSize < teamPoliciesSizeMax) teamsSize += policy.size;
    else size += policy?.size ?? aclBytesPerMissingPolicy + name.length;
    requireAclSizeWithinLimit(size);
    if (policy !== undefined) policies.push({ name, policy });
  }
  if (size + teamsSize <= aclSizeMax) return policies;
  return policies.filter(({ policy }) => {
    if (!isOmissible(policy)) return true;
    size += policy.size;
    return size <= aclSizeMax;
  });
}

/** Anyone who writes policies can copy a team's header. Omitting such a policy must lift none of its restrictions. */
function isOmissible({ isOfTeam, rules, templates }: CompiledPolicy): boolean {
  return isOfTeam === true && templates.length === 0 && !rules.some(({ isDeny }) => isDeny);
}

/** Whether a policy exists, without the cost of compiling it. */
export function hasPolicy(state: Pick<ReadableState, 'get'>, name: string): boolean {
  const isBuiltIn = name === rootPolicyName || name === responseWrappingPolicyName || name === defaultPolicyName;
  return isBuiltIn || state.get(policyStorageKey(name)) !== undefined;
}
