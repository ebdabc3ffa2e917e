// Configures, refreshes and describes the source of another system's trust bundle.
// The fields are those of Vault's SPIFFE auth method.
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { booleanField, type FieldSpecs, textField } from '@lockstep/contract/fields';
import { showOnlyIf } from '@lockstep/contract/form-hints';
import type { JsonObject } from '@lockstep/contract/json';
import { caBundleLengthMax, checkTlsCertificates } from '@lockstep/x509/untrusted-key';
import { formatBundle, parseBundle, parsePemBundle, type TrustBundle } from './bundle.ts';
import { type BundleSource, bundleSourceCodec } from './bundle-source.generated.ts';
import { type FetchCall, fetchBundle, parseEndpointUrl } from './fetch-bundle.ts';
import { bundleBytesMax } from './limits.ts';
import { parseSpiffeId } from './spiffe-id.ts';
import { omitFields } from '@lockstep/contract/compared-state';

/** Interval between fetches of a bundle without a refresh hint (SPIFFE Trust Domain and Bundle §4.1.2). */
const refreshSecondsDefault = 300;
/** Minimum interval between fetches, so that an endpoint's hint cannot fill the log. */
const refreshSecondsMin = 5;
/** Maximum interval between fetches, which bounds how long a withdrawn key is still trusted. */
const refreshSecondsMax = 3_600;
/** Maximum interval between fetches after the first failure. */
const firstRetrySecondsMax = 60;
/** Maximum interval between fetches after repeated failures. */
const retrySecondsMax = 300;

export const bundleProfiles: readonly string[] = ['https_web_bundle', 'https_spiffe_bundle', 'https_web_pem', 'static'];

/** The settings of a request. An undefined one keeps its stored value, unless the profile changes. */
export interface BundleSourceRequest {
  readonly endpoint_url: string | undefined;
  readonly endpoint_root_ca_truststore_pem: string | undefined;
  readonly endpoint_spiffe_id: string | undefined;
  readonly bundle: string | undefined;
  readonly defer_bundle_fetch: boolean;
}

export const bundleSourceFields: FieldSpecs<BundleSourceRequest> = {
  endpoint_url: textField({ description: 'HTTPS URL of the bundle endpoint' }),
  endpoint_root_ca_truststore_pem: textField({
    description: "CA certificates of the endpoint in PEM, for the https_web profiles; defaults to the system's",
    display: 'multiline',
    max: caBundleLengthMax,
  }),
  endpoint_spiffe_id: textField({ description: 'SPIFFE ID of the endpoint, for https_spiffe_bundle' }),
  bundle: textField({
    description: 'Bundle in the SPIFFE format or in PEM, for static and for the first fetch of https_spiffe_bundle',
    display: 'multiline',
    max: bundleBytesMax,
  }),
  defer_bundle_fetch: booleanField({
    description: 'Store the settings without contacting the endpoint',
    default: false,
  }),
};

/**
 * Merges a request into the stored source, and fetches the bundle unless `defer_bundle_fetch` is set. A bundle that was
 * fetched with other settings is discarded. Unlike a refresh, this fetch accepts a lower sequence number.
 *
 * @param before - The stored source of the same trust domain, if any.
 * @throws {LockstepError} `invalid-input` if a setting is invalid or the fetch fails.
 */
export async function updateBundleSource(
  call: FetchCall,
  trustDomain: string,
  before: BundleSource | undefined,
  request: BundleSourceRequest & { readonly profile: string },
): Promise<BundleSource> {
  const kept = before?.profile === request.profile ? before : bundleSourceCodec.initial;
  const settings = {
    profile: request.profile,
    endpointUrl: request.endpoint_url ?? kept.endpointUrl,
    endpointCa: request.endpoint_root_ca_truststore_pem ?? kept.endpointCa,
    endpointSpiffeId: request.endpoint_spiffe_id ?? kept.endpointSpiffeId,
    configuredBundle: request.bundle ?? kept.configuredBundle,
  };
  const isUnchanged = bundleSourceCodec.encode({ ...kept, ...settings }).equals(bundleSourceCodec.encode(kept));
  const created = isUnchanged ? kept : createSource(trustDomain, { ...bundleSourceCodec.initial, ...settings });
  // Going back to the same configured bundle would trust the keys that the domain has withdrawn since.
  const isSameStart = settings.configuredBundle !== '' && settings.configuredBundle === kept.configuredBundle;
  const source = isSameStart ? { ...created, bundle: kept.bundle } : created;
  if (source.endpointUrl === '') return source;
  if (request.defer_bundle_fetch) return { ...source, refreshMs: call.now };
  const fetched = await fetchIntoSource(call, trustDomain, source, 0);
  if (fetched.lastError === '') return fetched;
  throw fieldError(
    'endpoint_url',
    `did not return a bundle: ${fetched.lastError}; correct it, or set defer_bundle_fetch`,
  );
}

/** The settings that each profile requires or allows. A profile that is not listed has none. */
const settingsByProfile: { readonly [profile: string]: { readonly [field: string]: 'required' | 'optional' } } = {
  static: { bundle: 'required' },
  https_web_pem: { endpoint_url: 'required', endpoint_root_ca_truststore_pem: 'optional' },
  https_web_bundle: { endpoint_url: 'required', endpoint_root_ca_truststore_pem: 'optional' },
  https_spiffe_bundle: { endpoint_url: 'required', endpoint_spiffe_id: 'required', bundle: 'required' },
};

