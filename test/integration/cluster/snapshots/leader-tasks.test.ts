import { LockstepError } from '@lockstep/contract/errors';
import type { LeaderTask, Round } from '@lockstep/server/background/leader-tasks';
import { toHostFactRecord } from '@lockstep/server/features/api/cleanup/sweep-mounts';
import { usePrefix } from '@lockstep/server/apply/inventory/keys';
import { getUsesState } from '@lockstep/server/features/access/inventory/uses/read-uses';
import { UseSweeper } from '@lockstep/server/features/access/inventory/uses/use-sweeper';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { createUseFlush, startLeaderTasks } from '../../../support/recorded-node.fixture.ts';
import { openRestoreTestNode } from '../../../support/restoring-node.fixture.ts';
import { waitTimeoutMs } from '../../../support/wait.ts';

const { node, ask, save, restore, close } = await openRestoreTestNode();
afterAll(close);
const { runtime } = node;
const getDeadline = (): number => performance.now() + waitTimeoutMs;

function start(runs: Record<string, LeaderTask['run']>, write?: (line: string) => void) {
  const tasks = Object.entries(runs).map(([name, run]) => ({ name, run, intervalMs: 1 }));
  const runner = startLeaderTasks(node, tasks, write);
  onTestFinished(() => runner.close());
  return runner;
}

test('removes no use in a round that began before a restore', async () => {
  await ask({ operation: 'write', path: 'sys/cluster/upgrade' });
  await ask({ operation: 'write', path: 'sys/mounts/swept', data: { type: 'kv' } });
  await ask({ operation: 'write', path: 'swept/a', data: { a: 'b' } });
  await createUseFlush(runtime, node.consensus)();
  await ask({ operation: 'delete', path: 'sys/mounts/swept' });
  const listUses = () => getUsesState(runtime).keys({ prefix: usePrefix, limit: 1_000 });
  const before = await listUses();
  const snapshot = await save();
  const sweeper = new UseSweeper(runtime);
  await sweeper.sweep(0, getDeadline());
  const afterRounds: (readonly string[])[] = [];
  const run = async (): Promise<void> => {
    if (afterRounds.length === 0) await restore(snapshot);
    await Promise.allSettled([sweeper.sweep(node.clock.wallMs(), getDeadline())]);
    afterRounds.push(await listUses());
  };
  start({ run });
  await expect.poll(() => afterRounds.length).toBeGreaterThan(1);
  expect(afterRounds[0]).toEqual(before);
  expect(afterRounds[1]).not.toEqual(before);
});

test('binds a forked round after its task has returned, and no other writer', async () => {
  const facts = [toHostFactRecord(runtime, { type: 'timeCheckpointed' })];
  const record = () => runtime.recordFacts({ facts, expects: [] });
  const resume = Promise.withResolvers<void>();
  const rounds: Round[] = [];
  const outcomes: unknown[] = [];
  const child = async (round: Round): Promise<void> => {
    rounds.push(round);
    await resume.promise;
    outcomes.push(...(await Promise.allSettled([record()])));
  };
  start({ parent: ({ fork }) => fork('child', child) });
  await expect.poll(() => rounds[0]?.isCurrent()).toBe(true);
  await restore(await save());
  await record();
  const areCurrent = rounds.map((round) => round.isCurrent());
  resume.resolve();
  expect(areCurrent).toEqual([false]);
  await expect.poll(() => outcomes.length).toBeGreaterThan(1);
  expect(outcomes.slice(0, 2)).toMatchObject([{ reason: { code: 'unavailable' } }, { status: 'fulfilled' }]);
});

test('reports an expected error once it has ended four consecutive rounds', async () => {
  const { promise, resolve } = Promise.withResolvers<number>();
  let round = 0;
  start({ stalled: () => ++round === 2 || Promise.reject(new LockstepError('unavailable', 'down')) }, () =>
    resolve(round),
  );
  expect(await promise).toBe(6);
});

test('reports a failing task while another hangs, and waits for that one when it stops', async () => {
  let ended = 0;
  const runner = start({
    slow: async ({ signal }) => {
      await new Promise((resolve) => signal.addEventListener('abort', () => setImmediate(resolve)));
      ended++;
    },
    failing: () => Promise.reject(new Error('broken')),
  });
  await expect.poll(() => runtime.jobFailures.list()).toMatchObject([{ job: 'failing' }]);
  await runner.close();
  expect(ended).toBe(1);
});
