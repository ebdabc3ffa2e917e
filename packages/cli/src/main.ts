#!/usr/bin/env node
import { homedir } from 'node:os';
import { stdin } from 'node:process';
import { text } from 'node:stream/consumers';
import { promptHidden } from './prompt-hidden.ts';
import { openUrl } from './open-url.ts';
import { run } from './program.ts';
import type { Terminal } from './terminal.ts';

const terminal: Terminal = {
  print: (line) => process.stdout.write(line),
  printError: (line) => process.stderr.write(line),
  readStdin: () => text(stdin),
  promptHidden: stdin.isTTY ? promptHidden : undefined,
  openUrl,
  environment: process.env,
  homeDirectory: homedir(),
};

// A closed pipe, as with `| head`, is not an error.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  process.exit(error.code === 'EPIPE' ? 0 : 1);
});

process.exitCode = await run(process.argv.slice(2), terminal);
