import { createRouteFactory, type Route } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import type { Consensus } from '@lockstep/core/port';
import { verifyPluginFile } from '@lockstep/plugin-host/pinned-file';
import { readRunningPlugin } from '../../../apply/plugins/records.ts';
import type { LogWriter } from '../../../request/runtime-interfaces.ts';
import { formatFailedNode, type MemberQueries } from '../../../background/member-queries.ts';
import { listPluginMounts } from './mount-plugins.ts';
import type { InstanceStatus } from './mount-supervisor.ts';
import type { PluginCatalog } from './plugin-catalog.ts';
import type { PluginInstances } from './plugin-instances.ts';
import { getFullPath, type PluginMount } from './plugin-mount.ts';

/** Time for a node to hash the binaries of all mounted plugins. */
const binaryCheckTimeoutMs = 20_000;

interface StatusSource {
  readonly runtime: LogWriter;
  readonly consensus: Pick<Consensus, 'status' | 'callMember'>;
  readonly memberQueries: MemberQueries;
  readonly catalog: PluginCatalog;
  readonly instances: PluginInstances;
}

interface NodeReport {
  readonly kind: 'report';
  /** The binaries of mounted plugins that the node could not start. */
  readonly missing: readonly JsonObject[];
  /** By mount ID. Only the leader has any. */
  readonly instances: { readonly [mountId: string]: InstanceStatus };
}

export function createStatusRoute(source: StatusSource): Route<never> {
  const { runtime, consensus } = source;
  const query = source.memberQueries.define<object, NodeReport>(consensus, {
    topic: 'plugin-status',
    timeoutMs: binaryCheckTimeoutMs,
    handle: () => buildReport(source),
  });
  return createRouteFactory<never>().harmless({
    operation: 'read',
    path: 'plugins/status',
    summary: 'Read the state of each mounted plugin, and the binaries that each node lacks',
    fields: {},
    handle: async (call) => {
      const mounts = listPluginMounts(runtime);
      const outcomes = mounts.length === 0 ? [] : await query(consensus.status().members, () => ({}), call.signal);
      const reports = outcomes.filter((outcome) => outcome.kind === 'report');
      const instances = new Map(reports.flatMap((report) => Object.entries(report.instances)));
      const data = {
        mounts: mounts.map((mount) => formatMount(runtime, mount, instances.get(mount.view.id))),
        nodes: reports.map(({ node, missing }) => ({ id: String(node.node), name: node.name, missing })),
        failed_nodes: outcomes.filter((outcome) => outcome.kind === 'refused').map(formatFailedNode),
      };
      return { reply: { data } };
    },
  });
}

function formatMount(runtime: LogWriter, mount: PluginMount, status: InstanceStatus | undefined): JsonObject {
  const running = readRunningPlugin(runtime.state(mount.view.id));
  return {
    path: getFullPath(mount),
    type: mount.class,
    name: mount.plugin.name,
    version: mount.plugin.version,
    state: status?.state ?? 'starting',
    reason: status?.reason ?? 'no leader has reported on the mount',
    running_version: running?.version ?? '',
    running_sha256: running?.sha256 ?? '',
    waits_for_standby: !mount.plugin.isStandbyWaived,
  };
}

async function buildReport({ runtime, consensus, catalog, instances }: StatusSource): Promise<NodeReport> {
  await runtime.confirmRead(performance.now() + binaryCheckTimeoutMs);
  const mounts = listPluginMounts(runtime);
  const missing: JsonObject[] = [];
  const byBinary = new Map(
    mounts.map((mount) => [`${mount.class} ${mount.plugin.name} ${mount.plugin.version}`, mount]),
  );
  for (const { class: type, plugin } of byBinary.values()) {
    try {
      await verifyPluginFile(catalog.requireBackendFile(type, plugin));
    } catch (error) {
      if (!(error instanceof LockstepError)) throw error;
      missing.push({ type, name: plugin.name, version: plugin.version, error: error.message });
    }
  }
  const own = consensus.status().raft.role === 'leader' ? mounts : [];
  return {
    kind: 'report',
    missing,
    instances: Object.fromEntries(own.map((one) => [one.view.id, instances.getStatus(one)])),
  };
}
