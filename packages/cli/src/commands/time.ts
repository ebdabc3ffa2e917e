import type { JsonObject } from '@lockstep/client/client';
import { formatGoDuration } from '@lockstep/contract/duration';
import { LockstepError } from '@lockstep/contract/errors';
import type { Command } from 'commander';
import { isJsonObject } from '@lockstep/contract/json';
import { formatMultiColumnTable } from '@lockstep/contract/text-table';
import { command } from '../command.ts';
import { createLocalError } from '../failure.ts';
import { formatJson, formatValue } from '../output.ts';
import { resolveOutputFormat } from '../settings.ts';
import type { Terminal } from '../terminal.ts';
import { connectToLocalNode, localNodeCommand, type LocalNodeOptions } from './break-glass.ts';

interface RewindOptions extends LocalNodeOptions {
  readonly dryRun?: boolean;
}

const nextSteps = `Tokens and leases keep their remaining lifetimes. Certificates that were issued under the wrong time keep their dates.
List them with: lockstep pki misdated   (docs/operations/clock.md)
`;

/** Builds `lockstep time`. Its command needs no token, because a wrong time may have expired all of them. */
export function buildTimeCommand(terminal: Terminal): Command {
  const examples = [
    'lockstep time rewind -f /etc/lockstep/cluster.yaml -dry-run',
    'lockstep time rewind -f /etc/lockstep/cluster.yaml',
  ];
  const rewindCommand = localNodeCommand(
    'rewind',
    "set the cluster time back to the voters' clocks, on a node's machine",
    examples,
  )
    .option('--dry-run', 'only compare the cluster time with the clocks')
    .action(async (_options: object, self: Command) => {
      await rewind(self.optsWithGlobals(), terminal).catch((error: unknown) => {
        throw error instanceof LockstepError ? createLocalError(error.message) : error;
      });
    });
  return command('time', 'correct the cluster time after a wrong clock', examples).addCommand(rewindCommand);
}

async function rewind(options: RewindOptions, terminal: Terminal): Promise<void> {
  const isJson = resolveOutputFormat(options, terminal) === 'json';
  const { dryRun: isDryRun = false } = options;
  const data = await requestRewind(options, terminal);
  terminal.print(
    isJson ? formatJson(data) : `${formatClocks(data)}\n${formatOutcome(Number(data['rewind_seconds']), isDryRun)}`,
  );
}

/**
 * Calls `sys/time/rewind` on this machine's node, without a token, and returns the response's data.
 *
 * @throws {LockstepError} if the node's configuration is unreadable, or its data directory is not writable.
 */
export async function requestRewind(options: RewindOptions, terminal: Terminal): Promise<JsonObject> {
  const { api, config } = await connectToLocalNode(options, terminal);
  const { withProofFile } = await import('@lockstep/server/features/seals/break-glass');
  const { data = {} } = await withProofFile(config.dataDirectory, (key) =>
    api.call('write', 'sys/time/rewind', { key, dry_run: options.dryRun ?? false }),
  );
  return data;
}

function formatClocks(data: JsonObject): string {
  const rows = [data['clocks']]
    .flat()
    .filter(isJsonObject)
    .map(({ name, time }) => [formatValue(name), formatValue(time)]);
  return formatMultiColumnTable(['Clock', 'Time'], [['cluster time', formatValue(data['cluster_time'])], ...rows]);
}

function formatOutcome(seconds: number, isDryRun: boolean): string {
  if (seconds === 0)
    return "The cluster time is not ahead of most voters' clocks. Nothing was changed. If these clocks are wrong, correct them first.\n";
  return isDryRun
    ? `The cluster time would be set back by ${formatGoDuration(seconds)}. Check that the voters' clocks are right, then omit -dry-run.\n`
    : `The cluster time was set back by ${formatGoDuration(seconds)}.\n${nextSteps}`;
}
