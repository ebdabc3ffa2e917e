import { accessRulePrefix, anyLoginMount, readAccessRule } from '@lockstep/auth/identity/access-grants/records';
import type { AccessRule, Group } from '@lockstep/auth/identity/facts.generated';
import { readGroup } from '@lockstep/auth/identity/read-identity';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { scanKeys } from '@lockstep/contract/scan-keys';
import type { ReadableState } from '@lockstep/contract/state';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import type { StateReader } from '../runtime-interfaces.ts';
import { getRoutingState, type Scope } from '../scope.ts';

/** Yields the rules of an identity store, each with the group that it grants. */
export async function* scanAccessRules(
  identities: ReadableState,
): AsyncGenerator<{ readonly rule: AccessRule; readonly group: Group }> {
  const state = ignoreConflicts(identities, 'no write depends on the scan');
  for await (const key of scanKeys(state, accessRulePrefix)) {
    const id = key.slice(accessRulePrefix.length);
    const rule = readAccessRule(state, id);
    const group = readGroup(state, id);
    if (rule !== undefined && group !== undefined) yield { rule, group };
  }
}

/** Returns a name such as `oidc`, or `*`, or undefined if the rule's auth mount has been disabled. */
export function findAuthMountName(runtime: StateReader, { mounts }: Scope, rule: AccessRule): string | undefined {
  if (rule.loginMount === anyLoginMount) return anyLoginMount;
  return readMountTable(getRoutingState(runtime, mounts)).byId.get(rule.loginMount)?.path.slice('auth/'.length, -1);
}
