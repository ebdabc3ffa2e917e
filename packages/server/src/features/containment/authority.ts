import type { Containment } from '@lockstep/auth/token/facts.generated';
import { LockstepError } from '@lockstep/contract/errors';
import type { Call } from '@lockstep/contract/engine';
import { parsePrincipal } from '@lockstep/contract/provenance';
import type { StateReader } from '../../request/runtime-interfaces.ts';
import { findScope, getCallScope, type Scope } from '../../request/scope.ts';

/** Returns the namespace of the caller's token: that of the call, or an ancestor. */
export function findCallerScope(runtime: Pick<StateReader, 'state'>, call: Call): Scope {
  const links = call.caller?.isFromOtherNamespace === true ? call.caller.provenance : [];
  const own = links.flatMap(({ principal }) => parsePrincipal(principal, 'token') ?? []).at(-1);
  return (own && findScope(runtime, own.namespace)) ?? getCallScope(call);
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
