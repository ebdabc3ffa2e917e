// Builds the responses of the protocol's endpoints, which do not use Vault's envelope.
import type { Decision, Reply } from '@lockstep/contract/engine';
import type { JsonObject } from '@lockstep/contract/json';
import type { IdentityFact } from '../facts.generated.ts';

/** An error of RFC 6749, RFC 6750 or OpenID Connect Core. Vault defines the last three codes. */
export interface OAuthError {
  readonly error:
    | ('invalid_request' | 'invalid_client' | 'invalid_grant' | 'invalid_scope' | 'invalid_token')
    | ('access_denied' | 'unauthorized_client' | 'unsupported_grant_type' | 'unsupported_response_type')
    | ('request_not_supported' | 'request_uri_not_supported' | 'login_required')
    | ('invalid_client_id' | 'invalid_redirect_uri' | 'max_age_violation' | 'mfa_required');
  /** Must not contain the request's values, because the audit log does not hash it. */
  readonly error_description: string;
}

/** The response fields that the audit log does not hash. */
export const plainOAuthFields: readonly string[] = ['error', 'error_description', 'sub'];

export function createOAuthError(error: OAuthError['error'], description: string): OAuthError {
  return { error, error_description: description };
}

export function isOAuthError(result: object): result is OAuthError {
  return 'error_description' in result;
}

/** Builds a JSON response. The audit log records its members with their values hashed. */
export function buildOAuthReply(
  body: JsonObject,
  status = 200,
  headers: { readonly [name: string]: string } = {},
): Reply {
  return {
    data: body,
    raw: { contentType: 'application/json', body: Buffer.from(JSON.stringify(body)) },
    http: { status, headers: { pragma: 'no-cache', ...headers } },
  };
}

/** Builds an error response of the token endpoint (RFC 6749, section 5.2). */
export function refuseTokenRequest(error: OAuthError): Decision<IdentityFact> {
  if (error.error !== 'invalid_client') return { reply: buildOAuthReply({ ...error }, 400) };
  return { reply: buildOAuthReply({ ...error }, 401, { 'www-authenticate': 'Basic realm="lockstep"' }) };
}
