import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import { defineMainThreadTask, type MainThreadTask } from '@lockstep/contract/main-thread-task';
import { getConfigScopedCache } from '../roles/config-cache.ts';
import { jwksCacheTtlMs } from '../signed-token/limits.ts';
import { type ParsedToken, parseToken } from '../signed-token/parse-token.ts';
import {
  fetchPublicKeysForJwt,
  type IssuerDocumentLocation,
  RemoteDocumentCache,
  parseNonEmptyJwks,
} from '../signed-token/remote-document.ts';
import {
  findSigningKey,
  supportedAlgorithms,
  parsePemKeys,
  type VerificationKey,
} from '../signed-token/verify-signature.ts';
import { explainMismatch } from './claims.ts';
import type { JwtConfig, JwtLogin } from './facts.generated.ts';
import { configStorageKey } from './keys.ts';
import { createInvalidTokenError } from './validate-token.ts';
import { urlLengthMax } from './limits.ts';
import { hash, type KeyObject } from 'node:crypto';

/** OpenID provider metadata (OpenID Connect Discovery 1.0 §3). */
export interface ProviderMetadata {
  readonly issuer: string;
  readonly jwksUrl: string;
  readonly authorizationUrl: string;
  readonly tokenUrl: string;
  /** Undefined if the provider has no UserInfo endpoint. */
  readonly userInfoUrl: string | undefined;
  /** Device authorization endpoint (RFC 8628), if supported. */
  readonly deviceUrl: string | undefined;
  /** Whether the provider's client authentication methods exclude Basic authentication. */
  readonly wantsSecretInBody: boolean;
}

/**
 * Parses a JWT and verifies its signature and issuer. No role is consulted, so an invalid token reveals nothing about
 * roles.
 */
export async function verifyToken(
  call: Call,
  config: JwtConfig,
  jwt: string,
): Promise<ParsedToken & Pick<JwtLogin, 'keyHash'>> {
  const token = parseToken(jwt);
  const keyHash = await requireValidSignature(call, config, token);
  const issuers = [config.boundIssuer, config.discoveryUrl === '' ? '' : (await discoverProvider(call, config)).issuer];
  const claimed = token.claims['iss'];
  const allowed = issuers.find((issuer) => issuer !== '' && claimed !== issuer);
  if (allowed === undefined) return { ...token, keyHash };
  const error = createInvalidTokenError('invalid issuer (iss) claim');
  throw explainMismatch(error, { name: 'iss', claimed, allowed }, 'the auth method');
}

/**
 * Tries all key sets at once, so that an unreachable issuer does not delay the logins of the others.
 *
 * @returns `JwtLogin.keyHash`.
 */
async function requireValidSignature(call: Call, config: JwtConfig, token: ParsedToken): Promise<string> {
  const allowed = config.algorithms.length === 0 ? supportedAlgorithms : config.algorithms;
  const verify = async (keys: readonly VerificationKey[]): Promise<KeyObject> => {
    const key = await findSigningKey(keys, token, allowed);
    if (key !== undefined) return key;
    throw createInvalidTokenError(
      'error verifying token signature: no known key successfully validated the token signature',
    );
  };
  if (config.publicKeys.length > 0) return hashPublicKey(await verify(listConfiguredKeys(config)));
  const sources =
    config.discoveryUrl === ''
      ? listKeySets(config)
      : [{ url: (await discoverProvider(call, config)).jwksUrl, ca: emptyToUndefined(config.discoveryCa) }];
  const attempts = sources.map(async (source, index) =>
    verify(await fetchPublicKeysForJwt(call, { ...source, index, configKey: configStorageKey }, token)),
  );
  await Promise.any(attempts).catch(({ errors }: AggregateError) => {
    // An unreachable issuer may have the key, so the client should retry.
    throw errors.find((error) => !(error instanceof LockstepError) || error.code !== 'invalid-input') ?? errors[0];
  });
  return '';
}

const configuredKeys = new WeakMap<JwtConfig, readonly VerificationKey[]>();

/** Returns the keys of `jwt_validation_pubkeys`. */
export function listConfiguredKeys(config: JwtConfig): readonly VerificationKey[] {
  const keys = configuredKeys.get(config) ?? parsePemKeys('jwt_validation_pubkeys', config.publicKeys);
  configuredKeys.set(config, keys);
  return keys;
}

