// Routes of the SPIFFE secrets engine. A mount is one trust domain.
import { createRouteFactory, defineEngine, type Engine, type Route } from '@lockstep/contract/engine';
import { listPage, listPageFields } from '@lockstep/contract/list-page';
import { buildDeletion } from '@lockstep/contract/read-set';
import {
  bundleReportFields,
  deleteBundleReport,
  reporterFields,
  bundleReportPrefix,
  expireBundleReport,
} from '@lockstep/x509/bundle-reports';
import { applySpiffeFact } from './apply.ts';
import { configFields, readConfig, writeConfig } from './config.ts';
import { type SpiffeFact, spiffeFacts } from './facts.generated.ts';
import {
  domainFields,
  federationFields,
  findTrustBundle,
  readBundleMap,
  readFederation,
  refreshFederation,
  writeFederation,
} from './federation.ts';
import { federationKey, federationPrefix, issuersKey, roleKey, rolePrefix } from './keys.ts';
import { listedMax } from './limits.ts';
import { describeSvid, mintJwt, mintJwtFields, mintX509, mintX509Fields } from './mint.ts';
import { readRole, roleFields, roleNameFields, writeRole, findRole } from './roles.ts';
import {
  listIssuerDetails,
  readRotation,
  rotateIssuers,
  rotationGauge,
  taintIssuers,
  rotationTimer,
} from './rotation.ts';
import {
  readOidcConfiguration,
  readOidcKeys,
  readPemBundle,
  readWebBundle,
  reportBundle,
  withBundleEvent,
} from './trust-bundle.ts';
import { changesSigningIssuers, findConfig, requireIssuers } from './records.ts';
import type { Exposure, RouteDeclaration } from '@lockstep/contract/inventory';

const route = createRouteFactory<SpiffeFact>();

function issuesSvid(kind: 'x509-svid' | 'jwt-svid'): RouteDeclaration {
  const findTtlSeconds: Exposure['findTtlSeconds'] = (state, name) => {
    const { jwtTtlSeconds = 0, ttlSeconds = 0 } = findRole(state, name) ?? {};
    return (kind === 'jwt-svid' && jwtTtlSeconds) || ttlSeconds;
  };
  const exposes = { kind, field: 'name', prefix: rolePrefix, findTtlSeconds };
  return { uses: { name: { kind: 'engine-role', folder: 'role/' } }, issues: 'svid', exposes };
}

const createListRoute = (path: string, prefix: string, summary: string): Route<SpiffeFact> =>
  route.harmless({
    operation: 'list',
    path,
    summary,
    fields: listPageFields,
    handle: async (call, page) => ({ reply: { data: { keys: await listPage(call.state, prefix, page, listedMax) } } }),
  });

