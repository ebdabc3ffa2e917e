// Mount configuration: default issuer and key, certificate URLs, and the mount's external address.
import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { booleanField, textField, type FieldValues } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { decodeStoredId } from '../apply.ts';
import { getDefaultKeyId, requireCaKeyOfField } from '../issuers/ca-key.ts';
import { getMountUrls, requireIssuerOfField } from '../issuers/load-issuer.ts';
import { clusterConfigKey, defaultIssuerStorageKey, defaultFollowsLatestIssuerStorageKey } from '../keys.ts';
import { resourceNameLengthMax, uriLengthMax } from '../limits.ts';
import { type ClusterAddress, clusterAddressCodec, type PkiFact, type StoredUrls } from '../facts.generated.ts';
import { readRotationConfig } from '../rotation/records.ts';
import { requireIssuerSpecificUrls } from '../rotation/rules.ts';
import { buildSharedUrlFacts } from '../rotation/mount-urls.ts';
import { mergeUrls, urlTemplatingField, urlFields } from './urls.ts';

export type IssuersConfig = FieldValues<typeof issuersConfigFields>;
const issuersConfigFields = {
  default: textField({ max: resourceNameLengthMax, description: 'the default issuer: a name or an id' }),
  default_follows_latest_issuer: booleanField({
    description: 'make each new issuer that has a key the default',
  }),
};

function readIssuersConfig(call: Call): Decision<PkiFact> {
  const storedDefault = call.state.get(defaultIssuerStorageKey);
  return {
    reply: { data: formatIssuersConfig(call, storedDefault === undefined ? '' : decodeStoredId(storedDefault)) },
  };
}

const formatIssuersConfig = (call: Call, id: string): JsonObject => ({
  default: id,
  default_follows_latest_issuer: call.state.get(defaultFollowsLatestIssuerStorageKey) !== undefined,
});

function writeIssuersConfig(call: Call, values: IssuersConfig): Decision<PkiFact> {
  if (values.default === undefined || values.default === '')
    throw new LockstepError('invalid-input', 'Invalid issuer specification; must be non-empty and can\'t be "default"');
  return setDefaultIssuer(call, values.default, values.default_follows_latest_issuer);
}

export type ReplaceRootParams = FieldValues<typeof replaceRootFields>;
const replaceRootFields = {
  default: textField({ default: 'next', max: resourceNameLengthMax, description: 'the issuer to make the default' }),
};

/** Completes a root rotation by making the new root the default issuer. */
function replaceRoot(call: Call, values: ReplaceRootParams): Decision<PkiFact> {
  return setDefaultIssuer(call, values.default, undefined);
}

function setDefaultIssuer(call: Call, ref: string, follows: boolean | undefined): Decision<PkiFact> {
  const { id, issuer } = requireIssuerOfField(call.state, ref);
  const data = formatIssuersConfig(call, id);
  const warning = `the issuer ${id} has no key in this mount: nothing can be issued by default`;
  return {
    facts: [
      { type: 'defaultIssuerSet', issuerId: id },
      ...(follows === undefined ? [] : [{ type: 'issuersConfigured', followsLatest: follows } as const]),
    ],
    reply: {
      data: follows === undefined ? data : { ...data, default_follows_latest_issuer: follows },
      ...(issuer.record.keyId === '' ? { warnings: [warning] } : {}),
    },
  };
}

export type KeysConfig = FieldValues<typeof keysConfigFields>;
const keysConfigFields = {
  default: textField({ required: true, max: resourceNameLengthMax, description: 'the default key: a name or an id' }),
};

function readKeysConfig(call: Call): Decision<PkiFact> {
  return { reply: { data: { default: getDefaultKeyId(call.state) ?? '' } } };
}

async function writeKeysConfig(call: Call, values: KeysConfig): Promise<Decision<PkiFact>> {
  const { id } = await requireCaKeyOfField(call.state, values.default);
  return { facts: [{ type: 'defaultKeySet', keyId: id }], reply: { data: { default: id } } };
}

export type UrlsConfig = FieldValues<typeof urlsConfigFields>;
const urlsConfigFields = {
  ...urlFields,
  enable_templating: urlTemplatingField,
};

function readUrlsConfig(call: Call): Decision<PkiFact> {
  return { reply: { data: formatUrls(getMountUrls(call.state)) } };
}

