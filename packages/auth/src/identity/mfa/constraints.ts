import type { MfaEnforcement } from '../facts.generated.ts';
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
  /** Empty if the auth mount is unknown. Every enforcement that selects auth mounts then applies. */
  readonly mountAccessor: string;
  readonly mountType: string;
  /** The identity with the group memberships that this login reported. Undefined if the login has no entity. */
  readonly identity: Identity | undefined;
}

/** Returns the constraints that a login must satisfy, from the enforcements of its namespace and the ancestors. */
export function listMfaConstraints(configs: MfaConfigChain, subject: MfaSubject): readonly MfaConstraint[] {
  const constraints: MfaConstraint[] = [];
  if (configs.every(({ enforcements }) => enforcements.length === 0)) return constraints;
  const { entity, groups = [] } = subject.identity ?? {};
  // Merging an entity into another must not remove its enforcements.
  const ids = new Set(entity && [entity.id, ...entity.mergedIds, ...groups.map(({ id }) => id)]);
  for (const [depth, { enforcements, namespacePath }] of [...configs.entries()].reverse())
    for (const { name, methodIds } of enforcements.filter((enforcement) => appliesTo(enforcement, subject, ids)))
      constraints.push({
        // Clients receive the constraints by name, so one namespace's enforcement must not hide another's.
        name: constraints.some((other) => other.name === name) ? namespacePath + name : name,
        methods: methodIds.flatMap((id) => findMfaMethod(configs.slice(depth), id) ?? []),
      });
  return constraints;
}

/** Returns the `satisfiedMfa` of a token whose login passes the constraints. It does not depend on the passcodes. */
export function encodeSatisfiedMfa(constraints: readonly MfaConstraint[]): readonly string[] {
  return [...new Set(constraints.map(({ methods }) => methods.map(({ id }) => id).join(' ')))];
}

/** Reports whether an earlier login has used one of a constraint's methods, whichever of its alternatives it chose. */
export function isMfaSatisfied(
  { methods }: { readonly methods: readonly { readonly id: string }[] },
  satisfiedMfa: readonly string[],
): boolean {
  const accepted = new Set(methods.map(({ id }) => id));
  return satisfiedMfa.some((alternatives) => alternatives.split(' ').every((id) => accepted.has(id)));
}

function appliesTo(
  enforcement: MfaEnforcement,
  { mountAccessor, mountType, identity }: MfaSubject,
  ids: ReadonlySet<string>,
): boolean {
  if (enforcement.mountAccessors.includes(mountAccessor) || enforcement.mountTypes.includes(mountType)) return true;
  if (mountAccessor === '' && enforcement.mountAccessors.length + enforcement.mountTypes.length > 0) return true;
  if (identity === undefined) return false;
  // A truncated list of groups may lack the enforcement's group.
  if (identity.isTruncated && enforcement.groupIds.length > 0) return true;
  return enforcement.entityIds.some((id) => ids.has(id)) || enforcement.groupIds.some((id) => ids.has(id));
}
