import type { Command } from 'commander';
import { command } from '../../program/command.ts';
import { CliError } from '../../program/failure.ts';
import { formatJson, toSortedRows, formatTable } from '../../program/output.ts';
import { type GlobalOptions, resolveOutputFormat } from '../../connection/settings.ts';
import type { Terminal } from '../../program/terminal.ts';

// This command works on a stopped node's data directory and makes no API requests.

interface BootstrapOptions extends GlobalOptions {
  readonly config: string;
  readonly dryRun?: boolean;
}

/** Builds the command that bootstraps a cluster in the first node's data directory. */
export function buildBootstrapCommand(terminal: Terminal): Command {
  return command(
    'bootstrap',
    "create a new cluster in the first node's data directory; run this before starting the node",
    [
      'lockstep cluster bootstrap --config /etc/lockstep/node.json',
      'lockstep cluster bootstrap --config /etc/lockstep/node.json --dry-run',
    ],
  )
    .setProperties({ usesContext: false })
    .requiredOption('--config <file>', "the node's configuration")
    .option('--dry-run', 'only check whether the cluster can be created')
    .action(async (_options: object, self: Command) => {
      const options: BootstrapOptions = self.optsWithGlobals();
      const { bootstrapCluster } = await import('@lockstep/server/node/bootstrap/bootstrap-cluster');
      const cluster = await withLocalErrors(() =>
        bootstrapCluster(options.config, { nowMs: Date.now(), isDryRun: options.dryRun === true }),
      );
      const summary = {
        cluster_id: cluster.clusterId,
        node_id: String(cluster.node),
        ...cluster.advertised,
        data_dir: cluster.dataDirectory,
      };
      const nextStep =
        options.dryRun === true
          ? 'Nothing was created. A real run generates different ids.'
          : 'Next: lockstep server with the same --config, then lockstep init.';
      if (resolveOutputFormat(options, terminal) === 'json') terminal.print(formatJson(summary));
      else terminal.print(`${formatTable(toSortedRows(summary))}\n${nextStep}\n`);
    });
}

/** Converts any error from `run` to a one-line failure with exit code 1. */
async function withLocalErrors<T>(run: () => Promise<T>): Promise<T> {
  try {
    return await run();
  } catch (error) {
    const { describeStartFailure } = await import('@lockstep/server/node/start-failure');
    throw new CliError(1, describeStartFailure(error).message);
  }
}
