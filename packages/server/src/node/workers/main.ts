// Entry point of a request worker thread.
import { flushCompileCache } from 'node:module';
import { parentPort, workerData } from 'node:worker_threads';
import { registerModuleResolver } from '../../module-resolver.ts';

if (parentPort === null) throw new Error('workers/main.ts runs only as a worker thread');
registerModuleResolver();
const { RequestWorker } = await import('./request-worker.ts');
flushCompileCache();
new RequestWorker(parentPort, workerData, () => Date.now()).run();
