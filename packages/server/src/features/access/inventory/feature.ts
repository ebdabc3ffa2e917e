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
