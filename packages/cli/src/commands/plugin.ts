import type { Command } from 'commander';
import { command } from '../command.ts';
import { localErrorExitCode } from '../failure.ts';
import type { Terminal } from '../terminal.ts';

/** Builds the `lockstep plugin` command, which creates and tests database plugins without a server. */
export function buildPluginCommand(terminal: Terminal, exitWith: (code: number) => void): Command {
  const plugin = command('plugin', 'create and test database plugins', [
    'lockstep plugin new ledger',
    'lockstep plugin check ledger',
  ]);
  plugin.addCommand(
    command('new', 'create a directory with a working plugin to adapt to your system', [])
      .argument('<folder>')
      .action(async (folder: string) => terminal.print((await import('./plugin-folder.ts')).scaffoldPlugin(folder))),
  );
  plugin.addCommand(
    command('check', 'run the database conformance tests on a plugin, against the system in check.json', [])
      .argument('<folder>')
      .action(async (folder: string) => {
        const passes = await (await import('./plugin-folder.ts')).checkPlugin(folder, terminal);
        if (!passes) exitWith(localErrorExitCode);
      }),
  );
  return plugin;
}
