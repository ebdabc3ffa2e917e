import type { Command } from 'commander';
import { command, type Connect, type Session } from '../command.ts';
import { changeText } from '../declarative/change-text.ts';
import { exported } from '../declarative/export.ts';
import { carryOut, plan, type Step } from '../declarative/plan.ts';
import { readDeclared } from '../declarative/read-file.ts';
import { fileSchema } from '../declarative/schema.ts';
import { isSensitive } from '../declarative/sensitive.ts';
import { exitRemote, Failure, localFailure } from '../failure.ts';
import { json } from '../output.ts';

interface FileOptions {
  readonly file: string;
  readonly prune?: boolean;
}

const exitDrifted = 2;

/** Builds the cluster file commands: `plan`, `apply`, `drift`, `export` and `schema`. */
export function declaredCommands(connect: Connect): readonly Command[] {
  const make = (name: string, summary: string): Command =>
    command(name, summary, [`lockstep ${name} -f cluster.yaml`, `lockstep ${name} -f cluster.yaml --prune`])
      .requiredOption('-f, --file <file>', 'the cluster file, in YAML')
      .option('--prune', 'delete undeclared resources in the collections that the file manages; secrets are never deleted');
  return [
    make('plan', 'show what apply would change').action(async (options: FileOptions, self: Command) => {
      const session = connect(self);
      show(session, await stepsOf(session, options));
    }),
    make('drift', 'like plan, but exits with 2 if anything differs').action(
      async (options: FileOptions, self: Command) => {
        const session = connect(self);
        const steps = await stepsOf(session, options).catch((fault: unknown) => {
          // Exit code 2 means drift here, so a server's error must not use it.
          throw fault instanceof Failure ? localFailure(fault.message, fault.hint) : fault;
        });
        show(session, steps);
        if (steps.length > 0) session.exitWith(exitDrifted);
      },
    ),
    make('apply', 'apply a cluster file; nothing is deleted without --prune').action(
      async (options: FileOptions, self: Command) => {
        const session = connect(self);
        const steps = await stepsOf(session, options);
        show(session, steps);
        await applySteps(session, steps);
        await verifyChanges(session, steps);
      },
    ),
    command('export', 'print the current configuration as a cluster file, without secrets', [
      'lockstep export > cluster.yaml',
    ]).action(async (_: object, self: Command) => {
      const session = connect(self);
      session.terminal.print(await exported(session.api));
    }),
    command('schema', 'print a JSON Schema for cluster files, for editors', [
      'lockstep schema > cluster.schema.json',
    ]).action(async (_: object, self: Command) => {
      const session = connect(self);
      session.terminal.print(json(await fileSchema(session.api)));
    }),
  ];
}

async function stepsOf({ api, terminal }: Session, { file, prune }: FileOptions): Promise<readonly Step[]> {
  return await plan(api, readDeclared(file, terminal.environment), { prunes: prune === true });
}

const done = { create: 'created', change: 'changed', delete: 'deleted' } as const;

/** Applies the steps in order. After a failure, running `apply` again continues with the remaining changes. */
export async function applySteps(
  { api, terminal }: Pick<Session, 'api' | 'terminal'>,
  steps: readonly Step[],
): Promise<void> {
  for (const step of steps) {
    await carryOut(api, step);
    terminal.printError(`${done[step.kind]} ${step.path}\n`);
  }
}

/**
 * Throws if a changed resource still differs. A write can succeed without effect, for example on an immutable field.
 */
async function verifyChanges({ api }: Session, steps: readonly Step[]): Promise<void> {
  const changed = steps.flatMap(({ kind, declared }) =>
    kind === 'change' && declared !== undefined ? [declared] : [],
  );
  const lines = (await plan(api, changed, { prunes: false })).map(
    ({ declared, path, differences }) =>
      `${declared?.place}: ${path} still differs in ${differences.map(({ field }) => field).join(', ')}`,
  );
  if (lines.length === 0) return;
  const hint = 'Everything else was applied. These fields are fixed, or stored in another form: see lockstep plan.';
  throw new Failure(exitRemote, lines.join('\n'), hint);
}

const signs = { create: '+', change: '~', delete: '-' } as const;

/** Prints the plan. Sensitive fields are listed without their values. */
function show({ terminal, format }: Session, steps: readonly Step[]): void {
  const rows = steps.map(({ path, declared, kind, differences }) => ({
    path,
    change: kind,
    fields: differences.map(({ field, now, wanted }) => {
      if (declared?.kind === 'secret' || declared?.hidden.has(field) === true) return { field };
      if (isSensitive(field, wanted) || isSensitive(field, now)) return { field };
      return { field, now: now ?? null, wanted };
    }),
  }));
  if (format === 'json') return terminal.print(json(rows));
  if (rows.length === 0) return terminal.print('Nothing differs.\n');
  for (const { path, change, fields } of rows) {
    terminal.print(`${signs[change]} ${path}\n`);
    for (const one of fields)
      terminal.print(
        'wanted' in one
          ? changeText(one.field, { now: one.now ?? null, wanted: one.wanted ?? null })
          : `    ${one.field}\n`,
      );
  }
}
