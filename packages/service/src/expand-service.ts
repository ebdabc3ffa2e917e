// START HERE: expands a definition into the objects that derive from it, and into what an agent delivers.
import { parseBoolean } from '@lockstep/contract/fields';
import type {
  ServiceDefinition,
  ServiceDelivery,
  ServiceFile,
  ServiceIdentity,
} from '@lockstep/reports/service-reports';
import { listPlaceGroups } from '@lockstep/reports/service-place';
import type { DerivedObject } from './derived-object.ts';
import type { ServiceEnvironment } from './environment.ts';
import { deriveLoginRole } from './login-role.ts';
import {
  getServiceIdPath,
  getServicePath,
  getServicePolicyName,
  getServiceRoleName,
  getSpiffeRolePath,
} from './names.ts';
import { type CertificateNeed, type DelegatedAccess, isStoredNeed, listNeeds, type Need } from './needs.ts';
import { type ParsedService, usesFilesVariable } from './parse-definition.ts';
import { getNamedRolePath, listAcceptedKeyTypes, narrowPkiRole } from './pki-role.ts';
import {
  findWatchedPath,
  formatEventRules,
  formatMintRules,
  formatReportRule,
  formatRule,
  getPkiReportPath,
  reportCapabilities,
  spiffeBundleEventRules,
  spiffeReportPath,
  subscribeRule,
  type WatchedPath,
} from './policy-rules.ts';
import { type KeyPath, ServiceError } from './service-error.ts';
import { findSpiffeSettings, missingSpiffeRule, type SpiffeSettings } from './spiffe-settings.ts';

export interface ServiceExpansion {
  readonly needs: readonly Need[];
  /** The objects that belong to the service alone, starting with its policy. */
  readonly objects: readonly DerivedObject[];
  readonly delivery: ServiceDelivery;
  /** The secrets and PKI trust bundles whose events the service's hosts receive. */
  readonly watched: readonly WatchedPath[];
  /** The PKI mounts whose trust bundles the service's hosts report. */
  readonly pkiMounts: readonly string[];
  /** The access to trust bundle reports that the service or its hosts receive. */
  readonly reports: readonly DelegatedAccess[];
  /** The report paths of the bundles that the service uses, but that its owner may not report. */
  readonly omittedReports: readonly string[];
}

/**
 * Expands a service. It does not check that the owner has the needs, or that a PKI role allows the names.
 *
 * @param hasOwnerAccess - Decides the optional rules, which allow reports of trust bundles.
 * @throws {ServiceError} If the namespace lacks a mount or a PKI role, or the definition does not fit them.
 */
