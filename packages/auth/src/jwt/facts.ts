import { type StoredTokenTerms, storedTokenTerms } from '@lockstep/contract/token-terms';
import {
  bool,
  bytes,
  type Codec,
  embed,
  facts,
  type MessageCodec,
  message,
  optionalUint,
  repeatedEmbed,
  repeatedText,
  text,
  uint,
} from '@lockstep/contract/wire';

/** Whom the mount trusts, as it was written: one of public keys, a JWKS, or a provider that tells all by discovery. */
export interface JwtConfig {
  /** PEM. */
  readonly publicKeys: readonly string[];
  readonly jwksUrl: string;
  readonly jwksCa: string;
  readonly discoveryUrl: string;
  readonly discoveryCa: string;
  readonly boundIssuer: string;
  readonly algorithms: readonly string[];
  readonly defaultRole: string;
  readonly clientId: string;
  readonly clientSecret: string;
  /** Drawn with each configuration; logins by browser are known by it, see flow-state.ts. */
  readonly flowKey: Uint8Array;
  readonly hasNamespaceInState: boolean;
  /** Entra ID, see entra-groups.ts. */
  readonly isAzure: boolean;
}

export interface ClaimMapping {
  readonly claim: string;
  /** The key of the token's metadata. */
  readonly key: string;
}

/** Who may log in, and what they get. Its record is the same message. */
export interface JwtRole {
  readonly name: string;
  /** `jwt`: with a token that somebody else gave out; `oidc`: by the browser. */
  readonly kind: string;
  readonly boundAudiences: readonly string[];
  readonly boundSubject: string;
  /** A JSON object; empty is none. */
  readonly boundClaims: string;
  readonly matchesGlobs: boolean;
  readonly claimMappings: readonly ClaimMapping[];
  readonly userClaim: string;
  readonly isUserClaimPointer: boolean;
  readonly groupsClaim: string;
  /** In seconds; 0 is the usual, undefined is none. */
  readonly expirationLeeway: number | undefined;
  readonly notBeforeLeeway: number | undefined;
  readonly clockSkewLeeway: number | undefined;
  readonly scopes: readonly string[];
  readonly redirectUris: readonly string[];
  /** `client`, `direct` or `device`, see flow-state.ts; empty is the first. */
  readonly callbackMode: string;
  /** 0 is the usual. */
  readonly pollSeconds: number;
  /** Since somebody has last shown who he is to the provider; 0 is any time. */
  readonly maxAgeSeconds: number;
  readonly terms: StoredTokenTerms | undefined;
  readonly oldNames: readonly string[];
  /** Its policies have claims in their names, as `repo-{{.repository}}`. */
  readonly fillsInPolicies: boolean;
}

/** Its record is the same message. */
export interface AgreedLogin {
  readonly id: string;
  /** A JwtLogin. */
  readonly login: Uint8Array;
  readonly expiresMs: number;
}

export type JwtFact =
  | ({ readonly type: 'configWritten' } & JwtConfig)
  | ({ readonly type: 'roleWritten' } & JwtRole)
  | { readonly type: 'roleDeleted'; readonly name: string }
  /** A user has agreed to a login whose client will ask for it. */
  | ({ readonly type: 'loginAgreed' } & AgreedLogin)
  /** The client has it, or nobody came. */
  | { readonly type: 'agreedLoginEnded'; readonly id: string };

export const jwtConfig: MessageCodec<JwtConfig> = message({
  publicKeys: repeatedText(1),
  jwksUrl: text(2),
  jwksCa: text(3),
  discoveryUrl: text(4),
  discoveryCa: text(5),
  boundIssuer: text(6),
  algorithms: repeatedText(7),
  defaultRole: text(8),
  clientId: text(9),
  clientSecret: text(10),
  flowKey: bytes(11),
  hasNamespaceInState: bool(12),
  isAzure: bool(13),
});
const claimMapping: MessageCodec<ClaimMapping> = message({ claim: text(1), key: text(2) });
export const jwtRole: MessageCodec<JwtRole> = message({
  name: text(1),
  kind: text(2),
  boundAudiences: repeatedText(3),
  boundSubject: text(4),
  boundClaims: text(5),
  matchesGlobs: bool(6),
  claimMappings: repeatedEmbed(7, claimMapping),
  userClaim: text(8),
  isUserClaimPointer: bool(9),
  groupsClaim: text(10),
  expirationLeeway: optionalUint(11),
  notBeforeLeeway: optionalUint(12),
  clockSkewLeeway: optionalUint(13),
  scopes: repeatedText(14),
  redirectUris: repeatedText(15),
  maxAgeSeconds: uint(16),
  terms: embed(17, storedTokenTerms),
  oldNames: repeatedText(18),
  callbackMode: text(19),
  pollSeconds: uint(20),
  fillsInPolicies: bool(21),
});

export interface MetadataPair {
  readonly key: string;
  readonly value: string;
}
/** What a login's token remembers of it, for its renewals. */
export interface JwtLogin {
  readonly roleName: string;
  readonly user: string;
  readonly groups: readonly string[];
  readonly metadata: readonly MetadataPair[];
  /** Where the role has claims in their names; otherwise they are the role's. */
  readonly policies: readonly string[];
  /** The role's policy names before claims were substituted. Empty if the role uses no templates. */
  readonly policyTemplates: readonly string[];
}
const metadataPair: MessageCodec<MetadataPair> = message({ key: text(1), value: text(2) });
export const jwtLogin: MessageCodec<JwtLogin> = message({
  roleName: text(1),
  user: text(2),
  groups: repeatedText(3),
  metadata: repeatedEmbed(4, metadataPair),
  policies: repeatedText(5),
  policyTemplates: repeatedText(6),
});

export const agreedLogin: MessageCodec<AgreedLogin> = message({ id: text(1), login: bytes(2), expiresMs: uint(3) });

/** On the wire as in protos/lockstep/facts/jwt/v1/facts.proto. */
export const jwtFacts: Codec<JwtFact> = facts({
  configWritten: [1, jwtConfig],
  roleWritten: [2, jwtRole],
  roleDeleted: [3, message({ name: text(1) })],
  loginAgreed: [4, agreedLogin],
  agreedLoginEnded: [5, message({ id: text(1) })],
});
