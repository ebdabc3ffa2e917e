import { expect, test } from 'vitest';
import { storedUseCodec, useCallerCodec } from '../../apply/inventory/facts.generated.ts';
import { useRepeatWindowMs } from '../../apply/inventory/limits.ts';
import { type QueuedUse, UseQueue, queuedUseUnitsMax } from './use-queue.ts';

const units = queuedUseUnitsMax / 100;

function createUse(tenant: string, lastMs: number, namespace = tenant): QueuedUse {
  const use = { ...storedUseCodec.initial, path: String(lastMs), lastMs };
  return { caller: { ...useCallerCodec.initial, namespace }, tenant, use, units };
}

function createFloodedQueue(): UseQueue {
  const queue = new UseQueue();
  for (let at = 0; at < 200; at++) queue.add(createUse('noisy', at));
  queue.add(createUse('quiet', 0));
  return queue;
}

test("drops only the flooding tenant's uses, with a gap that covers their ignored repetitions", () => {
  const main = new UseQueue();
  main.addAll(createFloodedQueue().takeAll());
  expect([main.units, main.dropped]).toEqual([51 * units, 150]);
  expect(main.listGaps()).toMatchObject([{ tenant: 'noisy', gap: { fromMs: 50, toMs: 199 + useRepeatWindowMs } }]);
});

test("serves another tenant before a flood's second batch", () => {
  const queue = createFloodedQueue();
  queue.markBacklog();
  expect([...queue.take(units), ...queue.take(units)].map(({ tenant }) => tenant)).toEqual(['noisy', 'quiet']);
  queue.add(createUse('quiet', 1));
  expect(queue.listBacklog(500)).toMatchObject([{ tenant: 'noisy' }]);
});

test('keeps a gap that has grown while it was being stored', () => {
  const queue = new UseQueue();
  queue.drop(createUse('team', 1, 'root'), 'share-full');
  const saved = queue.listGaps();
  expect(saved.map(({ tenant }) => tenant)).toEqual(['root', 'team']);
  queue.drop(createUse('team', 2), 'share-full');
  queue.removeGaps(saved);
  expect(queue.listGaps()).toMatchObject([{ tenant: 'team', gap: { toMs: 2 + useRepeatWindowMs } }]);
});
