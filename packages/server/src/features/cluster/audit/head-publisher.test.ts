import { MountId } from '@lockstep/contract/ids';
import { auditFacts } from '@lockstep/engine-system/audit/facts.generated';
import { expect, test } from 'vitest';
import { decodeTransaction } from '../../../apply/transaction.ts';
import type { WriteOutcome } from '../../../apply/pending-writes.ts';
import { AuditChainHeadPublisher } from './head-publisher.ts';

test('publishes each new head once, retries after an unknown outcome, and publishes nothing while idle', async () => {
  const head = { device: 'file', run: 'r', hash: 'h', timeMs: 1 };
  let sequence = 3;
  const outcomes: WriteOutcome['kind'][] = ['unknown', 'applied', 'applied'];
  const published: number[] = [];
  let tick: (() => void) | undefined;
  const next = async (): Promise<void> => {
    const run = tick;
    tick = undefined;
    run?.();
    while (tick === undefined) await new Promise((resolve) => setImmediate(resolve));
  };
  const publisher = new AuditChainHeadPublisher({
    devices: { heads: () => [{ ...head, sequence }], sync: () => Promise.resolve() },
    runtime: {
      factVersion: 1,
      restoredIndex: 0,
      record: (transaction) => {
        const [record] = decodeTransaction(transaction).facts;
        expect(record?.mount).toBe(MountId('audit'));
        const fact = auditFacts.decode(record?.fact ?? new Uint8Array());
        if (fact.type === 'chainHeadsReported') published.push(fact.heads[0]?.sequence ?? 0);
        return Promise.resolve({ kind: outcomes.shift(), reason: '', results: [] } as WriteOutcome);
      },
    },
    node: 1,
    nodeName: 'node-1',
    isReady: () => true,
    setTimer: (_, run) => {
      tick = run;
      return () => undefined;
    },
    onFault: (error) => {
      throw error;
    },
  });
  for (let n = 0; n < 4; n++) await next();
  expect(published).toEqual([3, 3]);
  sequence = 5;
  await publisher.close();
  expect(published).toEqual([3, 3, 5]);
});
