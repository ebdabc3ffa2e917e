import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { type FieldValues, listField, textField } from '@lockstep/contract/fields';
import { offerChoicesFrom, readBackFrom } from '@lockstep/contract/form-hints';
import { emptyIdentity } from '@lockstep/contract/identity-template';
import type { JsonObject } from '@lockstep/contract/json';
import { type IdentityFact, type OidcProvider, oidcProviderCodec } from '../facts.generated.ts';
import { nameLengthMax } from '../limits.ts';
import { renderClaims } from '../oidc/claims.ts';
import { getProviderUrls } from './discovery-routes.ts';
import { referencesPerResourceMax, resourceNameLengthMax, resourcesPerKindMax } from './limits.ts';
import { allowsClient, defaultProvider, findProvider, findScope, listProviders } from './records.ts';
import { createNameField, createReadAndDeleteRoutes, normalizeList, requireStorable } from './resource-routes.ts';

const route = createRouteFactory<IdentityFact>();

/**
 * An issuer cannot have a path, query or fragment, so its URL always ends with the provider's own namespace and name.
 */
const originPattern = /^https?:\/\/(?:[\w.-]+|\[[\da-fA-F:.]+\])(?::\d{1,5})?$/;

const fields = {
  name: createNameField('provider'),
  issuer: textField({
    description:
      "Scheme, host and port at which browsers and clients reach the cluster; defaults to the cluster's address",
    max: nameLengthMax,
  }),
  allowed_client_ids: listField({
    description: 'IDs of the clients that may use the provider; * allows all',
    max: resourcesPerKindMax,
    elementMax: resourceNameLengthMax,
  }),
  scopes_supported: listField({
    description: 'Scopes that clients may request, besides openid',
    max: referencesPerResourceMax,
    elementMax: resourceNameLengthMax,
  }),
};

function writeProvider(call: Call, input: FieldValues<typeof fields>): Decision<IdentityFact> {
  requireStorable(call, 'provider', input.name);
  const before = findProvider(call.state, input.name) ?? oidcProviderCodec.initial;
  const provider: OidcProvider = {
    name: input.name,
    issuerOrigin: input.issuer ?? before.issuerOrigin,
    allowedClientIds: normalizeList(input.allowed_client_ids ?? before.allowedClientIds),
    scopes: normalizeList(input.scopes_supported ?? before.scopes),
  };
  const { issuerOrigin } = provider;
  if (issuerOrigin !== '' && !(originPattern.test(issuerOrigin) && URL.canParse(issuerOrigin)))
    throw new LockstepError(
      'invalid-input',
      'invalid issuer, which must include only a scheme, host, and optional port (e.g. https://example.com:8200)',
      { field: 'issuer' },
    );
  const warnings = [
    ...(issuerOrigin === '' ? [] : [`Configure clients with the issuer ${getProviderUrls(call, provider).issuer}.`]),
    ...listClaimConflicts(call, provider.scopes),
  ];
  return { facts: [{ type: 'oidcProviderStored', ...provider }], reply: warnings.length === 0 ? {} : { warnings } };
}

/** Returns a warning for each scope that sets a claim of an earlier one. Throws if a scope does not exist. */
function listClaimConflicts(call: Call, names: readonly string[]): readonly string[] {
  const scopeByClaim = new Map<string, string>();
  return names.flatMap((name) => {
    const scope = findScope(call.state, name);
    if (scope === undefined)
      throw new LockstepError('invalid-input', `scope "${name}" does not exist`, { field: 'scopes_supported' });
    const claims = Object.keys(renderClaims(scope.template, { identity: emptyIdentity, nowMs: 0 }));
    const claim = claims.find((one) => scopeByClaim.has(one));
    const warning = `Scopes "${scopeByClaim.get(claim ?? '')}" and "${name}" both set the claim "${claim}". A login that requests both fails.`;
    for (const one of claims) scopeByClaim.set(one, name);
    return claim === undefined ? [] : [warning];
  });
}

function formatProvider(call: Call, provider: OidcProvider): JsonObject {
  return {
    allowed_client_ids: provider.allowedClientIds,
    issuer: getProviderUrls(call, provider).issuer,
    issuer_origin: provider.issuerOrigin,
    scopes_supported: provider.scopes,
  };
}

export const providerRoutes: readonly Route<IdentityFact>[] = [
  route.reviewed({
    operation: 'write',
    path: 'oidc/provider/:name',
    summary: 'Create or update an OIDC provider',
    fields,
    form: {
      noun: 'provider',
      update: 'merge',
      properties: { issuer: readBackFrom('issuer_origin'), scopes_supported: offerChoicesFrom('oidc/scope') },
    },
    exists: (call, { name }) => findProvider(call.state, name) !== undefined,
    handle: writeProvider,
  }),
  ...createReadAndDeleteRoutes({
    kind: 'provider',
    exposes: 'nothing',
    format: (call, name) => {
      const provider = findProvider(call.state, name);
      return provider && formatProvider(call, provider);
    },
    requireDeletable: (_call, name) => {
      if (name === defaultProvider.name)
        throw new LockstepError('invalid-input', `deletion of OIDC provider "${name}" not allowed`);
    },
  }),
  route.harmless({
    operation: 'list',
    path: 'oidc/provider',
    summary: 'List OIDC providers',
    fields: {
      allowed_client_id: textField({ description: 'List only the providers that allow this client ID', default: '' }),
    },
    handle: (call, { allowed_client_id: id }) => {
      const providers = listProviders(call.state).filter((provider) => id === '' || allowsClient(provider, id));
      const info = Object.fromEntries(providers.map((provider) => [provider.name, formatProvider(call, provider)]));
      return { reply: { data: { keys: providers.map(({ name }) => name), key_info: info } } };
    },
  }),
];
