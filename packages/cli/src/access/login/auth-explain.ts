import type { JsonObject } from '@lockstep/client/client';
import type { Command } from 'commander';
import { isJsonObject } from '@lockstep/contract/json';
import { command, type CommandSession, type SessionFactory } from '../../program/command.ts';
import { CliError, remoteErrorExitCode } from '../../program/failure.ts';
import { formatJson, formatPrintable, formatTable, formatValue } from '../../program/output.ts';
import { formatFittedTable } from '../../program/terminal-width.ts';

/** Fields that a failed login must match, ignoring case. */
interface LoginFailureFilter {
  readonly request?: string | undefined;
  readonly role?: string;
  readonly user?: string;
  readonly client?: string;
}

/** Maximum number of failed logins in table output. JSON output is not limited. */
const tableRowsMax = 20;

/** Builds the `lockstep auth explain` command. */
export function buildAuthExplainCommand(connect: SessionFactory): Command {
  return command('explain', 'show the true reasons of recent failed logins, from all nodes', [
    'lockstep auth explain',
    'lockstep auth explain --role=web',
    'lockstep auth explain 0b1f6c1e-5a0c-4d53-9d0b-7c1f0e6a2b34',
  ])
    .setProperties({ isSingleRequest: true })
    .argument('[request-id]', 'show only this login, with all its fields')
    .option('--role <name>', 'only logins with this role')
    .option('--user <name>', 'only logins of this user')
    .option('--client <address>', 'only logins from this IP address')
    .action(async (request: string | undefined, filter: LoginFailureFilter, self: Command) => {
      await explainLoginFailures(connect(self), { ...filter, request });
    });
}

/** Prints the failed logins that match `filter`, oldest first. Throws if a request id matches none. */
export async function explainLoginFailures(session: CommandSession, filter: LoginFailureFilter): Promise<void> {
  const { format, terminal } = session;
  const conditions = Object.entries(filter).filter(([, value]) => value !== undefined);
  const { all, isComplete } = await fetchLoginFailures(session);
  const scope = isComplete ? '' : ' on the nodes that were searched';
  const failures = all
    .filter((failure) =>
      conditions.every(([name, value]) => formatValue(failure[name]).toLowerCase() === value.toLowerCase()),
    )
    .toSorted((one, other) => formatValue(one['time']).localeCompare(formatValue(other['time'])));
  const hint = 'Nodes keep only recent failures, until they restart. The audit log has older ones, as "login_failure".';
  if (failures.length === 0 && filter.request !== undefined)
    throw new CliError(remoteErrorExitCode, `no failed login has this request id${scope}`, hint);
  if (format === 'json') return terminal.print(formatJson(failures));
  if (failures.length === 0) return terminal.print(`No failed logins found${scope}. ${hint}\n`);
  if (failures.length > tableRowsMax)
    terminal.printError(`Showing the latest ${tableRowsMax} of ${failures.length}; use --format=json for all.\n`);
  if (filter.request === undefined) terminal.print(formatFailures(failures.slice(-tableRowsMax)));
  else terminal.print(failures.map(formatFailure).join('\n'));
}

/** Reads the failed logins of every member, and warns about those that gave no result. */
async function fetchLoginFailures({
  api,
  terminal,
}: CommandSession): Promise<{ readonly all: readonly JsonObject[]; readonly isComplete: boolean }> {
  const { data = {} } = await api.call('read', 'sys/login-failures', { all_nodes: true });
  const { node = '', failures, failed_nodes: failed } = data;
  const warnings = [failed]
    .flat()
    .filter(isJsonObject)
    .map(({ name, error }) => `${formatValue(name)} was not searched: ${formatValue(error)}`);
  for (const warning of warnings) terminal.printError(`Warning: ${warning}.\n`);
  const all = [failures]
    .flat()
    .filter(isJsonObject)
    .map((failure) => ({ node, ...failure }));
  return { all, isComplete: warnings.length === 0 };
}

function formatFailure(failure: JsonObject): string {
  const names = ['reason', 'mount', 'role', 'user', 'client', 'time', 'node', 'request'];
  return formatTable(
    names.filter((name) => failure[name] !== '').map((name) => [name, formatPrintable(failure[name])]),
  );
}

/** Formats one line for each failure, without the columns that are empty in all of them. */
function formatFailures(failures: readonly JsonObject[]): string {
  const headings = ['Time', 'Mount', 'Role', 'User', 'Client', 'Node', 'Reason'].filter((heading) =>
    failures.some((failure) => failure[heading.toLowerCase()] !== ''),
  );
  const rows = failures.map((failure) =>
    headings.map((heading) => formatPrintable(failure[heading.toLowerCase()]) || '-'),
  );
  return formatFittedTable(headings, rows);
}
