import { shell } from '@lockstep/contract/command-line';
import { type Command, Option } from 'commander';
import {
  createLimitOption,
  type LimitOption,
  printReport,
  readNameArgument,
  resolveLimit,
} from '../reports/report-command.ts';
import { formatCount, formatLines, formatSection, formatTime } from '../reports/report-text.ts';
import { addDefaultCommand, command, type CommandSession, type SessionFactory } from '../../program/command.ts';
import { requireConfirmation } from '../../program/confirm.ts';
import { type ContainOptions, containPrincipal } from './contain-principal.ts';
import { formatStatus } from './format-status.ts';
import { listContainments, readPreview, readStatus, sendAction } from './requests.ts';
import { type CheckResult, createLocalError, runCheck } from '../../program/failure.ts';
import { formatJson } from '../../program/output.ts';

const selectorHelp = "a contained principal, or a containment's ID; - reads stdin";

const containHelp = `
Exits with 0 when the principal is blocked and its stored credentials are revoked.
Exits with 2 if a revocation or rotation is outstanding, or if a standby region has not confirmed the block.

The block does not stop a login with a listed secret or credential, or one that the thief set up.
docs/reference/containment.md explains the lists and the other limits.`;

/** Builds the `lockstep contain` command, which ends a principal's access and lists what it has used. */
export function buildContainCommand(connect: SessionFactory): Command {
  const contain = command('contain', 'block a stolen host, token or person, and list what to rotate', [
    'lockstep contain --dry-run web-1',
    'lockstep contain --reason="disk stolen" web-1',
    'lockstep contain status web-1',
    'lockstep contain offboard mia',
  ]);
  return addDefaultCommand(contain, start(connect))
    .addCommand(offboard(connect))
    .addCommand(status(connect))
    .addCommand(release(connect))
    .addCommand(exportRecord(connect));
}

function start(connect: SessionFactory): Command {
  return createContainCommand('start', 'block a principal, and revoke everything that derives from it', [
    'lockstep contain --rotate web-1',
    'lockstep contain --yes - < leaked-token',
  ])
    .argument(
      '<principal>',
      'an entity, login name, SPIFFE ID, accessor, database user or serial number; - reads a token from stdin',
    )
    .option(
      '--since <duration>',
      'spare the secret IDs, orphan tokens and certificates that it issued longer ago, and what derives from them; not for a stolen host',
    )
    .action(async (argument: string, options: ContainOptions, self: Command) => {
      const session = connect(self);
      await containPrincipal(session, await readNameArgument(session.terminal, argument), options);
    });
}

function offboard(connect: SessionFactory): Command {
  return createContainCommand(
    'offboard',
    'block a person, but spare the secret IDs, orphan tokens and certificates that they issued',
    ['lockstep contain offboard --reason="left the company" mia'],
  )
    .argument('<principal>', 'an entity or a login name')
    .action(async (principal: string, options: ContainOptions, self: Command) => {
      const session = connect(self);
      const since = '0s';
      const { kind } = (await readPreview(session.api, { principal, since })).principal;
      if (kind !== 'entity' && kind !== 'login')
        throw createLocalError(
          `this is a ${kind}, not a person`,
          'Nothing was changed. lockstep access shows its holder.',
        );
      await containPrincipal(session, principal, { ...options, since });
    });
}

function createContainCommand(name: string, summary: string, examples: readonly string[]): Command {
  return command(name, summary, examples)
    .option('--dry-run', 'only show what would be revoked, spared and listed')
    .option('--reason <text>', 'the reason, for the incident record')
    .addOption(
      new Option('--rotate', 'also rotate the static accounts and certificate keys that it read').conflicts('wait'),
    )
    .option('--no-wait', 'return once the principal is blocked')
    .option('-y, --yes', 'do not ask before revoking credentials that others may be using')
    .option(
      '--force',
      'continue even if this blocks your own token, or if token:, accessor: or secret-id: names an unknown credential',
    )
    .addHelpText('after', containHelp);
}

