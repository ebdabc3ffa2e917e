// Entry point of a request worker thread.
import { flushCompileCache } from 'node:module';
import { parentPort, workerData } from 'node:worker_threads';
import { registerModuleResolver } from '../../module-resolver.ts';

const port = parentPort;
if (port === null) throw new Error('workers/main.ts runs only as a worker thread');
registerModuleResolver();
void import('./request-worker.ts').then(({ RequestWorker }) => {
  flushCompileCache();
  new RequestWorker(port, workerData, () => Date.now()).run();
});
