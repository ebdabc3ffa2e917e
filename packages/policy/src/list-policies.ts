import type { Call } from '@lockstep/contract/engine';
import { rootNamespace } from '@lockstep/contract/ids';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { defaultPolicyName, rootPolicyName } from './built-in.ts';
import { policyPrefix } from './keys.ts';

/** Returns all policy names in byte order, including `default` and, in the root namespace, `root`. */
export async function listPolicies(call: Call): Promise<readonly string[]> {
  const names = new Set([defaultPolicyName, ...(call.namespace.id === rootNamespace ? [rootPolicyName] : [])]);
  for await (const key of scanKeys(call.state, policyPrefix)) names.add(key.slice(policyPrefix.length));
  return [...names].sort();
}
