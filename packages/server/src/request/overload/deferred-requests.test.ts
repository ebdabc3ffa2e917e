import { expect, test } from 'vitest';
import { DeferredRequests } from './deferred-requests.ts';

const keys = (namespace: string, token: string): readonly string[] => ['tenant', namespace, token];

test("defers no request behind a namespace's backlog that is old for its timeout", () => {
  const deferred = new DeferredRequests(10);
  const backlog = deferred.tryAdd(keys('a', 'greedy'), 90_000, 0);
  expect(deferred.tryAdd(keys('a', 'agent'), 5_000, 3_000)).toBeUndefined();
  expect(deferred.tryAdd(keys('b', 'agent'), 5_000, 3_000)).toBeDefined();
  backlog?.end();
  expect(deferred.tryAdd(keys('a', 'agent'), 5_000, 3_000)).toMatchObject({ waitMsMax: 3_750 });
});

test('defers no request beyond its limit, until one has left', () => {
  const deferred = new DeferredRequests(1);
  const first = deferred.tryAdd(keys('a', 'first'), 5_000, 0);
  expect(deferred.tryAdd(keys('b', 'second'), 5_000, 0)).toBeUndefined();
  first?.end();
  expect(deferred.tryAdd(keys('b', 'second'), 5_000, 0)).toBeDefined();
});
