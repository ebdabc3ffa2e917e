// OpenID Connect Discovery 1.0.
import { type Call, createRouteFactory, type Route } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import type { IdentityFact, OidcProvider } from '../facts.generated.ts';
import { readOidcConfig } from '../oidc/config.ts';
import { signatureAlgorithms } from '../oidc/key-routes.ts';
import { buildJwksReply, buildPublicDocumentReply } from '../oidc/public-documents.ts';
import { listPublishedKeyVersions } from '../oidc/signing-keys.ts';
import { allowAnyOrigin } from './cors.ts';
import { allowsClient, findProvider, listClients } from './records.ts';
import { createNameField } from './resource-routes.ts';

const route = createRouteFactory<IdentityFact>();
const fields = { name: createNameField('provider') };

/** Returns a provider's `iss`, and the URL of the console's authorization page. Both are Vault's. */
export function getProviderUrls(
  call: Call,
  provider: OidcProvider,
): { readonly issuer: string; readonly authorization: string } {
  const origin = provider.issuerOrigin || readOidcConfig(call).defaultIssuer || call.cluster.address();
  const path = `${call.namespace.path}${call.mount.path}oidc/provider/${provider.name}`;
  return { issuer: `${origin}/v1/${path}`, authorization: `${origin}/ui/vault/${path}/authorize` };
}

function requireProvider(call: Call, name: string): OidcProvider {
  const provider = findProvider(call.state, name);
  if (provider === undefined) throw new LockstepError('not-found', '');
  return provider;
}

function buildMetadata(call: Call, provider: OidcProvider): JsonObject {
  const { issuer, authorization } = getProviderUrls(call, provider);
  return {
    issuer,
    jwks_uri: `${issuer}/.well-known/keys`,
    authorization_endpoint: authorization,
    token_endpoint: `${issuer}/token`,
    userinfo_endpoint: `${issuer}/userinfo`,
    request_parameter_supported: false,
    request_uri_parameter_supported: false,
    id_token_signing_alg_values_supported: signatureAlgorithms,
    response_types_supported: ['code'],
    response_modes_supported: ['query'],
    scopes_supported: [...provider.scopes, 'openid'],
    claims_supported: [],
    subject_types_supported: ['public'],
    grant_types_supported: ['authorization_code', 'refresh_token'],
    token_endpoint_auth_methods_supported: ['none', 'client_secret_basic', 'client_secret_post'],
    code_challenge_methods_supported: ['plain', 'S256'],
    authorization_response_iss_parameter_supported: true,
  };
}

export const discoveryRoutes: readonly Route<IdentityFact>[] = [
  route.harmless({
    operation: 'read',
    path: 'oidc/provider/:name/.well-known/openid-configuration',
    summary: "Read an OIDC provider's discovery document",
    fields,
    isPublic: true,
    handle: (call, { name }) => ({
      reply: allowAnyOrigin(buildPublicDocumentReply(buildMetadata(call, requireProvider(call, name)))),
    }),
  }),
  route.harmless({
    operation: 'read',
    path: 'oidc/provider/:name/.well-known/keys',
    summary: "Read the public keys that verify an OIDC provider's ID tokens",
    fields,
    isPublic: true,
    handle: (call, { name }) => {
      const provider = requireProvider(call, name);
      const clients = listClients(call.state).filter(({ clientId }) => allowsClient(provider, clientId));
      const versions = listPublishedKeyVersions(call, [...new Set(clients.map(({ key }) => key))]);
      return { reply: allowAnyOrigin(buildJwksReply(versions)) };
    },
  }),
];