/** Updates the URL lists present in the request. The change affects only new certificates. */
function writeUrlsConfig(call: Call, values: UrlsConfig): Decision<PkiFact> {
  const urls = mergeUrls(getMountUrls(call.state), values, values.enable_templating);
  if (readRotationConfig(call.state).isEnabled) requireIssuerSpecificUrls(urls);
  return {
    facts: [{ type: 'urlsConfigured', urls }, ...buildSharedUrlFacts(call, urls)],
    reply: { data: formatUrls(urls) },
  };
}

function formatUrls(urls: StoredUrls): JsonObject {
  return {
    issuing_certificates: urls.issuingCertificates,
    crl_distribution_points: urls.crlDistributionPoints,
    ocsp_servers: urls.ocspServers,
    delta_crl_distribution_points: urls.deltaCrlDistributionPoints,
    enable_templating: urls.isTemplated,
  };
}

export type ClusterConfig = FieldValues<typeof clusterConfigFields>;
const clusterConfigFields = {
  path: textField({
    max: uriLengthMax,
    description: 'the URL of this mount, such as https://vault.example.com/v1/pki',
  }),
  aia_path: textField({
    max: uriLengthMax,
    description: 'the non-TLS URL of this mount, for CRLs, OCSP and issuer certificates',
  }),
};

const route = createRouteFactory<PkiFact>();

export const replaceRootRoute: Route<PkiFact> = route.reviewed({
  operation: 'write',
  path: 'root/replace',
  restrictedBy: ['config/issuers'],
  summary: 'Make the successor root the default issuer',
  fields: replaceRootFields,
  handle: replaceRoot,
});

export const configRoutes: readonly Route<PkiFact>[] = [
  route.harmless({
    operation: 'read',
    path: 'config/issuers',
    summary: 'Read the default issuer configuration',
    fields: {},
    handle: readIssuersConfig,
  }),
  route.reviewed({
    operation: 'write',
    path: 'config/issuers',
    summary: 'Set the default issuer',
    fields: issuersConfigFields,
    handle: writeIssuersConfig,
  }),
  route.harmless({
    operation: 'read',
    path: 'config/keys',
    summary: "Read the default key's ID",
    fields: {},
    handle: readKeysConfig,
  }),
  route.reviewed({
    operation: 'write',
    path: 'config/keys',
    summary: 'Set the default key',
    fields: keysConfigFields,
    handle: writeKeysConfig,
  }),
  route.harmless({
    operation: 'read',
    path: 'config/urls',
    summary: 'Read the AIA and CRL URLs for new certificates',
    fields: {},
    handle: readUrlsConfig,
  }),
  route.reviewed({
    operation: 'write',
    path: 'config/urls',
    summary: 'Set the AIA and CRL URLs for new certificates',
    fields: urlsConfigFields,
    handle: writeUrlsConfig,
  }),
  route.harmless({
    operation: 'read',
    path: 'config/cluster',
    summary: "Read the mount's external URLs",
    fields: {},
    handle: readClusterConfig,
  }),
  route.reviewed({
    operation: 'write',
    path: 'config/cluster',
    summary: "Set the mount's external URLs",
    fields: clusterConfigFields,
    handle: writeClusterConfig,
  }),
];

export function getClusterAddress(call: Pick<Call, 'state'>): ClusterAddress {
  const stored = call.state.get(clusterConfigKey);
  return stored === undefined ? clusterAddressCodec.initial : clusterAddressCodec.decode(stored);
}

const formatClusterConfig = ({ path, aiaPath }: ClusterAddress): JsonObject => ({ path, aia_path: aiaPath });

function readClusterConfig(call: Call): Decision<PkiFact> {
  return { reply: { data: formatClusterConfig(getClusterAddress(call)) } };
}

function writeClusterConfig(call: Call, values: ClusterConfig): Decision<PkiFact> {
  const before = getClusterAddress(call);
  const address = {
    path: parseClusterUrl('path', values.path) ?? before.path,
    aiaPath: parseClusterUrl('aia_path', values.aia_path) ?? before.aiaPath,
  };
  return { facts: [{ type: 'clusterConfigured', address }], reply: { data: formatClusterConfig(address) } };
}

function parseClusterUrl(field: string, url: string | undefined): string | undefined {
  if (url === undefined || url === '') return url;
  if (!/^https?:\/\/[\x21-\x7e]+$/i.test(url) || !URL.canParse(url))
    throw new LockstepError('invalid-input', `invalid, non-URL ${field} given to cluster: ${url}`);
  return url;
}
