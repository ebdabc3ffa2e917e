import { randomBytes } from 'node:crypto';
import { type AutoSeal, SealError } from '@lockstep/contract/seal';
import { Secret } from '@lockstep/contract/secret';
import { initialise } from '@lockstep/seal/initialise';
import { expect, test, vi } from 'vitest';
import { openLog } from '../../telemetry/log.ts';
import { SealWatch } from './seal-watch.ts';

test('logs a failing seal on every check while the node is unsealed', async () => {
  let asked = 0;
  let isDisabled = false;
  const seal: AutoSeal = {
    name: 'kms',
    kind: 'test',
    wrap: async (key) => key.copy().reveal(),
    unwrap: async (wrapped) => {
      asked++;
      if (isDisabled) throw new SealError('forbidden', 'seal "kms" refuses this node');
      return new Secret(Buffer.from(wrapped));
    },
  };
  const { signal } = new AbortController();
  const seals = [{ kind: 'auto', seal }] as const;
  const { configuration } = await initialise({ clusterId: 'c', seals, nowMs: 0, random: randomBytes, signal });
  const keeper = { isSealed: false, configuration, autoSeals: [seal] };
  const logged: string[] = [];
  const log = openLog({ node: 'n', wallMs: () => 0, write: (line) => logged.push(line) });
  let run: (() => void) | undefined;
  const watch = new SealWatch({ keeper, log }, (_, later) => {
    run = later;
    return () => undefined;
  });
  const look = async (): Promise<void> => {
    const due = run;
    run = undefined;
    due?.();
    await vi.waitUntil(() => run !== undefined);
  };
  asked = 0;
  await look();
  expect([asked, logged]).toEqual([1, []]);
  isDisabled = true;
  await look();
  await look();
  expect(logged).toHaveLength(2);
  expect(JSON.parse(logged[0] ?? '')).toMatchObject({
    event: 'seal-failing',
    seal: 'kms',
    error: 'seal "kms" refuses this node',
  });
  keeper.isSealed = true;
  await look();
  expect(asked).toBe(3);
  await watch.close();
});
