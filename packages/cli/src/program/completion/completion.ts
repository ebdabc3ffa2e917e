import { Argument, type Command } from 'commander';
import { command } from '../command.ts';
import { completionScripts } from '../completion/scripts.ts';
import type { Terminal } from '../terminal.ts';

/** Builds the `lockstep completion` command. */
export function buildCompletionCommand(terminal: Terminal): Command {
  return command('completion', "print a shell's script for completing commands, options and paths", [
    'source <(lockstep completion bash)    # in ~/.bashrc',
    'source <(lockstep completion zsh)     # in ~/.zshrc, after compinit',
    'lockstep completion fish > ~/.config/fish/completions/lockstep.fish',
  ])
    .setProperties({ usesContext: false, fixedFormat: 'table' })
    .addArgument(new Argument('<shell>').choices([...completionScripts.keys()]))
    .action((shell: string) => terminal.print(completionScripts.get(shell) ?? ''));
}
