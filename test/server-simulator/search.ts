import { storeMutantSeed } from '../support/mutant-seeds.ts';
import { formatCoverage, listUnreached, reachedFacts, reachedRoutes } from './coverage.ts';
import { loadMutants, type ServerMutant } from './mutant.ts';
import { type SearchOptions, seedsPerCycle } from './options.ts';
import { classifySeed, optionalWorkloads, type RunResult, runSeed, type StepResult } from './run-seed.ts';
import { unreachedFacts } from './unreached-facts.ts';

/** A shorter search reaches too little for a useful report. */
const coverageSeedsMin = 50;

const print = (line: string): void => void process.stdout.write(`${line}\n`);
const readCpuSeconds = ({ user, system } = process.cpuUsage()): number => (user + system) / 1e6;

/** Runs the seeds, and returns whether all passed. */
export async function search(options: SearchOptions): Promise<boolean> {
  const steps: StepResult[] = [];
  const seedsByViolation = new Map<string, number[]>();
  const unused = new Set(optionalWorkloads.map(({ name }) => name));
  let seeds = 0;
  let failed = 0;
  for (const seed of options.seeds) {
    const result = await runAndPrint(seed, options);
    seeds++;
    steps.push(...result.steps);
    for (const name of result.workloads) unused.delete(name);
    const names = [...result.violations.keys()];
    for (const name of names) seedsByViolation.set(name, [...(seedsByViolation.get(name) ?? []), seed]);
    if (names.length > 0) failed++;
    if ((options.failsFast && failed > 0) || readCpuSeconds() >= options.cpuSeconds) break;
  }
  if (seeds >= coverageSeedsMin || options.requiresCoverage) {
    print(formatCoverage('writing routes', reachedRoutes));
    print(formatCoverage('kinds of fact', reachedFacts));
  }
  const gaps = [...listFailingOperations(steps), ...(options.requiresCoverage ? listUnexplainedFacts() : [])];
  // A replay has too few steps for each operation to succeed.
  if (seeds > 1 || options.requiresCoverage)
    for (const gap of gaps) print(options.requiresCoverage ? `FAILED  ${gap}` : gap);
  for (const [name, found] of seedsByViolation) {
    print(`FAILED  ${name}, in ${found.length} seeds: ${found.slice(0, 10).join()}`);
    print(`        ${options.command} --seeds ${found[0]} --shrink ${name}`);
  }
  if (seeds < seedsPerCycle || options.only !== undefined) unused.clear();
  for (const name of unused) print(`FAILED  no seed ran the workload ${name}`);
  const failures = failed + unused.size + (options.requiresCoverage ? gaps.length : 0);
  print(`${seeds - failed} passed, ${failures} failed`);
  return failures === 0;
}

function listFailingOperations(steps: readonly StepResult[]): readonly string[] {
  return [...Map.groupBy(steps, ({ name }) => name)]
    .filter(([, runs]) => runs.every(({ failure }) => failure !== undefined))
    .map(([name, runs]) => `never succeeded: ${name}, in ${runs.length} steps: ${runs.at(-1)?.failure}`);
}

function listUnexplainedFacts(): readonly string[] {
  const explained = Object.values(unreachedFacts).flat();
  const missing = listUnreached(reachedFacts).filter((name) => !explained.includes(name));
  const outdated = explained.filter((name) => reachedFacts.get(name) !== false);
  return [
    ...(missing.length > 0 ? [`add an operation, or a reason in unreached-facts.ts, for ${missing.join(', ')}`] : []),
    ...(outdated.length > 0 ? [`remove from unreached-facts.ts: ${outdated.join(', ')}`] : []),
  ];
}

