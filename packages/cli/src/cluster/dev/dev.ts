import type { Command } from 'commander';
import { createApiClient } from '../../connection/api.ts';
import { command } from '../../program/command.ts';
import {
  type ClusterFileOptions,
  createFileOption,
  createRecursiveOption,
  listClusterFiles,
} from '../../config/cluster-file/file-options.ts';
import { buildPlan, requirePossibleSteps } from '../../config/cluster-file/plan.ts';
import { readClusterFile } from '../../config/cluster-file/read-file.ts';
import { CliError, createLocalError } from '../../program/failure.ts';
import { parseWholeNumber } from '../../program/option-values.ts';
import { resolveClientSettings } from '../../connection/settings.ts';
import type { Terminal } from '../../program/terminal.ts';
import { applyPlanSteps } from '../../config/cluster-file/declared.ts';

interface DevOptions extends ClusterFileOptions {
  readonly nodes: number;
  readonly dir?: string;
  readonly basePort: number;
  readonly plainHttp?: boolean;
  readonly postgresql: boolean;
  readonly json?: string;
}

const nodesMax = 9;

/** Builds the `lockstep dev` command. Server code is imported lazily so that other commands start faster. */
export function buildDevCommand(terminal: Terminal): Command {
  return command('dev', 'run a local development cluster', [
    'lockstep dev',
    'lockstep dev --nodes 3 --dir ./data --base-port 8200',
    'lockstep dev --json cluster.json',
    'lockstep dev -f cluster.yaml',
  ])
    .setProperties({ usesContext: false, fixedFormat: 'table' })
    .option('--nodes <number>', 'the number of nodes', parseWholeNumber, 3)
    .option('--dir <folder>', 'the data directory (default: a temporary one, deleted on exit)')
    .option('--base-port <port>', 'the first port; other ports are chosen if it is in use', parseWholeNumber, 8200)
    .option('--plain-http', 'without TLS, on loopback only')
    .option('--no-postgresql', 'do not start PostgreSQL for the database/ mount')
    .addOption(createFileOption())
    .addOption(createRecursiveOption())
    .option('--json <file>', 'write the addresses and root token to a file, for scripts')
    .action(async (options: DevOptions) => {
      if (options.nodes < 1 || options.nodes > nodesMax) throw createLocalError(`nodes must be from 1 to ${nodesMax}`);
      if (options.basePort < 1 || options.basePort > 65_000)
        throw createLocalError('base-port must be from 1 to 65000');
      const declared = readClusterFile(listClusterFiles(options), terminal.environment);
      const { runDev } = await import('@lockstep/dev-cluster/dev');
      const { describeStartFailure } = await import('@lockstep/server/node/start-failure');
      const running = runDev({
        nodes: options.nodes,
        directory: options.dir,
        basePort: options.basePort,
        plainHttp: options.plainHttp ?? false,
        hasPostgresql: options.postgresql,
        jsonFile: options.json,
        setUp: async ({ address, caFile, token }) => {
          const api = createApiClient({
            ...resolveClientSettings({ address, caCert: caFile }, { ...terminal, environment: { VAULT_TOKEN: token } }),
            hasExactPaths: true,
          });
          const { steps } = await buildPlan(api, declared);
          requirePossibleSteps(steps);
          await applyPlanSteps({ api, terminal }, steps);
        },
      });
      await running.catch((error: unknown) => {
        if (error instanceof CliError) throw error;
        throw createLocalError(`the cluster did not start: ${describeStartFailure(error).message}`);
      });
    });
}
