import type { Command } from 'commander';
import { command, type SessionFactory, type CommandSession } from '../command.ts';
import { formatFieldChange } from '../declarative/change-text.ts';
import { exportClusterFile } from '../declarative/export.ts';
import { findCallerLockoutInPlan } from '../declarative/lockout/find-lockout.ts';
import { applyPlanStep, buildChangePlan, getFullPath, type PlanStep } from '../declarative/plan.ts';
import { readClusterFile, readClusterFileForPlan } from '../declarative/read-file.ts';
import { buildClusterFileSchema } from '../declarative/schema.ts';
import { findSensitiveFields } from '../declarative/sensitive.ts';
import { readEngineTypes } from '../engine-types.ts';
import { remoteErrorExitCode, CliError, createLocalError } from '../failure.ts';
import { requireCurrentNamespace } from '../namespaces.ts';
import { formatJson } from '../output.ts';

interface FileOptions {
  readonly file: string;
  readonly prune?: boolean;
}

interface ApplyOptions extends FileOptions {
  readonly yes?: boolean;
  readonly force?: boolean;
}

const exitDrifted = 2;

/** Builds the cluster file commands: `plan`, `apply`, `drift`, `export` and `schema`. */
export function buildClusterFileCommands(connect: SessionFactory): readonly Command[] {
  const make = (name: string, summary: string): Command =>
    command(name, summary, [`lockstep ${name} -f cluster.yaml`, `lockstep ${name} -f cluster.yaml --prune`])
      .requiredOption('-f, --file <file>', 'the cluster file, in YAML')
      .option(
        '--prune',
        'delete undeclared resources in the collections that the file manages; secrets and namespaces are never deleted',
      );
  return [
    make('plan', 'show what apply would change').action(async (options: FileOptions, self: Command) => {
      const session = connect(self);
      const steps = await planFile(session, options, readClusterFileForPlan);
      await printPlan(session, steps);
      const lockout = await findCallerLockoutInPlan(session.api, steps);
      if (lockout !== undefined) session.terminal.printError(`Warning: ${lockout}\n`);
    }),
    make('drift', 'like plan, but exits with 2 if anything differs').action(
      async (options: FileOptions, self: Command) => {
        const session = connect(self);
        try {
          const steps = await planFile(session, options, readClusterFileForPlan);
          await printPlan(session, steps);
          if (steps.length > 0) session.exitWith(exitDrifted);
        } catch (error) {
          // `lockstep drift` exits with 2 when the cluster differs from the file, so report server errors with exit
          // code 1 instead.
          throw error instanceof CliError ? createLocalError(error.message, error.hint) : error;
        }
      },
    ),
    make('apply', 'apply a cluster file; nothing is deleted without --prune')
      .option('-y, --yes', 'delete without asking for confirmation')
      .option('--force', 'apply the file even if it removes your own access')
      .action(async (options: ApplyOptions, self: Command) => {
        const session = connect(self);
        const steps = await planFile(session, options);
        await printPlan(session, steps);
        await approvePlan(session, steps, options);
        await applyPlanSteps(session, steps);
        await verifyChanges(session, steps);
      }),
    command('export', 'print the current configuration as a cluster file, without secrets', [
      'lockstep export > cluster.yaml',
    ])
      .option('--no-recursive', 'omit the contents of child namespaces')
      .action(async ({ recursive }: { readonly recursive: boolean }, self: Command) => {
        const session = connect(self);
        await warnAboutOlderServer(session);
        session.terminal.print(await exportClusterFile(session.api, { isRecursive: recursive }));
      }),
    command('schema', 'print a JSON Schema for cluster files, for editors', [
      'lockstep schema > cluster.schema.json',
    ]).action(async (_: object, self: Command) => {
      const session = connect(self);
      session.terminal.print(formatJson(await buildClusterFileSchema(session.api)));
    }),
  ];
}

async function planFile(
  { api, terminal }: CommandSession,
  { file, prune }: FileOptions,
  read = readClusterFile,
): Promise<readonly PlanStep[]> {
  const declared = read(file, terminal.environment);
  await requireCurrentNamespace(api);
  await warnAboutOlderServer({ api, terminal });
  return await buildChangePlan(api, declared, { prunes: prune === true });
}

