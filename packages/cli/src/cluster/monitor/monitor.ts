import type { Command } from 'commander';
import { command, type SessionFactory } from '../../program/command.ts';
import { CliError, remoteErrorExitCode } from '../../program/failure.ts';

interface Options {
  readonly logLevel: string;
  readonly logFormat?: string;
}

/** Builds the `lockstep monitor` command, which streams one node's log. */
export function buildMonitorCommand(connect: SessionFactory): Command {
  return command('monitor', "stream a node's log until interrupted", [
    'lockstep monitor',
    'lockstep monitor --address=https://node-2.example.com:8200 --log-level=debug --log-format=json',
  ])
    .setProperties({ isPinned: true, usesLastOptionValue: true })
    .option('--log-level <level>', "trace, debug, info, warn or error; independent of the node's own level", 'info')
    .option('--log-format <format>', 'standard or json (default: standard, or json with --format=json)')
    .action(async ({ logLevel, logFormat }: Options, self: Command) => {
      const { api, format, terminal } = connect(self);
      const decoder = new TextDecoder();
      let partial = '';
      const printLines = async (chunk: Uint8Array): Promise<void> => {
        const lines = (partial + decoder.decode(chunk, { stream: true })).split('\n');
        partial = lines.pop() ?? '';
        // Skip empty lines. The server sends them only to keep the connection open.
        for (const line of lines) if (line !== '') terminal.print(`${line}\n`);
      };
      const query = { log_level: logLevel, log_format: logFormat ?? (format === 'json' ? 'json' : 'standard') };
      await api.download('sys/monitor', printLines, query);
      throw new CliError(remoteErrorExitCode, 'the node ended the stream; its last line gives the reason');
    });
}
