// The server's modules must load after the platform and the mutant are installed, so this file imports them dynamically.
import { enableCompileCache } from 'node:module';
import { LockstepError } from '@lockstep/contract/errors';
import { registerModuleResolver } from '@lockstep/server/module-resolver';
import { runProgram } from '../simulator/arguments.ts';
import { patchSources } from '../support/patch-sources.ts';
import { loadMutants } from './mutant.ts';
import { readOptions, usage } from './options.ts';

async function main(): Promise<number> {
  const given = readOptions(process.argv.slice(3));
  if (given === 'help') {
    process.stdout.write(usage);
    return 0;
  }
  // Node.js compares each cache entry with a hash of the patched source, so no run uses another's mutant.
  enableCompileCache();
  const mutants = loadMutants();
  const mutant = mutants.find(({ name }) => name === given.mutant);
  if (given.mutant !== mutant?.name)
    throw new LockstepError('invalid-input', `--mutant accepts ${mutants.map(({ name }) => name).join(', ')}`);
  if (mutant !== undefined) patchSources(mutant.patches);
  const options = { ...given, only: given.only ?? mutant?.workloads };
  registerModuleResolver();
  (await import('./platform/install.ts')).installPlatform();
  const { search, searchMutant, shrink } = await import('./search.ts');
  if (options.shrink !== undefined) return (await shrink(options, options.shrink)) ? 0 : 1;
  return (await (mutant === undefined ? search(options) : searchMutant(options, mutant))) ? 0 : 1;
}

await runProgram(main, usage);
