import type { Call } from '@lockstep/contract/engine';
import { rootNamespace } from '@lockstep/contract/ids';
import { defaultPolicyName, rootPolicyName } from './built-in.ts';
import { policyPrefix } from './keys.ts';
import { policyListBatchSize, policiesPerNamespaceMax } from './limits.ts';

/** Returns all policy names in byte order, including `default` and, in the root namespace, `root`. */
export async function listPolicies(call: Call): Promise<readonly string[]> {
  const names = new Set([defaultPolicyName, ...(call.namespace.id === rootNamespace ? [rootPolicyName] : [])]);
  let from = policyPrefix;
  while (names.size <= policiesPerNamespaceMax + 2) {
    const page = await call.state.keys({ prefix: policyPrefix, from, limit: policyListBatchSize });
    for (const key of page) names.add(key.slice(policyPrefix.length));
    const last = page.at(-1);
    if (last === undefined || page.length < policyListBatchSize) break;
    from = `${last}\0`;
  }
  return [...names].sort();
}
