// The server's modules must load after the platform and the mutant are installed, so this file imports them
// dynamically.
import { enableCompileCache } from 'node:module';
import { registerModuleResolver } from '@lockstep/server/module-resolver';
import { runProgram } from '../simulator/arguments.ts';
import { readOptions, usage } from './options.ts';

async function main(): Promise<number> {
  const options = readOptions(process.argv.slice(3));
  if (options === 'help') {
    process.stdout.write(usage);
    return 0;
  }
  // Node.js compares each cache entry with a hash of the patched source, so no run uses another's mutant.
  enableCompileCache();
  registerModuleResolver();
  (await import('./platform/install.ts')).installPlatform();
  const { mutants } = options;
  if (mutants !== undefined) (await import('./platform/mutant-schemata.ts')).installMutants(mutants);
  const { search, searchMutants, shrink } = await import('./search.ts');
  if (options.shrink !== undefined) return (await shrink(options, options.shrink)) ? 0 : 1;
  return (await (mutants === undefined ? search(options) : searchMutants(options, mutants))) ? 0 : 1;
}

await runProgram(main, usage);