function status(connect: SessionFactory): Command {
  return command('status', 'show the status of one containment, or list all in the namespace', [
    'lockstep contain status',
    'lockstep contain status --limit=all web-1',
  ])
    .argument('[containment]', selectorHelp)
    .addOption(createLimitOption())
    .addHelpText(
      'after',
      '\nExits with 0 if the stored credentials are revoked, 2 while a revocation is outstanding, and 1 on an error.\nThe lists do not affect the exit code.',
    )
    .action(async (argument: string | undefined, options: LimitOption, self: Command) => {
      const session = connect(self);
      const limit = resolveLimit(session, options);
      await runCheck(session.exitWith, async () => {
        if (argument === undefined) return await printContainments(session, limit);
        const found = await readStatus(session.api, await readNameArgument(session.terminal, argument), limit);
        printReport(session, found, formatStatus(found, limit));
        return found.containment.state === 'ending' ? 'found' : 'none';
      });
    });
}

async function printContainments(session: CommandSession, limit: number): Promise<CheckResult> {
  const { api } = session;
  const all = await listContainments(api);
  const ending = all.filter(({ state }) => state === 'ending');
  const items = [...ending, ...all.filter(({ state }) => state !== 'ending')].slice(0, limit);
  const containments = { items, total: all.length };
  const table = formatSection('Containments', containments, {
    ID: ({ id }) => id,
    Principal: ({ name }) => name,
    State: ({ state }) => state,
    Started: ({ contained_time: time }) => formatTime(time),
    Reason: ({ reason }) => reason,
  });
  const answer = `${formatCount(all.length, 'containment')} in ${api.namespace || 'the root namespace'}, ${ending.length} still revoking credentials.\n`;
  printReport(session, { containments }, answer + table);
  return ending.length === 0 ? 'none' : 'found';
}

function release(connect: SessionFactory): Command {
  return command('release', 'allow new logins of a principal; its earlier credentials stay refused', [
    'lockstep contain release web-1',
  ])
    .argument('<containment>', selectorHelp)
    .option('-y, --yes', "do not ask before allowing the principal's logins")
    .action(async (argument: string, { yes }: { readonly yes?: boolean }, self: Command) => {
      const session = connect(self);
      const { api, terminal, format } = session;
      const principal = await readNameArgument(terminal, argument);
      if (yes !== true) await confirmLogins(session, principal);
      const { data } = await sendAction(api, 'release', { principal });
      const done = `Released ${data.containment.name}. Its earlier credentials stay refused.`;
      const next = `To see its lists, run: ${shell`lockstep contain status ${data.containment.id}`}`;
      terminal.print(format === 'json' ? formatJson(data) : formatLines([done, next]));
    });
}

/** Asks the operator, because the server cannot know whether the credentials of the logins were replaced. */
async function confirmLogins({ api, terminal }: CommandSession, principal: string): Promise<void> {
  const { containment, logins } = await readStatus(api, principal, 1);
  if (containment.state !== 'contained' || logins.length === 0) return;
  const warning = 'A stolen password or key works again at these logins, unless you have replaced it:';
  terminal.printError(formatLines([warning, ...logins.map((login) => `  ${login}`)]));
  await requireConfirmation(terminal, 'allow these logins again');
}

function exportRecord(connect: SessionFactory): Command {
  return command('export', 'print a containment as an incident record in JSON, with all its items', [
    'lockstep contain export web-1 > incident.json',
  ])
    .setProperties({ fixedFormat: 'json' })
    .argument('<containment>', selectorHelp)
    .action(async (argument: string, _options: object, self: Command) => {
      const { api, terminal } = connect(self);
      const found = await readStatus(api, await readNameArgument(terminal, argument), Number.POSITIVE_INFINITY);
      terminal.print(formatJson({ exported_time: new Date().toISOString(), namespace: api.namespace, ...found }));
    });
}
