import { join, resolve } from 'node:path';
import { installTools } from './prerequisites.ts';
import { readExportedResults, readResults, saveResult } from './results.ts';
import { runSteps } from './run-steps.ts';
import { formatStatus, readStatus } from './status.ts';
import { selectSteps, type Step } from './step.ts';
import { findGitFolder, readWorkingTree } from './working-tree.ts';

const usage = `usage: .ci/run                          run the whole gate, which every commit must pass
       .ci/run STEPS                    run the steps that have not passed on this tree; a named step always runs
       .ci/run setup [STEPS]            install the programs that the steps need
       .ci/run status [--json] [STEPS]  show the results; succeed if all passed and every failure is explained
       .ci/run explain STEP CAUSE       record the cause of the step's oldest unexplained failure
       .ci/run export                   print this tree's results as JSON
       .ci/run import FILE…             add results that were exported for the same tree
       .ci/run --list [STEPS]           print the part, name, tools, command, tier and privilege of each step

STEPS is a tier, names of parts or steps, or a tier and then names. The tiers are quick, gate, full and long. Each includes
those before it. setup and status default to full.

  JOBS                 the number of steps that run at once (default: 2 in the gate, and otherwise 1)
  LOCKSTEP_CI_TOOLS    the folder of the installed programs (default: ~/.cache/lockstep/tools)
  LOCKSTEP_CI_RESULTS  the folder of the results (default: .git/lockstep-ci)
  SUDO                 the command with which setup installs Debian packages, such as sudo`;

/** Runs `.ci/run` on the checkout at `root`. Returns the exit code, which is 2 for invalid input. */
export async function runCommand(root: string, steps: readonly Step[], args: readonly string[]): Promise<number> {
  try {
    return await dispatch(root, steps, args);
  } catch (error) {
    console.error(`.ci/run: ${error instanceof Error ? error.message : String(error)}\n(see .ci/run --help)`);
    return 2;
  }
}

async function dispatch(root: string, steps: readonly Step[], args: readonly string[]): Promise<number> {
  const [command, ...rest] = args;
  const defaultFolder = join(findGitFolder(root) ?? join(root, '.lockstep'), 'lockstep-ci');
  const checkout = { root, steps, folder: resolve(process.env['LOCKSTEP_CI_RESULTS'] || defaultFolder) };
  if (args.includes('--help') || args.includes('-h')) console.log(usage);
  else if (command === '--list') printSteps(selectSteps(steps, rest.length === 0 ? ['gate'] : rest));
  else if (command === 'explain') explainFailure(checkout, rest);
  else if (command === 'export') exportResults(checkout, rest);
  else if (command === 'import') importResults(checkout, rest);
  else if (command === 'setup') return installTools(selectSteps(steps, rest)) ? 0 : 1;
  else if (command === 'status') return printStatus(checkout, rest);
  else return await run(checkout, args);
  return 0;
}

interface Checkout {
  readonly root: string;
  readonly steps: readonly Step[];
  /** The folder of the results. */
  readonly folder: string;
}

function run({ root, steps, folder }: Checkout, args: readonly string[]): Promise<number> {
  const names = args.length === 0 ? ['gate'] : args;
  const jobs = Number(process.env['JOBS'] || (names[0] === 'gate' ? 2 : 1));
  if (!Number.isInteger(jobs) || jobs < 1) throw new Error('JOBS must be a whole number above 0');
  const repeated = steps.filter(({ name }) => args.length === 0 || args.includes(name));
  process.chdir(root);
  return runSteps(selectSteps(steps, names), { resultsFolder: folder, jobs, repeated });
}

function printSteps(steps: readonly Step[]): void {
  for (const { part, name, tools, command, tier, privilege = '-' } of steps)
    console.log([part, name, tools.join() || '-', command, tier, privilege].join('\t'));
}

function printStatus({ root, steps, folder }: Checkout, args: readonly string[]): number {
  const names = args.filter((arg) => arg !== '--json');
  const required = selectSteps(steps, names);
  const separate = steps.filter((step) => step.tier === 'separate' && !required.includes(step));
  const status = readStatus(folder, readWorkingTree(root).hash, required, separate);
  console.log(args.includes('--json') ? JSON.stringify(status, undefined, 2) : formatStatus(status));
  return status.hasPassed ? 0 : 1;
}

function explainFailure({ root, steps, folder }: Checkout, [name, ...words]: readonly string[]): void {
  const step = steps.find((candidate) => candidate.name === name);
  const explanation = words.join(' ').trim();
  if (step === undefined || explanation === '') throw new Error("explain needs a step's name and the failure's cause");
  const results = readResults(folder, readWorkingTree(root).hash, step);
  const failure = results.find((result) => result.failed > 0 && result.explanation.trim() === '');
  if (failure === undefined) throw new Error(`${step.name} has no unexplained failure on this tree`);
  saveResult(folder, { ...failure, explanation });
}

function exportResults({ root, steps, folder }: Checkout, args: readonly string[]): void {
  if (args.length > 0) throw new Error('export takes no arguments; redirect its output to a file outside the checkout');
  const tree = readWorkingTree(root).hash;
  const results = steps.flatMap((step) => readResults(folder, tree, step));
  if (results.length === 0) throw new Error(`tree ${tree} has no results; an untracked file also changes the tree`);
  console.log(JSON.stringify(results, undefined, 2));
}

function importResults({ root, steps, folder }: Checkout, files: readonly string[]): void {
  if (files.length === 0) throw new Error('import needs at least one file');
  const tree = readWorkingTree(root).hash;
  const results = files.flatMap((file) => readExportedResults(file, tree, steps));
  for (const result of results) saveResult(folder, result);
  console.log(`imported results: ${results.length}`);
}
