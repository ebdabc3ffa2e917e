import type { Call } from '@lockstep/contract/engine';
import type { MfaConfigChain } from './namespaces.ts';

/** The node services that the MFA routes depend on. */
export interface MfaEngineRuntime {
  /** Reads the configuration of the call's namespace through `call.state`, and those of its ancestors. */
  readonly readConfigs: (call: Call) => MfaConfigChain;
  /** Reports whether the call's namespace has an auth mount of this type. */
  readonly hasAuthType: (call: Call, type: string) => boolean;
}
