import { expect, test } from 'vitest';
import { EpochTracker, trackedClustersMax } from './epoch-tracker.ts';

test('rejects only an earlier epoch of the same cluster, and reports each change', () => {
  const changes: string[] = [];
  const epochs = new EpochTracker({ saved: 'a:9,damaged\n', onChange: (text) => changes.push(text) });
  const headers = ['a:8', 'a:9', 'a:10', 'rebuilt:0', 'rebuilt:1', 'a:9', undefined, 'a:1e9', 'a b:1'];
  expect(headers.filter((header) => !epochs.accept(header))).toEqual(['a:8', 'a:9']);
  expect(changes).toEqual(['a:10', 'a:10,rebuilt:1']);
});

test('forgets the cluster that changed longest ago', () => {
  const epochs = new EpochTracker();
  for (let at = 0; at <= trackedClustersMax; at++) epochs.accept(`c${at}:1`);
  expect([epochs.accept('c0:0'), epochs.accept('c1:0')]).toEqual([true, false]);
});
