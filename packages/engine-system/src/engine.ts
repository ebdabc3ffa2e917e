// Routes of the system engine at sys/. The server implements node-local routes such as health, seal and leader.
import {
  type Call,
  defineEngine,
  type Engine,
  type EngineClass,
  type Route,
  createRouteFactory,
} from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { textField } from '@lockstep/contract/fields';
import { filterYielding } from '@lockstep/contract/work-budget';
import type { ReadableState } from '@lockstep/contract/state';
import { notImplemented, rejectVaultFields } from '@lockstep/contract/vault-fields';
import { allowInNamespaces } from '@lockstep/contract/built-in-route';
import { applySystemFact } from './apply.ts';
import { autopilotRoutes } from './autopilot-routes.ts';
import { listBuiltInMounts } from './built-in-mounts.ts';
import type { UnmountWaiter } from './change-mounts.ts';
import type { MountableEngine } from './mountable-engine.ts';
import { type MountRecord, type SystemFact, systemFacts } from './facts.generated.ts';
import { formatMount, formatMounts } from './mount-replies.ts';
import type { MountPlugins } from './mount-plugin.ts';
import { createMountRoutes } from './mount-routes.ts';
import { createQuotaRoutes } from './quotas/routes.ts';
import { keyShareBackupRoutes } from './share-backup.ts';
import { getMountClass, findMountRecordByPath, readMountTable } from './mount-table.ts';
import { versionRoutes } from './version-history.ts';
import { standbySettingRoutes } from './standby-settings.ts';

const route = createRouteFactory<SystemFact>();

/** A path, resolved to the descendant namespace that its first segments name, or to the call's own namespace. */
export interface LocatedPath {
  /** Path of that namespace relative to the call's, with a trailing slash. Empty for the call's own namespace. */
  readonly prefix: string;
  /** The state of that namespace's system mount. */
  readonly state: Pick<ReadableState, 'get'>;
  /** Reports whether the caller has a capability under a path of that namespace. */
  readonly hasAccessUnder: (path: string) => boolean;
}

/** Returns undefined if `path` does not start with the name of a child namespace. */
type DescendantLocator = (call: Call, path: string) => LocatedPath | undefined;

const createUiMountRoutes = (locate: DescendantLocator): readonly Route<SystemFact>[] => [
  route.harmless({
    operation: 'read',
    path: 'internal/ui/mounts',
    summary: 'List the secrets engines and auth methods that are visible to the caller',
    fields: {},
    isPublic: true,
    handle: async (call) => ({
      reply: {
        data: {
          auth: formatMounts(await listVisibleMounts(call, 'auth')),
          secret: formatMounts(await listVisibleMounts(call, 'secret')),
        },
      },
    }),
  }),
  route.harmless({
    operation: 'read',
    path: 'internal/ui/mounts/:path*',
    summary: 'Look up the mount that contains a path (the preflight request of the kv commands)',
    fields: { path: textField({ description: 'A path in the mount', required: true }) },
    isPublic: true,
    handle: (call, fields) => {
      const { prefix, state, hasAccessUnder } = locate(call, fields.path) ?? {
        prefix: '',
        state: call.state,
        hasAccessUnder: call.caller?.hasAccessUnder,
      };
      const relative = fields.path.slice(prefix.length);
      const mount =
        findMountRecordByPath(state, relative) ??
        listBuiltInMounts(state).find(({ path }) => `${relative}/`.startsWith(path));
      // Return 403 even for a missing mount. Vault clients take a 404 from this endpoint to mean that the mount is KV
      // v1.
      if (mount === undefined || hasAccessUnder?.(mount.path) !== true)
        throw new LockstepError(
          'denied',
          `preflight capability check returned 403, please ensure client's policies grant access to path "${fields.path}/"`,
        );
      return { reply: { data: { ...formatMount(mount), path: prefix + mount.path } } };
    },
  }),
];

/** Lists the mounts in which the caller has any capability, and those with `listing_visibility` set to `unauth`. */
function listVisibleMounts(call: Call, engineClass: EngineClass): Promise<readonly MountRecord[]> {
  return filterYielding(
    [...listBuiltInMounts(call.state), ...readMountTable(call.state).mounts],
    (mount) =>
      getMountClass(mount) === engineClass && (mount.isListed || call.caller?.hasAccessUnder(mount.path) === true),
  );
}

/**
 * Creates the system engine.
 *
 * @param available - Engines that can be mounted.
 * @param waitForUnmount - Waits until a disabled mount is removed. The request that disables the mount responds only
 * then.
 * @param locate - Resolves the namespace of a path that a client looks up or sets a quota on.
 * @param plugins - Without it, only built-in engines can be mounted.
 */
export function createSystemEngine(
  available: readonly MountableEngine[],
  waitForUnmount: UnmountWaiter = async () => undefined,
  locate: DescendantLocator = () => undefined,
  plugins?: MountPlugins,
): Engine {
  return defineEngine<SystemFact>({
    kind: 'system',
    description: 'mounts and cluster configuration',
    facts: systemFacts,
    standby: { ordinaryWrites: ['regions/waiver', 'storage/raft/*'] },
    vaultFields: [
      rejectVaultFields('tune', 'allowed_managed_keys delegated_auth_accessors identity_token_key', notImplemented),
      rejectVaultFields('rate-limit/*', 'group_by secondary_rate', 'requests are counted by client address', 'ip'),
    ],
    routes: [
      ...allowInNamespaces([...createMountRoutes(available, waitForUnmount, plugins), ...createUiMountRoutes(locate)]),
      ...autopilotRoutes,
      ...createQuotaRoutes(available, locate),
      ...keyShareBackupRoutes,
      ...standbySettingRoutes,
      ...versionRoutes,
    ],
    apply: applySystemFact,
  });
}
