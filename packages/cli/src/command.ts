import { Command } from 'commander';
import { type ApiClient, createApiClient } from './api.ts';
import { type OutputFormat, type GlobalOptions, resolveOutputFormat, resolveClientSettings } from './settings.ts';
import type { Terminal } from './terminal.ts';

/** The API client and output settings available to a command's action. */
export interface CommandSession {
  readonly api: ApiClient;
  readonly format: OutputFormat;
  readonly terminal: Terminal;
  /** Sets the exit code that the process uses when the command finishes. */
  readonly exitWith: (code: number) => void;
}

/** Creates a session from the running command's options. */
export type SessionFactory = (command: Command) => CommandSession;

export function createSessionFactory(terminal: Terminal, exitWith: (code: number) => void): SessionFactory {
  return (command) => {
    const options: GlobalOptions = command.optsWithGlobals();
    return {
      api: createApiClient(resolveClientSettings(options, terminal)),
      format: resolveOutputFormat(options, terminal),
      terminal,
      exitWith,
    };
  };
}

/** Creates a command whose help text ends with the given examples. */
export function command(name: string, summary: string, examples: readonly string[]): Command {
  const cmd = new Command(name).summary(summary).description(summary);
  return examples.length === 0
    ? cmd
    : cmd.addHelpText('after', `\nExamples:\n${examples.map((item) => `  ${item}`).join('\n')}`);
}
