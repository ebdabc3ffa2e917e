// Vitest runs this module before each test file, also in a worker that has run other files.
import { flushCompileCache } from 'node:module';
import { registerModuleResolver } from '@lockstep/server/module-resolver';
import { afterAll, expect, vi } from 'vitest';
import { getTestLogFolder } from '../../scripts/test-suites.ts';
import { readOwnCpuSeconds } from './cpu-time.ts';
import { reuseThreads } from './reuse-threads.ts';
import { useBundledThreads } from './bundled-threads.ts';
import { repeatedPolls } from './wait.ts';

declare module 'vitest' {
  interface TaskMeta {
    /** The CPU time of a test file, from before its import to after its last hook. */
    cpuSeconds?: number;
  }
}

const startCpuSeconds = readOwnCpuSeconds();
// Hooks run in reverse order, so this one follows those that stop the file's nodes.
// oxlint-disable-next-line no-empty-pattern -- Vitest requires a pattern for the fixtures.
afterAll(({}, file) => {
  file.meta.cpuSeconds = readOwnCpuSeconds() - startCpuSeconds;
});

const registered = Symbol.for('lockstep.module-resolver');
if (!Reflect.has(globalThis, registered)) {
  registerModuleResolver();
  useBundledThreads();
  publishRepeatedPolls();
  reuseThreads();
}
Reflect.set(globalThis, registered, true);
// Some commands restrict the umask of their process. A later file's check of a file mode could then not fail.
process.umask(0o022);
process.env['LOCKSTEP_TEST_LOGS'] = getTestLogFolder(expect.getState().testPath ?? '');
// A spy must not outlive its file.
afterAll(() => void vi.restoreAllMocks());
// Write the compile cache explicitly. Node writes it only on a normal exit, and Vitest stops its workers with a signal.
afterAll(() => flushCompileCache());

function publishRepeatedPolls(): void {
  const { poll } = expect;
  expect.poll = (read, options) => {
    let polls = 0;
    return poll((context) => {
      if (polls++ > 0) repeatedPolls.publish(undefined);
      return read(context);
    }, options);
  };
}
