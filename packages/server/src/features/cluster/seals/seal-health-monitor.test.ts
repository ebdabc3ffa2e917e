import { randomBytes } from 'node:crypto';
import { type AutoSeal, SealError } from '@lockstep/contract/seal';
import { Secret } from '@lockstep/contract/secret';
import { initialiseSeals } from '@lockstep/seal/initialise';
import { expect, test } from 'vitest';
import { createLogger } from '../../../telemetry/log.ts';
import { SealHealthMonitor } from './seal-health-monitor.ts';

test('logs a failing seal on every check while the node is unsealed', async () => {
  let unwrapCalls = 0;
  let isDisabled = false;
  const seal: AutoSeal = {
    name: 'kms',
    kind: 'test',
    wrap: async (key) => key.copy().reveal(),
    unwrap: async (wrapped) => {
      unwrapCalls++;
      if (isDisabled) throw new SealError('forbidden', 'seal "kms" refuses this node');
      return new Secret(Buffer.from(wrapped));
    },
  };
  const { signal } = new AbortController();
  const seals = [{ kind: 'auto', seal }] as const;
  const { configuration } = await initialiseSeals({ clusterId: 'c', seals, nowMs: 0, random: randomBytes, signal });
  const sealController = { isSealed: false, configuration, autoSeals: [seal] };
  const logged: string[] = [];
  const log = createLogger({ node: 'n', wallMs: () => 0, write: (line) => logged.push(line) });
  let run: (() => void) | undefined;
  const monitor = new SealHealthMonitor({ sealController, log }, (_, callback) => {
    run = callback;
    return () => undefined;
  });
  const runCheck = async (): Promise<void> => {
    const due = run;
    run = undefined;
    due?.();
    await expect.poll(() => run).toBeDefined();
  };
  unwrapCalls = 0;
  await runCheck();
  expect([unwrapCalls, logged]).toEqual([1, []]);
  isDisabled = true;
  await runCheck();
  await runCheck();
  expect(logged).toHaveLength(2);
  expect(JSON.parse(logged[0] ?? '')).toMatchObject({
    event: 'seal-failing',
    seal: 'kms',
    error: 'seal "kms" refuses this node',
  });
  sealController.isSealed = true;
  await runCheck();
  expect(unwrapCalls).toBe(3);
  await monitor.close();
});