export function expandService(
  service: ParsedService,
  environment: ServiceEnvironment,
  hasOwnerAccess: (access: DelegatedAccess) => boolean,
): ServiceExpansion {
  const { name, definition } = service;
  const place = definition.runs_on;
  const needs = listNeeds(service, environment);
  const spiffe = requireSpiffeIfUsed(service, environment);
  const runsOnHosts = 'hosts' in place;

  // A pod or job mints its SVIDs itself, with a role of its own. On a host, the role of the host group mints them.
  const spiffeRolePath = getSpiffeRolePath(name, listPlaceGroups(place)[0]);
  const mintsOwnSvids = spiffe !== undefined && !runsOnHosts;
  const spiffeRoles = mintsOwnSvids ? [deriveSpiffeRole(name, spiffeRolePath, spiffe)] : [];

  const certificates = needs.filter((need) => need.kind === 'certificate');
  const pkiRoles = new Map(certificates.map((need) => [need, derivePkiRole(name, need, certificates, environment)]));
  const pkiMounts = certificates.map(({ mount }) => mount);

  // A service may report a trust bundle only if its owner may.
  const wantedReportPaths = [...(mintsOwnSvids ? [spiffeReportPath] : []), ...pkiMounts.map(getPkiReportPath)];
  const reportPaths = wantedReportPaths.filter((path) => listReportAccess(path).every(hasOwnerAccess));
  const omittedReports = wantedReportPaths.filter((path) => {
    if (reportPaths.includes(path)) return false;
    // A pod or job gets a SPIFFE role even if its definition needs no SVID. It then misses no report.
    return path !== spiffeReportPath || findSpiffeUse(service) !== undefined;
  });

  const policy = [
    `# Derived from the service ${name}. Change its definition instead of this policy.\n`,
    formatEventRules({ apiPath: getServicePath(name), isListable: false }, ['read']),
    subscribeRule,
    ...needs.map((need) => formatNeedRules(name, need)),
    ...(mintsOwnSvids ? [formatMintRules(spiffeRolePath), spiffeBundleEventRules] : []),
    ...(runsOnHosts ? [] : reportPaths.map(formatReportRule)),
  ].join('');

  const formatSpiffeId = (serviceName: string): string =>
    `spiffe://${spiffe?.trustDomain}${getServiceIdPath(serviceName)}`;
  const peers = (definition.peers ?? []).map(formatSpiffeId);
  const files = Object.entries(definition.files ?? {}).map(([key, file]) => [key, deliverFile(name, file, pkiRoles)]);
  return {
    needs,
    objects: [
      { kind: 'policy', path: `sys/policies/acl/${getServicePolicyName(name)}`, data: { policy }, keyPath: [] },
      deriveLoginRole(service, environment),
      ...spiffeRoles,
      ...pkiRoles.values(),
    ],
    delivery: {
      ...selectVariables(definition),
      files: Object.fromEntries(files),
      ...(usesFilesVariable(definition) && { uses_files_variable: true }),
      spiffe:
        spiffe === undefined
          ? null
          : { id: formatSpiffeId(name), role: spiffeRolePath, peers, ...selectIdentity(service, needs) },
    },
    watched: needs.flatMap((need) => findWatchedPath(need) ?? []),
    pkiMounts: pkiMounts.filter((mount) => reportPaths.includes(getPkiReportPath(mount))),
    reports: reportPaths.flatMap(listReportAccess),
    omittedReports,
  };
}

function deriveSpiffeRole(name: string, path: string, { lifetimes }: SpiffeSettings): DerivedObject {
  return { kind: 'spiffe-role', path, data: { template: getServiceIdPath(name), ...lifetimes }, keyPath: [] };
}

/** Omits the keys that a definition does not use, because an agent of an older release refuses unknown keys. */
function selectVariables({
  env = {},
  env_from,
  require,
}: ServiceDefinition): Omit<ServiceDelivery, 'files' | 'spiffe'> {
  return { env, ...(env_from && { env_from }), ...(require && { require }) };
}

/**
 * Selects the credentials that a host obtains for a service: those that the definition lists or needs. A host receives
 * stored secrets without the service's token. Every other need is a request with that token.
 */
function selectIdentity(
  { definition: { runs_on: place, peers, identity = [] }, sources }: ParsedService,
  needs: readonly Need[],
): { readonly identity?: ServiceIdentity; readonly relay_identity?: ServiceIdentity } {
  if (!('hosts' in place)) return {};
  const delivered = sources.filter(({ isRelayed }) => isRelayed !== true);
  const isDelivered = ({ kind, path }: Need): boolean =>
    kind === 'allowed' || delivered.some((one) => one.path === path);
  const isNeeded = {
    svid: peers !== undefined || sources.some(({ source }) => source.kind === 'svid'),
    token: needs.some((need) => !isStoredNeed(need) && isDelivered(need)),
  };
  const kinds = ['svid', 'token'] as const;
  const own = kinds.filter((kind) => isNeeded[kind] || identity.includes(kind));
  if (delivered.length === sources.length) return { identity: own };
  // `lockstep run` reads the definition with the token, and its relays log in with a JWT-SVID.
  return { identity: kinds, relay_identity: kinds.filter((kind) => !own.includes(kind)) };
}

const listReportAccess = (apiPath: string): readonly DelegatedAccess[] =>
  reportCapabilities.map((capability) => ({ keyPath: [], apiPath, capability }));

