import { hostname } from 'node:os';
import type { Command } from 'commander';
import { command } from '../command.ts';
import { Failure, localFailure } from '../failure.ts';
import { firstStart } from '../first-start/first-start.ts';
import { nodeFromFile } from '../first-start/node-from-file.ts';
import type { Terminal } from '../terminal.ts';

interface ServerOptions {
  readonly config?: string;
  readonly file?: string;
  readonly node?: string;
  readonly joinTokenFile?: string;
}

/** `server`. */
export function serverCommand(terminal: Terminal): Command {
  return command('server', 'run one node', [
    'lockstep server --config /etc/lockstep/node.json',
    'lockstep server --config /etc/lockstep/node.json --join-token-file /run/join-token',
    'lockstep server -f /etc/lockstep/cluster.yaml',
  ])
    .option('--config <file>', "the node's configuration")
    .option('-f, --file <file>', 'the cluster file; it is applied when the cluster first starts')
    .option('--node <name>', "this node's name in the cluster file (default: chosen by hostname)")
    .option('--join-token-file <file>', 'join with this token if the data directory is empty')
    .action(async (options: ServerOptions) => {
      const { config, file, joinTokenFile } = options;
      const source = config ?? sourceOf(options);
      const { runServer } = await import('@lockstep/server/main');
      const { startFailure } = await import('@lockstep/server/node/start-failure');
      const running = runServer(source, {
        joinTokenFile,
        firstStart: file === undefined ? undefined : async (cluster) => await firstStart(file, cluster, terminal),
      });
      await running.catch((error: unknown) => {
        const { message, exitCode } = startFailure(error);
        throw new Failure(exitCode, `the node did not start: ${message}`);
      });
    });
}

function sourceOf({ file, node }: ServerOptions): { readonly file: string; readonly content: unknown } {
  if (file === undefined) throw localFailure('specify a node configuration with --config, or a cluster file with -f');
  return { file, content: nodeFromFile(file, node, hostname()) };
}
