import './patches.ts';
import { createHook } from 'node:async_hooks';
import { syncBuiltinESMExports } from 'node:module';
import { Socket } from 'node:net';
import { setFlagsFromString } from 'node:v8';
import { installCrypto } from './entropy.ts';
import { installFiles } from './files.ts';
import { installMemoryLevel } from './memory-level.ts';
import { installThreads } from './threads.ts';
import { currentProcess, installVirtualTime, loop } from './virtual-time.ts';

/** Makes this thread deterministic. Call it before the server's modules load. */
export function installPlatform(): void {
  // A node has this option too. See runtime-options.ts in packages/dev-cluster.
  setFlagsFromString('--no-turbo-fast-api-calls');
  installVirtualTime();
  installCrypto();
  installFiles();
  installMemoryLevel();
  installThreads();
  Socket.prototype.connect = () => {
    throw new Error('a simulation must not open a connection');
  };
  syncBuiltinESMExports();
}

/** Reports the stack of each real asynchronous operation of a node. The seed does not control when it completes. */
export function watchRealWork(report: (stack: string) => void): Disposable {
  const stacks = new Map<number, string>();
  const hook = createHook({
    init: (id, type) => {
      const isReal = /^(?!PROMISE|STREAM_END)([A-Z_\d]+|Timeout|Immediate)$/.test(type);
      if (isReal && !loop.isPaused && currentProcess.getStore()) stacks.set(id, String(new Error(type).stack));
    },
    before: (id) => {
      const stack = stacks.get(id);
      if (stack !== undefined) report(stack);
    },
  }).enable();
  return { [Symbol.dispose]: () => hook.disable() };
}
