// The token endpoint (RFC 6749, sections 4.1.3 and 6).
import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { type FieldValues, textField } from '@lockstep/contract/fields';
import { secretField } from '@lockstep/contract/secret-fields';
import { requireExpiryOutsideStep } from '@lockstep/contract/clock-step';
import type { IdentityFact, OidcClient, OidcGrant } from '../facts.generated.ts';
import { findSigningKey } from '../oidc/signing-keys.ts';
import { allowClientOrigin } from './cors.ts';
import { deriveTokens, findGrantOf, getFamily, hashCredential } from './grants.ts';
import { endGrant, issueTokens, repeatTokens, type TokenIssuer } from './issue-tokens.ts';
import { parameterLengthMax } from './limits.ts';
import { createOAuthError, isOAuthError, type OAuthError, refuseTokenRequest } from './oauth-reply.ts';
import { allowsClient, findClientById, findProvider, isRedeemed } from './records.ts';
import { createNameField } from './resource-routes.ts';

/** Time for which a client may repeat a refresh. It covers concurrent requests, and a retry after an election. */
const refreshGraceMs = 10_000;

const parameter = (description: string) => textField({ description, default: '', max: parameterLengthMax });

const fields = {
  name: createNameField('provider'),
  grant_type: parameter('authorization_code or refresh_token'),
  client_id: parameter('ID of the client, unless the request uses Basic authentication'),
  client_secret: secretField(
    parameter('Secret of a confidential client, unless the request uses Basic authentication'),
  ),
  code: secretField(parameter('Authorization code')),
  redirect_uri: parameter('Redirect URI of the authorization request'),
  code_verifier: secretField(parameter('PKCE code verifier')),
  refresh_token: secretField(parameter('Refresh token. A second use after ten seconds ends the login')),
  scope: parameter('For a refresh, some of the granted scopes; defaults to all'),
};
type TokenRequest = FieldValues<typeof fields>;

const unknownGrant = createOAuthError('invalid_grant', 'authorization grant is invalid or expired');

export const tokenRoute: Route<IdentityFact> = createRouteFactory<IdentityFact>().harmless({
  operation: 'write',
  path: 'oidc/provider/:name/token',
  summary: 'Exchange an authorization code or a refresh token for tokens',
  fields,
  isPublic: true,
  provesCredential: true,
  handle: async (call, input) => {
    const client = authenticateClient(call, input);
    const decision = await exchange(call, findIssuer(call, input.name, client), input);
    if (isOAuthError(client) || typeof decision.reply === 'function') return decision;
    return { ...decision, reply: allowClientOrigin(call, client, decision.reply) };
  },
});

async function exchange(
  call: Call,
  issuer: TokenIssuer | OAuthError,
  input: TokenRequest,
): Promise<Decision<IdentityFact>> {
  if (isOAuthError(issuer)) return refuseTokenRequest(issuer);
  if (input.grant_type === 'authorization_code') return await redeemCode(call, issuer, input);
  if (input.grant_type === 'refresh_token') return await refresh(call, issuer, input);
  return refuseTokenRequest(
    input.grant_type === ''
      ? createOAuthError('invalid_request', 'grant_type parameter is required')
      : createOAuthError('unsupported_grant_type', 'unsupported grant_type value'),
  );
}

function findIssuer(call: Call, name: string, client: OidcClient | OAuthError): TokenIssuer | OAuthError {
  const provider = findProvider(call.state, name);
  if (provider === undefined) return createOAuthError('invalid_request', 'provider not found');
  if (isOAuthError(client)) return client;
  if (client.isDisabled || !allowsClient(provider, client.clientId))
    return createOAuthError('invalid_client', 'client is not authorized to use the provider');
  const key = findSigningKey(call, client.key);
  if (key === undefined || !allowsClient(key, client.clientId))
    return createOAuthError('invalid_client', 'client is not authorized to use the key');
  return { provider, client, key };
}

/** RFC 6749, section 2.3.1. As in Vault, the header takes precedence, because some libraries send both forms. */
function authenticateClient(call: Call, input: TokenRequest): OidcClient | OAuthError {
  const basic = call.from?.basicCredentials?.revealText();
  const [id = '', ...rest] = basic?.split(':').map(decodeFormValue) ?? [input.client_id, input.client_secret];
  if (id === '') return createOAuthError('invalid_request', 'client_id parameter is required');
  const client = findClientById(call.state, id);
  const isAuthentic =
    client !== undefined &&
    [id, ''].includes(input.client_id) &&
    (client.isPublic || hashCredential(rest.join(':')) === hashCredential(client.clientSecret.revealText()));
  return isAuthentic ? client : createOAuthError('invalid_client', 'client failed to authenticate');
}

function decodeFormValue(text: string): string {
  return new URLSearchParams(`v=${text.replaceAll('&', '%26')}`).get('v') ?? '';
}

