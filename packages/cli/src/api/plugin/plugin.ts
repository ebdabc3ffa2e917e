import { statSync } from 'node:fs';
import type { Command } from 'commander';
import { command } from '../../program/command.ts';
import { createLocalError, localErrorExitCode } from '../../program/failure.ts';
import { resolveOutputFormat } from '../../connection/settings.ts';
import type { Terminal } from '../../program/terminal.ts';

/** Builds the `lockstep plugin` command with the subcommands that need no server. */
export function buildPluginCommand(terminal: Terminal, exitWith: (code: number) => void): Command {
  const plugin = command('plugin', 'check, register and reload plugins, or create a database plugin', [
    'lockstep plugin check ./vault-plugin-secrets-openldap',
    'lockstep plugin list secret',
    'lockstep plugin new ledger',
    'lockstep plugin check ledger',
  ]).setProperties({ usesContext: false });
  plugin.addCommand(
    command('new', 'create a directory with a working plugin to adapt to your system', [])
      .setProperties({ usesContext: false, fixedFormat: 'table' })
      .argument('<folder>')
      .action(async (folder: string) => terminal.print((await import('./plugin-folder.ts')).scaffoldPlugin(folder))),
  );
  plugin.addCommand(buildCheckCommand(terminal, exitWith));
  return plugin;
}

function buildCheckCommand(terminal: Terminal, exitWith: (code: number) => void): Command {
  const append = (value: string, values: readonly string[] = []): readonly string[] => [...values, value];
  return command('check', 'try a plugin on this machine, without a server', [
    'lockstep plugin check ./vault-plugin-secrets-openldap',
    'lockstep plugin check ledger',
  ])
    .setProperties({ usesContext: false })
    .description(
      'Run a Vault or OpenBao plugin binary with an empty storage, and show its type, its paths and how to mount it. ' +
        "For a database plugin's folder, run the conformance tests against the system in its check.json. " +
        'The plugin runs with your privileges. The exit code is 1 if a check fails.',
    )
    .argument('<path>', 'a binary, or a folder from plugin new')
    .option('--args <argument>', 'an argument for the binary; may be repeated', append)
    .option('--env <name=value>', 'an environment variable for the binary; may be repeated', append)
    .action(async (path: string, options: { readonly args?: string[]; readonly env?: string[] }, self: Command) => {
      const isBinary = statSync(path, { throwIfNoEntry: false })?.isDirectory() === false;
      const format = resolveOutputFormat(self.optsWithGlobals(), terminal);
      if (options.env?.some((setting) => !/^\w+=/.test(setting))) throw createLocalError('--env must be NAME=value');
      if (!isBinary && (options.args ?? options.env ?? self.optsWithGlobals()['format'] ?? 'table') !== 'table')
        throw createLocalError(`--args, --env and --format need a binary, and ${path} is not a file`);
      const passes = isBinary
        ? await (await import('./plugin-binary.ts')).checkPluginBinary({ ...options, path }, terminal, format)
        : await (await import('./plugin-folder.ts')).checkPlugin(path, terminal);
      if (!passes) exitWith(localErrorExitCode);
    });
}
