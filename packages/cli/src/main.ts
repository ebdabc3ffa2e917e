#!/usr/bin/env node
import { homedir } from 'node:os';
import { isatty } from 'node:tty';
import { stdin } from 'node:process';
import { openUrl } from '@lockstep/platform/open-url';
import { promptHidden } from './program/prompt-hidden.ts';
import { run } from './program/program.ts';
import type { Terminal } from './program/terminal.ts';
import { readStdinText } from './program/text-input.ts';
import { describeUnexpectedError } from './program/unexpected-error.ts';

const terminal: Terminal = {
  print: (line) => process.stdout.write(line),
  printError: (line) => process.stderr.write(line),
  isStdoutTty: process.stdout.isTTY,
  isStderrTty: isatty(2),
  width: process.stdout.columns || undefined,
  isInteractive: stdin.isTTY && process.stdout.isTTY && process.stderr.isTTY,
  readStdin: async (options) => await readStdinText(stdin, options),
  promptHidden: stdin.isTTY ? promptHidden : undefined,
  prompt: stdin.isTTY ? prompt : undefined,
  openUrl,
  environment: process.env,
  homeDirectory: findHomeDirectory(),
};

/** A container's user may have neither `HOME` nor an entry in /etc/passwd. Docker gives such a user the home `/`. */
function findHomeDirectory(): string {
  try {
    return homedir();
  } catch {
    return '/';
  }
}

/** Reads one line from the terminal. Returns an empty string at the end of input. */
async function prompt(question: string): Promise<string> {
  process.stderr.write(question);
  const { createInterface } = await import('node:readline/promises');
  const lines = createInterface({ input: stdin });
  const first = await lines[Symbol.asyncIterator]().next();
  lines.close();
  return first.done === true ? '' : first.value;
}

// A closed pipe, as with `| head`, is not an error.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code === 'EPIPE') process.exit(0);
  terminal.printError(`Error: cannot write the output (${error.code})\n`);
  process.exit(1);
});

process.on('uncaughtException', (error) => {
  // A node that runs in this process has its own listener, which decides whether it stops.
  if (process.listenerCount('uncaughtException') > 1) return;
  terminal.printError(`Error: ${describeUnexpectedError(error, process.env)}\n`);
  process.exit(1);
});

// By default, SIGUSR1 makes Node.js open a debugger that every local user can reach.
// Log rotation tools send that signal.
process.on('SIGUSR1', () => undefined);

// Other local users can read the arguments, and an invitation stays usable while its holder types a password.
if (process.argv.some((arg) => arg.includes('lockstep-user-1.'))) process.title = 'lockstep';

// The bundle is CommonJS, which has no top-level await. A command that never finishes must not exit with 0.
// The code is not set in advance, because Commander's `help` command would exit with it.
const failUnfinished = (): void => {
  terminal.printError('Error: the command ended without a result\n');
  process.exitCode = 1;
};
process.once('beforeExit', failUnfinished);
void run(process.argv.slice(2), terminal).then((code) => {
  process.off('beforeExit', failUnfinished);
  process.exitCode = code;
});
