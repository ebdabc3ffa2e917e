import { flushCompileCache } from 'node:module';
import { afterAll } from 'vitest';

// Write the compile cache explicitly. Node writes it only on a normal exit, and Vitest stops its workers with a signal.
afterAll(() => flushCompileCache());
