import type { Command } from 'commander';
import { command } from '../command.ts';
import { Failure } from '../failure.ts';
import { json, rowsOf, table } from '../output.ts';
import { type GlobalOptions, readFormat } from '../settings.ts';
import type { Terminal } from '../terminal.ts';

// This command works on a stopped node's data directory and makes no API requests.

interface DiskOptions extends GlobalOptions {
  readonly config: string;
  readonly dryRun?: boolean;
}

/** Builds the command that bootstraps a cluster in the first node's data directory. */
export function foundCommand(terminal: Terminal): Command {
  return command(
    'found',
    "create a new cluster in the first node's data directory; run this before starting the node",
    [
      'lockstep cluster found --config /etc/lockstep/node.json',
      'lockstep cluster found --config /etc/lockstep/node.json -dry-run',
    ],
  )
    .requiredOption('--config <file>', "the node's configuration")
    .option('--dry-run', 'only check whether the cluster can be created')
    .action(async (_options: object, self: Command) => {
      const options: DiskOptions = self.optsWithGlobals();
      const { foundCluster } = await import('@lockstep/server/node/bootstrap/found-cluster');
      const founded = await here(() =>
        foundCluster(options.config, { nowMs: Date.now(), isDryRun: options.dryRun === true }),
      );
      const told = {
        cluster_id: founded.clusterId,
        node_id: String(founded.node),
        ...founded.advertised,
        data_dir: founded.dataDirectory,
      };
      if (readFormat(options, terminal) === 'json') terminal.print(json(told));
      else
        terminal.print(
          `${table(rowsOf(told))}\n${options.dryRun === true ? 'Nothing was created. A real run generates different ids.' : 'Next: lockstep server with the same --config, then lockstep init.'}\n`,
        );
    });
}

/** Converts any error from `run` to a one-line failure with exit code 1. */
async function here<T>(run: () => Promise<T>): Promise<T> {
  try {
    return await run();
  } catch (error) {
    const { startFailure } = await import('@lockstep/server/node/start-failure');
    throw new Failure(1, startFailure(error).message);
  }
}
