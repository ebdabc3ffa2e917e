import { toHostFactRecord } from '@lockstep/server/features/api/cleanup/sweep-mounts';
import type { Runtime } from '@lockstep/server/request/runtime/runtime';
import type { TestNode } from './cluster/test-node.ts';
import { waitTimeoutMs } from './wait.ts';

/** Runs a node for 73 hours without a gap, so that its stable time includes all earlier jumps. */
export async function stabilizeTime(node: TestNode, runtime: Runtime): Promise<void> {
  const stepMs = 28 * 60_000;
  for (let elapsedMs = 0; elapsedMs < 73 * 3_600_000; elapsedMs += stepMs) {
    node.advance(stepMs);
    await runtime.recordFacts({ facts: [toHostFactRecord(runtime, { type: 'timeCheckpointed' })], expects: [] });
  }
  // Background tasks estimate the time from the last confirmed read, which can precede all of these steps.
  await runtime.confirmRead(performance.now() + waitTimeoutMs);
}
