// Entry point of a request worker thread.
import { parentPort, workerData } from 'node:worker_threads';
import { RequestWorker } from './request-worker.ts';

if (parentPort === null) throw new Error('workers/main.ts runs only as a worker thread');
new RequestWorker(parentPort, workerData, () => Date.now()).run();
