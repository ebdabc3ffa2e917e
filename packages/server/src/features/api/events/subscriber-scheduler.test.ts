import { LogIndex, NamespaceId, rootNamespace } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import type { EventRecord } from '../../../apply/facts.generated.ts';
import { PendingWrites } from '../../../apply/pending-writes.ts';
import { indexedPathsPerSubscriberMax, indexedPathSegmentsMax } from './subscriber-index.ts';
import type { EventInterest } from './subscriber-index.ts';
import { SubscriberScheduler } from './subscriber-scheduler.ts';

const inRoot = (...paths: readonly string[]): EventInterest => ({ namespace: rootNamespace, paths });

function buildEvent(path: string, dataPath = ''): EventRecord {
  const empty = { accessor: '', namespace: '', metadata: [], fromResult: [] };
  return { ...empty, type: 'kv-v2/delete', mountPath: 'kv/', path, dataPath };
}

function openScheduler(interest: EventInterest) {
  const pendingWrites = new PendingWrites(LogIndex(0));
  const scheduler = new SubscriberScheduler<'subscriber'>(pendingWrites.events, () => Promise.resolve(0));
  scheduler.interests.set('subscriber', interest);
  const apply = (index: number, ...events: EventRecord[]) => pendingWrites.events.listener?.onEvents({ index, events });
  return { pendingWrites, scheduler, apply };
}

const deepPath = `data${'/a'.repeat(indexedPathSegmentsMax)}`;
const manyPaths = Array.from({ length: indexedPathsPerSubscriberMax + 1 }, (_, at) => `other/${at}`);

test.each<readonly [name: string, interest: EventInterest, isWoken: boolean]>([
  ['no path', inRoot(), false],
  ['a sibling', inRoot('kv/data/b'), false],
  ['a part of a segment', inRoot('kv/da'), false],
  ['another namespace', { namespace: NamespaceId('shop'), paths: [''] }, false],
  ['the data path', inRoot(`kv/${deepPath}`), true],
  ['the path of the request', inRoot('kv/delete/a'), true],
  ['a folder', inRoot('other', 'kv/data'), true],
  ['the namespace', inRoot(''), true],
  ['more paths than the index takes', inRoot(...manyPaths), true],
  ['all namespaces', 'all', true],
])('a subscriber to %s skips exactly the events that do not wake it', async (_, interest, isWoken) => {
  const { pendingWrites, scheduler, apply } = openScheduler(interest);
  const wait = scheduler.waitForEvents('subscriber');
  apply(1, buildEvent('delete/a', deepPath));
  pendingWrites.snapshotInstalled(LogIndex(2));
  expect((await wait).skipTo).toEqual(isWoken ? undefined : { index: 1, count: 1 });
});

test('a subscriber skips neither the entry that wakes it, nor a later one', async () => {
  const { scheduler, apply } = openScheduler(inRoot('kv/a'));
  const wait = scheduler.waitForEvents('subscriber');
  apply(1, buildEvent('b'), buildEvent('c'));
  apply(2, buildEvent('b'), buildEvent('a'));
  apply(3, buildEvent('b'));
  expect((await wait).skipTo).toEqual({ index: 1, count: 2 });
});

test('a subscriber skips no event of a snapshot', async () => {
  const { pendingWrites, scheduler, apply } = openScheduler(inRoot('kv/a'));
  apply(1, buildEvent('b'));
  const wait = scheduler.waitForEvents('subscriber');
  pendingWrites.snapshotInstalled(LogIndex(8));
  apply(9, buildEvent('b'));
  expect((await wait).skipTo).toBeUndefined();
});

test('the index forgets a replaced interest and a deleted subscriber', () => {
  const { interests } = openScheduler(inRoot('kv/a')).scheduler;
  interests.set('subscriber', inRoot('kv/b'));
  expect([interests.find([buildEvent('a')]), interests.find([buildEvent('b')])]).toEqual([[], ['subscriber']]);
  interests.delete('subscriber');
  expect(interests.find([buildEvent('b')])).toEqual([]);
});
