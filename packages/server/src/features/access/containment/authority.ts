import type { Containment } from '@lockstep/auth/token/facts.generated';
import { LockstepError } from '@lockstep/contract/errors';
import type { Call } from '@lockstep/contract/engine';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { getCallScope, readScope, type Scope } from '../../../request/scope.ts';

/**
 * Returns the namespace for which the caller acts: that of the call, or an ancestor.
 * It can lie below the token's, because a tenant's administrators can log in to the root namespace.
 */
export function findCallerScope(runtime: Pick<StateReader, 'state'>, call: Call): Scope {
  const id = call.caller?.operatorNamespace;
  return id === undefined ? getCallScope(call) : readScope(runtime, id);
}

/** Returns the `Containment.operatorLevel` of the caller's containments. */
export function findOperatorLevel(runtime: Pick<StateReader, 'state'>, call: Call): number {
  return call.namespace.ancestors.length - findCallerScope(runtime, call).ancestors.length;
}

/** @throws {LockstepError} `denied` if the containment was started from an ancestor of the caller's namespace. */
export function requireAuthority(
  runtime: Pick<StateReader, 'state'>,
  call: Call,
  { operatorLevel }: Containment,
): void {
  if (findOperatorLevel(runtime, call) < operatorLevel)
    throw new LockstepError(
      'denied',
      'this containment was started from an ancestor namespace; ask an operator of that namespace',
    );
}
