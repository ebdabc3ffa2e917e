// Entry point of an IsolatedProcess. The argument is the limit on resident memory, in bytes.
import { Worker } from 'node:worker_threads';
import {
  type OffloadedFunctionCall,
  runOffloadedFunction,
  type IsolatedProcessResult,
} from './run-offloaded-function.ts';

// Source of a watchdog thread that kills the process if it uses too much memory. V8's heap limit is not enough, because
// it excludes array buffers. The source is inline JavaScript, because loading TypeScript needs too much memory.
const watchdogSource = `
  const { parentPort, workerData: { busy, bytesMax } } = require('node:worker_threads');
  parentPort.postMessage('ready');
  for (;;) {
    Atomics.wait(busy, 0, 0);
    if (process.memoryUsage.rss() > bytesMax) process.kill(process.pid, 'SIGKILL');
    Atomics.wait(busy, 0, 1, 2);
  }`;
const busy = new Int32Array(new SharedArrayBuffer(4));
const watchdog = new Worker(watchdogSource, { eval: true, workerData: { busy, bytesMax: Number(process.argv[2]) } });
watchdog.once('message', () => {
  // Unreference the watchdog thread, so that the process exits when the node closes the IPC channel.
  watchdog.unref();
  process.on('message', runCall);
});

function runCall(call: OffloadedFunctionCall): void {
  Atomics.store(busy, 0, 1);
  Atomics.notify(busy, 0);
  void runOffloadedFunction(call).then((response) => {
    Atomics.store(busy, 0, 0);
    process.send?.({ ...response, residentBytes: process.memoryUsage.rss() } satisfies IsolatedProcessResult);
  });
}
