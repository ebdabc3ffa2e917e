import type { AuditChainHeadPublisherOptions } from './audit/head-publisher.ts';
import type { AuditRouteOptions } from './audit/device-routes.ts';
import type { Carryover, RecordRules } from '../request/record-rules.ts';
import type { CeremonyRequestHandler } from './seals/ceremony-rpc.ts';
import type { EdgeSupplier } from '../request/access-edges.ts';
import type { ExternalSignerOptions } from './external-keys/external-signer.ts';
import type { FixedPathEngineMount } from '../request/runtime-features.ts';
import type { LeaderTask } from '../background/leader-tasks.ts';
import type { MemberQueries } from '../background/member-queries.ts';
import type { MemberRouteDependencies } from './cluster/member-routes.ts';
import type { Metrics } from '../telemetry/metrics/metrics.ts';
import type { NodeRoute } from '../request/node-route.ts';
import type { Pkcs11Libraries } from '@lockstep/pkcs11/libraries';
import type { PluginSettings } from './plugins/plugin-catalog.ts';
import type { RegionPromoter } from './regions/promotion/region-promoter.ts';
import type { RegionRouteDependencies } from './regions/region-routes.ts';
import type { Runtime } from '../request/runtime.ts';
import type { SnapshotDependencies } from './snapshots/open-snapshots.ts';

/**
 * Everything that a folder of `features` adds to a node. See docs/design/extend-the-server.md.
 *
 * `Parts` are the objects that `create` builds, once for each node. The other members receive them with the context.
 */
export type Feature<Parts = unknown> = FeatureMembers<FeatureContext & Parts> &
  (unknown extends Parts ? unknown : FeatureFactory<Parts>);

export type AnyFeature = FeatureMembers<never> & Partial<FeatureFactory<object>>;

export type FeatureFactory<Parts> = { readonly create: (node: FeatureContext) => Parts };

interface FeatureMembers<Node> {
  /** A node does not start unless these cover the mounts of `routes`. */
  readonly records: readonly RecordRules<Node>[];
  readonly routes?: (node: Node) => readonly RouteSet[];
  readonly nodeRoutes?: readonly NodeRoute<Node>[];
  /** The feature's part of the access graph. */
  readonly edges?: readonly EdgeSupplier[];
  readonly leaderTasks?: (node: Node) => readonly LeaderTask[];
  /** Registers gauges and counters. */
  readonly gauges?: (node: Node) => void;
  /** Starts work that runs on every node, before the listeners start. `node.opened` must end it. */
  readonly start?: (node: Node) => void;
}

export interface RouteSet extends Pick<FixedPathEngineMount, 'engine' | 'isNamespaced'> {
  /** Defaults to `sys/`. */
  readonly path?: string;
  /** The mount of `call.state` and of the handlers' facts. Omit it if their codec is `noFacts`. */
  readonly mount?: Exclude<RecordRules['mount'], 'internal'>;
}

/** The components that a node opens before its features. */
export interface NodeComponents extends Omit<SnapshotDependencies, 'runtime'> {
  readonly config: SnapshotDependencies['config'] &
    ExternalSignerOptions['config'] &
    PluginSettings &
    Pick<MemberRouteDependencies, 'autoJoin' | 'raftTimings'> &
    Pick<RegionRouteDependencies, 'initialPrimaryRegion'>;
  readonly clusterName: string;
  readonly metrics: Metrics;
  readonly pkcs11: Pkcs11Libraries;
  readonly memberQueries: MemberQueries;
  readonly ceremonyHandler: CeremonyRequestHandler;
  readonly promoter: Pick<RegionPromoter, 'survey' | 'promote'>;
  readonly auditDevices: Omit<AuditRouteOptions, 'resolvePath' | 'newId'> &
    Pick<AuditChainHeadPublisherOptions, 'devices'>;
  readonly readBootstrapCa: MemberRouteDependencies['readBootstrapCa'];
  readonly isCaughtUp: () => boolean;
  /** Throws if the node is sealed, corrupt, quarantined or removed. */
  readonly requireState: () => void;
}

export interface FeatureContext extends NodeComponents {
  readonly runtime: Runtime;
  /** Returns false while the node is sealed or its state is corrupt. */
  readonly canReadState: () => boolean;
  /** Returns the parts of another feature. */
  readonly use: <Parts>(feature: FeatureFactory<Parts>) => Parts;
  /** Returns the `afterRestore` functions of all features. */
  readonly listCarryovers: () => readonly Carryover[];
}
