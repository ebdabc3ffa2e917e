// One run: rounds of concurrent random steps. After each round the faults end, and each workload checks its invariants.
import { inspect } from 'node:util';
import { LockstepError } from '@lockstep/contract/errors';
import { diskBytes, getContext, SimulatedCluster } from './cluster.ts';
import { watchRoutes } from './coverage.ts';
import { loadFolder } from './load-folder.ts';
import { type RunOptions, seedsPerCycle } from './options.ts';
import { seedEntropy } from './platform/entropy.ts';
import { closeFiles } from './platform/files.ts';
import { watchRealWork } from './platform/install.ts';
import { diskEvents, tables } from './platform/memory-level.ts';
import { createRandom } from './platform/random.ts';
import { loop, runAsClient, runOnVirtualTime, schedule, sleep, stepRandom } from './platform/virtual-time.ts';
import type { Operation, Operations, Workload, WorkloadRun } from './workload.ts';
import { inRoot, RequestFailure, World } from './world.ts';

export interface StepResult {
  readonly id: number;
  /** `WORKLOAD.OPERATION`. */
  readonly name: string;
  /** Why the step ended early. */
  failure?: string;
}

export interface RunResult {
  /** The cluster's size, the namespace and the chosen workloads. */
  readonly summary: string;
  /** The workloads whose setup has completed. */
  readonly workloads: readonly string[];
  readonly steps: readonly StepResult[];
  /** The detail of the first violation of each name. */
  readonly violations: ReadonlyMap<string, string>;
  /** A digest of all responses, their times and all database writes. */
  readonly trace: string;
}

interface Run {
  readonly seed: number;
  readonly options: RunOptions;
  readonly world: World;
  readonly parts: Map<string, WorkloadRun>;
  readonly steps: StepResult[];
}

type Step = readonly [name: string, operation: Operation];

const workloads = ['faults', 'workloads']
  .flatMap(loadFolder<{ workload: Workload }>)
  .map(([name, { workload }]) => ({ name, ...workload }));
export const optionalWorkloads = workloads.filter(({ isAlways }) => isAlways !== true);

// Short seeds find the most faults for their CPU time. The periods are prime, so each workload's turn meets each kind.
const countNodes = (seed: number): number => (seed % 5 === 0 ? 3 : 1);
const isLong = (seed: number): boolean => seed % 13 === 0;
const hasTwoRegions = (seed: number): boolean => seed % 11 === 0;

export function classifySeed(seed: number): 'long' | 'regions' | 'three-nodes' | 'short' {
  if (isLong(seed)) return 'long';
  if (hasTwoRegions(seed)) return 'regions';
  return countNodes(seed) === 3 ? 'three-nodes' : 'short';
}

/** Runs one seed, or until a violation starts with `goal`. The result depends only on the source and the arguments. */
export async function runSeed(seed: number, options: RunOptions, goal?: string): Promise<RunResult> {
  const chosen = chooseWorkloads(seed, options.only ?? options.mutant?.workloads);
  Object.assign(globalThis, { activeMutant: options.mutant?.name });
  const world = createWorld(seed, options);
  const run: Run = { seed, options, world, parts: new Map(), steps: [] };
  world.events.setMaxListeners(0);
  const violations = new Map<string, string>();
  const reached = Promise.withResolvers<void>();
  world.events.on('violation', (name, detail) => {
    violations.set(name, violations.get(name) ?? detail);
    if (goal !== undefined && name.startsWith(goal)) runAsClient(schedule, 0, reached.resolve);
  });
  if (options.isVerbose) printEvents(world);
  const onCrash = (error: unknown): void => world.fail('node-crash', inspect(error));
  world.cluster.events.on('fatal', onCrash);
  process.on('uncaughtException', onCrash);
  using _leaks = options.findsLeaks ? watchRealWork((stack) => world.fail('nondeterminism', stack)) : undefined;
  seedEntropy(seed);
  await runOnVirtualTime(seed, () => Promise.race([runWorkloads(run, chosen), reached.promise])).catch(
    (error: unknown) => world.fail('aborted', inspect(error)),
  );
  const trace = loop.trace.copy().digest('hex').slice(0, 16);
  world.events.removeAllListeners();
  world.cluster.close();
  process.off('uncaughtException', onCrash);
  closeFiles();
  tables.clear();
  diskEvents.removeAllListeners();
  const names = chosen.filter(({ isAlways }) => isAlways !== true).map(({ name }) => name);
  const { regions, nodes } = world.cluster.settings;
  const summary = `nodes=${regions?.join() ?? nodes} namespace=${world.namespace ?? 'root'} ${names.join()}`;
  return { summary, workloads: [...run.parts.keys()], steps: run.steps, violations, trace };
}

