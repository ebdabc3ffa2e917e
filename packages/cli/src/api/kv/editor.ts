// Lets the user edit a secret in her own editor, through a file that does not outlive the command.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { getOperatingSystem } from '@lockstep/platform/operating-system';
import { createPrivateFolder, removePrivateFolder } from '@lockstep/platform/private-folder';
import { createLocalError } from '../../program/failure.ts';
import type { Terminal } from '../../program/terminal.ts';
import { readTextFile } from '../../program/text-input.ts';

const endingSignals: readonly NodeJS.Signals[] = ['SIGHUP', 'SIGINT', 'SIGQUIT', 'SIGTERM'];

/**
 * Opens `text` in the editor that `VISUAL` or `EDITOR` names, and returns what the user saved. The file has a private
 * folder, which also receives the editor's swap and backup files.
 *
 * @param fileName - Its extension selects the editor's highlighting.
 * @throws {CliError} If the editor fails.
 */
export async function editText(terminal: Terminal, fileName: string, text: string): Promise<string> {
  const { VISUAL, EDITOR } = terminal.environment;
  const commandLine = VISUAL || EDITOR || (getOperatingSystem() === 'windows' ? 'notepad' : 'vi');
  let folder: string | undefined;
  let editor: ChildProcess | undefined;
  const cleanUp = (): void => {
    if (folder !== undefined) removePrivateFolder(folder);
    for (const signal of endingSignals) process.off(signal, onSignal);
    process.off('exit', cleanUp);
  };
  const endWith = (signal: NodeJS.Signals): void => {
    cleanUp();
    // A core dump would write the secret to disk.
    process.kill(process.pid, signal === 'SIGQUIT' ? 'SIGTERM' : signal);
  };
  const onSignal = (signal: NodeJS.Signals): void => {
    // Some editors use Ctrl-C as a command, so the editor decides. A terminal has sent it the signal already.
    const isKeyboardSignal = signal === 'SIGINT' || signal === 'SIGQUIT';
    if (!isKeyboardSignal || terminal.isInteractive !== true) editor?.kill(signal);
    if (!isKeyboardSignal) endWith(signal);
  };
  for (const signal of endingSignals) process.on(signal, onSignal);
  process.on('exit', cleanUp);

  try {
    const { path, isInMemory } = createPrivateFolder('lockstep-edit-', terminal.environment);
    folder = path;
    if (!isInMemory)
      terminal.printError(
        `This system has no folder in memory, so the secret is in ${dirname(path)} while you edit it.\n`,
      );
    const file = join(folder, fileName);
    writeFileSync(file, text, { mode: 0o600 });
    editor = startEditor(commandLine, file, terminal);
    const [code, signal] = await once(editor, 'exit');
    if (signal === 'SIGINT') endWith(signal);
    if (code === 0) return readTextFile(file);
    throw createLocalError(
      `the editor "${commandLine}" failed, so nothing was saved`,
      'To choose another editor, set EDITOR to an installed program, with any arguments, as in EDITOR="code --wait".',
    );
  } finally {
    cleanUp();
  }
}

/** As in Git, a shell reads the editor's command line, so that it can have arguments. */
function startEditor(commandLine: string, file: string, { environment, homeDirectory }: Terminal): ChildProcess {
  const options = { stdio: 'inherit', env: environment } as const;
  // cmd.exe searches its current folder first, where a cloned repository could have a notepad.cmd.
  return getOperatingSystem() === 'windows'
    ? spawn(`${commandLine} "${file}"`, { ...options, shell: true, cwd: homeDirectory })
    : spawn('/bin/sh', ['-c', `exec ${commandLine} "$1"`, 'sh', file], options);
}
