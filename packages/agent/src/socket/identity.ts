// What a workload's socket serves.
import type { SpiffeBundle } from '@lockstep/client/rotation/trust-bundle';
import type { Secret } from '@lockstep/contract/secret';

/** A workload's X.509-SVID, with the bundles that it verifies its peers with. */
export interface SpiffeIdentity {
  readonly spiffeId: string;
  /** The certificate in PEM, followed by its intermediate CAs. */
  readonly chainPem: string;
  /** The private key in PKCS #8 PEM. */
  readonly keyPem: Secret;
  /** Expiry of the certificate, in milliseconds since the Unix epoch. */
  readonly expiresMs: number;
  /**
   * The bundles of the workload's own trust domain and of the federated ones, by the domain's name. This is
   * `trust_domains` of the engine's `trust_bundle/map`.
   */
  readonly bundles: ReadonlyMap<string, SpiffeBundle>;
}

export interface IdentitySource {
  /** Returns the current identity, or undefined before the first one is issued. */
  readonly getIdentity: () => SpiffeIdentity | undefined;
  /** Mints a JWT-SVID. The workload sees the message of a rejection, so it must hold no secret. */
  readonly mintJwt: (audience: readonly string[]) => Promise<Secret>;
}

/** Returns the name of a SPIFFE ID's trust domain. */
export const getTrustDomain = (spiffeId: string): string => spiffeId.split('/')[2] ?? '';