/** A seed has the workloads whose turn it is, and draws a few more (Groce et al., "Swarm Testing", 2012). */
function chooseWorkloads(seed: number, only: RunOptions['only']): typeof workloads {
  const names = optionalWorkloads.map(({ name }) => name);
  if (only?.some((name) => !names.includes(name)))
    throw new LockstepError('invalid-input', `--only accepts these workloads: ${names.join(', ')}`);
  const random = createRandom('draw', seed);
  const due = names.filter((_, at) => at % seedsPerCycle === seed % seedsPerCycle);
  // Sorting by these keys samples by weight, without replacement (Efraimidis and Spirakis, 2006).
  // Each key has its own stream, so a new workload does not change the keys of the others.
  const generateKey = (name: string, weight: number): number =>
    createRandom('draw', seed, name).exponential(1 / weight);
  const drawn = optionalWorkloads
    .map(({ name, weight = 1 }) => ({ name, key: due.includes(name) ? 0 : generateKey(name, weight) }))
    .toSorted((a, b) => a.key - b.key);
  const count = Math.max(due.length, isLong(seed) ? 5 : random.pick([1, 2, 3, 3, 3]));
  const chosen = only ?? drawn.slice(0, count).map(({ name }) => name);
  return [...workloads.filter(({ isAlways }) => isAlways), ...workloads.filter(({ name }) => chosen.includes(name))];
}

function createWorld(seed: number, options: RunOptions): World {
  const random = createRandom('cluster', seed);
  const drawnNamespace = random.pick(['root', 'root', 'team']);
  // The regions are small, because each node costs CPU time.
  const regions = options.regions ?? ['east', 'west', ...createRandom('regions', seed).pick([[], ['west'], ['east']])];
  const hasRegions = options.regions !== undefined || (options.nodes === undefined && hasTwoRegions(seed));
  const cluster = new SimulatedCluster({
    ...(hasRegions ? { nodes: regions.length, regions } : { nodes: options.nodes ?? countNodes(seed) }),
    syncMs: random.pick([1, 5, 30, 100]),
    offloadMs: random.pick([1, 20, 300]),
    networkMs: random.pick([0.2, 2, 20]),
  });
  const namespace = options.namespace ?? drawnNamespace;
  return new World(cluster, namespace === 'root' ? undefined : namespace);
}

async function runWorkloads(run: Run, chosen: typeof workloads): Promise<void> {
  const { seed, world, parts } = run;
  await withoutDelays(world, async () => {
    const origin = chosen.find((workload) => workload.origin !== undefined)?.origin;
    Object.assign(globalThis, { initialFactVersion: origin?.factVersion });
    await world.cluster.open();
    watchRoutes(world);
    await origin?.upgrade(world, createRandom('upgrade', seed));
    await world.settle();
    if (world.namespace !== undefined) await world.write(`sys/namespaces/${world.namespace}`, {}, inRoot);
    for (const { name, setUp } of chosen) parts.set(name, await setUp(world, createRandom('setup', seed, name)));
  });
  await runRounds(run);
  await withoutDelays(world, async () => {
    for (const part of [...parts.values()].toReversed()) await part.finish?.();
  });
}

