import type { Command } from 'commander';
import { command } from '../command.ts';
import type { Terminal } from '../terminal.ts';
import { describeVersion } from '../../version.ts';

/** Builds the `lockstep version` command. */
export function buildVersionCommand(terminal: Terminal): Command {
  return command('version', 'print the version and its commit', [])
    .setProperties({ usesContext: false, fixedFormat: 'table' })
    .action(() => terminal.print(`Lockstep ${describeVersion()}\n`));
}
