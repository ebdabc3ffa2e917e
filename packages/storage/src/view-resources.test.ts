import { createSecretKey } from 'node:crypto';
import { expect, it } from 'vitest';
import type { DigestKeys } from './digest-verifier.ts';
import { ViewResources } from './view-resources.ts';

const key = createSecretKey(Buffer.alloc(32));
const context = { clusterId: 'c1', purpose: 'state' };
const keys: DigestKeys = { hashKey: key, values: { context, byVersion: new Map([[1, key]]) } };

it('gives a thread to the next view, and ends it if none follows', async () => {
  const resources = new ViewResources(1);
  const thread = resources.takeThread();
  resources.returnThread(thread, 0);
  expect(resources.takeThread()).toBe(thread);
  resources.returnThread(thread, 0);
  await expect.poll(() => thread.isRunning).toBe(false);
  await resources.clear();
});

it.each([
  { viewMebibytes: 0, views: 33 },
  { viewMebibytes: 15, views: 4 },
  { viewMebibytes: 100, views: 1 },
])('ends a thread after $views views of $viewMebibytes MiB', async ({ viewMebibytes, views }) => {
  const resources = new ViewResources();
  const thread = resources.takeThread();
  for (let view = 1; view < views; view++) {
    resources.returnThread(thread, viewMebibytes * 2 ** 20);
    expect(resources.takeThread()).toBe(thread);
  }
  resources.returnThread(thread, viewMebibytes * 2 ** 20);
  expect(thread.isRunning).toBe(false);
  await resources.clear();
});

it('keeps neither a thread nor runs after it is cleared', async () => {
  const resources = new ViewResources();
  const thread = resources.takeThread();
  resources.returnThread(thread, 0);
  resources.keepRuns(keys, new Uint8Array(64));
  await resources.clear();
  expect([thread.isRunning, resources.getRuns(keys)]).toEqual([false, undefined]);
});

it('returns runs only for the keys that verified them', () => {
  const resources = new ViewResources();
  resources.keepRuns(keys, new Uint8Array(64));
  expect(resources.getRuns(keys)).toHaveLength(64);
  expect(resources.getRuns({ ...keys, hashKey: createSecretKey(Buffer.alloc(32, 1)) })).toBeUndefined();
  expect(resources.getRuns({ ...keys, values: { context, byVersion: new Map([[2, key]]) } })).toBeUndefined();
});
