import type { Command } from 'commander';
import { command, type SessionFactory } from '../../program/command.ts';
import { findSecondLeaders } from '../doctor/second-leader.ts';
import { formatJson, printResponse } from '../../program/output.ts';
import type { Terminal } from '../../program/terminal.ts';
import { buildFailbackCommand } from './region-failback.ts';
import { buildPromoteCommand } from './region-promote.ts';
import { formatRegionStatus } from './region-status.ts';
import { buildSwitchCommand } from './region-switch.ts';

/** Builds the `lockstep region` command. */
export function buildRegionCommand(connect: SessionFactory, terminal: Terminal): Command {
  return command('region', 'check the regions, or move the primary', [
    'lockstep region status',
    'lockstep region switch west --dry-run',
  ])
    .addCommand(buildStatusCommand(connect))
    .addCommand(buildSwitchCommand(connect))
    .addCommand(buildPromoteCommand(terminal))
    .addCommand(buildFailbackCommand(connect))
    .addCommand(buildUnsetPrimaryCommand(connect));
}

function buildStatusCommand(connect: SessionFactory): Command {
  return command('status', "show the primary, and each region's members, lag and seals", [
    'lockstep region status',
    'lockstep region status --format=json',
  ])
    .setProperties({ isSingleRequest: true })
    .action(async (_options: object, self: Command) => {
      const { api, format, terminal } = connect(self);
      const { data = {}, body } = await api.call('read', 'sys/regions');
      terminal.print(format === 'json' ? formatJson(body) : formatRegionStatus(data));
      for (const { message, fix } of await findSecondLeaders(api, data))
        terminal.printError(`WARNING! ${message}; ${fix}\n`);
    });
}

function buildUnsetPrimaryCommand(connect: SessionFactory): Command {
  return command('unset-primary', 'let the members of all regions vote, for a layout with three regions', [
    'lockstep region unset-primary',
  ])
    .setProperties({ isSingleRequest: true })
    .action(async (_options: object, self: Command) => {
      const { api, format, terminal } = connect(self);
      const response = await api.call('delete', 'sys/regions/primary');
      printResponse(terminal, response, { format, done: 'Success! The cluster names no primary region.' });
    });
}
