import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import {
  booleanField,
  type FieldValues,
  listField,
  mapField,
  objectListField,
  textField,
} from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import { isEmptyValue, unsupportedField } from '@lockstep/contract/unsupported-field';
import { caBundleLengthMax, checkTlsCertificates } from '@lockstep/x509/untrusted-key';
import { trimmedField } from '@lockstep/contract/canonical';
import { secretField } from '@lockstep/contract/secret-fields';
import { tokenLengthMax } from '../signed-token/limits.ts';
import { supportedAlgorithms, parsePemKeys } from '../signed-token/verify-signature.ts';
import { groupSeparators } from './claims.ts';
import { type JwtConfig, jwtConfigCodec, type JwtFact } from './facts.generated.ts';
import { requireIssuerReachable } from './issuer.ts';
import { configStorageKey } from './keys.ts';
import { urlLengthMax, oidcFlowRandomBytes, nameLengthMax } from './limits.ts';
import { requireBindingsForConfig } from './role-binding.ts';

/** Maximum key sets in `jwks_pairs`. A login may consult all of them. */
const jwksPairsMax = 32;

const configFields = {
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
  jwks_pairs: objectListField({
    description: 'Key sets of several issuers, as objects with jwks_url and an optional jwks_ca_pem',
    max: jwksPairsMax,
    item: {
      jwks_url: textField({ description: 'URL of a JSON Web Key Set', required: true, max: urlLengthMax }),
      jwks_ca_pem: textField({ description: 'CA certificate for the URL, in PEM', max: caBundleLengthMax }),
    },
  }),
  jwt_validation_pubkeys: listField({
    display: 'multiline',
    description: 'Public keys that verify tokens, in PEM; an alternative to the URLs',
    default: [],
  }),
  jwt_supported_algs: listField({
    ifAllBlank: 'refuse',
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
  oidc_response_mode: textField({
    description: 'How the provider returns the authorization code; defaults to query',
    oneOf: ['query', 'form_post'],
  }),
  oidc_response_types: listField({ description: 'OAuth response types; only code is supported', default: [] }),
  provider_config: secretField(
    mapField({
      description: 'Handling of the groups of a provider, as in {"provider": "azure"}: azure, ibmisam or secureauth',
      default: {},
    }),
  ),
  override_allowed_server_names: unsupportedField("the server's certificate must match its host name", []),
};

const route = createRouteFactory<JwtFact>();

export const configRoutes: readonly Route<JwtFact>[] = [
  route.reviewed({
    operation: 'write',
    path: 'config',
    summary: 'Configure the trusted issuer',
    fields: configFields,
    form: {
      common: ['oidc_discovery_url', 'oidc_client_id', 'oidc_client_secret', 'default_role'],
      indicators: { oidc_client_secret: 'oidc_client_id' },
    },
    storedSecrets: (call) => ({ oidc_client_secret: findConfig(call)?.clientSecret }),
    handle: writeConfig,
  }),
  route.harmless({
    operation: 'read',
    path: 'config',
    summary: 'Read the configuration',
    fields: {},
    handle: readConfig,
  }),
];

/** Checks that the issuer is reachable, then replaces the whole configuration, as Vault does. */
async function writeConfig(call: Call, fields: FieldValues<typeof configFields>): Promise<Decision<JwtFact>> {
  const provider = parseProvider(fields.provider_config);
  const config: JwtConfig = {
    publicKeys: fields.jwt_validation_pubkeys,
    jwksUrl: fields.jwks_url,
    jwksCa: checkTlsCertificates(fields.jwks_ca_pem, 'jwks_ca_pem'),
    discoveryUrl: fields.oidc_discovery_url,
    discoveryCa: checkTlsCertificates(fields.oidc_discovery_ca_pem, 'oidc_discovery_ca_pem'),
    boundIssuer: fields.bound_issuer,
    algorithms: fields.jwt_supported_algs,
    defaultRole: fields.default_role,
    clientId: fields.oidc_client_id,
    clientSecret: fields.oidc_client_secret,
    flowKey: call.random(oidcFlowRandomBytes),
    hasNamespaceInState: fields.namespace_in_state,
    isAzure: provider === 'azure',
    groupsProvider: provider === 'azure' ? '' : provider,
    jwksPairs: fields.jwks_pairs.map(({ jwks_url: url, jwks_ca_pem: ca }) => ({ url, ca })),
    responseMode: fields.oidc_response_mode ?? '',
    responseTypes: fields.oidc_response_types,
  };
  if (fields.oidc_response_types.some((type) => type !== 'code'))
    throw fieldError('oidc_response_types', 'must be ["code"]: tokens never pass through the browser');
  requireConsistent(config);
  const warnings = await checkIssuer(call, config, fields.skip_jwks_validation);
  // Check the roles last, because a role that is written during the request to the issuer would be missed.
  await requireBindingsForConfig(call, config);
  return { facts: [{ type: 'configWritten', ...config }], reply: warnings.length === 0 ? {} : { warnings } };
}

/** Throws `invalid-input` if the issuer is unreachable, or returns that as a warning if `isOptional` is true. */
async function checkIssuer(call: Call, config: JwtConfig, isOptional: boolean): Promise<readonly string[]> {
  try {
    await requireIssuerReachable(call, config);
    return [];
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error;
    if (!isOptional) throw new LockstepError('invalid-input', error.message, { cause: error });
    return [error.message];
  }
}

/** Returns the provider that `provider_config` selects, or an empty string. */
function parseProvider({ provider = '', ...options }: { readonly [key: string]: string }): string {
  if (provider === '' && Object.keys(options).length === 0) return '';
  if ((provider !== 'azure' && !groupSeparators.has(provider)) || !Object.values(options).every(isEmptyValue))
    throw fieldError(
      'provider_config',
      'must have only a provider, which is azure, ibmisam or secureauth; omit it to use any provider through standard OIDC',
    );
  return provider;
}

function requireConsistent(config: JwtConfig): void {
  const sources = [
    config.publicKeys.length > 0,
    config.jwksUrl !== '',
    config.jwksPairs.length > 0,
    config.discoveryUrl !== '',
  ];
  if (sources.filter((isGiven) => isGiven).length !== 1)
    throw new LockstepError(
      'invalid-input',
      "exactly one of 'jwt_validation_pubkeys', 'jwks_url', 'jwks_pairs' or 'oidc_discovery_url' must be set",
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
    ...config.jwksPairs.map((pair) => ['jwks_pairs', pair.url] as const),
  ])
    if (url !== '' && !/^https?:\/\/[^/]/.test(url))
      throw fieldError(name, 'must be an address such as https://issuer.example');
  parsePemKeys('jwt_validation_pubkeys', config.publicKeys);
  if (config.jwksPairs.length > 0) validateJwksPairs(config);
}

function validateJwksPairs({ jwksPairs, jwksCa, boundIssuer }: JwtConfig): void {
  if (boundIssuer !== '')
    throw fieldError('bound_issuer', "cannot be combined with 'jwks_pairs'; put iss in the role's bound_claims");
  if (jwksCa !== '') throw fieldError('jwks_ca_pem', "must be set in each object of 'jwks_pairs'");
  if (jwksPairs.some(({ url }) => url === '')) throw fieldError('jwks_pairs', 'must have a jwks_url in each object');
  // Check the certificates as one bundle, so that its limits bound the total work.
  const bundles = new Set(jwksPairs.map(({ ca }) => ca ?? ''));
  checkTlsCertificates([...bundles].join('\n').trim(), 'jwks_pairs');
}

const decodeConfig = memoizeParser((bytes) => jwtConfigCodec.decode(bytes));

export function findConfig(call: Pick<Call, 'state'>): JwtConfig | undefined {
  const value = call.state.get(configStorageKey);
  return value === undefined ? undefined : decodeConfig(value);
}

/** Returns the mount's `default_role`, or an empty string if none is set. */
export function readDefaultRole(state: Pick<ReadableState, 'get'>): string {
  const stored = state.get(configStorageKey);
  return stored === undefined ? '' : decodeConfig(stored).defaultRole;
}

function readConfig(call: Call): Decision<JwtFact> {
  const config = findConfig(call);
  if (config === undefined) throw new LockstepError('not-found', '');
  return { reply: { data: formatConfig(config) } };
}

/** Formats the configuration for a read, omitting the client secret. */
function formatConfig(config: JwtConfig): JsonObject {
  const provider = config.isAzure ? 'azure' : config.groupsProvider;
  return {
    bound_issuer: config.boundIssuer,
    default_role: config.defaultRole,
    jwks_ca_pem: config.jwksCa,
    jwks_pairs: config.jwksPairs.map(({ url, ca }) => ({
      jwks_url: url,
      ...(ca === undefined ? {} : { jwks_ca_pem: ca }),
    })),
    jwks_url: config.jwksUrl,
    jwt_supported_algs: config.algorithms,
    jwt_validation_pubkeys: config.publicKeys,
    namespace_in_state: config.hasNamespaceInState,
    oidc_client_id: config.clientId,
    oidc_discovery_ca_pem: config.discoveryCa,
    oidc_discovery_url: config.discoveryUrl,
    oidc_response_mode: config.responseMode,
    oidc_response_types: config.responseTypes,
    override_allowed_server_names: [],
    provider_config: provider === '' ? {} : { provider },
    status: 'valid',
  };
}
