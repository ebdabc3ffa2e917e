// The mount's trust domain, and the source of its bundle.
import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { type FieldValues, ignoreEmpty, listField, refuseNull, textField } from '@lockstep/contract/fields';
import { showOnlyIf } from '@lockstep/contract/form-hints';
import type { UnsignedSvid } from '@lockstep/contract/implied-login';
import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import { parseBundle, type TrustBundle } from '@lockstep/spiffe/bundle';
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
import { withLatestCheck } from '@lockstep/spiffe/bundle-check';
import { type Config, configCodec, type SpiffeauthFact } from './facts.generated.ts';
import { configStorageKey } from './keys.ts';

/** Maximum number of accepted audiences. */
const audiencesMax = 64;

const configFields = {
  trust_domain: trustDomainField(
    ignoreEmpty(textField({ description: 'Trust domain whose SVIDs may log in; required at first' })),
  ),
  profile: ignoreEmpty(
    textField({
      description: 'How the trust bundle is obtained; required at first',
      oneOf: ['local', ...bundleProfiles],
    }),
  ),
  mount: refuseNull(
    textField({ description: 'Path of a SPIFFE secrets mount in this namespace, for the profile local' }),
  ),
  audience: listField({
    description: 'Accepted audiences of JWT-SVIDs; an empty list refuses all JWT-SVIDs',
    max: audiencesMax,
  }),
  ...bundleSourceFields,
};

const decodeConfig = memoizeParser((bytes) => configCodec.decode(bytes));

const route = createRouteFactory<SpiffeauthFact>();

export const configRoutes: readonly Route<SpiffeauthFact>[] = [
  route.reviewed({
    operation: 'write',
    path: 'config',
    summary: 'Configure the trust domain and its bundle',
    fields: configFields,
    form: {
      update: 'merge',
      common: ['trust_domain', 'profile', 'mount', 'endpoint_url', 'audience'],
      properties: { ...showOnlyIf('profile', ['local'], ['mount']), ...buildBundleSourceFormProperties() },
    },
    handle: writeConfig,
  }),
  route.harmless({
    operation: 'read',
    path: 'config',
    summary: 'Read the configuration and the state of the bundle',
    fields: {},
    comparedState: omitFetchStatus,
    handle: readConfig,
  }),
];

export function findConfig(state: ReadableState): Config | undefined {
  const stored = state.get(configStorageKey);
  return stored === undefined ? undefined : decodeConfig(stored);
}

/**
 * Like {@link findConfig}, with the result of the latest fetch. A login that read it would conflict with every fetch.
 */
function findCheckedConfig(state: ReadableState): Config | undefined {
  const config = findConfig(state);
  return config?.source && { ...config, source: withLatestCheck(state, configStorageKey, config.source) };
}

/** Updates the given settings, and fetches the bundle. As in Vault, an empty request only fetches it again. */
async function writeConfig(call: Call, fields: FieldValues<typeof configFields>): Promise<Decision<SpiffeauthFact>> {
  const before = findCheckedConfig(call.state);
  const trustDomain = fields.trust_domain ?? before?.trustDomain;
  const profile = fields.profile ?? before?.source?.profile;
  if (trustDomain === undefined) throw fieldError('trust_domain', 'is required');
  if (profile === undefined) throw fieldError('profile', 'is required');
  // Another domain must not inherit the previous one's bundle or endpoint.
  const kept = trustDomain === before?.trustDomain ? before.source : undefined;
  const mount = fields.mount ?? (profile === 'local' ? (before?.mount ?? '') : '');
  if (profile === 'local' && mount === '') throw fieldError('mount', 'is required for the profile local');
  if (profile !== 'local' && mount !== '') throw fieldError('mount', `does not apply to the profile ${profile}`);
  const source = await updateBundleSource(call, trustDomain, kept, { ...fields, profile });
  const config = { trustDomain, audiences: fields.audience ?? before?.audiences ?? [], source, mount };
  // The secrets mount may be configured later, as when a cluster file is applied.
  const isMissing = mount !== '' && (await call.cluster.findTrustBundle(mount, trustDomain)) === undefined;
  const warnings = [`Logins fail until a SPIFFE secrets mount at "${mount}" has a bundle for ${trustDomain}.`];
  return { facts: [{ type: 'configWritten', ...config }], reply: isMissing ? { warnings } : {} };
}

function readConfig(call: Call): Decision<SpiffeauthFact> {
  const config = findCheckedConfig(call.state);
  if (config?.source === undefined) throw new LockstepError('not-found', '');
  const { trustDomain, audiences, mount, source } = config;
  return { reply: { data: { trust_domain: trustDomain, audience: audiences, mount, ...formatBundleSource(source) } } };
}

export async function refreshBundle(call: Call): Promise<Decision<SpiffeauthFact>> {
  const config = findCheckedConfig(call.state);
  if (config?.source === undefined || config.source.endpointUrl === '') return { reply: {} };
  const source = await refreshBundleSource(call, config.trustDomain, config.source);
  if (source.bundle === config.source.bundle)
    return { facts: [{ type: 'bundleChecked', key: configStorageKey, ...source }], reply: {} };
  return { facts: [{ type: 'configWritten', ...config, source }], reply: {} };
}

const getBundleCache = memoizeParser((): { text?: string; bundle?: TrustBundle } => ({}));

/** Returns the current bundle of the trust domain, or undefined if there is none yet. */
export async function findBundle(call: Call, { mount, trustDomain, source }: Config): Promise<TrustBundle | undefined> {
  const text = mount === '' ? source?.bundle : await call.cluster.findTrustBundle(mount, trustDomain);
  return parseCachedBundle(call, text);
}

/** Reports whether the bundle comes from the mount that would sign an SVID, or has the key of that mount. */
export function trustsSigner(call: Call, { mount, source }: Config, svid: UnsignedSvid): boolean {
  if (mount !== '') return [mount, `${mount}/`].includes(svid.mountPath);
  return parseCachedBundle(call, source?.bundle)?.jwtKeys.some(({ key }) => key.equals(svid.key)) === true;
}

function parseCachedBundle(call: Call, text: string | undefined): TrustBundle | undefined {
  const stored = call.state.get(configStorageKey);
  if (text === undefined || text === '' || stored === undefined) return undefined;
  const cache = getBundleCache(stored);
  if (cache.text !== text) Object.assign(cache, { bundle: parseBundle(text, 'bundle'), text });
  return cache.bundle;
}