const routes: readonly Route<SpiffeFact>[] = [
  route.reviewed({
    operation: 'write',
    path: 'config',
    summary: 'Configure the trust domain',
    fields: configFields,
    form: { update: 'merge', common: ['trust_domain', 'key_lifetime', 'bundle_refresh_hint'] },
    handle: withBundleEvent(writeConfig),
  }),
  route.harmless({
    operation: 'read',
    path: 'config',
    summary: 'Read the configuration',
    fields: {},
    handle: readConfig,
  }),
  createListRoute('role', rolePrefix, 'List roles'),
  route.reviewed({
    operation: 'write',
    path: 'role/:name',
    summary: 'Create or update a role',
    fields: roleFields,
    form: { noun: 'role', update: 'merge', common: ['template', 'ttl'] },
    exists: (call, { name }) => call.state.get(roleKey(name)) !== undefined,
    handle: writeRole,
  }),
  route.harmless({
    operation: 'read',
    path: 'role/:name',
    summary: 'Read a role',
    fields: roleNameFields,
    handle: readRole,
  }),
  route.reviewed({
    operation: 'delete',
    path: 'role/:name',
    summary: 'Delete a role',
    fields: roleNameFields,
    handle: (_call, { name }) => buildDeletion([{ type: 'roleDeleted', name }]),
  }),
  route({
    operation: 'write',
    path: 'role/:name/mintx509',
    ...issuesSvid('x509-svid'),
    summary: 'Mint an X.509-SVID, or a batch of them',
    fields: mintX509Fields,
    rejectsUnknownFields: true,
    allowedWhenDiskFull: true,
    handle: mintX509,
  }),
  route({
    operation: 'write',
    path: 'role/:name/mintjwt',
    ...issuesSvid('jwt-svid'),
    summary: 'Mint a JWT-SVID',
    fields: mintJwtFields,
    allowedWhenDiskFull: true,
    handle: mintJwt,
  }),
  route.harmless({
    operation: 'read',
    path: 'trust_bundle/web',
    summary: 'Read the trust bundle in the SPIFFE format',
    fields: {},
    isPublic: true,
    handle: readWebBundle,
  }),
  route.harmless({
    operation: 'read',
    path: 'trust_bundle/pem',
    summary: 'Read the root certificates in PEM',
    fields: {},
    isPublic: true,
    handle: readPemBundle,
  }),
  route.harmless({
    operation: 'read',
    path: 'trust_bundle/map',
    summary: 'Read the bundles of this trust domain and the federated ones',
    fields: {},
    handle: readBundleMap,
  }),
  route.harmless({
    operation: 'write',
    path: 'trust_bundle/report',
    summary: 'Report the trust bundle that the caller holds',
    fields: bundleReportFields,
    handle: reportBundle,
  }),
  route.harmless({
    operation: 'delete',
    path: 'trust_bundle/report',
    summary: "Withdraw the caller's report of the trust bundle",
    fields: reporterFields,
    handle: deleteBundleReport,
  }),
  route.harmless({
    operation: 'read',
    path: '.well-known/openid-configuration',
    summary: 'Read the OIDC discovery document',
    fields: {},
    isPublic: true,
    handle: readOidcConfiguration,
  }),
  route.harmless({
    operation: 'read',
    path: '.well-known/keys',
    summary: 'Read the public keys that verify JWT-SVIDs',
    fields: {},
    isPublic: true,
    handle: readOidcKeys,
  }),
  route.harmless({
    operation: 'list',
    path: 'issuers',
    summary: 'List the issuers in the trust bundle',
    fields: {},
    handle: listIssuerDetails,
  }),
  route.harmless({
    operation: 'read',
    path: 'rotation',
    summary: 'Read the stage and the next step of key rotation',
    fields: {},
    handle: readRotation,
  }),
  route.reviewed({
    operation: 'write',
    path: 'rotation/taint',
    summary: 'Replace all keys at once, which invalidates every SVID',
    fields: {},
    needsSudo: true,
    allowedWhenDiskFull: true,
    isPriority: true,
    handle: withBundleEvent(taintIssuers),
  }),
  createListRoute('federation', federationPrefix, 'List federated trust domains'),
  route.reviewed({
    operation: 'write',
    path: 'federation/:domain',
    summary: 'Federate with a trust domain, and fetch its bundle',
    fields: federationFields,
    rejectsUnknownFields: true,
    form: { noun: 'federated domain', update: 'merge', common: ['profile', 'endpoint_url'] },
    needsMainThread: true,
    exists: (call, { domain }) => call.state.get(federationKey(domain)) !== undefined,
    handle: writeFederation,
  }),
  route.harmless({
    operation: 'read',
    path: 'federation/:domain',
    summary: 'Read the settings and the state of a federation',
    fields: domainFields,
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

export const spiffe: Engine = defineEngine<SpiffeFact>({
  kind: 'spiffe',
  description: 'SPIFFE identities for workloads',
  isWorkerSafe: true,
  irreplaceableLists: { issuers: 'private keys' },
  plainAuditFields: ['spiffe_id', 'serial_number', 'jti'],
  findTrustBundle,
  inventory: { listMountReferences: (state) => [{ target: findConfig(state)?.parent ?? '' }] },
  gauges: [rotationGauge],
  facts: spiffeFacts,
  standby: {
    ordinaryWrites: ['*/mintx509', '*/mintjwt', 'trust_bundle/report'],
    keyFacts: { issuersChanged: changesSigningIssuers },
  },
  routes,
  describeSvid,
  apply: applySpiffeFact,
  due: async (call, key) => {
    if (key.startsWith(bundleReportPrefix)) return expireBundleReport(call, key);
    return await (key === issuersKey ? withBundleEvent(rotateIssuers)(call, undefined) : refreshFederation(call, key));
  },
  timers: [rotationTimer],
  externalSystem: (job, state) => {
    if (job.kind !== 'due') return undefined;
    // A blocked rotation may be waiting for the parent's external key.
    const isBlocked =
      job.key === issuersKey && state.get(issuersKey) !== undefined && requireIssuers(state).problem !== '';
    return isBlocked || job.key.startsWith(federationPrefix) ? job.key : undefined;
  },
});
