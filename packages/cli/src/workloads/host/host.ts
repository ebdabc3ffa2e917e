import { shell } from '@lockstep/contract/command-line';
import type { BarredHostList, HostInvitation } from '@lockstep/reports/service-reports';
import type { Command } from 'commander';
import { addImpactOptions, approveWrite, type ImpactOptions } from '../../access/reports/approve-change.ts';
import { decodeReport } from '../../access/reports/read-report.ts';
import { command, type CommandSession, type SessionFactory } from '../../program/command.ts';
import { CliError, createLocalError, remoteErrorExitCode } from '../../program/failure.ts';
import { encodeEnrollmentToken } from './enrollment-token.ts';
import { requestInvitation } from './invitation.ts';
import { formatJson, formatPrintable } from '../../program/output.ts';
import { listHosts } from '../service/requests.ts';
import { formatFittedTable } from '../../program/terminal-width.ts';
import { formatServiceState } from '@lockstep/reports/service-state';

interface HostOptions extends ImpactOptions {
  readonly group?: string;
  readonly barred?: boolean;
  readonly hostAddress?: readonly string[];
}

/** Builds the `lockstep host` command. */
export function buildHostCommand(connect: SessionFactory): Command {
  const invite = command('invite', 'print a token with which one machine can enroll, within 15 minutes', [
    'lockstep host invite --group web web-1',
    'lockstep host invite --group web web-1 | ssh root@web-1 lockstep agent enroll --service orders',
  ])
    .argument('<name>', "the host's name, which is unique in the namespace")
    .requiredOption('--group <name>', 'the host group; the host can obtain the secrets of all its services')
    .option(
      '--host-address <url>',
      "an address at which the host reaches the cluster; repeatable (default: the members', or that of a load balancer in --address)",
      (value: string, earlier: readonly string[] | undefined) => [...(earlier ?? []), value],
    )
    .action((name: string, options: HostOptions, cmd: Command) => inviteHost(connect(cmd), name, options));
  const list = command('list', "show each host's services, agent version and last contact", [
    'lockstep host list --group web',
  ])
    .option('--group <name>', 'show only this host group')
    .option('--barred', 'show the hosts that were removed by hand, and may not enroll themselves')
    .action((options: HostOptions, cmd: Command) =>
      (options.barred === true ? printBarredHosts : printHosts)(connect(cmd), options),
    );
  const remove = command('remove', "end a host's login and revoke its credentials; for a stolen host, use contain", [
    'lockstep host remove web-1',
  ])
    .argument('<name>', "the host's name")
    .option('--group <name>', "the host's group; needed only if you may not list hosts")
    .action((name: string, options: HostOptions, cmd: Command) => removeHost(connect(cmd), name, options));
  const allow = command('allow', 'let a machine that was removed by hand enroll itself again', [
    'lockstep host allow i-0a1b2c3d4e5f67890',
  ])
    .argument('<name>', "the host's name")
    .option('--group <name>', 'the group from which it was removed; needed only if you may not list barred hosts')
    .action((name: string, options: HostOptions, cmd: Command) => allowHost(connect(cmd), name, options));
  return command('host', 'invite, list and remove the machines that run services', [])
    .addCommand(invite)
    .addCommand(list)
    .addCommand(addImpactOptions(remove))
    .addCommand(allow);
}

async function inviteHost(session: CommandSession, name: string, options: HostOptions): Promise<void> {
  const { terminal } = session;
  const path = getGroupPath(options, 'invite');
  const { response, cluster } = await requestInvitation<HostInvitation>(session, path, { name }, options.hostAddress);
  const token = encodeEnrollmentToken({ ...cluster, wrappingToken: response.wrapping_token });
  const { group, expire_time } = response;
  if (session.format === 'json') return terminal.print(formatJson({ name, group, token, expire_time }));
  terminal.print(`${token}\n`);
  if (terminal.isStdoutTty === true)
    terminal.printError(
      `\nOn ${name}, run "lockstep agent enroll" as root and paste this token. It works once, until ${expire_time}.\n`,
    );
}

