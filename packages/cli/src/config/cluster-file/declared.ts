import { shell } from '@lockstep/contract/command-line';
import type { Command } from 'commander';
import { listImpactConfirmations } from '../../access/reports/impact.ts';
import { formatCount } from '../../access/reports/report-text.ts';
import { createApiClient } from '../../connection/api.ts';
import { command, type SessionFactory, type CommandSession } from '../../program/command.ts';
import { requireConfirmation } from '../../program/confirm.ts';
import { listPlanLosses } from '../../api/losses/plan-losses.ts';
import type { DeclaredResource } from './declared-resource.ts';
import { exportClusterFile } from './export.ts';
import { createFileOption, createRecursiveOption } from './file-options.ts';
import { findCallerLockoutInPlan } from './lockout/find-lockout.ts';
import {
  applyPlanStep,
  buildPlan,
  getFullPath,
  listUncomparedFields,
  type Plan,
  recordUnchangedResources,
  requireResolvedValues,
  requirePossibleSteps,
} from './plan.ts';
import type { PlanStep } from './plan-step.ts';
import { printPlan } from './print-plan.ts';
import type { KeptResource } from './prune/plan-pruning.ts';
import { type DeclarationOptions, readDeclarations } from './read-declarations.ts';
import { type ReviewedPlan, reviewPlan } from './review-plan.ts';
import { buildClusterFileSchema } from './schema.ts';
import { isDeclaredService } from './services/declared-service.ts';
import { warnAboutMissingSecrets } from './services/missing-secrets.ts';
import { printUnfinishedRollouts } from './services/print-rollouts.ts';
import { confirmServices, isServiceStep, reviewServices } from './services/review-services.ts';
import type { UncomparedFields } from './write-only.ts';
import { remoteErrorExitCode, CliError, createLocalError, runCheck } from '../../program/failure.ts';
import { requireCurrentNamespace } from '../../api/namespace/namespaces.ts';
import { collectRepeatedOption } from '../../program/option-values.ts';
import { definitionFileName } from '../../program/project-file.ts';
import { formatJson, formatPrintable } from '../../program/output.ts';

interface FileOptions extends DeclarationOptions {
  readonly verbose?: boolean;
  readonly acceptLoss?: readonly string[];
  readonly rewrite?: readonly string[];
  readonly keepValues?: boolean;
}

interface ApplyOptions extends FileOptions {
  readonly yes?: boolean;
  readonly force?: boolean;
}

/**
 * A file can have more resources in a mount than a quota allows requests.
 * Half a minute outlasts most quotas' intervals.
 */
const rateLimitRetriesMax = 30;

