import type { Consensus } from '@lockstep/core/port';
import type { StateDb } from '@lockstep/storage/state-db';
import { lastUseFlushTimeoutMs, useCollectIntervalMs } from '../apply/inventory/limits.ts';
import { clearUnsavedUses, markUnsavedUses } from '../disk/unsaved-uses-file.ts';
import { defineMemberFlush } from '../features/inventory/uses/flush-members.ts';
import { registerUseMetrics } from '../features/inventory/uses/use-metrics.ts';
import { UseWriter } from '../features/inventory/uses/use-writer.ts';
import type { MemberQueries } from '../background/member-queries.ts';
import type { Runtime } from '../request/runtime.ts';
import { toErrorLogFields } from '../telemetry/log.ts';
import type { NodeContext } from './node-context.ts';

interface UseDependencies extends Pick<NodeContext, 'config' | 'sealController' | 'log' | 'metrics'> {
  readonly consensus: Consensus;
  readonly state: StateDb;
  readonly memberQueries: MemberQueries;
  readonly opened: AsyncDisposableStack;
}

/** Starts storing the node's uses. Call it before the listeners start, so that the last flush follows their last request. */
export function startUseRecording(
  runtime: Runtime,
  dependencies: UseDependencies,
): Pick<NodeContext, 'useWriter' | 'flushMembers'> {
  const { config, consensus, sealController, state, log, metrics, opened } = dependencies;
  const canReadState = (): boolean => !sealController.isSealed && state.integrity.corruption === undefined;
  const onFault = (error: unknown): void => log.named('storage').error('use-recording-failed', toErrorLogFields(error));
  const wasInterrupted = markUnsavedUses(config.dataDirectory);
  const useWriter = new UseWriter({ runtime, consensus, canReadState, wasInterrupted, onFault });
  const timer = setInterval(() => void useWriter.tick(), useCollectIntervalMs);
  opened.defer(async () => {
    clearInterval(timer);
    try {
      if (await useWriter.close(lastUseFlushTimeoutMs)) clearUnsavedUses(config.dataDirectory);
    } catch (error) {
      onFault(error);
    }
  });
  registerUseMetrics(metrics.registry, useWriter, runtime.uses.queue);
  return { useWriter, flushMembers: defineMemberFlush(dependencies, runtime, useWriter) };
}
