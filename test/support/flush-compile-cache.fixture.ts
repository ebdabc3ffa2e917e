import { flushCompileCache } from 'node:module';
import { registerModuleResolver } from '@lockstep/server/module-resolver';
import { afterAll } from 'vitest';

registerModuleResolver();
// Write the compile cache explicitly. Node writes it only on a normal exit, and Vitest stops its workers with a signal.
afterAll(() => flushCompileCache());
