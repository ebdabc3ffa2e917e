// Preloaded into fuzzed nodes. Logs each event loop iteration that used noticeable CPU time on the main thread. Unlike
// wall time, this measure does not grow while the node waits for a busy processor.
import { writeSync } from 'node:fs';
import { isMainThread } from 'node:worker_threads';

const sampleEveryMs = 2;
const loggedCpuMsMin = 20;

function threadCpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}

if (isMainThread) {
  let previousMs = threadCpuMs();
  setInterval(() => {
    const nowMs = threadCpuMs();
    const cpuMs = Math.round(nowMs - previousMs);
    previousMs = nowMs;
    if (cpuMs >= loggedCpuMsMin) writeSync(2, `${JSON.stringify({ event: 'stall', cpuMs })}\n`);
  }, sampleEveryMs).unref();
}
