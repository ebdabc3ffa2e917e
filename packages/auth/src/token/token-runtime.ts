import type { Call, LoginGrant, MountView } from '@lockstep/contract/engine';
import { NamespaceId } from '@lockstep/contract/ids';
import type { Token } from './lookup.ts';

/** Node services that the token engine needs in addition to the standard engine interface. */
export interface TokenEngineRuntime {
  /** Encrypts a batch token's record. Only this cluster's unsealed nodes can decrypt it. */
  readonly sealToken: (record: Uint8Array) => Uint8Array;
  /** Decrypts a batch token's record. Returns undefined if this cluster did not encrypt it. */
  readonly openToken: (sealed: Uint8Array) => Uint8Array | undefined;
  /**
   * Returns `ClusterTime.offsetMs`. A batch token holds log times, so that setting the time back does not extend it.
   */
  readonly timeOffsetMs: () => number;
  /** Returns the policies granted to an entity of a namespace directly or through its groups. */
  readonly identityPolicies: (namespace: NamespaceId, entityId: string) => readonly string[];
  /** Returns a token with the policies and addresses that its sources still grant, or undefined if one has ended. */
  readonly applySources: (token: Token) => Token | undefined;
  /** Returns the encoded `Origin` of a token. It is empty if the token derives from no login or token role. */
  readonly describeOrigin: (token: Token) => Uint8Array;
  /** Reports whether an entity exists, and is not disabled. */
  readonly isEntityEnabled: (namespace: NamespaceId, entityId: string) => boolean;
  /** Returns the names for which the namespace has no policy. */
  readonly unknownPolicies: (namespace: NamespaceId, names: readonly string[]) => readonly string[];
  /**
   * Returns the ID of the entity that has this alias on the token mount. `facts` create the entity if none exists.
   * Throws `denied` if the entity is disabled.
   */
  readonly resolveAliasEntity: (
    call: Call,
    name: string,
  ) => { readonly entityId: string; readonly facts: readonly Uint8Array[] };
  /**
   * Revalidates a token with the auth method that issued it. Rejects if the method denies the renewal or no longer
   * exists.
   */
  readonly renewLogin: (call: Call, token: Token, incrementSeconds: number) => Promise<LoginRenewalResult>;
}

/** The auth method's current token settings, returned when it approves a token renewal. */
export interface LoginRenewalResult {
  readonly mount: MountView;
  readonly login: Pick<LoginGrant, 'tokenSettings' | 'renewalSecondsMax'>;
  readonly warnings: readonly string[];
}
