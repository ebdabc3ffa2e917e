import { LockstepError } from '@lockstep/contract/errors';
import { expect, onTestFinished, test } from 'vitest';
import { ExpirySweeper } from './sweeper.ts';

test('reports an expected error once it has ended four consecutive rounds', { timeout: 30_000 }, async () => {
  const { promise, resolve, reject } = Promise.withResolvers<number>();
  const error = new LockstepError('unavailable', 'down');
  let round = 0;
  const sweeper = new ExpirySweeper({
    shouldRun: () => true,
    sweep: () => (++round === 2 ? Promise.resolve({ keys: 1, isMore: true }) : Promise.reject(error)),
    onFault: reject,
    onStall: () => resolve(round),
  });
  onTestFinished(() => sweeper.close());
  expect(await promise).toBe(6);
});
