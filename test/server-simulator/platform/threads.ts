// Runs the code of worker threads in this thread. Their messages are copied, and arrive in order after a virtual delay.
import { EventEmitter } from 'node:events';
import { syncBuiltinESMExports } from 'node:module';
import threads from 'node:worker_threads';
import { currentProcess, delay, runOutsideTime } from './virtual-time.ts';

export function installThreads(): void {
  let count = 0;
  // Each thread needs its own instance of the main module, which reads `parentPort` as it loads.
  function Worker(main: URL): EventEmitter {
    return startThread(`${main.href}?thread=${count++}`);
  }
  Object.assign(threads, { Worker });
}

function startThread(main: string): EventEmitter {
  const worker = new EventEmitter();
  const port = new EventEmitter();
  let last = runOutsideTime(async () => {
    Object.assign(threads, { parentPort: port });
    syncBuiltinESMExports();
    await import(main);
  });
  const createSender = (target: EventEmitter) => (message: { readonly module?: string }) => {
    const copy = structuredClone(message);
    last = last.then(async () => {
      const { module } = copy;
      if (module !== undefined) await runOutsideTime(() => import(module));
      await delay(module === undefined ? 0.5 : (currentProcess.getStore()?.machine.offloadMs ?? 0));
      target.emit('message', copy);
    });
  };
  const terminate = async (): Promise<void> => {
    port.removeAllListeners();
    worker.emit('exit');
  };
  Object.assign(port, { postMessage: createSender(worker) });
  return Object.assign(worker, { postMessage: createSender(port), terminate, ref: () => worker, unref: () => worker });
}