/** Builds the cluster file commands: `plan`, `apply`, `drift`, `export` and `schema`. */
export function buildClusterFileCommands(createSession: SessionFactory): readonly Command[] {
  const connect = (self: Command): CommandSession => adaptSession(createSession(self));
  return [
    createFileCommand('plan', 'show what apply would change, and which callers it would deny')
      .option('--exit-code', 'only compare, and exit with 2 if anything differs, or with 1 on an error')
      .action(async (options: FileOptions & { readonly exitCode?: boolean }, self: Command) => {
        const session = connect(self);
        if (options.exitCode === true) return await checkDrift(session, options);
        const { steps } = await showPlan(session, options, 'plan');
        const lockout = await findCallerLockoutInPlan(session.api, steps);
        if (lockout !== undefined) session.terminal.printError(`Warning: ${lockout}\n`);
        requirePossibleSteps(steps);
      }),
    createFileCommand('drift', 'the same as plan --exit-code').action((options: FileOptions, self: Command) =>
      checkDrift(connect(self), options),
    ),
    createFileCommand('apply', 'apply a cluster file; nothing is deleted without --prune')
      .option('-y, --yes', 'do not ask before deleting resources, denying callers or re-enabling entities')
      .option('--force', 'apply the file even if it removes your own access')
      .action(async (options: ApplyOptions, self: Command) => {
        const session = connect(self);
        const plan = await showPlan(session, options, 'apply');
        const { steps, kept } = plan;
        requirePossibleSteps(steps);
        await approvePlan(session, plan, options);
        const applied = await applyPlanSteps(session, steps);
        await recordUnchangedResources(session.api, plan);
        await warnAboutMissingSecrets(session, applied);
        await verifyChanges(session, applied);
        await printUnfinishedRollouts(
          session,
          plan.declared.filter(isDeclaredService).filter(({ team }) => team !== undefined),
        );
        requireNoKeptGrants(kept);
        if (options.keepValues !== true) requireDecidedValues(plan);
      }),
    command('export', 'print the current configuration as a cluster file, without secrets', [
      'lockstep export > cluster.yaml',
    ])
      .setProperties({ fixedFormat: 'yaml' })
      .option('--no-recursive', 'omit the contents of child namespaces')
      .action(async ({ recursive }: { readonly recursive: boolean }, self: Command) => {
        const session = connect(self);
        const { text, omitted, denied } = await exportClusterFile(session.api, { isRecursive: recursive });
        session.terminal.print(text);
        for (const path of denied)
          session.terminal.printError(`WARNING! The file lacks ${path}, which your token may not read.\n`);
        const lines = [...omitted].map(
          ([path, why]) => `the file lacks the contents of ${path}: ${formatPrintable(why)}`,
        );
        if (lines.length > 0) throw new CliError(remoteErrorExitCode, lines.join('\n'), 'All else was exported.');
      }),
    command('schema', 'print a JSON Schema for cluster files, for editors', ['lockstep schema > cluster.schema.json'])
      .setProperties({ fixedFormat: 'json' })
      .action(async (_: object, self: Command) => {
        const session = connect(self);
        session.terminal.print(formatJson(await buildClusterFileSchema(session.api)));
      }),
  ];
}

/** Returns a session whose client sends paths as they are, and waits for rate limits. */
export function adaptSession(session: CommandSession): CommandSession {
  return { ...session, api: createApiClient({ ...session.settings, rateLimitRetriesMax, hasExactPaths: true }) };
}

function createFileCommand(name: string, summary: string): Command {
  return command(name, summary, [
    shell`lockstep ${name} --env staging`,
    shell`lockstep ${name} -f cluster.yaml`,
    shell`lockstep ${name} -f cluster.yaml -f teams/ --prune`,
  ])
    .addOption(createFileOption(`the nearest ${definitionFileName} in the Git repository`))
    .option('--env <name>', "the team's environment, which replaces $ENV in services")
    .addOption(createRecursiveOption())
    .option(
      '--verbose',
      `show every service in full${name === 'drift' ? '' : ', with the policies and roles that it derives'}`,
    )
    .option(
      '--prune',
      'delete undeclared logins, and other undeclared resources in the collections that the file uses; ' +
        'keep keys and secrets; apply exits with 2 if it keeps anything that can grant policies',
    )
    .option(
      '--accept-loss <path>',
      'with --prune: delete this resource, or those in this collection, with its keys or secrets; can be repeated',
      collectRepeatedOption,
    )
    .option(
      '--rewrite <path>',
      "write this resource's passwords and other write-only fields even if their declaration is unchanged; can be repeated",
      collectRepeatedOption,
    )
    .option(
      '--keep-values',
      "keep the cluster's value of each write-only field that cannot be compared, until its declaration next changes",
    );
}

/** Prints how the cluster differs from the files, and sets the exit code. */
async function checkDrift(session: CommandSession, options: FileOptions): Promise<void> {
  await runCheck(session.exitWith, async () => {
    const plan = await showPlan(session, options, 'drift');
    const { steps, kept, warnings } = plan;
    const count = steps.length + kept.length + warnings.length + listUndecided(plan, ['unknown']).length;
    return count > 0 ? 'found' : 'none';
  });
}

