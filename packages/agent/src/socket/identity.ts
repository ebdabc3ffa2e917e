// What a workload's socket serves.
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

/** A trust bundle in the SPIFFE format (SPIFFE Trust Domain and Bundle §4). */
export interface SpiffeBundle {
  readonly keys: readonly { readonly use?: string; readonly kid?: string; readonly x5c?: readonly string[] }[];
}

export interface IdentitySource {
  /** Returns the current identity, or undefined before the first one is issued. */
  readonly getIdentity: () => SpiffeIdentity | undefined;
  /** Mints a JWT-SVID. The workload sees the message of a rejection, so it must hold no secret. */
  readonly mintJwt: (audience: readonly string[]) => Promise<Secret>;
}

/** Returns the name of a SPIFFE ID's trust domain. */
export const getTrustDomain = (spiffeId: string): string => spiffeId.split('/')[2] ?? '';

/** Returns a bundle's root certificates in DER. */
export const listRoots = (bundle: SpiffeBundle | undefined): readonly Buffer[] =>
  (bundle?.keys ?? [])
    .filter(({ use }) => use === 'x509-svid')
    .flatMap(({ x5c = [] }) => x5c.slice(0, 1))
    .map((root) => Buffer.from(root, 'base64'));

/** Returns a bundle's keys that verify JWT-SVIDs. Their `use` is `sig`, the only value that JWT libraries accept. */
export const listJwtKeys = (bundle: SpiffeBundle | undefined): readonly { readonly kid?: string }[] =>
  (bundle?.keys ?? []).filter(({ use }) => use === 'jwt-svid').map((key) => ({ ...key, use: 'sig' }));
