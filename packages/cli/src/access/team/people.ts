import { shell } from '@lockstep/contract/command-line';
import { type AddedPerson, formatMembership, type RemovedPerson } from '@lockstep/reports/team-people';
import { getTeamPath } from '@lockstep/service/team-names';
import { type Command, Option } from 'commander';
import { command, type CommandSession, type SessionFactory } from '../../program/command.ts';
import { CliError } from '../../program/failure.ts';
import { requireNonEmptyOption } from '../../program/option-values.ts';
import { formatJson, formatPrintable } from '../../program/output.ts';
import { requestInvitation } from '../../workloads/host/invitation.ts';
import { decodeReport } from '../reports/read-report.ts';
import { formatCount } from '../reports/report-text.ts';
import { type Invitation, printInvitation, withInvitationOptions } from '../user/user.ts';
import { formatExposures, readExposures, suggestRevocation } from './exposures.ts';
import { parseTeamName } from './team-name.ts';

interface PersonOptions {
  readonly lead?: boolean;
  readonly env?: string;
  readonly group?: boolean;
  readonly authMount?: string;
  readonly invitation?: boolean;
  readonly invitedBy?: string;
  readonly ttl?: string;
  readonly userAddress?: readonly string[];
}

/** Builds `lockstep team add`. */
export function buildAddCommand(connect: SessionFactory): Command {
  const add = command('add', 'add a person to a team, and print an invitation if she has no login', [
    'lockstep team add shop mia',
    'lockstep team add shop ann --lead',
    'lockstep team add shop deploy --env production',
    'lockstep team add shop engineering --group',
  ])
    .addOption(new Option('--lead', 'make her a lead').conflicts('env'))
    .option('--env <name>', 'admit her to only this protected environment, such as for a pipeline')
    .option('--invited-by <team>', "confirm that the right person holds a login that this other team's lead invited");
  return withInvitationOptions(withPersonArguments(add)).action(
    (team: string, name: string, options: PersonOptions, cmd: Command) =>
      addPerson(connect(cmd), parseTeamName(team), name, options),
  );
}

/** Builds `lockstep team remove`. */
export function buildRemoveCommand(connect: SessionFactory): Command {
  const remove = command('remove', "end a person's access to a team, and list what to replace and review", [
    'lockstep team remove shop mia',
    'lockstep team remove shop ann --lead',
  ])
    .addOption(new Option('--lead', 'only make a lead an ordinary member').conflicts('env'))
    .option('--env <name>', 'only end her admission to this environment')
    .addOption(
      new Option('--invitation', 'only withdraw the invitation, even if a person has that name').conflicts([
        'lead',
        'env',
        'group',
        'authMount',
      ]),
    );
  return withPersonArguments(remove).action((team: string, name: string, options: PersonOptions, cmd: Command) =>
    removePerson(connect(cmd), parseTeamName(team), name, options),
  );
}

function withPersonArguments(base: Command): Command {
  return base
    .argument('<team>', 'the team')
    .argument('<name>', 'the username, which may be a mail address')
    .addOption(new Option('--group', 'take the name as that of an external group').conflicts('authMount'))
    .option('--auth-mount <path>', 'take the name as that of a login at this auth method, such as oidc');
}

function toFields(name: string, { lead, env, group, authMount }: PersonOptions) {
  requireNonEmptyOption('--env', env);
  requireNonEmptyOption('--auth-mount', authMount);
  return { name, lead, environment: env, group, auth_mount: authMount };
}

async function addPerson(session: CommandSession, team: string, name: string, options: PersonOptions): Promise<void> {
  const { format, terminal } = session;
  const fields = { ...toFields(name, options), invited_by: options.invitedBy, ttl: options.ttl };
  const path = `${getTeamPath(team)}/people/add`;
  const issued = await requestInvitation<AddedPerson & Invitation>(session, path, fields, options.userAddress);
  const { state, role, environments } = issued.response;
  const membership = formatMembership(issued.response, team);
  if (state === 'invited') return printInvitation(session, issued, `With it, ${name} will be ${membership}.`);
  if (format === 'json') return terminal.print(formatJson({ name, state, role, environments }));
  const change = state === 'added' ? 'is now' : 'is already';
  const verb = role === 'lead' && options.lead !== true ? 'remains' : change;
  terminal.print(`${formatPrintable(name)} ${verb} ${membership}.\n`);
}

async function removePerson(
  session: CommandSession,
  team: string,
  name: string,
  options: PersonOptions,
): Promise<void> {
  const { format, terminal } = session;
  const api = session.api.forLookup();
  const fields = { ...toFields(name, options), invitation: options.invitation };
  const response = await api.call('write', `${getTeamPath(team)}/people/remove`, fields);
  const removed = decodeReport<RemovedPerson>(response);
  const { id, environments } = removed;
  if (format !== 'json') terminal.print(describeRemoval(team, removed, options));
  for (const warning of response.warnings ?? []) terminal.printError(`WARNING! ${formatPrintable(warning)}\n`);
  const hasLostAccess = id !== '' && (options.lead !== true || environments.length > 0);
  const exposures = hasLostAccess
    ? await readExposures(api, team, { id, environments }).catch((error: unknown) => {
        if (!(error instanceof CliError)) throw error;
        const retry = shell`lockstep read ${getTeamPath(team)}/people/exposures id=${id}`;
        throw new CliError(
          error.exitCode,
          error.message,
          `The removal is done. For its lists, a lead can run: ${retry}`,
        );
      })
    : undefined;
  if (format === 'json') return terminal.print(formatJson({ ...removed, ...exposures }));
  if (exposures === undefined) return;
  terminal.print(formatExposures(exposures, options.group === true ? 'its members' : name));
  if (options.group === true) terminal.print(suggestRevocation(exposures, team, { id, environments }));
}

function describeRemoval(team: string, removed: RemovedPerson, { lead, env }: PersonOptions): string {
  const name = formatPrintable(removed.name);
  if (removed.id === '') return `Withdrew the invitation of ${name}.\n`;
  const place = lead === true ? `the leads of ${team}` : [env ?? [], team].flat().join(' of ');
  const sentences = [
    removed.groups.length > 0 ? `Removed ${name} from ${place}.` : `${name} is not listed in ${place}.`,
    removed.ended_requests > 0 && `Ended ${formatCount(removed.ended_requests, 'request')} for temporary access.`,
    removed.revoked_leases > 0 && `Revoking ${formatCount(removed.revoked_leases, 'lease')}.`,
    removed.revoked_certificates > 0 && `Revoked ${formatCount(removed.revoked_certificates, 'certificate')}.`,
    removed.may_have_more_certificates && 'Revoking any further certificates.',
    removed.ended_invitations.length > 0 && `Withdrew the invitations of ${removed.ended_invitations.join(', ')}.`,
    removed.is_login_deleted && 'Deleted the login.',
  ];
  return `${sentences.filter((sentence) => sentence !== false).join(' ')}\n`;
}