/** Builds and prints the plan for the files. */
async function showPlan(
  session: CommandSession,
  options: FileOptions,
  purpose: 'plan' | 'drift' | 'apply',
): Promise<ReviewedPlan & { readonly declared: readonly DeclaredResource[] }> {
  const { api, terminal } = session;
  const { verbose = false, prune, acceptLoss: acceptedLosses = [], rewrite = [], keepValues = false } = options;
  if (acceptedLosses.length > 0 && prune !== true) throw createLocalError('--accept-loss requires --prune');
  const resources = readDeclarations(terminal, options, purpose);
  const declared = markRewritten(resources, rewrite).map((resource) => ({ ...resource, keepsValues: keepValues }));
  await requireCurrentNamespace(api);
  const built = await buildPlan(api, declared, prune === true ? { acceptedLosses } : undefined);
  if (purpose === 'apply') requireResolvedValues(built.steps);
  const plan = purpose === 'drift' ? built : await reviewServices(session, built, purpose);
  const reviewed = await reviewPlan(session, plan, purpose !== 'drift');
  printPlan(session, reviewed, verbose);
  return { ...reviewed, declared };
}

function markRewritten(resources: readonly DeclaredResource[], paths: readonly string[]): readonly DeclaredResource[] {
  const undeclared = paths.find(
    (path) => !resources.some((one) => one.kind !== 'service' && getFullPath(one) === path),
  );
  if (undeclared !== undefined)
    throw createLocalError(
      `--rewrite names ${undeclared}, for which no file declares write-only fields`,
      'Give the path as a plan prints it.',
    );
  return resources.map((resource) =>
    paths.includes(getFullPath(resource)) ? { ...resource, rewrites: true } : resource,
  );
}

/**
 * Throws if the plan would lock the caller out and `--force` is not set, or if it deletes resources, denies callers
 * or re-enables entities without confirmation.
 */
export async function approvePlan(
  session: CommandSession,
  { steps, impact }: ReviewedPlan,
  { yes = false, force }: ApplyOptions,
): Promise<void> {
  const { api, terminal } = session;
  const lockout = force === true ? undefined : await findCallerLockoutInPlan(api, steps);
  if (lockout !== undefined)
    throw createLocalError(
      lockout,
      'Nothing was changed. Correct the file, apply it as another administrator, or pass --force.',
    );
  const deleted = steps.filter(({ kind }) => kind === 'delete').length;
  const reenabled = steps.filter(({ reenables }) => reenables).length;
  const actions = [
    ...(deleted === 0 ? [] : [`delete ${formatCount(deleted, 'resource')}`]),
    ...(await listPlanLosses(session, steps, { yes })),
    ...listImpactConfirmations(impact),
    ...(reenabled === 0 ? [] : [`re-enable ${formatCount(reenabled, 'disabled entity', 'disabled entities')}`]),
  ];
  if (actions.length > 0 && !yes) await requireConfirmation(terminal, actions.join(' and '));
}

/** Throws if `--prune` has left access that the files do not declare. */
function requireNoKeptGrants(kept: readonly KeptResource[]): void {
  const paths = kept.filter(({ grantsPolicies }) => grantsPolicies).map((one) => formatPrintable(getFullPath(one)));
  if (paths.length === 0) return;
  throw new CliError(
    remoteErrorExitCode,
    `--prune kept ${formatCount(paths.length, 'undeclared resource')} that can grant policies, such as ${paths[0]}`,
    'Everything else was applied. The plan marks each with ? and gives the reason. Declare it, or delete it.\n' +
      'To leave a namespace unchecked, give it prune: false.',
  );
}

/** Returns each resource with the write-only fields for which the user must choose between the file and the cluster. */
function listUndecided(plan: Plan, reasons: readonly UncomparedFields['reason'][]): readonly string[] {
  return listUncomparedFields(plan)
    .filter(({ reason }) => reasons.includes(reason))
    .map(({ declared, fields }) => formatPrintable(`${getFullPath(declared)}: ${fields.join(', ')}`));
}

