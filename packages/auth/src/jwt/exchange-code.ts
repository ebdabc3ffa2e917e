import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { redact } from '@lockstep/contract/redact';
import { createLruCache } from '@lockstep/net/lru-cache';
import { issuerRequestTimeoutMs } from '../signed-token/limits.ts';
import { fetchEntraGroups } from './entra-groups.ts';
import type { JwtConfig } from './facts.generated.ts';
import type { OidcFlow } from './flow-state.ts';
import { discoverProvider, type ProviderMetadata, verifyToken } from './issuer.ts';
import { getCaOptions, isAuthorizationPending, postForm } from './post-form.ts';
import { LoginPendingError } from '@lockstep/contract/login-failure';

/** Maximum results of OAuth authorization code exchanges cached per node. */
const cachedOAuthCodeExchangesMax = 1000;

/**
 * An OAuth authorization code and the login that it belongs to. A device login uses `flow.deviceCode` instead of
 * `code`.
 */
interface Authorization {
  readonly code: string;
  readonly flow: OidcFlow;
}

/**
 * Exchanges an authorization code for the user's claims. The provider accepts each code only once, so the result is
 * cached in case the request handler is retried.
 */
export async function exchangeAuthorizationCode(
  call: Call,
  config: JwtConfig,
  authorization: Authorization,
): Promise<JsonObject> {
  const cache = call.keep('exchanges', () => createLruCache<Promise<JsonObject>>(cachedOAuthCodeExchangesMax));
  // The login's secret ID is part of the key, so the code alone does not give access to the claims.
  const key = `${authorization.flow.id} ${authorization.code}`;
  const cached = cache.peek(key);
  if (cached !== undefined) return await cached;
  const claims = fetchClaims(call, config, authorization);
  cache.set(key, claims);
  try {
    return await claims;
  } catch (error) {
    cache.delete(key);
    throw error;
  }
}

async function fetchClaims(call: Call, config: JwtConfig, authorization: Authorization): Promise<JsonObject> {
  const provider = await discoverProvider(call, config);
  const tokens = await redeem(call, config, { provider, ...authorization });
  if (typeof tokens['id_token'] !== 'string') throw codeRejectedError('the response has no ID token');
  const { claims } = await verifyToken(call, config, tokens['id_token']);
  const { access_token: accessToken } = tokens;
  const userInfoClaims = await fetchUserInfo(call, config, { provider, accessToken, subject: claims['sub'] });
  const merged = { ...userInfoClaims, ...claims };
  return config.isAzure ? { ...merged, ...(await fetchEntraGroups(call, config, merged, accessToken)) } : merged;
}

function codeRejectedError(reason: string): LockstepError {
  return new LockstepError('invalid-input', `login failed: the provider rejected the authorization code: ${reason}`);
}

/**
 * Returns a well-formed OAuth error code (RFC 6749 §4.1.2.1) or a placeholder, so that attacker-supplied text is not
 * echoed.
 */
export function sanitizeErrorCode(given: unknown): string {
  return typeof given === 'string' && /^[a-z_]{1,64}$/.test(given) ? given : 'unknown error';
}

async function redeem(
  call: Call,
  config: JwtConfig,
  { provider, code, flow }: Authorization & { readonly provider: ProviderMetadata },
): Promise<{ readonly [name: string]: unknown }> {
  const form =
    flow.mode === 'device'
      ? { grant_type: 'urn:ietf:params:oauth:grant-type:device_code', device_code: flow.deviceCode }
      : {
          grant_type: 'authorization_code',
          code,
          redirect_uri: flow.redirectUri,
          code_verifier: flow.codeVerifier,
        };
  const { isOk, body } = await postForm(call, config, { provider, url: provider.tokenUrl, form });
  if (isOk) return body;
  if (isAuthorizationPending(body)) throw createAuthorizationPendingError();
  throw codeRejectedError(redact(sanitizeErrorCode(body['error']), [config.clientSecret]));
}

/** Returns the `authorization_pending` error. Vault clients poll again only if the message matches exactly. */
export function createAuthorizationPendingError(): LockstepError {
  return new LoginPendingError('failed-precondition', 'authorization_pending');
}

/**
 * Fetches claims from the UserInfo endpoint, where some providers report groups and email. Returns no claims on
 * failure. The login still fails later if a required claim is missing.
 */
async function fetchUserInfo(
  call: Call,
  config: JwtConfig,
  options: { readonly provider: ProviderMetadata; readonly accessToken: unknown; readonly subject: unknown },
): Promise<JsonObject> {
  const { userInfoUrl } = options.provider;
  if (userInfoUrl === undefined || typeof options.accessToken !== 'string') return {};
  const headers = { authorization: `Bearer ${options.accessToken}` };
  const response = await call
    .fetch(userInfoUrl, { headers, timeoutMs: issuerRequestTimeoutMs, ...getCaOptions(config) })
    .catch(() => undefined);
  const body: unknown = response?.ok === true ? await response.json().catch(() => undefined) : undefined;
  // The subject must match the ID token's, or the claims may describe another user (OpenID Connect Core 1.0 §5.3.2).
  return isObject(body) && body['sub'] === options.subject ? (body as JsonObject) : {};
}