async function warnAboutOlderServer({ api, terminal }: Pick<CommandSession, 'api' | 'terminal'>): Promise<void> {
  try {
    if ((await readEngineTypes(api)) !== undefined) return;
  } catch (error) {
    // The command's own requests report the problem.
    if (error instanceof CliError) return;
    throw error;
  }
  terminal.printError(
    'WARNING! The server is older than this CLI. Omitted fields of objects are not compared, empty values are not ' +
      'exported, and neither mounts nor their objects are pruned. Use the CLI of the same version.\n',
  );
}

/**
 * Throws if the plan would lock the caller out and `--force` is not set, or if it deletes resources without
 * confirmation.
 */
async function approvePlan(
  { api, terminal }: CommandSession,
  steps: readonly PlanStep[],
  { yes, force }: ApplyOptions,
): Promise<void> {
  const lockout = force === true ? undefined : await findCallerLockoutInPlan(api, steps);
  if (lockout !== undefined)
    throw createLocalError(
      lockout,
      'Nothing was changed. Correct the file, apply it as another administrator, or pass --force.',
    );
  const count = steps.filter(({ kind }) => kind === 'delete').length;
  if (count === 0 || yes === true) return;
  const resources = count === 1 ? '1 resource' : `${count} resources`;
  const answer = await terminal.prompt?.(`Delete ${resources}? Type yes to continue: `);
  if (answer?.trim() !== 'yes')
    throw createLocalError(
      `the deletion of ${resources} was not confirmed`,
      'Nothing was changed. In a script, pass --yes.',
    );
}

const done = { create: 'created', change: 'changed', delete: 'deleted' } as const;

/** Applies the steps in order. After a failure, running `apply` again continues with the remaining changes. */
export async function applyPlanSteps(
  { api, terminal }: Pick<CommandSession, 'api' | 'terminal'>,
  steps: readonly PlanStep[],
): Promise<void> {
  for (const step of steps) {
    await applyPlanStep(api, step);
    terminal.printError(`${done[step.kind]} ${getFullPath(step)}\n`);
  }
}

/**
 * Throws if an updated resource still differs from the cluster file. This can happen if the server ignores a write to
 * an immutable field.
 */
async function verifyChanges({ api }: CommandSession, steps: readonly PlanStep[]): Promise<void> {
  const changed = steps.flatMap(({ kind, declared }) =>
    kind === 'change' && declared !== undefined ? [declared] : [],
  );
  const lines = (await buildChangePlan(api, changed, { prunes: false })).map(
    (step) =>
      `${step.declared?.place}: ${getFullPath(step)} still differs in ${step.differences.map(({ field }) => field).join(', ')}`,
  );
  if (lines.length === 0) return;
  const hint = 'Everything else was applied. These fields are fixed, or stored in another form: see lockstep plan.';
  throw new CliError(remoteErrorExitCode, lines.join('\n'), hint);
}

const signs = { create: '+', change: '~', delete: '-' } as const;

/** Prints the plan. Sensitive fields are listed without their values. */
async function printPlan({ api, terminal, format }: CommandSession, steps: readonly PlanStep[]): Promise<void> {
  const rows = [...(await findSensitiveFields(api, steps))].map(([step, sensitive]) => ({
    path: getFullPath(step),
    change: step.kind,
    fields: step.differences.map(({ field, now, wanted }) =>
      sensitive.includes(field) ? { field } : { field, now: now ?? null, wanted },
    ),
  }));
  if (format === 'json') return terminal.print(formatJson(rows));
  if (rows.length === 0) return terminal.print('Nothing differs.\n');
  for (const { path, change, fields } of rows) {
    terminal.print(`${signs[change]} ${path}\n`);
    for (const item of fields)
      terminal.print(
        'wanted' in item
          ? formatFieldChange(item.field, { now: item.now ?? null, wanted: item.wanted ?? null })
          : `    ${item.field}\n`,
      );
  }
}
