// Entry point of a worker thread. Runs one call per message.
import { parentPort } from 'node:worker_threads';
import { type OffloadedFunctionCall, runOffloadedFunction } from './run-offloaded-function.ts';

const port = parentPort;
if (port === null) throw new Error('worker-main.ts runs only as a worker thread');

port.on('message', (call: OffloadedFunctionCall) => {
  void runOffloadedFunction(call).then((reply) => port.postMessage(reply));
});
