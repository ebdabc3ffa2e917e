// Keeps the bundles of other trust domains (SPIFFE Federation). Each is stored and served under its own domain, and
// never merged with the mount's roots, so another domain's CA cannot sign for this one.
import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { type FieldValues, ignoreEmpty, refuseNulls, textField } from '@lockstep/contract/fields';
import { buildDeletion } from '@lockstep/contract/read-set';
import { mapYielding } from '@lockstep/contract/work-budget';
import {
  buildBundleSourceFormProperties,
  bundleProfiles,
  bundleSourceFields,
  formatBundleSource,
  omitFetchStatus,
  refreshBundleSource,
  updateBundleSource,
} from '@lockstep/spiffe/bundle-source';
import { trustDomainField } from '@lockstep/spiffe/spiffe-id';
import type { SpiffeFact } from './facts.generated.ts';
import { findCheckedSource, findSource, listDomains } from './federation-records.ts';
import { federationAddedKey, federationKey, federationPrefix } from './keys.ts';
import { federationsMax } from './limits.ts';
import { createListRoute } from './list-route.ts';
import { findConfig, requireConfig } from './records.ts';
import { formatLoginBundle, formatOwnBundle } from './trust-bundle.ts';

const defaultProfile = 'https_web_bundle';

const domainFields = {
  domain: trustDomainField(textField({ description: 'The other trust domain', required: true })),
};

const federationFields = refuseNulls({
  ...domainFields,
  profile: ignoreEmpty(
    textField({
      description: 'How the bundle is obtained',
      oneOf: bundleProfiles,
      creationDefault: { value: defaultProfile },
    }),
  ),
  ...bundleSourceFields,
});

const route = createRouteFactory<SpiffeFact>();

export const bundleMapRoute: Route<SpiffeFact> = route.harmless({
  operation: 'read',
  path: 'trust_bundle/map',
  summary: 'Read the bundles of this trust domain and the federated ones',
  fields: {},
  handle: readBundleMap,
});

export const federationRoutes: readonly Route<SpiffeFact>[] = [
  createListRoute('federation', federationPrefix, 'List federated trust domains'),
  route.reviewed({
    operation: 'write',
    path: 'federation/:domain',
    summary: 'Federate with a trust domain, and fetch its bundle',
    fields: federationFields,
    rejectsUnknownFields: true,
    form: {
      noun: 'federated domain',
      update: 'merge',
      common: ['profile', 'endpoint_url'],
      properties: buildBundleSourceFormProperties(),
    },
    needsMainThread: true,
    exists: (call, { domain }) => call.state.get(federationKey(domain)) !== undefined,
    handle: writeFederation,
  }),
  route.harmless({
    operation: 'read',
    path: 'federation/:domain',
    summary: 'Read the settings and the state of a federation',
    fields: domainFields,
    comparedState: omitFetchStatus,
    handle: readFederation,
  }),
  route.reviewed({
    operation: 'delete',
    path: 'federation/:domain',
    summary: 'Stop trusting a federated domain',
    fields: domainFields,
    handle: (_call, { domain }) => buildDeletion([{ type: 'federationDeleted', trustDomain: domain }]),
  }),
];

async function writeFederation(
  call: Call,
  fields: FieldValues<typeof federationFields>,
): Promise<Decision<SpiffeFact>> {
  const { domain } = fields;
  if (domain === requireConfig(call.state).trustDomain)
    throw fieldError('domain', "must not be the mount's own trust domain");
  const before = findCheckedSource(call.state, domain);
  if (before === undefined) {
    call.state.version(federationAddedKey);
    if ((await listDomains(call.state)).length >= federationsMax)
      throw new LockstepError(
        'failed-precondition',
        `a mount can federate with at most ${federationsMax} trust domains`,
      );
  }
  const profile = fields.profile ?? before?.profile ?? defaultProfile;
  const source = await updateBundleSource(call, domain, before, { ...fields, profile });
  return { facts: [{ type: 'federationWritten', trustDomain: domain, source }], reply: {} };
}

function readFederation(call: Call, { domain }: { readonly domain: string }): Decision<SpiffeFact> {
  const source = findCheckedSource(call.state, domain);
  if (source === undefined) throw new LockstepError('not-found', '');
  return { reply: { data: formatBundleSource(source) } };
}

/** Handles the timer at `key`. */
export async function refreshFederation(call: Call, key: string): Promise<Decision<SpiffeFact>> {
  const trustDomain = key.slice(federationPrefix.length);
  const before = findCheckedSource(call.state, trustDomain);
  if (before === undefined || before.endpointUrl === '') return { reply: {} };
  const source = await refreshBundleSource(call, trustDomain, before);
  if (source.bundle === before.bundle) return { facts: [{ type: 'bundleChecked', key, ...source }], reply: {} };
  return { facts: [{ type: 'federationWritten', trustDomain, source }], reply: {} };
}

/** Returns the mount's bundle and the federated ones as a bundle map (SPIFFE Trust Domain and Bundle §5). */
async function readBundleMap(call: Call): Promise<Decision<SpiffeFact>> {
  const federated = await mapYielding(await listDomains(call.state), (domain) => {
    const bundle = findSource(call.state, domain)?.bundle ?? '';
    return bundle === '' ? [] : [[domain, JSON.parse(bundle)]];
  });
  const own = [requireConfig(call.state).trustDomain, formatOwnBundle(call)];
  return { reply: { data: { trust_domains: Object.fromEntries([own, ...federated.flat()]) } } };
}

/** Returns the mount's own bundle or a federated one as JSON, for the SPIFFE auth method. */
export async function findTrustBundle(call: Call, trustDomain: string): Promise<string | undefined> {
  if (trustDomain === findConfig(call.state)?.trustDomain) return JSON.stringify(await formatLoginBundle(call));
  return findSource(call.state, trustDomain)?.bundle || undefined;
}
