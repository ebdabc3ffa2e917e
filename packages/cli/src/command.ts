import { Command } from 'commander';
import { type Api, openApi } from './api.ts';
import { type OutputFormat, type GlobalOptions, readFormat, readSettings } from './settings.ts';
import type { Terminal } from './terminal.ts';

/** The API client and output settings available to a command's action. */
export interface Session {
  readonly api: Api;
  readonly format: OutputFormat;
  readonly terminal: Terminal;
  /** Sets the exit code that the process uses when the command finishes. */
  readonly exitWith: (code: number) => void;
}

/** Creates a session from the running command's options. */
export type Connect = (command: Command) => Session;

export function createConnector(terminal: Terminal, exitWith: (code: number) => void): Connect {
  return (command) => {
    const options: GlobalOptions = command.optsWithGlobals();
    return { api: openApi(readSettings(options, terminal)), format: readFormat(options, terminal), terminal, exitWith };
  };
}

/** Creates a command whose help text ends with the given examples. */
export function command(name: string, summary: string, examples: readonly string[]): Command {
  const cmd = new Command(name).summary(summary).description(summary);
  return examples.length === 0
    ? cmd
    : cmd.addHelpText('after', `\nExamples:\n${examples.map((item) => `  ${item}`).join('\n')}`);
}
