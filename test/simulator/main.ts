import { runProgram } from './arguments.ts';
import { readOptions, usage } from './options.ts';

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
  if (mode === undefined) return (await import('./run-seeds.ts')).runSeeds(options, print);
  return (await import('./show-run.ts')).runSingleSeed(options, print);
}

// The server simulation must load the Raft core itself, after it has replaced the clock.
if (process.argv[2] === 'server') await import('../server-simulator/main.ts');
else await runProgram(main, usage);
