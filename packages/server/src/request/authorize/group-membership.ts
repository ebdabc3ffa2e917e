import { findGroupByName } from '@lockstep/auth/identity/read-identity';
import type { StateReader } from '../runtime-interfaces.ts';
import type { Scope } from '../scope.ts';
import type { Permissions } from './authenticate.ts';

/** Reports whether a caller is in a group of the namespace, directly or through other groups. */
export function isMemberOf(
  runtime: Pick<StateReader, 'state'>,
  scope: Scope,
  { grants }: Permissions,
  group: string,
): boolean {
  const id = findGroupByName(runtime.state(scope.mounts.identity), group)?.id;
  const grant = grants.find((one) => one.scope.id === scope.id && one.lacksMfa !== true);
  return grant?.identity?.groups.some((one) => one.id === id) === true;
}
