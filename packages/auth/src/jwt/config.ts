import type { Call, Decision } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { booleanField, type FieldValues, listField, mapField, textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import { unsupportedField } from '@lockstep/contract/unsupported-field';
import { caBundleLengthMax, checkTlsCertificates } from '@lockstep/x509/untrusted-key';
import { trimmedField } from '@lockstep/contract/canonical';
import { secretField } from '@lockstep/contract/secret-fields';
import { tokenLengthMax } from '../signed-token/limits.ts';
import { supportedAlgorithms, parsePemKeys } from '../signed-token/verify-signature.ts';
import { type JwtConfig, jwtConfigCodec, type JwtFact } from './facts.generated.ts';
import { requireIssuerReachable } from './issuer.ts';
import { configStorageKey } from './keys.ts';
import { urlLengthMax, oidcFlowRandomBytes, nameLengthMax } from './limits.ts';

export const configFields = {
  oidc_discovery_url: textField({
    description: 'OIDC discovery URL, without /.well-known/openid-configuration',
    default: '',
    max: urlLengthMax,
  }),
  oidc_discovery_ca_pem: textField({
    display: 'multiline',
    description: 'CA certificate for the discovery URL, in PEM',
    default: '',
    max: caBundleLengthMax,
  }),
  oidc_client_id: textField({ description: 'OAuth client ID', default: '', max: nameLengthMax }),
  oidc_client_secret: secretField(
    trimmedField(textField({ description: 'OAuth client secret', default: '', max: tokenLengthMax })),
  ),
  jwks_url: textField({ description: "URL of the issuer's JSON Web Key Set", default: '', max: urlLengthMax }),
  jwks_ca_pem: textField({
    display: 'multiline',
    description: 'CA certificate for the JWKS URL, in PEM',
    default: '',
    max: caBundleLengthMax,
  }),
  jwt_validation_pubkeys: listField({
    display: 'multiline',
    description: 'Public keys that verify tokens, in PEM; an alternative to the URLs',
    default: [],
  }),
  jwt_supported_algs: listField({
    description: 'Allowed signature algorithms; defaults to all supported asymmetric algorithms',
    default: [],
  }),
  bound_issuer: textField({ description: 'Required issuer (iss) claim', default: '', max: urlLengthMax }),
  default_role: textField({ description: 'Role to use if a login specifies none', default: '', max: nameLengthMax }),
  skip_jwks_validation: booleanField({
    description: 'Save the configuration even if the issuer is unreachable',
    default: false,
  }),
  namespace_in_state: booleanField({
    description: 'Accepted for compatibility; has no effect, because clients send the namespace with the callback',
    default: true,
  }),
  oidc_response_mode: unsupportedField('the authorization code is always returned in the query string', 'query'),
  oidc_response_types: unsupportedField('tokens never pass through the browser', ['code']),
  provider_config: secretField(
    mapField({
      description: 'Set to {"provider": "azure"} to fetch groups that Entra ID omits from large tokens',
      default: {},
    }),
  ),
  override_allowed_server_names: unsupportedField("the server's certificate must match its host name", []),
};

/** Checks that the issuer is reachable, then replaces the whole configuration, as Vault does. */
export async function writeConfig(call: Call, fields: FieldValues<typeof configFields>): Promise<Decision<JwtFact>> {
  const config: JwtConfig = {
    publicKeys: fields.jwt_validation_pubkeys,
    jwksUrl: fields.jwks_url,
    jwksCa: checkTlsCertificates(fields.jwks_ca_pem, 'jwks_ca_pem'),
    // Older nodes expect no final slash.
    discoveryUrl: call.factVersion >= 6 ? fields.oidc_discovery_url : fields.oidc_discovery_url.replace(/\/+$/, ''),
    discoveryCa: checkTlsCertificates(fields.oidc_discovery_ca_pem, 'oidc_discovery_ca_pem'),
    boundIssuer: fields.bound_issuer,
    algorithms: fields.jwt_supported_algs,
    defaultRole: fields.default_role,
    clientId: fields.oidc_client_id,
    clientSecret: fields.oidc_client_secret,
    flowKey: call.random(oidcFlowRandomBytes),
    hasNamespaceInState: fields.namespace_in_state,
    isAzure: isAzure(fields.provider_config),
  };
  requireConsistent(config);
  try {
    await requireIssuerReachable(call, config);
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error;
    if (!fields.skip_jwks_validation) throw new LockstepError('invalid-input', error.message, { cause: error });
    return { facts: [{ type: 'configWritten', ...config }], reply: { warnings: [error.message] } };
  }
  return { facts: [{ type: 'configWritten', ...config }], reply: {} };
}

/** Returns whether `provider_config` selects Azure, the only provider that needs special handling. */
function isAzure({ provider = '', ...more }: { readonly [key: string]: string }): boolean {
  if ((provider !== '' && provider !== 'azure') || Object.keys(more).length > 0)
    throw fieldError(
      'provider_config',
      'must be {"provider": "azure"} or {}: other providers are supported through standard OIDC only',
    );
  return provider === 'azure';
}

function requireConsistent(config: JwtConfig): void {
  const sources = [config.publicKeys.length > 0, config.jwksUrl !== '', config.discoveryUrl !== ''];
  if (sources.filter((isGiven) => isGiven).length !== 1)
    throw new LockstepError(
      'invalid-input',
      "exactly one of 'jwt_validation_pubkeys', 'jwks_url' or 'oidc_discovery_url' must be set",
    );
  if ((config.clientId === '') !== (config.clientSecret === ''))
    throw new LockstepError('invalid-input', "both 'oidc_client_id' and 'oidc_client_secret' must be set for OIDC");
  if (config.clientId !== '' && config.discoveryUrl === '')
    throw fieldError('oidc_client_id', "needs 'oidc_discovery_url'");
  const unsupported = config.algorithms.find((name) => !supportedAlgorithms.includes(name));
  if (unsupported !== undefined)
    throw fieldError('jwt_supported_algs', `must be some of ${supportedAlgorithms.join(', ')}`);
  for (const [name, url] of [
    ['jwks_url', config.jwksUrl] as const,
    ['oidc_discovery_url', config.discoveryUrl] as const,
  ])
    if (url !== '' && !/^https?:\/\/[^/]/.test(url))
      throw fieldError(name, 'must be an address such as https://issuer.example');
  parsePemKeys('jwt_validation_pubkeys', config.publicKeys);
}

const decodeConfig = memoizeParser((bytes) => jwtConfigCodec.decode(bytes));

export function findConfig(call: Call): JwtConfig | undefined {
  const value = call.state.get(configStorageKey);
  return value === undefined ? undefined : decodeConfig(value);
}

/** Returns the mount's `default_role`, or an empty string if none is set. */
export function readDefaultRole(state: Pick<ReadableState, 'get'>): string {
  const stored = state.get(configStorageKey);
  return stored === undefined ? '' : decodeConfig(stored).defaultRole;
}

export function readConfig(call: Call): Decision<JwtFact> {
  const config = findConfig(call);
  if (config === undefined) throw new LockstepError('not-found', '');
  return { reply: { data: formatConfig(config) } };
}

/** Formats the configuration for a read, omitting the client secret. */
function formatConfig(config: JwtConfig): JsonObject {
  return {
    bound_issuer: config.boundIssuer,
    default_role: config.defaultRole,
    jwks_ca_pem: config.jwksCa,
    jwks_url: config.jwksUrl,
    jwt_supported_algs: config.algorithms,
    jwt_validation_pubkeys: config.publicKeys,
    namespace_in_state: config.hasNamespaceInState,
    oidc_client_id: config.clientId,
    oidc_discovery_ca_pem: config.discoveryCa,
    oidc_discovery_url: config.discoveryUrl,
    oidc_response_mode: '',
    oidc_response_types: [],
    override_allowed_server_names: [],
    provider_config: config.isAzure ? { provider: 'azure' } : {},
    status: 'valid',
  };
}