async function runRounds(run: Run): Promise<void> {
  const { seed, world, parts, options } = run;
  const random = createRandom('steps', seed);
  const { rounds = isLong(seed) ? 3 : 2, steps = isLong(seed) ? 60 : 40 } = options;
  const weigh = (kind: 'operations' | 'faults' | 'eachRound', weights: readonly number[]): Step[] =>
    [...parts]
      .flatMap(([workload, part]) => listSteps(workload, part[kind]))
      .flatMap((step) => Array.from({ length: createRandom(kind, seed, step[0]).pick(weights) }, () => step));
  const operations = weigh('operations', [1, 2, 4]);
  const faults = weigh('faults', [0, 1]);
  const pauseMs = random.pick([20, 100, 300]);
  const faultRate = faults.length > 0 ? random.pick([0, 0.02, 0.05, 0.1]) : 0;
  let count = 0;
  for (let round = 0; round < rounds; round++) {
    const pending: Promise<void>[] = [];
    const positions = new Map(weigh('eachRound', [1]).map((step) => [step, random.between(0.1, 0.7) * steps]));
    while (pending.length < steps || positions.size > 0) {
      for (const [step, at] of positions)
        if (at <= pending.length && positions.delete(step)) pending.push(runStep(run, count++, step));
      const isFault = random.chance(faultRate);
      const step = random.pick(isFault ? faults : operations);
      // Sometimes up to ten clients do the same thing at once, as Terraform does.
      for (let copies = !isFault && random.chance(0.1) ? random.pick([2, 4, 10]) : 1; copies > 0; copies--)
        pending.push(runStep(run, count++, step));
      // Clients slow down during an outage, which would otherwise refuse most of a round.
      const isWritable = world.cluster.leader?.freeBytes === diskBytes;
      await sleep(random.between(0, 2 * (isWritable ? pauseMs : 400)));
    }
    await Promise.all(pending);
    await withoutDelays(world, async () => {
      await world.settle();
      for (const [workload, part] of parts) {
        const between = listSteps(workload, part.betweenRounds);
        if (between.length === 0 || random.chance(round === 0 ? 0 : 0.5)) continue;
        await runStep(run, count++, random.pick(between));
        await world.settle();
      }
      for (const part of parts.values()) await part.check?.();
    });
  }
}

const listSteps = (workload: string, operations: Operations = {}): readonly Step[] =>
  Object.entries(operations).map(([name, operation]) => [`${workload}.${name}`, operation]);

/** Runs sequential work on fast machines. Delays would only add Raft ticks, which cost CPU time. */
async function withoutDelays({ cluster }: World, work: () => Promise<void>): Promise<void> {
  cluster.setDelays({ syncMs: 1, offloadMs: 1, networkMs: 0.2 });
  await work();
  cluster.setDelays(cluster.settings);
}

/** Each step has its own random streams, and an omitted step keeps its pause. Omitting one barely moves the others. */
async function runStep(
  { seed, options, world, parts, steps }: Run,
  id: number,
  [name, operation]: Step,
): Promise<void> {
  if (options.keep?.includes(id) === false) return;
  const result: StepResult = { id, name };
  steps.push(result);
  if (options.isVerbose) print(`STEP ${id} ${name}`);
  loop.nodeRandom = createRandom('delays', seed, id);
  try {
    await stepRandom.run(createRandom('requests', seed, id), operation, createRandom('step', seed, id), id);
  } catch (error) {
    result.failure = String(error);
    if (!(error instanceof RequestFailure)) world.fail(`exception/${name}`, inspect(error));
  }
  const leader = getContext(world.cluster.leader);
  if (leader?.readiness.isCaughtUp === true) for (const part of parts.values()) part.watch?.(leader);
}

function printEvents({ events, cluster }: World): void {
  cluster.events.on('log', (line) => print(line.trim()));
  events.on('violation', (name, detail) => print(`VIOLATION ${name} ${detail}`));
  events.on('response', ({ machine, operation, path, data, namespace = '', token = 'root' }, response) => {
    const body = JSON.stringify(response.errors ?? response.auth ?? response.data ?? '');
    const sender = `${machine?.name} sent=${(response.sentMs / 1_000).toFixed(4)} token=…${token.slice(-6)}`;
    print(
      `${sender} ${operation} [${namespace}] ${path} ${JSON.stringify(data).slice(0, 160)} -> ${response.status} ${body}`,
    );
  });
}

function print(line: string): void {
  process.stdout.write(`${(performance.now() / 1_000).toFixed(4)} ${line.slice(0, 600)}\n`);
}
