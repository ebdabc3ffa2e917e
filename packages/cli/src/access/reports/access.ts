import type { JsonObject } from '@lockstep/client/client';
import type { LookupReport, PathReport, TightenReport, UnusedReport } from '@lockstep/reports/access-reports';
import type { Team } from '@lockstep/reports/team-reports';
import { getTeamPath, parseOwnedPath } from '@lockstep/service/team-names';
import { type Command, Option } from 'commander';
import {
  formatOutdatedReaders,
  formatPathReport,
  formatPrincipalReport,
  formatTightenNotes,
  formatUnusedReport,
  selectShownRules,
} from './format-reports.ts';
import { buildTeamUseColumns, formatTeamPathReport } from './format-team-report.ts';
import { decodeReport, readReport } from './read-report.ts';
import { createLimitOption, type LimitOption, printReport, readNameArgument, resolveLimit } from './report-command.ts';
import { addDefaultCommand, command, type CommandSession, type SessionFactory } from '../../program/command.ts';
import { CliError, createLocalError, runCheck } from '../../program/failure.ts';
import { replaceControlCharacters } from '../../program/output.ts';
import { buildRequestCommands } from './request-commands.ts';
import { createWaitOption, Wait, type WaitOptions } from '../../program/wait.ts';

interface ReportOptions extends LimitOption {
  readonly since?: string;
  readonly kind?: string;
  readonly verbose?: boolean;
}

/** Builds the `lockstep access` command, which prints the reports of `sys/access`. */
export function buildAccessCommand(connect: SessionFactory): Command {
  const access = command('access', 'show who can use a secret and who did, or ask for temporary access', [
    'lockstep access secret/orders/stripe',
    'lockstep access mia',
    'lockstep access unused --since=90d',
    'lockstep access request --reason="Repair order 4711" shop-production',
  ]);
  addDefaultCommand(access, show(connect))
    .addCommand(unused(connect))
    .addCommand(tighten(connect))
    .addCommand(outdated(connect));
  for (const one of buildRequestCommands(connect)) access.addCommand(one);
  return access;
}

function show(connect: SessionFactory): Command {
  const kinds = ['entity', 'group', 'role', 'policy', 'token', 'secret-id'];
  return createReportCommand('show', 'show who can use a path and who did, or what a principal can do, did and holds', [
    'lockstep access --since=7d secret/orders/',
    'lockstep access --kind=group operators',
    'lockstep access - < leaked-token',
  ])
    .argument(
      '<path|name>',
      'a path, name, service, SPIFFE ID, accessor, database user or serial number; - reads a token from stdin',
    )
    .addOption(new Option('--kind <kind>', 'the meaning of an ambiguous name').choices(kinds))
    .option('--verbose', "for a team's path, also show the groups, policies and logins")
    .action(async (argument: string, options: ReportOptions, self: Command) => {
      const session = connect(self);
      const name = await readNameArgument(session.terminal, argument);
      const report = await readAccessReport<LookupReport>(session, 'lookup', { name, copies: 'current' }, options);
      if (report.kind === 'path') {
        const team = await findSummarizedTeam(session, report, options);
        const text = team === undefined ? formatPathReport(report) : formatTeamPathReport(report, team);
        return printReport(session, report, text);
      }
      const can = session.format === 'json' ? report.can : selectShownRules(report);
      printReport(session, { ...report, can }, formatPrincipalReport(report));
    });
}

function unused(connect: SessionFactory): Command {
  const kinds = ['secret', 'role', 'engine-role', 'secret-id', 'policy', 'entity', 'missing-policy'];
  return createReportCommand(
    'unused',
    'list objects without a recorded use, and references to missing policies',
    ['lockstep access unused --since=90d', 'lockstep access unused --kind=secret --limit=all --format=json'],
    '90d, or the whole record if shorter',
  )
    .addOption(new Option('--kind <kind>', 'list only this kind').choices(kinds))
    .action(async (options: ReportOptions, self: Command) => {
      const session = connect(self);
      const report = await readAccessReport<UnusedReport>(session, 'unused', {}, options);
      printReport(session, report, formatUnusedReport(report, options.kind));
    });
}

