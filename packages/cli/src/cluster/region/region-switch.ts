import { setTimeout as sleep } from 'node:timers/promises';
import type { JsonObject } from '@lockstep/client/client';
import { getStringArrayField } from '@lockstep/contract/json';
import type { Command } from 'commander';
import type { NodeResponse } from '../../connection/node-response.ts';
import { command, type CommandSession, type SessionFactory } from '../../program/command.ts';
import { CliError, remoteErrorExitCode } from '../../program/failure.ts';
import { formatJson, formatValue } from '../../program/output.ts';
import { isUnavailable, parseWaitMs } from '../../program/wait.ts';
import { describePrimary } from './region-status.ts';

const pollIntervalMs = 200;

interface SwitchOptions {
  readonly dryRun?: boolean;
  readonly wait: string;
}

/**
 * Builds `lockstep region switch`. The cluster carries out the switch; the command starts it and reports its progress.
 */
export function buildSwitchCommand(connect: SessionFactory): Command {
  return command('switch', 'make a region the primary, without losing a write', [
    'lockstep region switch west --dry-run',
    'lockstep region switch west',
  ])
    .argument('<region>', 'the new primary; the current primary cancels a switch')
    .option('--dry-run', 'only check that the region is ready')
    .option('--wait <duration>', 'how long to wait for the switch, which continues afterwards', '2m')
    .action(async (region: string, options: SwitchOptions, self: Command) => {
      const session = connect(self);
      const { api, format, terminal } = session;
      const deadlineMs = performance.now() + parseWaitMs(options.wait);
      const isDryRun = options.dryRun === true;
      const response = await api.call('write', 'sys/regions/switch', { region, dry_run: isDryRun });
      const { warning = '' } = response.data ?? {};
      if (warning !== '') terminal.printError(`Warning: ${formatValue(warning)}.\n`);
      if (isDryRun) return printDryRun(session, region, response);
      for (const problem of getStringArrayField(response.data ?? {}, 'problems'))
        terminal.printError(`Warning: ${problem}.\n`);
      const { body } = await waitForSwitch(session, region, deadlineMs);
      terminal.print(format === 'json' ? formatJson(body) : `Success! The primary is ${region}.\n`);
    });
}

async function waitForSwitch(
  { api, terminal }: CommandSession,
  region: string,
  deadlineMs: number,
): Promise<NodeResponse> {
  for (let printed = ''; ; await sleep(pollIntervalMs)) {
    const response = await api.forLookup().call('read', 'sys/regions', { check_seals: false }).catch(ignoreUnavailable);
    const { data } = response ?? {};
    if (response !== undefined && data !== undefined) {
      const intended = data['next_primary'] || data['primary'];
      if (intended !== region)
        throw new CliError(
          remoteErrorExitCode,
          `another request has replaced the switch to ${region}`,
          describePrimary(data),
        );
      if (data['is_switching'] === false) return response;
      if (describePrimary(data) !== printed) terminal.printError(`${describePrimary(data)}\n`);
      printed = describePrimary(data);
    }
    if (performance.now() >= deadlineMs)
      throw new CliError(
        remoteErrorExitCode,
        `the switch to ${region} has not finished`,
        'The cluster continues it. Run this command again to wait, or switch to the current primary to cancel.',
      );
  }
}

function ignoreUnavailable(error: unknown): undefined {
  if (error instanceof CliError && isUnavailable(error)) return undefined;
  throw error;
}

function printDryRun({ terminal, format, exitWith }: CommandSession, region: string, response: NodeResponse): void {
  const { data = {}, body } = response;
  if (data['allowed'] === false) exitWith(remoteErrorExitCode);
  terminal.print(format === 'json' ? formatJson(body) : describePlan(region, data));
}

function describePlan(region: string, data: JsonObject): string {
  if (data['allowed'] === false) return `The switch would be refused: ${formatValue(data['blocked_reason'])}.\n`;
  if (data['is_needed'] === false) return `The primary is already ${region}.\n`;
  return [
    `Voters now:     ${getStringArrayField(data, 'voters').join(', ')}`,
    `Ready to vote:  ${getStringArrayField(data, 'ready_members').join(', ')}`,
    ...getStringArrayField(data, 'problems').map((problem) => `Not ready:      ${problem}`),
    `\nThe switch to ${region} can start. Nothing was changed.\n`,
  ].join('\n');
}