const keyHashes = new WeakMap<KeyObject, string>();

/** Returns `JwtLogin.keyHash`. It is cached, because encoding a key takes longer than verifying an RSA signature. */
export function hashPublicKey(key: KeyObject): string {
  const keyHash =
    keyHashes.get(key) ?? hash('sha256', key.export({ type: 'spki', format: 'der' }), 'base64url').slice(0, 22);
  keyHashes.set(key, keyHash);
  return keyHash;
}

/** Returns the locations in `jwks_url` or `jwks_pairs`. */
function listKeySets({ jwksUrl, jwksCa, jwksPairs }: JwtConfig): readonly IssuerDocumentLocation[] {
  const pairs = jwksUrl === '' ? jwksPairs : [{ url: jwksUrl, ca: jwksCa }];
  return pairs.map(({ url, ca = '' }) => ({ url, ca: emptyToUndefined(ca) }));
}

function emptyToUndefined(pem: string): string | undefined {
  return pem === '' ? undefined : pem;
}

export async function discoverProvider(call: Call, config: JwtConfig): Promise<ProviderMetadata> {
  const provider = await fetchProviderMetadata(call, getDiscoverySource(config));
  requireMatchingIssuer(config, provider);
  return provider;
}

export const fetchProviderMetadata: MainThreadTask<IssuerDocumentLocation, ProviderMetadata> = defineMainThreadTask(
  'provider-metadata',
  (call, source) => {
    const document = getConfigScopedCache(
      call,
      { name: 'provider', configKey: configStorageKey },
      () => new RemoteDocumentCache(parseProviderMetadata),
    );
    return document.get(call, source, jwksCacheTtlMs);
  },
);

function getDiscoverySource(config: JwtConfig) {
  const url = `${config.discoveryUrl.replace(/\/$/, '')}/.well-known/openid-configuration`;
  return { url, ca: emptyToUndefined(config.discoveryCa) };
}

function parseProviderMetadata(json: unknown): ProviderMetadata | undefined {
  if (!isObject(json)) return undefined;
  const readString = (name: string): string => (typeof json[name] === 'string' ? json[name] : '');
  const methods = json['token_endpoint_auth_methods_supported'];
  const provider: ProviderMetadata = {
    issuer: readString('issuer'),
    jwksUrl: readString('jwks_uri'),
    authorizationUrl: readString('authorization_endpoint'),
    tokenUrl: readString('token_endpoint'),
    userInfoUrl: emptyToUndefined(readString('userinfo_endpoint')),
    deviceUrl: emptyToUndefined(readString('device_authorization_endpoint')),
    wantsSecretInBody: Array.isArray(methods) && !methods.includes('client_secret_basic'),
  };
  if (Object.values(provider).some((url) => typeof url === 'string' && url.length > urlLengthMax)) return undefined;
  return provider.issuer === '' || provider.jwksUrl === '' ? undefined : provider;
}

/** Checks that a new configuration's JWKS or discovery URL responds, bypassing the cache. */
export async function requireIssuerReachable(call: Call, config: JwtConfig): Promise<void> {
  await Promise.all(
    listKeySets(config).map((source) => new RemoteDocumentCache(parseNonEmptyJwks).get(call, source, jwksCacheTtlMs)),
  );
  if (config.discoveryUrl === '') return;
  requireMatchingIssuer(
    config,
    await new RemoteDocumentCache(parseProviderMetadata).get(call, getDiscoverySource(config), jwksCacheTtlMs),
  );
}

/**
 * Throws unless the provider's issuer matches the discovery URL. This prevents one provider from impersonating another
 * (OpenID Connect Discovery 1.0 §4.3).
 */
function requireMatchingIssuer(config: JwtConfig, { issuer }: ProviderMetadata): void {
  if (!isDiscoveredIssuer(config, issuer))
    throw new LockstepError(
      'invalid-input',
      `the provider at ${config.discoveryUrl} reports a different issuer: ${issuer}`,
    );
}

/** Reports whether an issuer is the one that the mount's discovery URL names. */
export function isDiscoveredIssuer({ discoveryUrl }: JwtConfig, issuer: string): boolean {
  return issuer.replace(/(?<!\/)\/+$/, '') === discoveryUrl.replace(/(?<!\/)\/+$/, '');
}