/** Returns the first entry of a definition that needs an SVID. */
function findSpiffeUse({ definition: { runs_on: place, peers }, sources }: ParsedService): KeyPath | undefined {
  if ('hosts' in place) return ['runs_on', 'hosts'];
  if (peers !== undefined) return ['peers'];
  return sources.find(({ source }) => source.kind === 'svid')?.keyPath;
}

function requireSpiffeIfUsed(service: ParsedService, environment: ServiceEnvironment): SpiffeSettings | undefined {
  const spiffe = findSpiffeSettings(environment);
  const usedAt = findSpiffeUse(service);
  if (spiffe === undefined && usedAt !== undefined)
    throw new ServiceError(service.name, usedAt, missingSpiffeRule, 'failed-precondition');
  return spiffe;
}

function derivePkiRole(
  name: string,
  need: CertificateNeed,
  all: readonly CertificateNeed[],
  environment: ServiceEnvironment,
): DerivedObject {
  const { keyPath, mount, requests } = need;
  const refuse = (rule: string): never => {
    throw new ServiceError(name, keyPath, rule);
  };
  const first = all.find((other) => other.mount === mount);
  if (first !== need)
    refuse(`names "${need.path}", but the service already uses "${first?.path}"; use one role of a mount`);
  const named = environment.readObject(getNamedRolePath(need));
  if (named === undefined) return refuse(`names the PKI role ${getNamedRolePath(need)}, which does not exist`);
  const requiresCommonName = parseBoolean('require_cn', named['require_cn'] ?? true);
  if (requiresCommonName && requests.some(({ commonName }) => commonName === ''))
    refuse(`needs a common_name, because ${getNamedRolePath(need)} requires one`);
  const data = narrowPkiRole(named, need);
  return { kind: 'pki-role', path: `${mount}roles/${getServiceRoleName(name)}`, data, keyPath };
}

function formatNeedRules(name: string, need: Need): string {
  const watched = findWatchedPath(need);
  if (need.kind === 'certificate') {
    const formatIssueRule = (action: string): string =>
      formatRule(
        `${need.mount}${action}/${getServiceRoleName(name)}`,
        ['update'],
        'denied_parameters = { "alt_names" = ["*@*"] }',
      );
    const eventRules = watched === undefined ? '' : formatEventRules(watched);
    return formatIssueRule('issue') + formatIssueRule('sign') + eventRules;
  }
  if (watched !== undefined) return formatEventRules(watched, ['read']);
  const leases =
    need.kind === 'dynamic-credential' ? formatRule(`sys/leases/revoke/${need.apiPath}/*`, ['update']) : '';
  return formatRule(need.apiPath, [need.capability]) + leases;
}

/** Replaces the PKI roles of a file, or of one of its `sources`, and selects a key type that the role accepts. */
function deliverFile(name: string, file: ServiceFile, roles: ReadonlyMap<Need, DerivedObject>): ServiceFile {
  const { from, sources, key_type: requestedKeyType } = file;
  if (isMapping(sources)) {
    const entries = Object.entries(sources).map(([key, one]) => [
      key,
      isMapping(one) ? deliverFile(name, one, roles) : one,
    ]);
    return { ...file, sources: Object.fromEntries(entries) };
  }
  const found = [...roles].find(([need]) => need.path === from);
  if (found === undefined) return file;
  const [need, role] = found;
  const accepted = listAcceptedKeyTypes(role.data);
  const wantedKeyType = requestedKeyType ?? accepted[0];
  const keyType = accepted.find((type) => type === wantedKeyType);
  if (keyType === undefined)
    throw new ServiceError(
      name,
      need.keyPath,
      `needs a key_type that "${need.path}" accepts: ${accepted.join(', ') || 'an agent has none'}`,
    );
  return { ...file, from: `${need.mount}issue/${getServiceRoleName(name)}`, key_type: keyType };
}

const isMapping = (value: ServiceFile[string] | undefined): value is ServiceFile =>
  typeof value === 'object' && !Array.isArray(value);