async function printHosts({ api, format, terminal }: CommandSession, { group = '' }: HostOptions): Promise<void> {
  const { hosts, isRestricted } = await listHosts(api.forLookup(), { group });
  if (isRestricted) terminal.printError('This list has only the hosts that you may manage.\n');
  if (format === 'json') return terminal.print(formatJson(hosts));
  if (hosts.length === 0)
    return terminal.printError(
      `No hosts${isRestricted ? ' that you may manage' : ''}. To add one, run: lockstep host invite --group GROUP NAME\n`,
    );
  const rows = hosts.map((host) => [
    host.name,
    host.group,
    host.state,
    host.agent_version || '-',
    host.last_contact_time?.replace(/\.\d+/, '') ?? '-',
    host.services.map((report) => `${report.name} (${formatServiceState(report)})`).join(', ') || '-',
  ]);
  const errors = hosts.flatMap(({ name, services }) =>
    services.filter(({ error }) => error !== '').map((service) => [name, service.name, service.error]),
  );
  const formatRows = (headings: readonly string[], all: readonly (readonly string[])[]): string =>
    formatFittedTable(
      headings,
      all.map((row) => row.map(formatPrintable)),
    );
  terminal.print(formatRows(['Host', 'Group', 'State', 'Agent', 'Last contact', 'Services'], rows));
  if (errors.length > 0) terminal.print(`\n${formatRows(['Host', 'Service', 'Last error'], errors)}`);
}

async function removeHost(session: CommandSession, name: string, options: HostOptions): Promise<void> {
  const { api, format, terminal } = session;
  const group = options.group ?? (await requireHostGroup(session, name));
  const path = getGroupPath({ group }, 'remove');
  const fields = { name };
  if (!(await approveWrite(session, { operation: 'write', path, fields }, options))) return;
  const { data } = await api.call('write', path, fields);
  const bar =
    data?.['barred'] === true ? `It cannot enroll itself until you run: ${shell`lockstep host allow ${name}`}\n` : '';
  terminal.print(
    format === 'json'
      ? formatJson(data)
      : `Success! Removed ${name}. Its tokens are refused, and its leases and certificates are being revoked.\n${bar}`,
  );
}

async function requireHostGroup({ api }: CommandSession, name: string): Promise<string> {
  const { hosts, isRestricted } = await listHosts(api.forLookup(), { name });
  const group = hosts.find((host) => host.name === name)?.group;
  if (group !== undefined) return group;
  if (!isRestricted) throw new CliError(remoteErrorExitCode, `there is no host "${name}"`, 'See lockstep host list.');
  throw new CliError(
    remoteErrorExitCode,
    `there is no host "${name}" that you may manage`,
    "See lockstep host list. For another host, ask its team's lead or an administrator.",
  );
}

async function printBarredHosts(session: CommandSession, { group }: HostOptions): Promise<void> {
  const { format, terminal } = session;
  const hosts = (await listBarredHosts(session)).filter((host) => group === undefined || host.group === group);
  if (format === 'json') return terminal.print(formatJson(hosts));
  if (hosts.length === 0) return terminal.printError('No barred hosts.\n');
  const rows = hosts.map((host) => [host.name, host.group].map(formatPrintable));
  terminal.print(formatFittedTable(['Host', 'Removed from'], rows));
}

async function allowHost(session: CommandSession, name: string, options: HostOptions): Promise<void> {
  const { api, format, terminal } = session;
  const group = options.group ?? (await listBarredHosts(session)).find((host) => host.name === name)?.group;
  if (group === undefined)
    throw new CliError(
      remoteErrorExitCode,
      `there is no barred host "${name}"`,
      "If the agent's error names a group, add --group. For a contained host, run lockstep contain release.",
    );
  const { data } = await api.call('write', getGroupPath({ group }, 'allow'), { name });
  terminal.print(format === 'json' ? formatJson(data) : `Success! ${name} may enroll itself again.\n`);
}

async function listBarredHosts({ api }: CommandSession): Promise<readonly { name: string; group: string }[]> {
  const response = await api
    .forLookup()
    .call('list', 'sys/hosts/barred')
    .catch((error: unknown) => {
      // An empty list is a 404, as in Vault.
      if (error instanceof CliError && error.status === 404) return undefined;
      throw error;
    });
  const entries = Object.entries(response === undefined ? {} : decodeReport<BarredHostList>(response).key_info);
  return entries.map(([name, { group }]) => ({ name, group }));
}

function getGroupPath({ group = '' }: HostOptions, action: string): string {
  if (!/^[^/]+$/.test(group)) throw createLocalError('--group must be the name of a host group');
  return `sys/hosts/groups/${group}/${action}`;
}
