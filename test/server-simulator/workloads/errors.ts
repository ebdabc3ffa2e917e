// Invariants: no request meets a bug or fails only because others ran beside it, and no background task fails.
import { getContext } from '../cluster.ts';
import { fullFiles } from '../platform/files.ts';
import { tables } from '../platform/memory-level.ts';
import type { Workload } from '../workload.ts';
import type { World } from '../world.ts';

/** Conflicts that take no turns: a repeated idempotency key, and a transit key that is deleted while in use. */
const expectedConflicts = /idempotency key|deleted or replaced during this request/;

export const workload: Workload = {
  isAlways: true,
  setUp: async (world) => {
    const { events, cluster, listRollbacks, fail } = world;
    const findLastFaultMs = watchFaults(world);
    events.on('response', ({ operation, path }, response) => {
      const { code, sentMs } = response;
      const message = response.errors?.join() ?? '';
      // A fault can use up a request's attempts or its deadline (docs/design/conflicts.md).
      const isHealthy = findLastFaultMs() < sentMs && listRollbacks(response).length === 0;
      if (code === 'internal' || (code === 'contended' && isHealthy && !expectedConflicts.test(message)))
        fail(`error/${code}`, `${operation} ${path}: ${message}`);
      if (message.includes('run lockstep init')) fail('error/asks-for-init', `${operation} ${path}`);
    });
    cluster.events.on('log', (line) => {
      const { level, event } = JSON.parse(line);
      // A task rightly reports a full disk, or a leader that holds writes back for a restore, and runs again later.
      if (/is almost full|not enough disk space/.test(line)) return;
      if (line.includes('write queue is full') && world.rollbacks.some(({ endMs }) => endMs === Infinity)) return;
      // The workload `scrub` injects these faults.
      if (line.includes('integrity check') && [...tables.values()].some(({ isDamaged }) => isDamaged)) return;
      if (line.includes('a lookup and a scan') && [...tables.values()].some(({ lostPrefix }) => lostPrefix)) return;
      if (event === 'audit-sink-failed' && fullFiles.size > 0) return;
      if (event === 'node-unhealthy' && fullFiles.size === 0) fail('error/unhealthy-without-cause', line);
      if (level === 'error' && /fault|failed|corrupt|differ/.test(event)) fail(`error/${event}`, line);
    });
    return {};
  },
};

/**
 * Returns a function that examines the cluster, and returns when it last saw a faulty machine or a change of leader.
 */
function watchFaults({ cluster }: World): () => number {
  let lastFaultMs = 0;
  let previous = '';
  return () => {
    const views = cluster.machines.map((machine) => {
      const raft = getContext(machine)?.consensus.status().raft;
      const isHealthy = machine.partition === 0 && machine.syncMs <= cluster.settings.syncMs;
      return isHealthy && raft?.leader ? raft.term : 'faulty';
    });
    if (views.includes('faulty') || views.join() !== previous) lastFaultMs = performance.now();
    previous = views.join();
    return lastFaultMs;
  };
}
