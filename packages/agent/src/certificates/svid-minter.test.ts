import { expect, it } from 'vitest';
import type { Requester } from '../workload/options.ts';
import { StepQueue, svidBatchDelayMs } from '../workload/step-queue.ts';
import { SvidMinter } from './svid-minter.ts';

it('sends one request for workloads that adopt a new bundle in slow steps', async () => {
  let requestCount = 0;
  const client: Requester = {
    request: async () => {
      requestCount++;
      return { kind: 'refused', code: 'unavailable', message: 'unavailable' };
    },
  };
  const steps = new StepQueue();
  const minter = new SvidMinter(steps);
  const block = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, svidBatchDelayMs);
  const mints = ['a', 'b', 'c', 'd'].map(async (name) => {
    await steps.createRunner()(block);
    return minter.mint(client, { mount: 'spiffe', role: 'hosts', workload: { name } }, new AbortController().signal);
  });
  await Promise.allSettled(mints);
  expect(requestCount).toBe(1);
});
