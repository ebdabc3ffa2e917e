import type { ContainmentStatus } from '@lockstep/contract/containment-reports';
import { type Command, Option } from 'commander';
import {
  createLimitOption,
  type LimitOption,
  printReport,
  readNameArgument,
  resolveLimit,
} from '../access/report-command.ts';
import { formatCount, formatLines, formatSection, formatTime } from '../access/report-text.ts';
import { addDefaultCommand, command, type CommandSession, type SessionFactory } from '../command.ts';
import { type ContainOptions, containPrincipal } from '../containment/contain-principal.ts';
import { classifyStatus, formatStatus, summarizeRemaining } from '../containment/format-status.ts';
import { listContainments, readPreview, readStatus, sendAction } from '../containment/requests.ts';
import { type CheckResult, createLocalError, runCheck } from '../failure.ts';
import { formatJson } from '../output.ts';

const selectorHelp = "a contained principal, or a containment's ID; - reads stdin";

const containHelp = `
Exits with 0 when the principal is blocked and its stored credentials are revoked. lockstep contain status says what else remains.
Exits with 2 if a revocation or rotation is outstanding, or if a standby region has not confirmed the block.

The block survives apply, import, upgrades and restores. It is lost in a restore of an earlier snapshot into a new cluster,
and in the promotion of a region that has not confirmed it. It does not stop:
  - SVIDs and certificates at peers that do not check for revocation, until they expire
  - logins with another's password or secret ID
  - another entity as which the same password or key logs in, which the status lists
  - the tokens of a source Vault during a migration`;

/** Builds the `lockstep contain` command, which ends a principal's access and tracks what remains. */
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
    .addCommand(dismiss(connect))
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
    .addOption(new Option('--rotate', 'also rotate the static database accounts that it read').conflicts('wait'))
    .option('--no-wait', 'return once the principal is blocked')
    .option('-y, --yes', 'do not ask before revoking credentials that others may be using')
    .option(
      '--force',
      'continue even if this blocks your own token, or if token:, accessor: or secret-id: names an unknown credential',
    )
    .addHelpText('after', containHelp);
}

function status(connect: SessionFactory): Command {
  return command('status', 'show what remains of one containment, or of all in the namespace', [
    'lockstep contain status',
    'lockstep contain status --limit=all web-1',
  ])
    .argument('[containment]', selectorHelp)
    .addOption(createLimitOption())
    .addHelpText(
      'after',
      '\nExits with 0 if nothing remains, 2 if something does, 3 if only the evidence is incomplete, and 1 on an error.',
    )
    .action(async (argument: string | undefined, options: LimitOption, self: Command) => {
      const session = connect(self);
      const limit = resolveLimit(session, options);
      await runCheck(session.exitWith, async () => {
        if (argument === undefined) return await printAllStatuses(session, limit);
        const found = await readStatus(session.api, await readNameArgument(session.terminal, argument), limit);
        printReport(session, found, formatStatus(found, limit));
        return classifyStatus(found);
      });
    });
}

/** Includes the released containments, because a release does not replace the secrets that were read. */
async function printAllStatuses(session: CommandSession, limit: number): Promise<CheckResult> {
  const { api } = session;
  const all: ContainmentStatus[] = [];
  for (const { id } of await listContainments(api)) all.push(await readStatus(api, id, 1));
  const open = all.filter((one) => !one.is_resolved);
  const items = [...open, ...all.filter((one) => one.is_resolved)]
    .slice(0, limit)
    .map((one) => ({ ...one.containment, is_resolved: one.is_resolved, remaining: summarizeRemaining(one) }));
  const containments = { items, total: all.length };
  const table = formatSection('Containments', containments, {
    ID: ({ id }) => id,
    Principal: ({ name }) => name,
    State: ({ state }) => state,
    Started: ({ contained_time: time }) => formatTime(time),
    Remaining: ({ remaining }) => remaining,
  });
  const answer = `${formatCount(open.length, 'open containment')} in ${api.namespace || 'the root namespace'}.\n`;
  printReport(session, { containments }, answer + table);
  if (open.length === 0) return 'none';
  return open.some((one) => classifyStatus(one) === 'found') ? 'found' : 'unknown';
}

function dismiss(connect: SessionFactory): Command {
  return command('dismiss', "remove items that you have dealt with from a containment's lists", [
    'lockstep contain dismiss --reason="change was approved" mia sys/policies/acl/web',
  ])
    .argument('<containment>', selectorHelp)
    .argument('<item...>', 'the path or ID of an item, or "evidence" to accept incomplete evidence')
    .option('--reason <text>', 'the reason, for the incident record')
    .action(async (argument: string, items: string[], options: { readonly reason?: string }, self: Command) => {
      const { api, terminal, format } = connect(self);
      const principal = await readNameArgument(terminal, argument);
      const { data } = await sendAction(api, 'dismiss', { principal, items, ...options });
      terminal.print(format === 'json' ? formatJson(data) : `Dismissed ${formatCount(data.dismissed, 'item')}.\n`);
    });
}

function release(connect: SessionFactory): Command {
  return command('release', 'allow new logins of a principal; its earlier credentials stay refused', [
    'lockstep contain release web-1',
  ])
    .argument('<containment>', selectorHelp)
    .action(async (argument: string, _options: object, self: Command) => {
      const { api, terminal, format } = connect(self);
      const { data } = await sendAction(api, 'release', { principal: await readNameArgument(terminal, argument) });
      const done = `Released ${data.containment.name}. Its earlier credentials stay refused.`;
      const next = `To see what remains, run: lockstep contain status ${data.containment.id}`;
      terminal.print(format === 'json' ? formatJson(data) : formatLines([done, next]));
    });
}

function exportRecord(connect: SessionFactory): Command {
  return command('export', 'print a containment as an incident record in JSON, with all its items', [
    'lockstep contain export web-1 > incident.json',
  ])
    .argument('<containment>', selectorHelp)
    .action(async (argument: string, _options: object, self: Command) => {
      const { api, terminal } = connect(self);
      const found = await readStatus(api, await readNameArgument(terminal, argument), Number.POSITIVE_INFINITY);
      terminal.print(formatJson({ exported_time: new Date().toISOString(), namespace: api.namespace, ...found }));
    });
}
