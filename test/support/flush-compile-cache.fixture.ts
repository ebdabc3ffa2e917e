import { flushCompileCache } from 'node:module';
import { afterAll } from 'vitest';

// Node writes its compile cache on a normal exit, but Vitest stops its workers with a signal.
afterAll(() => flushCompileCache());
