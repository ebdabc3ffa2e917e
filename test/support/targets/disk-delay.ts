// Loaded into a node by `node --import`: every sync takes `ms` longer, as with a disk that is reached over a network.
import { setTimeout as pause } from 'node:timers/promises';
import { isMainThread } from 'node:worker_threads';
import { patchSyncs } from '../patch-syncs.ts';

if (isMainThread) {
  const ms = Number(new URL(import.meta.url).searchParams.get('ms'));
  await patchSyncs(async (honest) => {
    await pause(ms);
    return await honest();
  });
}
