import { writeFileSync } from 'node:fs';
import { LockstepError } from '@lockstep/contract/errors';
import type { Command } from 'commander';
import { command } from '../../program/command.ts';
import { createLocalError, localErrorExitCode } from '../../program/failure.ts';
import type { Terminal } from '../../program/terminal.ts';
import { describeFileError } from '../../program/user-files.ts';
import { readFileOrStdin } from '../../program/text-input.ts';

/** Builds the `lockstep policy fmt` command, which needs no server. */
export function buildPolicyFormatCommand(terminal: Terminal, exitWith: (code: number) => void): Command {
  return command('fmt', 'validate policy files and rewrite them in the standard layout', [
    'lockstep policy fmt web.hcl',
    'lockstep policy fmt --check policies/*.hcl',
  ])
    .setProperties({ usesContext: false, fixedFormat: 'table' })
    .argument('<file...>', 'policies in HCL; - formats stdin to stdout')
    .option('--check', 'change nothing; list the files that are not formatted, and exit with 1 if there are any')
    .action(async (files: readonly string[], { check }: { readonly check?: boolean }) => {
      // Format all files first, so that an invalid one changes nothing.
      const results = await Promise.all(files.map(async (file) => await formatFile(file, terminal)));
      for (const { file, text, isChanged } of results) {
        if (check === true && isChanged) {
          terminal.print(`${file}\n`);
          exitWith(localErrorExitCode);
        }
        if (check === true) continue;
        if (file !== '-' && isChanged) writePolicy(file, text);
        terminal.print(file === '-' ? text : `Success! Formatted policy: ${file}\n`);
      }
    });
}

async function formatFile(
  file: string,
  { readStdin }: Terminal,
): Promise<{ readonly file: string; readonly text: string; readonly isChanged: boolean }> {
  const { formatPolicy } = await import('@lockstep/policy/format-policy');
  const before = await readFileOrStdin(file, readStdin);
  try {
    const text = formatPolicy(before);
    return { file, text, isChanged: text !== before };
  } catch (error) {
    throw error instanceof LockstepError ? createLocalError(`${file}: ${error.message}`) : error;
  }
}

function writePolicy(file: string, text: string): void {
  try {
    writeFileSync(file, text);
  } catch (cause) {
    throw createLocalError(`cannot write the file ${file} (${describeFileError(cause)})`);
  }
}