/** Returns whether each mutant has a seed that violates its invariant, and that passes without the mutant. */
export async function searchMutants(options: SearchOptions, mutants: readonly ServerMutant[]): Promise<boolean> {
  const unmutated: { [seedAndWorkloads: string]: RunResult } = {};
  const passes = async (seed: number, only: readonly string[]): Promise<boolean> =>
    (unmutated[[seed, ...only].join()] ??= await runAndPrint(seed, { ...options, only })).violations.size === 0;
  let detected = 0;
  for (const mutant of mutants) {
    const { name, invariant, workloads } = mutant;
    const seed = await findSeed({ ...options, mutant });
    const isDetected = seed !== undefined && (await passes(seed, options.only ?? workloads));
    const failure = seed === undefined ? `no violation starts with ${invariant}` : `seed ${seed} also fails without it`;
    print(isDetected ? `seed ${seed} detects ${name}` : `FAILED  ${name}: ${failure}`);
    if (options.storesSeeds) storeMutantSeed('server-simulator', loadMutants(), name, isDetected ? seed : undefined);
    if (isDetected) detected++;
  }
  print(`${detected} passed, ${mutants.length - detected} failed`);
  return detected === mutants.length;
}

/**
 * Returns the first seed that violates the mutant's invariant. Of several seeds, only those of the mutant's kind run.
 */
async function findSeed(options: SearchOptions & { readonly mutant: ServerMutant }): Promise<number | undefined> {
  const { name, invariant, seedKind } = options.mutant;
  const deadline = readCpuSeconds() + options.cpuSeconds;
  const seeds = options.seeds.filter((seed) => options.seeds.length === 1 || classifySeed(seed) === seedKind);
  for (const seed of new Set([options.firstSeeds[name] ?? [], seeds].flat())) {
    if (readCpuSeconds() >= deadline) break;
    const { violations } = await runAndPrint(seed, options, invariant);
    const found = [...violations.keys()].find((one) => one.startsWith(invariant));
    if (found === undefined) continue;
    if (options.keep === undefined) print(`        ${formatCommand(options, seed)} --shrink ${found}`);
    return seed;
  }
  return undefined;
}

const formatCommand = ({ command, mutant }: SearchOptions, seed: number): string =>
  `${command}${mutant ? ` --mutant ${mutant.name}` : ''} --seeds ${seed}`;

/**
 * Removes ever smaller ranges of steps while the violation remains (Zeller and Hildebrandt's delta debugging, 2002).
 */
export async function shrink(given: SearchOptions, violation: string): Promise<boolean> {
  const options = { ...given, mutant: given.mutants?.[0] };
  const [seed = 1] = options.seeds;
  let best = await runAndPrint(seed, options, violation);
  if (!best.violations.has(violation)) {
    print(`seed ${seed} does not violate ${violation}`);
    return false;
  }
  print(`${best.steps.length} steps`);
  const tryWithout = async (removed: readonly StepResult[]): Promise<void> => {
    const keep = best.steps.map(({ id }) => id).filter((id) => !removed.some((step) => step.id === id));
    const result = await runSeed(seed, { ...options, keep }, violation);
    if (!result.violations.has(violation)) return;
    best = result;
    print(`${best.steps.length} steps`);
  };
  for (const steps of Map.groupBy(best.steps, ({ name }) => name.split('.')[0]).values()) await tryWithout(steps);
  for (let size = best.steps.length >> 1; size > 0; size = Math.min(size >> 1, best.steps.length))
    for (let end = best.steps.length; end > 0; end -= size)
      await tryWithout(best.steps.slice(Math.max(0, end - size), end));
  for (const { id, name } of best.steps) print(`  step ${id}: ${name}`);
  print(`  ${violation}: ${best.violations.get(violation)}`);
  print(`${formatCommand(options, seed)} --keep=${best.steps.map(({ id }) => id).join()} --verbose`);
  return true;
}

async function runAndPrint(seed: number, options: SearchOptions, goal?: string): Promise<RunResult> {
  const start = readCpuSeconds();
  const result = await runSeed(seed, options, goal);
  const cost = `${(performance.now() / 1e3).toFixed()} virtual s, ${(readCpuSeconds() - start).toFixed(1)} CPU s`;
  const mutant = options.mutant ? ` mutant=${options.mutant.name}` : '';
  print(`seed ${seed}: trace ${result.trace}, ${cost}, ${result.summary}${mutant}`);
  for (const [name, detail] of result.violations) print(`  ${name}: ${detail.slice(0, 1_000)}`);
  return result;
}
