// What an engine adds to the access graph: the requests with which a client can obtain the access of another.
import type { KeyObject } from 'node:crypto';
import type { Call } from './engine.ts';
import type { JsonObject } from './json.ts';

/** An auth method without this declaration is reported as unknown. Paths are relative to the mount. */
export interface EngineEdges {
  /** The requests that can give any access in the namespace. Routes with a `grantsPolicies` field need no entry. */
  readonly administration?: readonly EdgeRequest[];
  /** The requests that decide whom the mount trusts, and so lead to each of its roles and entities. */
  readonly trustSettings?: readonly EdgeRequest[];
  /** Lists the requests, other than a write of the role, that lead to a token of a role or user. */
  readonly listRoleRequests?: (name: string, role: JsonObject) => readonly EdgeRequest[];
  /** Lists the requests with which a client can make a login have this alias, if `trustSettings` lacks them. */
  readonly listAliasRequests?: (alias: string) => readonly EdgeRequest[];
  /** The requests that decide the metadata of aliases, if `trustSettings` lacks them. */
  readonly metadataSettings?: readonly EdgeRequest[];
  /** Returns a function that describes the signed credentials which a role accepts. */
  readonly findTrust?: (call: Call) => Promise<(role: string) => Trust>;
  /** Lists the signed credentials that the mount issues. */
  readonly listIssuances?: (call: Call) => Promise<readonly Issuance[]>;
  /** Yields the keys that sign any input. They can be many, so only a login with static or remote keys reads them. */
  readonly iterateSigningKeys?: (call: Call) => AsyncIterable<Issuance>;
}

export interface EdgeRequest {
  readonly kind: 'can-issue' | 'can-redefine';
  /** May have the wildcards of a policy. */
  readonly path: string;
  /** Completes "can …". The name of the edge's target follows, unless that is a namespace. */
  readonly action: string;
  /** Completes "only if …". It must name no object, because the reader may not see it. */
  readonly condition?: string | undefined;
  /** A path whose read satisfies `condition`. */
  readonly conditionPath?: string;
  /** The default is a write. */
  readonly isRead?: boolean;
  /** True if the request needs no token, so that its senders are unknown. */
  readonly isPublic?: boolean;
  readonly needsSudo?: boolean;
  /** True if the path's object need not exist, so that `create` suffices. */
  readonly mayCreate?: boolean;
  /** The request must be able to set one of these fields. */
  readonly fields?: readonly string[];
}

/** A login may accept an {@link Issuance} if they share a signer, and their SPIFFE IDs overlap. */
export interface Trust {
  /** The key identifiers of CAs in hex, and the results of the `identify` functions below. */
  readonly signers: readonly string[];
  /** With the wildcards of a policy. Undefined if the names are not known. */
  readonly spiffeIds?: readonly string[];
  /** True if the login's keys may belong to a transit mount. An issuance sets it for all logins that accept it. */
  readonly hasStaticKeys?: boolean;
  /** True if a signer is a CA, and so may have certified other keys. It applies only with `hasStaticKeys`. */
  readonly hasCa?: boolean;
  /** True if another server publishes the login's keys, so that any transit key may be among them. */
  readonly hasRemoteKeys?: boolean;
}

export interface Issuance extends Omit<Trust, 'hasCa' | 'hasRemoteKeys'> {
  readonly requests: readonly EdgeRequest[];
}

/** The signer of a key that derives an Ed25519 key from each context. Any listed Ed25519 key may be one of those. */
export const derivedKeySigner = 'derived:ed25519';

/** The signer of a key whose CA is not known. A certificate need not be stored, so any CA may have certified it. */
export const unknownCaSigner = 'unknown-ca';

/** The signer of a key that signs any JWT, and that another server may publish. */
export const publishedKeySigner = 'published-key';

/** The signer of JWTs with a fixed issuer. A login that checks no issuer may fetch a copy of their keys from another server. */
export const publishedIssuerSigner = 'published-issuer';

/** Returns the modulus or the x coordinate of a public JWK (RFC 7518, section 6). */
export function identifyJwk({ n, x }: { readonly n?: string; readonly x?: string }): string {
  return `jwk:${n ?? x}`;
}

/** Like {@link identifyJwk}. Returns nothing for a key without a JWK form, such as an RSA-PSS key. No mount signs JWTs with one. */
export function identifyKey(key: KeyObject): readonly string[] {
  try {
    const jwk = key.export({ format: 'jwk' });
    return (jwk.n ?? jwk.x) === undefined ? [] : [identifyJwk(jwk)];
  } catch {
    return [];
  }
}

/** Lists the signers that may hold a key which a login trusts. */
export function identifyTrustedKey(key: KeyObject): readonly string[] {
  return identifyKey(key).concat(key.asymmetricKeyType === 'ed25519' ? derivedKeySigner : []);
}

/** Identifies the bundle that a SPIFFE mount of the call's namespace has for a federated trust domain. */
export function identifyFederation({ namespace }: Call, mountPath: string, trustDomain: string): string {
  return `federation:${namespace.path}${mountPath.replace(/\/$/, '')} ${trustDomain}`;
}

/** Reduces the URL of an issuer or its keys to the API path of the issuer. A cluster can have any host name. */
export function identifyIssuerUrl(url: string): string {
  return `url:${url.replace(/^.*?\/v1\//, '').replace(/\/(?:\.well-known\/.*|provider\/.*|trust_bundle\/.*)?$/, '')}`;
}

/** Declares a write of roles that decides the alias of their logins. */
export function declareAliasSetting(path: string, ...fields: readonly string[]): EdgeRequest {
  const condition = 'it can log in with the new settings';
  return { kind: 'can-redefine', path, action: 'choose the alias of', condition, fields };
}

/** Declares the path at which an auth method's identity provider is configured. */
export function declareTrustSettings(path = 'config'): readonly EdgeRequest[] {
  const condition = 'it can present a credential that the new settings accept';
  return [{ kind: 'can-redefine', path, action: 'configure the auth method of', condition }];
}
