import { identity } from '@lockstep/auth/identity/engine';
import { createMfaEngine } from '@lockstep/auth/identity/mfa/engine';
import { mfaValidationEngine } from '@lockstep/auth/identity/mfa/validation-engine';
import type { Engine } from '@lockstep/contract/engine';
import type { Consensus } from '@lockstep/core/port';
import { auditEngine } from '@lockstep/engine-system/audit/engine';
import { cubbyhole } from '@lockstep/engine-system/cubbyhole/engine';
import { createSystemEngine } from '@lockstep/engine-system/engine';
import { systemFacts } from '@lockstep/engine-system/facts.generated';
import { toolsEngine } from '@lockstep/engine-transit/tools-engine';
import { policyEngine } from '@lockstep/policy/engine';
import { internalMountId, clusterMounts, rootNamespaceMounts } from '@lockstep/storage/mounts';
import { mountableEngines } from '../apply/mount-engines.ts';
import type { FlushMembers } from '../features/inventory/uses/evidence.ts';
import { type MemberRouteDependencies, memberRoutes } from '../features/cluster/member-routes.ts';
import { attachSessionCookie, sessionRoutes } from '../features/console/session-routes.ts';
import { createWebhookRoutes } from '../features/events/webhooks/routes.ts';
import { ExternalSigner, type ExternalSignerOptions } from '../features/external-keys/external-signer.ts';
import { createExternalKeyRoutes } from '../features/external-keys/routes.ts';
import { forwardRequest } from '../features/migration/forward-request.ts';
import { ForwardingLimitersAndCaches } from '../features/migration/forwarding.ts';
import { forwardingRoutes } from '../features/migration/forwarding-routes.ts';
import { importRecordRoutes } from '../features/migration/import-record-routes.ts';
import { forwardPrefixRevocation } from '../features/migration/revocation.ts';
import { leaseRoutes } from '../features/leases/lease-routes.ts';
import { waitForUnmount } from '../features/leases/wait-for-unmount.ts';
import { createPluginFeature, type PluginFeatureOptions } from '../features/plugins/plugin-feature.ts';
import { regionRoutes } from '../features/regions/region-routes.ts';
import type { RegionSealCheck } from '../features/seals/region-seals.ts';
import type { OpenGroup } from '../features/hosts/group-requests.ts';
import { createHostRoutes, withInvitationTimers } from '../features/hosts/routes.ts';
import { createServiceDiagnosisRoutes } from '../features/services/diagnosis/routes.ts';
import { openHostGroup } from '../features/services/open-host-group.ts';
import { createServiceRoutes } from '../features/services/routes.ts';
import { formatLegacyUnwrapReply } from '../features/wrapping/legacy-unwrap.ts';
import { wrapReplyIfRequested } from '../features/wrapping/wrap-reply.ts';
import { wrappingRoutes } from '../features/wrapping/wrapping-routes.ts';
import { requestDeadlineMs } from '../limits.ts';
import { createAccessReportRoutes } from '../features/inventory/reports/routes.ts';
import { capabilityRoutes } from '../features/capabilities/capability-routes.ts';
import type { Runtime } from '../request/runtime.ts';
import type { LogWriter } from '../request/runtime-interfaces.ts';
import type { RuntimeFeatures } from '../request/runtime-features.ts';
import { createMfaEngineRuntime } from '../request/login/login-mfa.ts';
import { locateInDescendant } from '../features/namespaces/visible-namespaces.ts';
import { namespaceRoutes } from '../features/namespaces/namespace-routes.ts';
import type { NodeConfig } from './config/config.ts';
import { nodeRoutes } from './node-routes.ts';
import { containmentRoutes } from '../features/containment/routes.ts';

export interface FeatureOptions extends ExternalSignerOptions, PluginFeatureOptions {
  readonly consensus: Consensus;
  /** The routes of `sys/audit`. */
  readonly auditRoutes: (runtime: Runtime) => Engine;
  readonly checkSeals: RegionSealCheck;
  readonly flushMembers: FlushMembers;
  readonly members: Pick<
    MemberRouteDependencies,
    'clusterId' | 'readBootstrapCa' | 'autoJoin' | 'memberSealer' | 'raftTimings'
  > &
    Pick<NodeConfig, 'initialPrimaryRegion'>;
}

