import { internalMountId, rootNamespaceMounts } from '@lockstep/storage/mounts';
import { getJobRunTime } from '@lockstep/storage/schedule-index';
import { expect, test } from 'vitest';
import { createEmptyStateWriter } from '../empty-state.fixture.ts';
import { appendVersion, deletionQueueKey, readVersionIndex, trimDeletions } from './records.ts';

const dayMs = 86_400_000;

test('expires deleted objects after 90 days of stable time, and then leaves no key', () => {
  const writer = createEmptyStateWriter(1);
  const mount = rootNamespaceMounts.history;
  const state = writer.mount(mount);
  const change = { actor: '', entityId: '', name: '', content: undefined, addedMembers: [], removedMembers: [] };
  for (const day of [10, 20])
    for (let version = 1; version <= 25; version++)
      appendVersion(state, `day-${day}`, { ...change, timeMs: day * dayMs, isDeletion: version === 25 });
  const expire = (day: number, stableDay: number) => {
    trimDeletions(state, day * dayMs, { untilMs: (stableDay - 90) * dayMs });
    const nextMs = getJobRunTime(writer.mount(internalMountId), { mount, key: deletionQueueKey }) ?? Infinity;
    return {
      kept: [10, 20].filter((one) => readVersionIndex(state, `day-${one}`).lastVersion > 0),
      next: nextMs / dayMs,
    };
  };
  expect(expire(100, 99)).toEqual({ kept: [10, 20], next: 101 });
  expect(expire(101, 101)).toEqual({ kept: [20], next: 110 });
  expect(expire(110, 110)).toEqual({ kept: [], next: Infinity });
  expect([...writer.writes()].filter(([, { value }]) => value !== undefined)).toEqual([]);
});
