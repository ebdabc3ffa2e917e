import { hostname } from 'node:os';
import type { JsonObject } from '@lockstep/client/client';
import { type Command, Option } from 'commander';
import { command } from '../../program/command.ts';
import { CliError, createLocalError } from '../../program/failure.ts';
import { applyClusterFileOnFirstStart } from './first-start.ts';
import { readNodeConfigFromClusterFile } from '../bootstrap/node-from-file.ts';
import { buildValidateCommand } from '../../config/validate/validate-command.ts';
import { formatJson } from '../../program/output.ts';
import { buildConfigNewCommand } from '../../config/starting-files/commands.ts';
import type { Terminal } from '../../program/terminal.ts';
import type { ConfigSource } from '@lockstep/server/node/config/config';

interface ServerOptions {
  readonly config?: string;
  readonly file?: string;
  readonly node?: string;
  readonly printConfig?: boolean;
  readonly joinTokenFile?: string;
  readonly logLevel?: string;
  readonly logFormat?: string;
}

/** Builds the `lockstep server` command, which runs one node. */
export function buildServerCommand(terminal: Terminal): Command {
  return command('server', 'run one node', [
    'lockstep server --config /etc/lockstep/node.json',
    'lockstep server --config /etc/lockstep/node.json --join-token-file /run/join-token',
    'lockstep server -f /etc/lockstep/cluster.yaml',
    'lockstep server -f /etc/lockstep/cluster.yaml --print-config',
  ])
    .setProperties({ usesContext: false, fixedFormat: 'table' })
    .option('--config <file>', "the node's configuration, in YAML or JSON")
    .option('-f, --file <file>', 'the cluster file; it is applied when the cluster first starts')
    .option('--node <name>', "this node's name in the cluster file (default: chosen by hostname)")
    .addOption(new Option('--print-config', "with -f: print this node's configuration and exit").conflicts('config'))
    .option('--join-token-file <file>', 'join with this token if the data directory is empty')
    .option('--log-level <level>', 'trace, debug, info, warn or error (default: info)')
    .option('--log-format <format>', 'json, or standard for plain text (default: json)')
    .action(async (options: ServerOptions) => {
      if (options.printConfig === true) return terminal.print(formatJson(loadConfigSource(options).content));
      const { config, file, joinTokenFile, logLevel, logFormat } = options;
      const rereadConfig = (): ConfigSource => config ?? loadConfigSource(options);
      const source = rereadConfig();
      (await import('@lockstep/server/module-resolver')).registerModuleResolver();
      const { runServer } = await import('@lockstep/server/run-server');
      const { describeStartFailure } = await import('@lockstep/server/node/start-failure');
      const running = runServer(source, {
        joinTokenFile,
        logLevel,
        logFormat,
        rereadConfig,
        firstStart:
          file === undefined
            ? undefined
            : async (cluster) => await applyClusterFileOnFirstStart(file, cluster, terminal),
      });
      await running.catch((error: unknown) => {
        const { message, exitCode } = describeStartFailure(error);
        throw new CliError(exitCode, `the node did not start: ${message}`);
      });
    });
}

/** Builds the `lockstep config` commands, which need no running node. */
export function buildConfigCommand(terminal: Terminal): Command {
  const schema = command('schema', 'print a JSON Schema for node configurations, for editors', [
    'lockstep config schema > node.schema.json',
  ])
    .setProperties({ usesContext: false, fixedFormat: 'json' })
    .action(async () => {
      const { buildConfigJsonSchema } = await import('@lockstep/server/node/config/config-schema');
      terminal.print(`${JSON.stringify(buildConfigJsonSchema(), undefined, 2)}\n`);
    });
  const config = command('config', "write a cluster's starting files, or check them", []).setProperties({
    usesContext: false,
  });
  return config
    .addCommand(buildConfigNewCommand(terminal))
    .addCommand(buildValidateCommand(terminal))
    .addCommand(schema);
}

/** Returns the selected node's configuration from the cluster file. */
export function loadConfigSource({ file, node }: ServerOptions): {
  readonly file: string;
  readonly content: JsonObject;
} {
  if (file === undefined)
    throw createLocalError('specify a node configuration with --config, or a cluster file with -f');
  return { file, content: readNodeConfigFromClusterFile(file, node, hostname()) };
}
