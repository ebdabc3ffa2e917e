import type { MfaEnforcement } from '../facts.generated.ts';
import { effectiveGroupsPerEntityMax } from '../limits.ts';
import type { Identity } from '../read-identity.ts';
import { findMfaMethod, type MfaConfigChain, type NamespacedMfaMethod } from './namespaces.ts';

/** An enforcement that applies to a login. A passcode for any one of its methods satisfies it. */
export interface MfaConstraint {
  readonly name: string;
  /** Empty if an ancestor namespace has deleted the methods. The constraint then denies the login. */
  readonly methods: readonly NamespacedMfaMethod[];
}

/** The properties of a login that enforcements select by. */
export interface MfaSubject {
  readonly mountAccessor: string;
  readonly mountType: string;
  /** The identity with the group memberships that this login reported. Undefined if the login has no entity. */
  readonly identity: Identity | undefined;
}

/** Returns the constraints that a login must satisfy, from the enforcements of its namespace and the ancestors. */
export function listMfaConstraints(configs: MfaConfigChain, subject: MfaSubject): readonly MfaConstraint[] {
  const constraints: MfaConstraint[] = [];
  for (const [depth, { enforcements, namespacePath }] of [...configs.entries()].reverse())
    for (const { name, methodIds } of enforcements.filter((enforcement) => appliesTo(enforcement, subject)))
      constraints.push({
        // Clients receive the constraints by name, so one namespace's enforcement must not hide another's.
        name: constraints.some((other) => other.name === name) ? namespacePath + name : name,
        methods: methodIds.flatMap((id) => findMfaMethod(configs.slice(depth), id) ?? []),
      });
  return constraints;
}

function appliesTo(enforcement: MfaEnforcement, { mountAccessor, mountType, identity }: MfaSubject): boolean {
  if (enforcement.mountAccessors.includes(mountAccessor) || enforcement.mountTypes.includes(mountType)) return true;
  if (identity === undefined) return false;
  const { entity, groups } = identity;
  // Merging an entity into another must not remove its enforcements.
  const ids = new Set([entity.id, ...entity.mergedIds, ...groups.map(({ id }) => id)]);
  // A truncated list of groups may lack the enforcement's group.
  if (groups.length > effectiveGroupsPerEntityMax && enforcement.groupIds.length > 0) return true;
  return enforcement.entityIds.some((id) => ids.has(id)) || enforcement.groupIds.some((id) => ids.has(id));
}
