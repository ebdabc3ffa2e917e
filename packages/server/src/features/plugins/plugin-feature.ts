// Mounts Vault's and OpenBao's secret and auth plugins. See docs/design/plugins.md.
import type { Engine, Reply } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { MountId } from '@lockstep/contract/ids';
import type { JsonObject } from '@lockstep/contract/json';
import type { Consensus } from '@lockstep/core/port';
import type { MountPlugins } from '@lockstep/engine-system/mount-plugin';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { MountOwner } from '../../apply/plugins/facts.generated.ts';
import type { Runtime } from '../../request/runtime.ts';
import type { PluginRunner } from '../../request/runtime-features.ts';
import type { Logger } from '../../telemetry/log.ts';
import type { MemberQueries } from '../../background/member-queries.ts';
import { createFencingWait } from '../regions/promotion/fencing-wait.ts';
import { CallForwarder } from './forward-calls.ts';
import { buildInternalRequest, type InstanceCaller, toLockstepError } from './instance-calls.ts';
import { renewPluginLease, revokePluginLease } from './leases.ts';
import { renewPluginLogin } from './logins.ts';
import { awaitInstances, createMountPlugins, listPluginMounts } from './mount-plugins.ts';
import { PluginCatalog, type PluginSettings } from './plugin-catalog.ts';
import { PluginInstances } from './plugin-instances.ts';
import { PluginRequests } from './plugin-requests.ts';
import { pluginRoutes } from './plugin-routes.ts';
import { createReloadRoutes } from './reload-route.ts';
import { createStatusRoute } from './status-route.ts';

export interface PluginFeatureOptions {
  readonly plugins: PluginSettings;
  readonly consensus: Pick<Consensus, 'status' | 'callMember'>;
  readonly memberQueries: MemberQueries;
  readonly sealController: { readonly isSealed: boolean };
  readonly log: Logger;
}

export interface PluginFeature {
  readonly catalog: PluginCatalog;
  /** The routes of `sys/plugins`. */
  readonly routes: Engine;
  readonly mountPlugins: MountPlugins;
  readonly runner: PluginRunner;
  /** Waits until the plugins of these mounts run. See {@link awaitInstances}. */
  readonly awaitInstances: (ids: readonly MountId[]) => Promise<Reply>;
}

export function createPluginFeature(runtime: Runtime, options: PluginFeatureOptions): PluginFeature {
  const { consensus, memberQueries, sealController, log } = options;
  const catalog = new PluginCatalog(options.plugins, () => runtime.state(clusterMounts.system));
  const isFencingRuledOut = createFencingWait(consensus, () => performance.now());
  const findOwner = (): MountOwner | undefined => {
    const { id, raft } = consensus.status();
    const isOwner = raft.role === 'leader' && !sealController.isSealed && isFencingRuledOut();
    return isOwner ? { node: id, term: raft.term } : undefined;
  };
  const instances = new PluginInstances({ runtime, catalog, log, findOwner });
  const { send } = new CallForwarder(runtime, consensus, memberQueries, instances);
  const starter = { runtime, catalog, send };
  const status = createStatusRoute({ runtime, consensus, memberQueries, catalog, instances });
  const { checkRequest, decideAndCommit } = new PluginRequests(runtime, send);
  const runner: PluginRunner = {
    checkRequest,
    decideAndCommit,
    credentialHandlers: {
      secret: {
        renew: (call, lease) => renewPluginLease(send, call, lease),
        revoke: (call, lease) => revokePluginLease(send, call, lease),
      },
      auth: { renew: (call, token) => renewPluginLogin(send, call, token) },
    },
    readHelp: (mount, path, deadline) => readHelp(send, { mount, path, deadline }),
    reconcile: () => instances.reconcile(),
    listStates: () =>
      findOwner() === undefined ? [] : listPluginMounts(runtime).map((mount) => instances.getStatus(mount).state),
    close: () => instances.close(),
  };
  const routes = pluginRoutes(runtime, catalog, [...createReloadRoutes(starter), status]);
  return {
    catalog,
    routes,
    mountPlugins: createMountPlugins(starter),
    runner,
    awaitInstances: (ids) => awaitInstances(starter, ids),
  };
}

async function readHelp(
  send: InstanceCaller,
  { mount, path, deadline }: { readonly mount: MountId; readonly path: string; readonly deadline: number },
): Promise<JsonObject> {
  const answer = await send({ kind: 'handle', mount, request: buildInternalRequest('help', path) }, deadline);
  if (answer.kind === 'error') throw toLockstepError(answer);
  if (answer.kind !== 'response' || answer.data === undefined)
    throw new LockstepError('not-found', 'the plugin has no help');
  return answer.data;
}
