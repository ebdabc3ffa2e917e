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
  resources.keepThread(thread);
  expect(resources.takeThread()).toBe(thread);
  resources.keepThread(thread);
  await expect.poll(() => thread.isRunning).toBe(false);
  await resources.clear();
});

it('keeps neither a thread nor runs after it is cleared', async () => {
  const resources = new ViewResources();
  const thread = resources.takeThread();
  resources.keepThread(thread);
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
