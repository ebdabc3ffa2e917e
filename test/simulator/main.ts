import { runProgram } from './arguments.ts';
import { readOptions, usage } from './options.ts';
import { runSeeds } from './run-seeds.ts';
import { runSingleSeed } from './show-run.ts';

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

async function main(): Promise<number> {
  const options = readOptions();
  if (options === 'help') {
    process.stdout.write(usage);
    return 0;
  }
  const { seed, seeds, seconds, json, mode } = options;
  if (!json) print(`seed ${seed}, ${seeds} seed${seeds === 1 ? '' : 's'} of ${seconds} simulated s`);
  return mode === undefined ? runSeeds(options, print) : runSingleSeed(options, print);
}

await runProgram(main, usage);
