// Loaded into a node with `node --import`. Delays every fsync by `ms` to simulate a network disk.
import { setTimeout as pause } from 'node:timers/promises';
import { isMainThread } from 'node:worker_threads';
import { interceptFsyncCalls } from '../patch-syncs.ts';

if (isMainThread) {
  const ms = Number(new URL(import.meta.url).searchParams.get('ms'));
  await interceptFsyncCalls(async (realSync) => {
    await pause(ms);
    return await realSync();
  });
}
