import type { SeededRandom } from '../../simulator/random.ts';
import { type ContentsModel, objectNames } from './contents-model.ts';
import { type ImportResult, type Interruption, runImporter, type Servers } from './importer.ts';
import { type PolicyModel, probePaths } from './policy-model.ts';

export interface Run {
  readonly servers: Servers;
  readonly random: SeededRandom;
  readonly mounts: readonly ContentsModel[];
  readonly policies: readonly PolicyModel[];
}

type Log = (text: string) => void;
/** The report of an import command that ran to its end, or undefined after any other step. */
type Findings = ImportResult['findings'] | undefined;

export interface Step {
  readonly name: string;
  readonly weight: number;
  readonly take: (run: Run, log: Log) => Promise<Findings>;
}

/** An import of the five mounts sends about this many requests to the cluster. */
const requestsPerImport = 120;

export const steps: readonly Step[] = [
  { name: 'write', weight: 14, take: (run, log) => changeObject(run, log, run.random.pick(run.mounts)) },
  { name: 'policy', weight: 3, take: changePolicy },
  { name: 'forward', weight: 1, take: (run, log) => runCommand(run, log, '--forward') },
  { name: 'import', weight: 4, take: (run, log) => runCommand(run, log, pickOverwrite(run)) },
  {
    name: 'import-mount',
    weight: 1,
    take: (run, log) => runCommand(run, log, `${pickMount(run)} ${pickOverwrite(run)}`),
  },
  { name: 'switch', weight: 4, take: (run, log) => runCommand(run, log, pickSwitch(run)) },
  { name: 'switch-all', weight: 1, take: (run, log) => runCommand(run, log, `--switch --all ${pickOverwrite(run)}`) },
  { name: 'revert', weight: 3, take: revert },
  { name: 'kill', weight: 2, take: killCommand },
  { name: 'overlap', weight: 2, take: switchDuringImport },
];

function pickOverwrite({ random }: Run): string {
  return random.chance(0.6) ? '--overwrite' : '';
}

function pickMount({ random, mounts }: Run): string {
  return `--mount ${random.pick(mounts).mount.path}`;
}

function pickSwitch(run: Run): string {
  const accepted = run.random.chance(0.3) ? '--accept-loss sys/policies/acl/admin' : '';
  return `--switch ${pickMount(run)} ${pickOverwrite(run)} ${accepted}`;
}

async function changeObject({ random }: Run, log: Log, model: ContentsModel): Promise<undefined> {
  const server = random.chance(0.7) ? 'cluster' : 'source';
  const name = random.pick(objectNames);
  const value = random.chance(0.4) ? undefined : 200 + random.below(100_000);
  log(`${server}: ${value === undefined ? 'delete' : `write ${value} to`} ${name} in ${model.mount.path}`);
  await model.change(server, name, value);
}

async function changePolicy({ random, policies }: Run, log: Log): Promise<undefined> {
  const server = random.chance(0.5) ? 'cluster' : 'source';
  const policy = random.pick(policies);
  const grants = random.chance(0.5) ? undefined : probePaths.filter(() => random.chance(0.5));
  log(`${server}: ${grants === undefined ? 'delete' : `grant [${grants.join(', ')}] in`} the policy ${policy.name}`);
  await policy.change(server, grants);
}

async function runCommand(run: Run, log: Log, args: string, interruption?: Interruption): Promise<Findings> {
  log(`import vault ${args}`);
  const named = /--mount (\S+)/.exec(args)?.[1];
  for (const model of run.mounts) if (model.mount.path === named) model.keepsLocalCopy = false;
  const { code, findings } = await runImporter(run.servers, args, interruption);
  if (args.includes('--switch')) for (const model of run.mounts) await model.observeSwitch();
  if (code === null) return undefined;
  if (!/--(?:mount|switch|forward)/.test(args)) for (const policy of run.policies) await policy.observeImport();
  return findings;
}

/** Reverts a switched mount, or serves a reverted one here again. */
async function revert(run: Run, log: Log): Promise<undefined> {
  const candidates = run.mounts.filter(({ isSwitched, keepsLocalCopy }) => isSwitched || keepsLocalCopy);
  if (candidates.length === 0) return;
  const model = run.random.pick(candidates);
  log(`${model.isSwitched ? 'revert' : 'undo the revert of'} ${model.mount.path}`);
  if (model.isSwitched) await model.revert(await runImporter(run.servers, `--dry-run --mount ${model.mount.path}`));
  else await model.undoRevert();
}

function killCommand(run: Run, log: Log): Promise<Findings> {
  const at = 1 + run.random.below(requestsPerImport);
  log(`kill the next command at its request ${at}`);
  const args = run.random.chance(0.5) ? pickOverwrite(run) : pickSwitch(run);
  return runCommand(run, log, args, { at, action: async (kill) => kill() });
}

/** Pauses a full import, switches a mount and changes it, and lets the import continue. */
async function switchDuringImport(run: Run, log: Log): Promise<Findings> {
  // The pause may not be reached, so its choices must not affect those of later steps.
  const inner = { ...run, random: run.random.fork() };
  const at = 1 + run.random.below(requestsPerImport);
  const model = run.random.pick(run.mounts);
  log(`pause the next command at its request ${at}`);
  let switched: Findings;
  const action = async (): Promise<void> => {
    switched = await runCommand(inner, log, `--switch --mount ${model.mount.path} --overwrite`);
    for (const _ of objectNames) await changeObject(inner, log, model);
  };
  const imported = await runCommand(run, log, '--overwrite', { at, action });
  return [...(imported ?? []), ...(switched ?? [])];
}
