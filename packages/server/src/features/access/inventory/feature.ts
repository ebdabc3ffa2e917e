// The access inventory answers who can use a path, who has used it, and what a change would break. Policies answer only
// the first question, so the cluster keeps a replicated record of uses. The reports of `lockstep access` and the lists
// of a containment rest on it.
//
// - A *caller* is what the tokens of one client share: the namespace, the entity, the login's mount and role, the
//   token's policies, and the other entities from which the token derives. A caller outlives its tokens, and a workload
//   on two enrolled hosts is two callers. Machines that share one login and its entity are one caller.
// - A *use* is a caller, a capability and a path, with the last time and the client's address at that time. It names
//   the mount by its ID, so it follows a remount. It keeps the client's spelling and the use of `sudo`, so a report can
//   evaluate the real ACL again. Parameters and public routes are not recorded. A request to an engine counts if it
//   succeeds, returns 404 or has an unknown outcome. Logins and subscriptions count too.
// - A *gap* is a period in which uses may be missing. `uses/evidence.ts` defines it with the related terms.
// - The *access graph* says who logs in as whom, and what depends on what. It is not stored (`graph/`).
// - A *step* is one way to obtain the access of another principal (`reports/steps.ts`).
// - A *copy* of a value is a field of another KV secret that contains it. It is not stored (`copies/find-copies.ts`).
//
// Each thread queues the uses that it has not seen in ten minutes, and the node records them in batches every ten
// seconds (`uses/`). A report (`reports/`) first asks all members to flush their queues. Sealing or stopping a node
// flushes them too. Every six hours, the leader removes old uses, and those of deleted mounts and namespaces.
//
// Invariants:
// - Each use is stored, or lies in a gap that the reports state. The one exception is an old primary region that keeps
//   serving after a promotion. It is another cluster, and its later uses are unknown.
// - No request waits for its use to be recorded.
// - Times are exact to an hour. The version of a KV secret is exact: a use keeps the newest one that the caller has
//   received, and a newer one is recorded at once. From fact version 15, a use also keeps the exact creation time of
//   the oldest version that the caller has received.
// - A report changes nothing, and shows only what its client may see (`reports/visibility.ts`).
//
// See also:
// - Server: `request/inventory` observes uses, and `apply/inventory` stores them.
// - JSON of the reports: `packages/reports/src/access-reports.ts`. Console: `packages/console/src/pages/inventory`.
// - CLI: `cli/src/access/reports`.
// - Tests: `test/integration/access/inventory`.
// - Guide: docs/access/review.md. docs/reference/access-reports.md has the bounds, the gaps and the omissions.
import type { Feature, FeatureContext } from '../../feature.ts';
import type { FlushMembers } from './uses/evidence.ts';
import { UseSweeper } from './uses/use-sweeper.ts';
import { UseWriter } from './uses/use-writer.ts';
import { clearUnsavedUses, markUnsavedUses } from '../../../disk/unsaved-uses-file.ts';
import { createAccessReportRoutes } from './reports/routes.ts';
import { defineMemberFlush } from './uses/flush-members.ts';
import { expirySweepIntervalMs, expirySweepTimeoutMs } from '../../../limits.ts';
import { lastUseFlushTimeoutMs } from '../../../apply/inventory/limits.ts';
import { toErrorLogFields } from '../../../telemetry/log.ts';
import { mountEdges } from './graph/mount-edges.ts';
import { roleEntityEdges } from './graph/role-edges.ts';

/** Interval at which the main thread collects the uses of its workers. */
const useCollectIntervalMs = 1_000;

export const inventoryFeature: Feature<{ readonly useWriter: UseWriter; readonly flushMembers: FlushMembers }> = {
  records: [{ mount: 'uses', afterRestore: 'reverted', afterPromotion: 'ignored', afterNamespaceDeletion: 'kept' }],
  create: (node) => {
    const wasInterrupted = markUnsavedUses(node.config.dataDirectory);
    const useWriter = new UseWriter({ ...node, wasInterrupted, onFault: (error) => logFault(node, error) });
    return { useWriter, flushMembers: defineMemberFlush(node, node.runtime, useWriter) };
  },
  edges: [mountEdges, roleEntityEdges],
  routes: (node) => [{ engine: createAccessReportRoutes(node.runtime, node.flushMembers), isNamespaced: true }],
  leaderTasks: ({ runtime }) => {
    const sweeper = new UseSweeper(runtime);
    const run = (): Promise<void> => sweeper.sweep(runtime.estimateNowMs(0), performance.now() + expirySweepTimeoutMs);
    return [{ name: 'the removal of obsolete uses', intervalMs: expirySweepIntervalMs, run }];
  },
  gauges: ({ metrics, useWriter, runtime }) => {
    const { queue } = runtime.uses;
    metrics.registerCounters([
      ['lockstep_uses_written_total', 'Uses that this node wrote to the access inventory', () => useWriter.written],
      ['lockstep_uses_dropped_total', 'Uses that this node dropped from the access inventory', () => queue.dropped],
    ]);
    metrics.registerGauges([
      ['lockstep_uses_queued', 'Uses that wait on this node; one with long names counts as several', () => queue.units],
    ]);
  },
  start: (node) => {
    const timer = setInterval(() => void node.useWriter.tick(), useCollectIntervalMs);
    node.opened.defer(async () => {
      clearInterval(timer);
      try {
        if (await node.useWriter.close(lastUseFlushTimeoutMs)) clearUnsavedUses(node.config.dataDirectory);
      } catch (error) {
        logFault(node, error);
      }
    });
  },
};

function logFault({ log }: FeatureContext, error: unknown): void {
  log.named('storage').error('use-recording-failed', toErrorLogFields(error));
}
