import { isJsonObject, type Json } from '@lockstep/contract/json';
import type { Command } from 'commander';
import type { CommandSession } from '../../program/command.ts';
import { requireConfirmation } from '../../program/confirm.ts';
import { type CheckResult, createLocalError, runCheck } from '../../program/failure.ts';
import { confirmLoss, listLosses } from '../../api/losses/confirm-loss.ts';
import { formatJson } from '../../program/output.ts';
import { type Change, listImpactConfirmations, formatImpact, type Impact, readImpact } from './impact.ts';
import { tableRowsDefault } from './read-report.ts';
import { resolveLimit } from './report-command.ts';
import { looksLikeCredential } from '../../program/credential-guess.ts';

export interface ImpactOptions {
  readonly yes?: boolean;
  readonly dryRun?: boolean;
  readonly since?: string;
  /** True to print nothing in a script unless the check finds something. */
  readonly isRoutine?: boolean;
}

/**
 * Shows on stderr which callers a change would deny. If there are any, or the change destroys values or keys, it asks
 * for confirmation, but only on a terminal: scripts that were written for Vault expect no question.
 *
 * @param effects - The changes whose impact is checked, if the server derives them from `change`.
 * @returns False after a dry run.
 * @throws {CliError} If the user declines.
 */
export async function approveChange(
  session: CommandSession,
  change: Change,
  options: ImpactOptions,
  effects: readonly Change[] = [change],
): Promise<boolean> {
  const { terminal, settings } = session;
  if (options.since !== undefined && options.dryRun !== true) throw createLocalError('--since requires --dry-run');
  if (settings.preview !== undefined) return true;
  const resolve = (one: Change): Change => ({ ...one, path: session.api.toApiPath(one.path) });
  const changes = effects.map(resolve);
  if (options.dryRun === true) {
    await printDryRun(session, changes, options);
    return false;
  }
  const denials = await reportImpact(session, changes, options);
  const actions = [...(await listLosses(session, [resolve(change)], options)), ...denials];
  if (actions.length > 0 && options.yes !== true) await requireConfirmation(terminal, actions.join(', and '));
  return true;
}

/** Prints the impact of the changes, and returns the actions that need a confirmation. */
async function reportImpact(
  { api, terminal }: CommandSession,
  changes: readonly Change[],
  options: ImpactOptions,
): Promise<readonly string[]> {
  const mode = terminal.environment['LOCKSTEP_IMPACT'] || (terminal.isInteractive === true ? 'confirm' : 'warn');
  if (mode === 'off') return [];
  if (mode !== 'confirm' && mode !== 'warn') throw createLocalError('LOCKSTEP_IMPACT must be confirm, warn or off');
  const impact = await readImpact(api, changes, tableRowsDefault);
  const quietResults = options.isRoutine === true ? ['none', 'unknown'] : ['none'];
  const isQuiet = impact.kind === 'unsupported' || (mode === 'warn' && quietResults.includes(classifyImpact(impact)));
  if (!isQuiet) terminal.printError(formatImpact(impact, changes));
  return mode === 'confirm' ? listImpactConfirmations(impact) : [];
}

/**
 * Like {@link approveChange}, for a write of any path. It checks no impact for an ordinary write, and omits
 * secret values.
 */
export async function approveWrite(session: CommandSession, change: Change, options: ImpactOptions): Promise<boolean> {
  const isRequested = options.dryRun === true || options.since !== undefined;
  if (!isRequested && !isSettingsPath(session.api.toApiPath(change.path))) {
    await confirmLoss(session, change, options);
    return true;
  }
  const fields = Object.entries(change.fields ?? {}).map(([name, value]) => [
    name,
    looksLikeCredential(name, '') ? omitValues(value) : value,
  ]);
  return await approveChange(
    session,
    { ...change, fields: Object.fromEntries(fields) },
    { ...options, isRoutine: true },
  );
}

function omitValues(value: Json | undefined): Json {
  return isJsonObject(value) ? Object.fromEntries(Object.keys(value).map((name) => [name, null])) : null;
}

/**
 * Reports whether a write of a path may deny others. Asking the server would add a request to each login and issuance.
 */
export function isSettingsPath(path: string): boolean {
  return settingsPath.test(path) || (objectPath.test(path) && !consumerPath.test(path));
}

const settingsPath =
  /(?:^|\/)(?:sys\/(?:policy|policies\/acl|mounts|auth|remount|services|service-owners|hosts\/groups\/[^/]+\/remove)|identity\/(?:entity|group|(?:entity-|group-)?alias))(?:\/|$)/;
const objectPath = /\/(?:config|(?:static-)?roles?|users|groups|certs|certificates|map|keys|delete|destroy)(?:\/|$)/;
const consumerPath =
  /(?:^|\/)(?:sys|data|acme|login|issue|sign)\/|\/(?:(?:custom-)?secret-id|mintjwt|mintx509|lookup|csr)$/;

/** Adds the options of {@link approveChange} to a command. */
export function addImpactOptions(cmd: Command): Command {
  return cmd
    .option('--dry-run', 'only show who would be denied; exit with 2 if anyone would, or 3 if that is not known')
    .option('--since <duration>', 'with --dry-run, check only the uses in this period (default: the whole record)')
    .option('-y, --yes', 'do not ask before denying callers, or destroying values or keys');
}

function classifyImpact(impact: Impact): CheckResult {
  if (impact.kind !== 'checked') return 'unknown';
  const { report } = impact;
  if (report.caller_count + report.dependents.total > 0 || report.lease_count > 0) return 'found';
  return report.evidence.is_complete && !report.is_restricted && report.unevaluated.length === 0 ? 'none' : 'unknown';
}

async function printDryRun(
  session: CommandSession,
  changes: readonly Change[],
  { since }: ImpactOptions,
): Promise<void> {
  await runCheck(session.exitWith, async () => {
    const impact = await readImpact(session.api, changes, resolveLimit(session), since);
    if (impact.kind !== 'checked') throw createLocalError(`cannot check the impact: ${impact.reason}`);
    session.terminal.print(session.format === 'json' ? formatJson(impact.report) : formatImpact(impact, changes));
    return classifyImpact(impact);
  });
}
