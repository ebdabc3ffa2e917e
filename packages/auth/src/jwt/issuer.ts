import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import { configCache } from '../roles/config-cache.ts';
import { keysFreshMs } from '../signed-token/limits.ts';
import { type ParsedToken, parseToken } from '../signed-token/parse-token.ts';
import { publishedKeys, RemoteDocument, someKeys } from '../signed-token/remote-document.ts';
import { isSignedBy, pemKeys, type VerificationKey } from '../signed-token/verify-signature.ts';
import type { JwtConfig } from './facts.generated.ts';
import { configKey } from './keys.ts';
import { refused } from './validate-token.ts';

/** OpenID provider metadata (OpenID Connect Discovery 1.0 §3). */
export interface Provider {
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
  if (!(await isSignedBy(await keysOf(call, config, token), token, allowed)))
    throw refused('error verifying token signature: no known key successfully validated the token signature');
  const issuers = [config.boundIssuer, config.discoveryUrl === '' ? '' : (await discover(call, config)).issuer];
  if (issuers.some((issuer) => issuer !== '' && token.claims['iss'] !== issuer))
    throw refused('invalid issuer (iss) claim');
  return token;
}

async function keysOf(call: Call, config: JwtConfig, token: ParsedToken): Promise<readonly VerificationKey[]> {
  if (config.publicKeys.length > 0) return pemKeys('jwt_validation_pubkeys', config.publicKeys);
  if (config.jwksUrl !== '')
    return await publishedKeys(call, { url: config.jwksUrl, ca: orNone(config.jwksCa), configKey }, token);
  const { jwksUrl } = await discover(call, config);
  return await publishedKeys(call, { url: jwksUrl, ca: orNone(config.discoveryCa), configKey }, token);
}

function orNone(pem: string): string | undefined {
  return pem === '' ? undefined : pem;
}

export async function discover(call: Call, config: JwtConfig): Promise<Provider> {
  const document = configCache(call, { name: 'provider', configKey }, () => new RemoteDocument(providerOf));
  const provider = await document.get(call, discoveryOf(config), keysFreshMs);
  requireMatchingIssuer(config, provider);
  return provider;
}

function discoveryOf(config: JwtConfig) {
  return { url: `${config.discoveryUrl}/.well-known/openid-configuration`, ca: orNone(config.discoveryCa) };
}

function providerOf(json: unknown): Provider | undefined {
  if (!isObject(json)) return undefined;
  const textAt = (name: string): string => (typeof json[name] === 'string' ? json[name] : '');
  const methods = json['token_endpoint_auth_methods_supported'];
  const provider: Provider = {
    issuer: textAt('issuer'),
    jwksUrl: textAt('jwks_uri'),
    authorizationUrl: textAt('authorization_endpoint'),
    tokenUrl: textAt('token_endpoint'),
    userInfoUrl: orNone(textAt('userinfo_endpoint')),
    deviceUrl: orNone(textAt('device_authorization_endpoint')),
    wantsSecretInBody: Array.isArray(methods) && !methods.includes('client_secret_basic'),
  };
  return provider.issuer === '' || provider.jwksUrl === '' ? undefined : provider;
}

/** Checks that a new configuration's JWKS or discovery URL responds, bypassing the cache. */
export async function requireReachable(call: Call, config: JwtConfig): Promise<void> {
  if (config.publicKeys.length > 0) return;
  if (config.jwksUrl !== '') {
    await new RemoteDocument(someKeys).get(call, { url: config.jwksUrl, ca: orNone(config.jwksCa) }, keysFreshMs);
    return;
  }
  requireMatchingIssuer(config, await new RemoteDocument(providerOf).get(call, discoveryOf(config), keysFreshMs));
}

/** Prevents one provider from impersonating another (OpenID Connect Discovery 1.0 §4.3). */
function requireMatchingIssuer(config: JwtConfig, { issuer }: Provider): void {
  if (issuer.replace(/\/+$/, '') !== config.discoveryUrl)
    throw new LockstepError('invalid-input', `the provider at ${config.discoveryUrl} reports a different issuer: ${issuer}`);
}
