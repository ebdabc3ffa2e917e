import { hash } from 'node:crypto';
import type { Call, Decision } from '@lockstep/contract/engine';
import { assert } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import { provenanceClaim } from '@lockstep/contract/provenance';
import { loadStoredPrivateKey } from '@lockstep/x509/stored-key';
import { SignJWT } from 'jose';
import { requireTtlOutsideStep } from '@lockstep/contract/clock-step';
import type { IdentityFact, OidcClient, OidcGrant, OidcKey, OidcProvider } from '../facts.generated.ts';
import { isActiveKeyVersion } from '../oidc/signing-keys.ts';
import { getProviderUrls } from './discovery-routes.ts';
import { deriveTokens, generateCredential, getFamily, type GrantTokens, hashCredential } from './grants.ts';
import { buildOAuthReply, createOAuthError, isOAuthError, type OAuthError, refuseTokenRequest } from './oauth-reply.ts';
import { renderScopeClaims, resolveSubject } from './subject.ts';
import { capTtlByAccessGrants } from '@lockstep/contract/access-grant-links';

/** An authenticated client, with a provider and a signing key that allow it. */
export interface TokenIssuer {
  readonly provider: OidcProvider;
  readonly client: OidcClient;
  readonly key: OidcKey;
}

/** The scopes of the new tokens, and the credential that the client has presented. */
interface Exchange {
  readonly scopes: readonly string[];
  readonly code?: string;
  readonly refreshToken?: string;
}

type SubjectClaims = JsonObject & { readonly sub: string };

/**
 * Checks a grant's entity again, and replaces the grant's tokens.
 * Issues a refresh token if `grant.refreshExpiresMs` is in the future.
 */
export async function issueTokens(
  call: Call,
  issuer: TokenIssuer,
  grant: OidcGrant,
  { scopes, code, refreshToken: previous }: Exchange,
): Promise<Decision<IdentityFact>> {
  const { client } = issuer;
  const resolved = resolveClaims(call, issuer, grant, scopes);
  if (isOAuthError(resolved)) return endGrant(grant, resolved);
  requireTtlOutsideStep(call, Math.min(client.accessTokenTtlSeconds, client.idTokenTtlSeconds));
  const salt = call.random(32).toString('base64url');
  // The first tokens succeed one that nobody has. The family alone would not do, because each refresh token contains
  // it.
  const tokens = deriveTokens({ id: grant.id, salt }, previous ?? generateCredential(call, 'refresh', grant.id) + salt);
  const canRefresh = grant.refreshExpiresMs > call.now;
  const accessExpiresMs = call.now + client.accessTokenTtlSeconds * 1000;
  const updated: OidcGrant = {
    ...grant,
    salt,
    issuedMs: call.now,
    // A refreshed ID token has no nonce (OpenID Connect Core, section 12.2).
    nonce: '',
    expiresMs: Math.max(accessExpiresMs, grant.refreshExpiresMs),
    accessTokenHash: hashCredential(tokens.accessToken),
    accessScopes: scopes,
    accessExpiresMs,
    refreshTokenHash: canRefresh ? hashCredential(tokens.refreshToken) : '',
    familyHash: canRefresh ? hashCredential(getFamily(tokens.refreshToken)) : '',
    idTokenExpiresMs:
      1000 * (Math.floor(call.now / 1000) + capTtlByAccessGrants(call, client.idTokenTtlSeconds, grant.links)),
  };
  const claims = {
    ...resolved.claims,
    nonce: grant.nonce || undefined,
    c_hash: code === undefined ? undefined : hashForClaim(issuer.key.algorithm, code),
  };
  const decision = await replyWithTokens(call, issuer, updated, { ...tokens, claims });
  return { ...decision, facts: [{ type: 'oidcGrantStored', ...updated }] };
}

/** Checks a grant's entity again, and returns the tokens that have replaced `usedToken`. Extends no lifetime. */
export async function repeatTokens(
  call: Call,
  issuer: TokenIssuer,
  grant: OidcGrant,
  usedToken: string,
): Promise<Decision<IdentityFact>> {
  const resolved = resolveClaims(call, issuer, grant, grant.accessScopes);
  if (isOAuthError(resolved)) return endGrant(grant, resolved);
  return await replyWithTokens(call, issuer, grant, { ...deriveTokens(grant, usedToken), ...resolved });
}

function resolveClaims(
  call: Call,
  { provider, client }: TokenIssuer,
  grant: OidcGrant,
  scopes: readonly string[],
): { readonly claims: SubjectClaims } | OAuthError {
  const subject = resolveSubject(call, grant, client);
  if ('refusal' in subject) return createOAuthError('invalid_grant', subject.refusal);
  const rendered = renderScopeClaims(call, provider, scopes, subject);
  return isOAuthError(rendered) ? rendered : { claims: { ...rendered.claims, sub: subject.sub } };
}

async function replyWithTokens(
  call: Call,
  issuer: TokenIssuer,
  grant: OidcGrant,
  { accessToken, refreshToken, claims }: GrantTokens & { readonly claims: SubjectClaims },
): Promise<Decision<IdentityFact>> {
  const idToken = await signIdToken(call, issuer, grant, {
    ...claims,
    at_hash: hashForClaim(issuer.key.algorithm, accessToken),
  });
  const reply = buildOAuthReply({
    token_type: 'Bearer',
    access_token: accessToken,
    // Some clients take 0 for a token that never expires.
    expires_in: Math.max(1, Math.floor((grant.accessExpiresMs - call.now) / 1000)),
    id_token: idToken,
    refresh_token: grant.refreshTokenHash === '' ? undefined : refreshToken,
    scope: ['openid', ...grant.accessScopes].join(' '),
  });
  return {
    // The request has no caller, so its audit line names the entity.
    reply: { ...reply, data: { ...reply.data, sub: claims.sub } },
    isSecret: true,
  };
}

/** Refuses a token request, and revokes the grant's code and tokens. */
export function endGrant({ id }: OidcGrant, error: OAuthError): Decision<IdentityFact> {
  return {
    ...refuseTokenRequest(error),
    facts: [{ type: 'oidcGrantRemoved', id }],
    ignoresConflicts: 'a thief must not prevent the revocation by refreshing again',
  };
}

/** OpenID Connect Core, section 2. */
function signIdToken(
  call: Call,
  { provider, client, key }: TokenIssuer,
  grant: OidcGrant,
  claims: SubjectClaims,
): Promise<string> {
  const signing = key.versions.find(isActiveKeyVersion);
  assert(signing !== undefined, "a client's key has a current version");
  const binding = { sub: claims.sub, exp: grant.idTokenExpiresMs / 1000 };
  return new SignJWT({
    ...claims,
    ...binding,
    iss: getProviderUrls(call, provider).issuer,
    aud: client.clientId,
    iat: Math.floor(grant.issuedMs / 1000),
    auth_time: grant.authTimeSeconds || undefined,
    namespace: call.namespace.id,
    [provenanceClaim]: call.cluster.signProvenance(grant.links, binding),
  })
    .setProtectedHeader({ alg: key.algorithm, kid: signing.id })
    .sign(loadStoredPrivateKey(signing.pkcs8));
}

/**
 * Returns `at_hash` or `c_hash`: the first half of the digest that the signature uses (OpenID Connect Core,
 * section 3.1.3.6).
 */
function hashForClaim(algorithm: string, text: string): string {
  const digest = hash(algorithm === 'EdDSA' ? 'sha512' : `sha${algorithm.slice(2)}`, text, 'buffer');
  return digest.subarray(0, digest.length / 2).toString('base64url');
}
