// Usage: npm run generate -- mutant-seeds [MUTANT…] [--OPTION=VALUE…]. The options are those of the simulation.
import { readMutantSeeds, storeMutantSeed } from '../support/mutant-seeds.ts';
import { loadMutants } from './mutant.ts';
import { runSimulation } from './run-command.fixture.ts';

const [mutants, stored] = [loadMutants(), readMutantSeeds('server-simulator')];
const given = Object.groupBy(process.argv.slice(2), (word) => (word.startsWith('-') ? 'options' : 'names'));
for (const name of given.names ?? mutants.map((mutant) => mutant.name).filter((one) => !(one in stored))) {
  const { code, output } = await runSimulation(['--mutant', name, ...(given.options ?? [])].join(' '));
  const found = code === 0 ? /^seed (\d+) detects .*/m.exec(output) : null;
  storeMutantSeed('server-simulator', mutants, name, found === null ? undefined : Number(found[1]));
  process.stdout.write(found === null ? output : `${found[0]}\n`);
  if (found === null) process.exitCode = 1;
}
