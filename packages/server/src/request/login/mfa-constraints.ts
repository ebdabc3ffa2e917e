import {
  isMfaSatisfied,
  listMfaConstraints,
  type MfaConstraint,
  type MfaSubject,
} from '@lockstep/auth/identity/mfa/constraints';
import type { MfaConfigChain, NamespaceMfaConfig } from '@lockstep/auth/identity/mfa/namespaces';
import { readMfaConfig } from '@lockstep/auth/identity/mfa/records';
import type { EarlierLogin } from '@lockstep/contract/cluster-view';
import type { NamespaceId } from '@lockstep/contract/ids';
import { getNamespaceMounts } from '@lockstep/storage/mounts';
import { readIdentity } from '../authorize/authenticate.ts';
import type { StateReader } from '../runtime-interfaces.ts';
import type { Scope } from '../scope.ts';

type StateSource = Pick<StateReader, 'state'>;

/** Returns the MFA constraints that apply to a login in `scope` now. */
export function readMfaConstraints(runtime: StateSource, scope: Scope, subject: MfaSubject): readonly MfaConstraint[] {
  return listMfaConstraints(readMfaConfigs(runtime, scope), subject);
}

/** Implements `ClusterView.satisfiesMfa`. `mountType` is undefined if the login's auth mount is unknown or disabled. */
export function satisfiesMfa(
  runtime: StateSource,
  scope: Scope,
  login: EarlierLogin,
  mountType: string | undefined,
): boolean {
  const constraints = readMfaConstraints(runtime, scope, {
    mountAccessor: mountType === undefined ? '' : login.loginAccessor,
    mountType: mountType ?? '',
    identity: readIdentity(runtime, scope, login.entityId),
  });
  return constraints.every((constraint) => isMfaSatisfied(constraint, login.satisfiedMfa));
}

export function readMfaConfigs(runtime: StateSource, scope: Scope): MfaConfigChain {
  const read = (namespaceId: NamespaceId, namespacePath: string): NamespaceMfaConfig => ({
    ...readMfaConfig(runtime.state(getNamespaceMounts(namespaceId).identity)),
    namespaceId,
    namespacePath,
  });
  const segments = scope.path.split(/(?<=\/)/);
  const ancestors = scope.ancestors.map((id, depth) => read(id, segments.slice(0, depth).join('')));
  return [read(scope.id, scope.path), ...ancestors.reverse()];
}
