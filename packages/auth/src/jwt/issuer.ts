import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import { getConfigScopedCache } from '../roles/config-cache.ts';
import { jwksCacheTtlMs } from '../signed-token/limits.ts';
import { type ParsedToken, parseToken } from '../signed-token/parse-token.ts';
import { fetchPublicKeysForJwt, RemoteDocumentCache, parseNonEmptyJwks } from '../signed-token/remote-document.ts';
import { isSignedBy, parsePemKeys, type VerificationKey } from '../signed-token/verify-signature.ts';
import type { JwtConfig } from './facts.generated.ts';
import { configStorageKey } from './keys.ts';
import { createInvalidTokenError } from './validate-token.ts';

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
  /**
   * Whether to send the client secret in the request body, because the provider does not support Basic authentication.
   */
  readonly wantsSecretInBody: boolean;
}

/**
 * Parses a JWT and verifies its signature and issuer. No role is consulted, so an invalid token reveals nothing about
 * roles.
 */
export async function verifyToken(call: Call, config: JwtConfig, jwt: string): Promise<ParsedToken> {
  const token = parseToken(jwt);
  const allowed = config.algorithms.length === 0 ? undefined : config.algorithms;
  if (!(await isSignedBy(await loadVerificationKeys(call, config, token), token, allowed)))
    throw createInvalidTokenError(
      'error verifying token signature: no known key successfully validated the token signature',
    );
  const issuers = [config.boundIssuer, config.discoveryUrl === '' ? '' : (await discoverProvider(call, config)).issuer];
  if (issuers.some((issuer) => issuer !== '' && token.claims['iss'] !== issuer))
    throw createInvalidTokenError('invalid issuer (iss) claim');
  return token;
}

async function loadVerificationKeys(
  call: Call,
  config: JwtConfig,
  token: ParsedToken,
): Promise<readonly VerificationKey[]> {
  if (config.publicKeys.length > 0) return parsePemKeys('jwt_validation_pubkeys', config.publicKeys);
  if (config.jwksUrl !== '')
    return await fetchPublicKeysForJwt(
      call,
      { url: config.jwksUrl, ca: emptyToUndefined(config.jwksCa), configKey: configStorageKey },
      token,
    );
  const { jwksUrl } = await discoverProvider(call, config);
  return await fetchPublicKeysForJwt(
    call,
    { url: jwksUrl, ca: emptyToUndefined(config.discoveryCa), configKey: configStorageKey },
    token,
  );
}

function emptyToUndefined(pem: string): string | undefined {
  return pem === '' ? undefined : pem;
}

export async function discoverProvider(call: Call, config: JwtConfig): Promise<ProviderMetadata> {
  const document = getConfigScopedCache(
    call,
    { name: 'provider', configKey: configStorageKey },
    () => new RemoteDocumentCache(parseProviderMetadata),
  );
  const provider = await document.get(call, getDiscoverySource(config), jwksCacheTtlMs);
  requireMatchingIssuer(config, provider);
  return provider;
}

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
  return provider.issuer === '' || provider.jwksUrl === '' ? undefined : provider;
}

/** Checks that a new configuration's JWKS or discovery URL responds, bypassing the cache. */
export async function requireIssuerReachable(call: Call, config: JwtConfig): Promise<void> {
  if (config.publicKeys.length > 0) return;
  if (config.jwksUrl !== '') {
    await new RemoteDocumentCache(parseNonEmptyJwks).get(
      call,
      { url: config.jwksUrl, ca: emptyToUndefined(config.jwksCa) },
      jwksCacheTtlMs,
    );
    return;
  }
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
  if (issuer.replace(/\/+$/, '') !== config.discoveryUrl.replace(/\/+$/, ''))
    throw new LockstepError(
      'invalid-input',
      `the provider at ${config.discoveryUrl} reports a different issuer: ${issuer}`,
    );
}
