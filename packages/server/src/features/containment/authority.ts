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
