// Preloaded into fuzzed nodes. Logs each event loop iteration that used noticeable CPU time on the main thread. Unlike
// wall time, this measure does not grow while the node waits for a busy processor.
import { writeSync } from 'node:fs';
import { isMainThread } from 'node:worker_threads';
import { readOwnThreadCpuMs } from '@lockstep/contract/cpu-time.fixture';

const sampleEveryMs = 2;
const loggedCpuMsMin = 20;

if (isMainThread) {
  let previousMs = readOwnThreadCpuMs();
  setInterval(() => {
    const nowMs = readOwnThreadCpuMs();
    const cpuMs = Math.round(nowMs - previousMs);
    previousMs = nowMs;
    if (cpuMs >= loggedCpuMsMin) writeSync(2, `${JSON.stringify({ event: 'stall', cpuMs })}\n`);
  }, sampleEveryMs).unref();
}