/** Throws if the cluster may lack a declared value, so that `apply` never succeeds with a wrong one. */
function requireDecidedValues(plan: Plan): void {
  const undecided = listUndecided(plan, ['unknown', 'denied']);
  if (undecided.length === 0) return;
  throw new CliError(
    remoteErrorExitCode,
    `${formatCount(undecided.length, 'resource')} may lack a declared value, such as ${undecided[0]}`,
    'Everything else was applied. Run apply once more, with --rewrite PATH to write the declared values of a resource, ' +
      "or with --keep-values to keep the cluster's.",
  );
}

const done = { create: 'created', change: 'changed', delete: 'deleted' } as const;
/** Number of applied steps between two lines of progress. */
const stepsPerProgressLine = 100;

/**
 * Applies the steps in order, prints the totals, and returns the steps that it applied. After a failure, it lists them,
 * and running `apply` again continues with the remaining changes.
 */
export async function applyPlanSteps(
  session: Pick<CommandSession, 'api' | 'terminal'>,
  steps: readonly PlanStep[],
): Promise<readonly PlanStep[]> {
  const { printError } = session.terminal;
  const applied: PlanStep[] = [];
  const acceptedByNamespace = new Map<string, ReadonlySet<string>>();
  const isAccepted = async ({ namespace = '', path }: PlanStep): Promise<boolean> => {
    const accepted = acceptedByNamespace.get(namespace) ?? (await listAcceptedServices(session, steps, namespace));
    acceptedByNamespace.set(namespace, accepted);
    return accepted.has(path);
  };
  try {
    for (const step of steps) {
      if (isServiceStep(step) && !(await isAccepted(step))) continue;
      await applyPlanStep(session.api, step);
      applied.push(step);
      if (applied.length % stepsPerProgressLine === 0)
        printError(`applied ${applied.length} of ${steps.length} changes\n`);
    }
  } catch (error) {
    for (const step of applied) printError(`${done[step.kind]} ${formatPrintable(getFullPath(step))}\n`);
    throw error;
  }
  const totals = Object.entries(done).map(
    ([kind, verb]) => `${applied.filter((step) => step.kind === kind).length} ${verb}`,
  );
  if (steps.length > 0) printError(`Applied: ${totals.join(', ')}.\n`);
  return applied;
}

/** Returns the paths of the services to write in a namespace. Throws if the server refuses a new or changed one. */
async function listAcceptedServices(
  session: Pick<CommandSession, 'api' | 'terminal'>,
  plan: readonly PlanStep[],
  namespace: string,
): Promise<ReadonlySet<string>> {
  const own = plan.filter((step) => (step.namespace ?? '') === namespace);
  const { steps, warnings } = await confirmServices(session, own);
  requirePossibleSteps(steps, 'The resources listed above were applied, but no service of this namespace was changed.');
  for (const warning of warnings)
    session.terminal.printError(`Warning: ${getFullPath(warning)} was not updated: ${warning.message}\n`);
  return new Set(steps.map(({ path }) => path));
}

/**
 * Throws if an updated resource still differs from the cluster file. This can happen if the server ignores a write to
 * an immutable field.
 */
async function verifyChanges({ api }: CommandSession, steps: readonly PlanStep[]): Promise<void> {
  const changed = steps.flatMap(({ kind, declared }) =>
    kind === 'change' && declared !== undefined ? [{ ...declared, rewrites: false }] : [],
  );
  const lines = (await buildPlan(api, changed)).steps.map(
    ({ declared, differences, edits = [], outdated = [], ...step }) => {
      const fields = differences.length === 0 ? '' : ` in ${differences.map(({ field }) => field).join(', ')}`;
      return [`${declared?.place}: ${getFullPath(step)} still differs${fields}`, ...edits, ...outdated].join(': ');
    },
  );
  if (lines.length === 0) return;
  const hint = 'Everything else was applied. These fields are fixed, or stored in another form: see lockstep plan.';
  throw new CliError(remoteErrorExitCode, lines.join('\n'), hint);
}