/** Returns the form properties that show each setting only with the profiles that have it. */
export function buildBundleSourceFormProperties(): { readonly [field: string]: JsonObject } {
  const properties = Object.keys(formatSettings(bundleSourceCodec.initial)).flatMap((field) => {
    const profiles = bundleProfiles.filter((profile) => settingsByProfile[profile]?.[field] !== undefined);
    return Object.entries(showOnlyIf('profile', profiles, [field]));
  });
  return Object.fromEntries(properties);
}

function createSource(trustDomain: string, source: BundleSource): BundleSource {
  const { profile, endpointUrl, endpointSpiffeId, configuredBundle } = source;
  for (const [field, value] of Object.entries(formatSettings(source))) {
    const rule = settingsByProfile[profile]?.[field];
    if (rule === 'required' && value === '') throw fieldError(field, `is required for the profile ${profile}`);
    if (rule === undefined && value !== '') throw fieldError(field, `does not apply to the profile ${profile}`);
  }
  if (endpointUrl !== '' && parseEndpointUrl(endpointUrl) === undefined)
    throw fieldError('endpoint_url', 'must be an https URL without a user name or password');
  if (endpointSpiffeId !== '' && parseSpiffeId(endpointSpiffeId)?.trustDomain !== trustDomain)
    throw fieldError('endpoint_spiffe_id', `must be a SPIFFE ID below spiffe://${trustDomain}/`);
  checkTlsCertificates(source.endpointCa, 'endpoint_root_ca_truststore_pem');
  if (configuredBundle === '') return source;
  const bundle = (configuredBundle.trimStart().startsWith('{') ? parseBundle : parsePemBundle)(
    configuredBundle,
    'bundle',
  );
  if (bundle.roots.length + bundle.jwtKeys.length === 0)
    throw fieldError('bundle', 'must have a key whose "use" is x509-svid or jwt-svid');
  return { ...source, bundle: serialize(bundle) };
}

/**
 * Fetches the bundle and schedules the next fetch. A failure keeps the stored bundle, and is recorded in `lastError`.
 * A lower sequence number is a failure, because a stale cache or replica would bring back withdrawn keys.
 */
export function refreshBundleSource(call: FetchCall, trustDomain: string, source: BundleSource): Promise<BundleSource> {
  return fetchIntoSource(call, trustDomain, source, parseStoredBundle(source)?.sequence ?? 0);
}

async function fetchIntoSource(
  call: FetchCall,
  trustDomain: string,
  source: BundleSource,
  sequenceMin: number,
): Promise<BundleSource> {
  try {
    const bundle = await fetchBundle(call, trustDomain, source);
    if (bundle.sequence !== undefined && bundle.sequence < sequenceMin)
      throw new LockstepError(
        'failed-precondition',
        `the endpoint's sequence number ${bundle.sequence} is lower than the stored ${sequenceMin}; to accept it, write the settings again without defer_bundle_fetch`,
      );
    const refreshMs = call.now + 1000 * getRefreshSeconds(bundle);
    return { ...source, bundle: serialize(bundle), fetchedMs: call.now, refreshMs, lastError: '' };
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error;
    return { ...source, refreshMs: call.now + getRetryDelayMs(source, call.now), lastError: error.message };
  }
}

/**
 * Returns the time since the first failure was due, within limits.
 * The delay therefore doubles with each further failure.
 */
function getRetryDelayMs(source: BundleSource, nowMs: number): number {
  const intervalMs = 1000 * getRefreshSeconds(parseStoredBundle(source));
  const failingMs = source.lastError === '' ? 0 : nowMs - source.fetchedMs - intervalMs;
  return Math.min(1000 * retrySecondsMax, Math.max(failingMs, Math.min(intervalMs, 1000 * firstRetrySecondsMax)));
}

const serialize = (bundle: TrustBundle): string => JSON.stringify(formatBundle(bundle));

const parseStoredBundle = ({ bundle }: BundleSource): TrustBundle | undefined =>
  bundle === '' ? undefined : parseBundle(bundle, 'bundle');

const getRefreshSeconds = (bundle: TrustBundle | undefined): number =>
  Math.min(refreshSecondsMax, Math.max(refreshSecondsMin, bundle?.refreshHintSeconds || refreshSecondsDefault));

/** Returns the settings and the state of a source, for a read response. */
export function formatBundleSource(source: BundleSource): JsonObject {
  const formatTime = (ms: number): string | null => (ms === 0 ? null : new Date(ms).toISOString());
  return {
    profile: source.profile,
    ...formatSettings(source),
    cached_bundle_sequence_number: parseStoredBundle(source)?.sequence ?? null,
    cached_bundle_fetched_at: formatTime(source.fetchedMs),
    next_fetch_at: formatTime(source.refreshMs),
    last_fetch_error: source.lastError,
  };
}

/** Removes the fields that a refresh changes from a reply with {@link formatBundleSource}. */
export const omitFetchStatus: (reply: JsonObject) => JsonObject = omitFields(
  'cached_bundle_sequence_number',
  'cached_bundle_fetched_at',
  'next_fetch_at',
  'last_fetch_error',
);

const formatSettings = (source: BundleSource): { readonly [field: string]: string } => ({
  endpoint_url: source.endpointUrl,
  endpoint_root_ca_truststore_pem: source.endpointCa,
  endpoint_spiffe_id: source.endpointSpiffeId,
  bundle: source.configuredBundle,
});