function tighten(connect: SessionFactory): Command {
  return createReportCommand('tighten', 'print a policy without its unused grants; nothing is written', [
    'lockstep access tighten --since=90d orders > orders.hcl',
  ])
    .argument('<policy>')
    .action(async (policy: string, options: ReportOptions, self: Command) => {
      const session = connect(self);
      const { terminal, format } = session;
      const report = await readAccessReport<TightenReport>(session, 'tighten', { policy }, options);
      if (format === 'table') terminal.printError(`${formatTightenNotes(report)}\n`);
      const text = `${report.policy.trimEnd()}\n`;
      printReport(session, report, terminal.isStdoutTty === true ? replaceControlCharacters(text) : text);
    });
}

function outdated(connect: SessionFactory): Command {
  return createReportCommand(
    'outdated',
    'list the readers and the other secrets that still have an old value of a secret',
    ['lockstep access outdated --since=30d secret/orders/stripe'],
  )
    .argument('<path>', 'a secret in a KV version 2 mount')
    .addOption(createWaitOption('every recorded reader has the current version'))
    .option('--verbose', "for a team's secret, also show each reader's login")
    .addHelpText(
      'after',
      '\nExits with 0 if there are none, 2 if there are some, 3 if the evidence is incomplete, and 1 on an error.',
    )
    .action(async (path: string, options: ReportOptions & WaitOptions, self: Command) => {
      const session = connect(self);
      await runCheck(session.exitWith, async () => {
        const wait = new Wait(session.terminal, options);
        const read = (fields: JsonObject) => (api: CommandSession['api']) =>
          readAccessReport<PathReport>({ ...session, api }, 'path', { path, ...fields }, options);
        // A copy does not change by itself, so only the readers are awaited, and the search runs once.
        if (options.wait !== undefined) await wait.read(session.api, read({}), describeOutdatedReaders);
        const report = await wait.read(session.api, read({ copies: 'replaced' }));
        const {
          can: _can,
          did: _did,
          indirect: _indirect,
          administrators: _administrators,
          indirect_notes: _notes,
          ...summary
        } = report;
        const current = report.current_version;
        if (current === null)
          throw createLocalError(`there is no versioned secret at ${report.namespace}${report.path}`);
        const team = await findSummarizedTeam(session, report, options);
        const buildColumns = team === undefined ? undefined : buildTeamUseColumns;
        printReport(session, summary, formatOutdatedReaders(report, current, buildColumns));
        const { total = 0, gaps = [] } = report.copies ?? {};
        if (current.not_read_by.total + total > 0) return 'found';
        // The other gaps are permanent for a reviewer, who may read no secret, and after an old version is destroyed.
        const isInterrupted = gaps.includes('limit') || gaps.includes('quota');
        const hidesReaders = current.has_hidden_readers ?? report.is_restricted;
        return report.evidence.is_complete && !hidesReaders && !isInterrupted ? 'none' : 'unknown';
      });
    });
}

/** Returns the team that owns a report's path, unless the user wants the full report. */
async function findSummarizedTeam(
  { api, format }: CommandSession,
  { path }: PathReport,
  { verbose }: ReportOptions,
): Promise<string | undefined> {
  const owner = parseOwnedPath(path);
  if (owner === undefined || verbose === true || format === 'json') return undefined;
  try {
    const { environments } = decodeReport<Team>(await api.forLookup().call('read', getTeamPath(owner.team)));
    return Object.hasOwn(environments, owner.environment) ? owner.team : undefined;
  } catch (error) {
    // The path only looks like a team's, or the token is that of someone outside the team.
    if (error instanceof CliError && [400, 403, 404].includes(error.status ?? 0)) return undefined;
    throw error;
  }
}

function describeOutdatedReaders({ current_version: version }: PathReport): string | undefined {
  const count = version?.not_read_by.total ?? 0;
  return count === 0 ? undefined : `${count} of the readers may lack the current version`;
}

function createReportCommand(
  name: string,
  summary: string,
  examples: readonly string[],
  period = 'the whole record',
): Command {
  return command(name, summary, examples)
    .option('--since <duration>', `the length of the period, such as 90d (default: ${period})`)
    .addOption(createLimitOption());
}

async function readAccessReport<T extends JsonObject>(
  session: CommandSession,
  route: 'lookup' | 'path' | 'unused' | 'tighten',
  fields: JsonObject,
  options: ReportOptions,
): Promise<T> {
  return await readReport<T>(session.api, {
    // A name can be a token, which must not be in a URL.
    operation: route === 'lookup' ? 'write' : 'read',
    path: `sys/access/${route}`,
    fields: { ...fields, since: options.since, kind: options.kind },
    limit: resolveLimit(session, options),
  });
}
