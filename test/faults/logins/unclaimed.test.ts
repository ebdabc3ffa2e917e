import { expect, it } from 'vitest';
import { serverRequestTimeoutMs } from './lifetime.ts';
import { type RequestWithLostResponse, type UndeliveredCredential, findUnaccountedCredentials } from './unclaimed.ts';

const lost = (requestedMs: number, respondedMs: number, path = 'login'): RequestWithLostResponse => ({
  path,
  span: { requestedMs, respondedMs },
});
const created = (name: string, createdMs: number, path = 'login'): UndeliveredCredential => ({
  name,
  path,
  createdMs,
});

it('matches each lost request to at most one token', () => {
  expect(findUnaccountedCredentials([created('a', 20_000), created('b', 20_000)], [lost(10_000, 30_000)])).toEqual([
    created('b', 20_000),
  ]);
});

it('matches a request only to tokens with its path and within its time window', () => {
  const late = 30_000 + serverRequestTimeoutMs + 3_000;
  const unexplained = [created('early', 5_000), created('other', 20_000, 'create'), created('late', late)];
  expect(findUnaccountedCredentials(unexplained, [lost(10_000, 30_000)])).toEqual(unexplained);
});

it('prefers the request that ends first, so that later tokens can still match', () => {
  const requests = [lost(50_000, 90_000), lost(10_000, 60_000)];
  expect(findUnaccountedCredentials([created('late', 121_000), created('early', 60_000)], requests)).toEqual([]);
});
