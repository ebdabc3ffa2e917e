import type { EnrollmentRule } from '@lockstep/auth/identity/facts.generated';
import type { MachineLogin } from '@lockstep/contract/engine-members';
import { getMountClass, readMountTable } from '@lockstep/engine-system/mount-table';
import { findEngine } from '../../apply/mount-engines.ts';
import type { StateReader } from '../runtime-interfaces.ts';
import { getRoutingState, type Scope } from '../scope.ts';

export interface RuleLogin extends MachineLogin {
  /** The current API paths of the auth mount, with a final slash, and of the role. */
  readonly mountPath: string;
  readonly rolePath: string;
}

/** Returns undefined if the rule's mount was disabled, or its auth method has no login for machines. */
export function findRuleLogin(
  runtime: Pick<StateReader, 'state'>,
  scope: Scope,
  { loginMount, role }: Pick<EnrollmentRule, 'loginMount' | 'role'>,
): RuleLogin | undefined {
  const mount = readMountTable(getRoutingState(runtime, scope.mounts)).byId.get(loginMount);
  if (mount === undefined || mount.isClosing) return undefined;
  const login = findEngine({ class: getMountClass(mount), kind: mount.kind })?.machineLogin;
  return login && { ...login, mountPath: mount.path, rolePath: mount.path + login.roleFolder + role };
}
