import type { Call, LoginGrant, MountView } from '@lockstep/contract/engine';
import type { Token } from './lookup.ts';

/** What the tokens' engine needs of the node beyond what every engine gets. */
export interface TokenHost {
  /** Seals a batch token's record: only this cluster's unsealed nodes can open it. */
  readonly sealToken: (record: Uint8Array) => Uint8Array;
  /** Undefined for what this cluster has not sealed. */
  readonly openToken: (sealed: Uint8Array) => Uint8Array | undefined;
  /** What its owner may do by who he is, beside the token's own policies. */
  readonly identityPolicies: (entityId: string) => readonly string[];
  /** Those of the names that no policy has. */
  readonly unknownPolicies: (names: readonly string[]) => readonly string[];
  /**
   * The entity that the tokens' own mount knows by this name. It is made where there is none, and recorded at once. Rejects with `denied` where
   * it is disabled.
   */
  readonly entityOfAlias: (call: Call, name: string) => Promise<string>;
  /** Asks the method that this token logged in by what it grants now. Rejects where the method refuses, or is gone. */
  readonly renewLogin: (call: Call, token: Token, incrementSeconds: number) => Promise<RenewedLogin>;
}

/** An auth method's current terms for a token that passed revalidation. */
export interface RenewedLogin {
  readonly mount: MountView;
  readonly login: Pick<LoginGrant, 'terms'>;
  readonly warnings: readonly string[];
}
