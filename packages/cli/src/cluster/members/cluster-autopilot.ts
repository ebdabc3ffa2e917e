import type { JsonObject } from '@lockstep/client/client';
import type { Command } from 'commander';
import { getObjectField, isJsonObject } from '@lockstep/contract/json';
import { command, type SessionFactory } from '../../program/command.ts';
import { parseKeyValues } from '../../program/key-values.ts';
import { formatJson, printResponse, formatValue } from '../../program/output.ts';
import { formatFittedTable } from '../../program/terminal-width.ts';

const configuration = 'sys/storage/raft/autopilot/configuration';

/**
 * Builds the `lockstep cluster autopilot` command, which shows member health and configures automatic membership
 * changes.
 */
export function buildAutopilotCommand(connect: SessionFactory): Command {
  const cmd = command('autopilot', 'show member health, and configure automatic promotion and removal', [
    'lockstep cluster autopilot state',
    'lockstep cluster autopilot config',
    'lockstep cluster autopilot config cleanup_dead_servers=true min_quorum=3',
  ]);
  return cmd.addCommand(state(connect)).addCommand(config(connect));
}

/** Builds the `lockstep operator raft autopilot` command, the Vault-compatible form of `cluster autopilot`. */
export function buildRaftAutopilotCommand(connect: SessionFactory): Command {
  const cmd = command('autopilot', 'Vault-compatible autopilot commands', [
    'lockstep operator raft autopilot state',
    'lockstep operator raft autopilot get-config',
    'lockstep operator raft autopilot set-config --min-quorum=3 --cleanup-dead-servers=true',
  ]);
  return cmd.addCommand(state(connect)).addCommand(getConfig(connect)).addCommand(setConfig(connect));
}

function getConfig(connect: SessionFactory): Command {
  return command('get-config', 'show the settings', ['lockstep operator raft autopilot get-config'])
    .setProperties({ isSingleRequest: true })
    .action(async (_options: object, self: Command) => {
      const { api, format, terminal } = connect(self);
      printResponse(terminal, await api.call('read', configuration), { format, done: '' });
    });
}

/** API field names, keyed by Commander option name. */
const settings: { readonly [option: string]: string } = {
  cleanupDeadServers: 'cleanup_dead_servers',
  deadServerLastContactThreshold: 'dead_server_last_contact_threshold',
  lastContactThreshold: 'last_contact_threshold',
  maxTrailingLogs: 'max_trailing_logs',
  minQuorum: 'min_quorum',
  serverStabilizationTime: 'server_stabilization_time',
};

function setConfig(connect: SessionFactory): Command {
  const cmd = command('set-config', 'change the given settings', [
    'lockstep operator raft autopilot set-config --server-stabilization-time=30s',
  ]).setProperties({ isSingleRequest: true });
  for (const name of Object.values(settings))
    cmd.option(`--${name.replaceAll('_', '-')} <value>`, 'see lockstep cluster autopilot config');
  return cmd.action(async (options: { readonly [option: string]: string }, self: Command) => {
    const { api, format, terminal } = connect(self);
    if (Object.keys(options).length === 0) self.error('error: give at least one setting');
    const input = Object.entries(options).map(([option, value]) => [settings[option] ?? option, value]);
    const response = await api.call('write', configuration, Object.fromEntries(input));
    printResponse(terminal, response, { format, done: 'Success! Updated the autopilot configuration.' });
  });
}

function state(connect: SessionFactory): Command {
  return command('state', 'show member health as the leader sees it', [
    'lockstep cluster autopilot state',
    'lockstep cluster autopilot state --format=json',
  ])
    .setProperties({ isSingleRequest: true })
    .action(async (_options: object, self: Command) => {
      const { api, format, terminal } = connect(self);
      const { data = {}, body } = await api.call('read', 'sys/storage/raft/autopilot/state');
      terminal.print(format === 'json' ? formatJson(body) : formatState(data));
    });
}

function formatState(data: JsonObject): string {
  const servers = Object.values(getObjectField(data, 'servers') ?? {}).filter(isJsonObject);
  const rows = servers.map((server) => [
    formatValue(server['id']),
    formatValue(server['name']),
    formatValue(server['status']),
    formatValue(server['last_contact']),
    formatValue(server['last_index']),
    server['healthy'] === true
      ? `since ${formatValue(server['stable_since'])}`
      : `no: ${formatValue(server['unhealthy_reason'])}`,
  ]);
  const pauseReason =
    data['paused_reason'] === '' ? '' : `Membership changes are paused: ${formatValue(data['paused_reason'])}.\n`;
  return `${formatFittedTable(['Id', 'Name', 'Status', 'Last contact', 'Last entry', 'Healthy'], rows)}
The cluster is ${data['healthy'] === true ? '' : 'not '}healthy: ${formatValue(data['failure_tolerance'])} healthy voters may be lost.
${pauseReason}`;
}

function config(connect: SessionFactory): Command {
  return command('config', 'show or change the settings', [
    'lockstep cluster autopilot config',
    'lockstep cluster autopilot config server_stabilization_time=30s',
    'lockstep cluster autopilot config cleanup_dead_servers=true min_quorum=3',
  ])
    .argument('[key=value...]', 'the settings to change, named as in the output')
    .action(async (args: string[], _options: object, self: Command) => {
      const { api, format, terminal } = connect(self);
      if (args.length > 0) await api.call('write', configuration, await parseKeyValues(args, terminal));
      printResponse(terminal, await api.call('read', configuration), { format, done: '' });
    });
}
