// Preloaded into a node with `--import counter.ts?port=PORT`. `GET /KIND` on that port starts a count on the main
// thread. The next request stops it, and receives the result as JSON. `GET /stop-timers` ends the node's periodic work.
import { createServer } from 'node:http';
import { Session } from 'node:inspector/promises';
import { GCProfiler, getHeapStatistics, promiseHooks } from 'node:v8';
import { isMainThread } from 'node:worker_threads';

type StopCount = () => unknown;

/** Mean distance between the heap profiler's samples. */
const samplingIntervalBytes = 2_048;

/** A request may wait for a shorter timer. Raft's tick is longer. */
const periodicTimerMsMin = 20;

const counters = { bytes: countBytes, promises: countPromises, profile: profileHeap };
export type CountKind = keyof typeof counters;

const port = new URL(import.meta.url).searchParams.get('port');
if (port !== null && isMainThread) serveCounts(Number(port));

function serveCounts(listenPort: number): void {
  let stop: StopCount | undefined;
  const stopTimers = interceptTimers();
  const toggle = async (url = ''): Promise<unknown> => {
    if (url === '/stop-timers') stopTimers();
    const result = await stop?.();
    stop = await Object.entries(counters).find(([kind]) => url === `/${kind}`)?.[1]();
    return result ?? null;
  };
  createServer(({ url }, response) => void toggle(url).then((result) => response.end(JSON.stringify(result))))
    .listen(listenPort, '127.0.0.1')
    .unref();
}

/** Returns a function after which no timer of at least `periodicTimerMsMin` runs its callback. */
function interceptTimers(): () => void {
  let isStopped = false;
  for (const name of ['setTimeout', 'setInterval'] as const) {
    const start = globalThis[name];
    const startIntercepted = (run: (...args: unknown[]) => void, ms = 0, ...args: unknown[]): NodeJS.Timeout =>
      start(() => (isStopped && ms >= periodicTimerMsMin ? undefined : run(...args)), ms);
    Object.assign(globalThis, { [name]: startIntercepted });
  }
  return () => {
    isStopped = true;
  };
}

/** Counts the bytes allocated on V8's heap. The contents of large buffers are outside it. */
function countBytes(): StopCount {
  const collections = new GCProfiler();
  collections.start();
  const initialBytes = getHeapStatistics().used_heap_size;
  return () => {
    let bytes = getHeapStatistics().used_heap_size - initialBytes;
    for (const { beforeGC, afterGC } of collections.stop().statistics)
      bytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize;
    return bytes;
  };
}

/** While a hook is set, V8 creates one more promise for each `await`. So bytes must be counted separately. */
function countPromises(): StopCount {
  let promises = 0;
  const removeHook = promiseHooks.onInit(() => promises++);
  return () => {
    removeHook();
    return promises;
  };
}

async function profileHeap(): Promise<StopCount> {
  const session = new Session();
  session.connect();
  const options = {
    samplingInterval: samplingIntervalBytes,
    includeObjectsCollectedByMajorGC: true,
    includeObjectsCollectedByMinorGC: true,
  };
  await session.post('HeapProfiler.startSampling', options);
  return async () => {
    const { profile } = await session.post('HeapProfiler.stopSampling');
    session.disconnect();
    return { head: profile.head, samples: [] };
  };
}