/** Creates the features of one node and returns their routes and hooks. */
export function registerFeatures(runtime: Runtime, options: FeatureOptions): RuntimeFeatures {
  const mounts = rootNamespaceMounts;
  const forwarding = new ForwardingLimitersAndCaches(runtime, () => performance.now());
  const plugins = createPluginFeature(runtime, options);
  const leases = leaseRoutes(runtime, (revocation) => forwardPrefixRevocation(forwarding, revocation));
  const reports = createAccessReportRoutes(runtime, options.flushMembers);
  const signer = new ExternalSigner(runtime, options);
  const system = createSystemEngine(
    [...mountableEngines, runtime.tokenEngine],
    (call, mount) => waitForUnmount(runtime, call, mount),
    (call, path) => locateInDescendant(runtime, call, path),
    plugins.mountPlugins,
  );
  return {
    mounts: [
      { path: 'sys/', id: internalMountId, engine: capabilityRoutes(runtime) },
      { path: 'sys/', id: internalMountId, engine: reports, isNamespaced: true },
      { path: 'sys/', id: mounts.lease, engine: leases },
      { path: 'sys/', id: mounts.system, engine: clusterRoutes(runtime, options) },
      { path: 'sys/', id: mounts.system, engine: regionRoutes({ ...options.members, ...options }) },
      { path: 'sys/', id: mounts.system, engine: plugins.routes },
      {
        path: 'sys/',
        id: mounts.system,
        engine: createExternalKeyRoutes(runtime, signer, options),
        isNamespaced: true,
      },
      { path: 'sys/', id: mounts.token, engine: wrappingRoutes(runtime), isNamespaced: true },
      { path: 'sys/', id: mounts.token, engine: sessionRoutes(runtime) },
      { path: 'sys/', id: mounts.token, engine: containmentRoutes(runtime, options.flushMembers), isNamespaced: true },
      { path: 'sys/', id: mounts.namespace, engine: namespaceRoutes(runtime) },
      { path: 'auth/token/', id: mounts.token, engine: runtime.tokenEngine, isNamespaced: true },
      { path: 'cubbyhole/', id: mounts.cubbyhole, engine: cubbyhole, isNamespaced: true },
      {
        path: 'identity/',
        id: mounts.identity,
        engine: createMfaEngine(createMfaEngineRuntime(runtime)),
        isNamespaced: true,
      },
      ...createServiceMounts(runtime, options),
      { path: 'sys/', id: mounts.identity, engine: mfaValidationEngine, isNamespaced: true },
      { path: 'sys/', id: internalMountId, engine: toolsEngine, isNamespaced: true },
      { path: 'sys/', id: mounts.forwarding, engine: forwardingRoutes(runtime) },
      {
        path: 'sys/',
        id: mounts.system,
        engine: importRecordRoutes(runtime, plugins.awaitInstances),
        isNamespaced: true,
      },
      { path: 'sys/', id: mounts.event, engine: createWebhookRoutes(runtime) },
      { path: 'sys/', id: mounts.audit, engine: options.auditRoutes(runtime) },
      { path: 'sys/', id: mounts.audit, engine: auditEngine },
      { path: 'sys/', id: mounts.policy, engine: policyEngine, isNamespaced: true },
      { path: 'sys/', id: mounts.system, engine: system },
    ],
    nodeRoutes,
    forward: (request, context) => forwardRequest(forwarding, request, context),
    externalTokens: {
      getResolvedToken: (request) => forwarding.getResolvedToken(request),
      find: (request, now) => forwarding.find(request, now),
      wasValid: (token) => forwarding.tokens.wasRecentlyValid(token),
    },
    wrap: (context, reply) =>
      wrapReplyIfRequested(runtime, context, formatLegacyUnwrapReply(context.request, context.admitted.token, reply)),
    attachSessionCookie: (context, reply) => attachSessionCookie(runtime, context, reply),
    signWithExternalKey: (request, signal) => signer.signForMount(request, signal),
    databasePlugins: () => plugins.catalog.list(),
    plugins: plugins.runner,
  };
}

/** Returns the routes of services and hosts, and the identity store, whose timers end the invitations of hosts. */
function createServiceMounts(runtime: Runtime, options: FeatureOptions): RuntimeFeatures['mounts'] {
  const mounts = rootNamespaceMounts;
  const services = createServiceRoutes(runtime, createServiceDiagnosisRoutes(runtime, options));
  const openGroup: OpenGroup = (call, group) => openHostGroup(runtime, call, group);
  const hosts = createHostRoutes(runtime, { consensus: options.consensus, openGroup });
  const identityStore = withInvitationTimers(runtime, identity, openGroup);
  return [
    { path: 'identity/', id: mounts.identity, engine: identityStore, isNamespaced: true },
    { path: 'sys/', id: mounts.identity, engine: hosts, isNamespaced: true },
    { path: 'sys/', id: mounts.service, engine: services, isNamespaced: true },
  ];
}

function clusterRoutes(runtime: LogWriter, { consensus, members }: FeatureOptions): Engine {
  const mount = clusterMounts.system;
  return memberRoutes({
    ...members,
    consensus,
    id: consensus.status().id,
    state: () => runtime.state(mount),
    record: async (facts, expects) => {
      const { factVersion } = runtime;
      const records = facts.map((fact) => ({ mount, factVersion, fact: systemFacts.encode(fact) }));
      const scoped = expects.map((expect) => ({ ...expect, mount }));
      await runtime.recordFacts({ facts: records, expects: scoped }, performance.now() + requestDeadlineMs);
    },
  });
}