async function redeemCode(call: Call, issuer: TokenIssuer, input: TokenRequest): Promise<Decision<IdentityFact>> {
  if (input.code === '') return refuseTokenRequest(createOAuthError('invalid_request', 'code parameter is required'));
  const grant = findGrantOf(call, 'code', input.code);
  if (grant?.codeHash !== hashCredential(input.code)) return refuseTokenRequest(unknownGrant);
  const error = findOwnerError(grant, issuer) ?? findBindingError(grant, input);
  // One failure spends a code. Someone who finds a redeemed code in a log cannot end its session.
  if (error !== undefined) return isRedeemed(grant) ? refuseTokenRequest(unknownGrant) : endGrant(grant, error);
  // RFC 6749, section 4.1.2.
  if (isRedeemed(grant))
    return endGrant(grant, createOAuthError('invalid_grant', 'the code was already used; its tokens are now revoked'));
  requireExpiryOutsideStep(call, grant.expiresMs);
  const refreshExpiresMs = call.now + issuer.client.refreshTokenTtlSeconds * 1000;
  return await issueTokens(call, issuer, { ...grant, refreshExpiresMs }, { scopes: grant.scopes, code: input.code });
}

function findOwnerError(grant: OidcGrant, { provider, client }: TokenIssuer): OAuthError | undefined {
  if (grant.clientUid !== client.uid)
    return createOAuthError('invalid_grant', 'authorization grant was not issued to the client');
  if (grant.provider !== provider.name)
    return createOAuthError('invalid_grant', 'authorization grant was not issued by the provider');
  return undefined;
}

/** Checks that the request continues the authorization request (RFC 7636, section 4.6; RFC 9700, section 4.8). */
function findBindingError(grant: OidcGrant, input: TokenRequest): OAuthError | undefined {
  const { redirect_uri: uri, code_verifier: verifier } = input;
  if (uri === '') return createOAuthError('invalid_request', 'redirect_uri parameter is required');
  if (uri !== grant.redirectUri)
    return createOAuthError('invalid_grant', 'redirect_uri does not match that of the authorization request');
  if (grant.verifierHash === '')
    return verifier === ''
      ? undefined
      : createOAuthError('invalid_request', 'unexpected code_verifier for token exchange');
  if (verifier === '') return createOAuthError('invalid_request', 'expected code_verifier for token exchange');
  if (hashCredential(verifier) !== grant.verifierHash)
    return createOAuthError('invalid_grant', 'invalid code_verifier for token exchange');
  return undefined;
}

async function refresh(call: Call, issuer: TokenIssuer, input: TokenRequest): Promise<Decision<IdentityFact>> {
  const { refresh_token: refreshToken } = input;
  if (refreshToken === '')
    return refuseTokenRequest(createOAuthError('invalid_request', 'refresh_token parameter is required'));
  const grant = findGrantOf(call, 'refresh', refreshToken);
  if (grant?.familyHash !== hashCredential(getFamily(refreshToken))) return refuseTokenRequest(unknownGrant);
  const error = findOwnerError(grant, issuer);
  if (error !== undefined) return refuseTokenRequest(error);
  const isUsed = grant.refreshTokenHash !== hashCredential(refreshToken);
  // Either this request or the earlier one came from a thief (RFC 9700, section 4.14.2).
  if (isUsed && !isRepeatable(call, grant, refreshToken))
    return endGrant(grant, createOAuthError('invalid_grant', 'the refresh token was already used; log in again'));
  // A shorter `refresh_token_ttl` also applies to existing grants, from their next refresh.
  const refreshExpiresMs = Math.min(grant.refreshExpiresMs, call.now + issuer.client.refreshTokenTtlSeconds * 1000);
  if (refreshExpiresMs <= call.now) return refuseTokenRequest(unknownGrant);
  requireExpiryOutsideStep(call, refreshExpiresMs);
  const requested = input.scope === '' ? grant.scopes : input.scope.split(' ');
  // Clients repeat the scopes of their authorization request, which may include unsupported ones.
  const scopes = issuer.provider.scopes.filter((scope) => requested.includes(scope));
  if (input.scope !== '' && scopes.some((scope) => !grant.scopes.includes(scope)))
    return refuseTokenRequest(createOAuthError('invalid_scope', 'scope exceeds that of the authorization'));
  if (!isUsed) return await issueTokens(call, issuer, { ...grant, refreshExpiresMs }, { scopes, refreshToken });
  if (scopes.join(' ') !== grant.accessScopes.join(' '))
    return refuseTokenRequest(createOAuthError('invalid_scope', 'a repeated refresh must have the scope of the first'));
  return await repeatTokens(call, issuer, grant, refreshToken);
}

/** Reports whether a used refresh token is that of the grant's last refresh, and within its grace period. */
function isRepeatable(call: Call, grant: OidcGrant, usedToken: string): boolean {
  if (hashCredential(deriveTokens(grant, usedToken).refreshToken) !== grant.refreshTokenHash) return false;
  const graceEndMs = grant.issuedMs + refreshGraceMs;
  requireExpiryOutsideStep(call, graceEndMs);
  return call.now < graceEndMs;
}
