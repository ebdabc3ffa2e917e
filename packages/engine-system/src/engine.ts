// START HERE: one row for each route. Mounted at sys/; what a node answers by itself (health, seal, leader) is the server's.
import {
  type Call,
  defineEngine,
  type Engine,
  type EngineClass,
  type Route,
  routesOf,
} from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { textField } from '@lockstep/contract/fields';
import { filterYielding } from '@lockstep/contract/work-budget';
import { apply } from './apply.ts';
import { autopilotRoutes } from './autopilot-routes.ts';
import { builtInMounts } from './built-in-mounts.ts';
import type { MountGone, OfferedEngine } from './change-mounts.ts';
import { type MountRecord, type SystemFact, systemFacts } from './facts.generated.ts';
import { mountReply, mountsReply } from './mount-replies.ts';
import { mountRoutes } from './mount-routes.ts';
import { quotaRoutes } from './quotas/routes.ts';
import { shareBackupRoutes } from './share-backup.ts';
import { classOf, mountRecordAt, readMountTable } from './mount-table.ts';
import { versionRoutes } from './version-history.ts';

const route = routesOf<SystemFact>();

const forClients: readonly Route<SystemFact>[] = [
  route({
    operation: 'read',
    path: 'internal/ui/mounts',
    summary: 'List the mounts and auth methods that the caller may know of, as consoles ask for them',
    fields: {},
    isPublic: true,
    handle: async (call) => ({
      reply: {
        data: {
          auth: mountsReply(await known(call, 'auth')),
          secret: mountsReply(await known(call, 'secret')),
        },
      },
    }),
  }),
  route({
    operation: 'read',
    path: 'internal/ui/mounts/:path*',
    summary: 'Which mount a path lies in (asked by the kv commands before anything else)',
    fields: { path: textField({ description: 'A path in the mount', required: true }) },
    isPublic: true,
    handle: (call, fields) => {
      const mount =
        mountRecordAt(call.state, fields.path) ??
        builtInMounts(call.state).find(({ path }) => `${fields.path}/`.startsWith(path));
      // Never 404: clients would take it for version 1.
      if (mount === undefined || call.caller?.mayUseBelow(mount.path) !== true)
        throw new LockstepError(
          'denied',
          `preflight capability check returned 403, please ensure client's policies grant access to path "${fields.path}/"`,
        );
      return { reply: { data: { ...mountReply(mount), path: mount.path } } };
    },
  }),
];

/** Whoever may use anything in a mount may know that it is there; one that is listed, anybody. */
function known(call: Call, of: EngineClass): Promise<readonly MountRecord[]> {
  return filterYielding(
    [...builtInMounts(call.state), ...readMountTable(call.state).mounts],
    (mount) => classOf(mount) === of && (mount.isListed || call.caller?.mayUseBelow(mount.path) === true),
  );
}

/** The system's engine of a build that offers these to be mounted. `gone` is what unmounting waits for. */
export function systemEngineOf(offered: readonly OfferedEngine[], gone: MountGone = async () => undefined): Engine {
  return defineEngine<SystemFact>({
    kind: 'system',
    description: 'mounts and what the cluster is made of',
    facts: systemFacts,
    routes: [
      ...mountRoutes(offered, gone),
      ...forClients,
      ...autopilotRoutes,
      ...quotaRoutes,
      ...shareBackupRoutes,
      ...versionRoutes,
    ],
    apply,
  });
}
