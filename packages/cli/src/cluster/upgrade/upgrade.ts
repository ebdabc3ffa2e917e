import type { JsonObject } from '@lockstep/client/client';
import type { Command } from 'commander';
import { isJsonObject } from '@lockstep/contract/json';
import { command, type SessionFactory } from '../../program/command.ts';
import { formatJson, formatValue } from '../../program/output.ts';
import { formatFittedTable } from '../../program/terminal-width.ts';

const path = 'sys/cluster/upgrade';

/** Builds the `lockstep upgrade` command, which checks or finishes a rolling upgrade. */
export function buildUpgradeCommand(connect: SessionFactory): Command {
  const cmd = command('upgrade', 'check or finish a rolling upgrade', [
    'lockstep upgrade status',
    'lockstep upgrade finish',
  ]);
  return cmd.addCommand(status(connect)).addCommand(finish(connect));
}

function status(connect: SessionFactory): Command {
  return command('status', "show each node's build and the cluster's active data format version", [
    'lockstep upgrade status',
    'lockstep upgrade status --format=json',
  ])
    .setProperties({ isSingleRequest: true })
    .action(async (_options: object, self: Command) => {
      const { api, format, terminal } = connect(self);
      const { data = {}, body } = await api.call('read', path);
      terminal.print(format === 'json' ? formatJson(body) : formatStatus(data));
    });
}

function finish(connect: SessionFactory): Command {
  return command('finish', "enable the new version's features; you can't downgrade afterwards", [
    'lockstep upgrade finish --dry-run',
    'lockstep upgrade finish',
  ])
    .setProperties({ isSingleRequest: true })
    .option('--dry-run', 'only show the upgrade status')
    .action(async (options: { readonly dryRun?: boolean }, self: Command) => {
      const { api, format, terminal } = connect(self);
      const { data = {}, body } = await api.call('write', path, { dry_run: options.dryRun === true });
      terminal.print(format === 'json' ? formatJson(body) : formatStatus(data));
    });
}

function formatStatus(data: JsonObject): string {
  const members = Array.isArray(data['members']) ? data['members'].filter(isJsonObject) : [];
  const rows = members.map(({ id, name, program, fact_version: supportedVersion }) => [
    formatValue(id),
    formatValue(name),
    program === '' ? 'silent' : formatValue(program),
    program === '' ? '' : formatValue(supportedVersion),
  ]);
  return `${formatFittedTable(['Id', 'Name', 'Version', 'Fact version'], rows)}\n${describeNextStep(data)}\n`;
}

function describeNextStep(data: JsonObject): string {
  const active = formatValue(data['fact_version']);
  const next = formatValue(data['next_fact_version']);
  if (active === next) return `The cluster uses fact version ${active}. No upgrade is pending.`;
  const isReady = data['can_finish'] === true;
  return `The cluster uses fact version ${active} and can move to ${next}${
    isReady
      ? ': lockstep upgrade finish. Until then you can downgrade.'
      : `, but ${formatValue(data['blocked_reason'])}.`
  }`;
}
