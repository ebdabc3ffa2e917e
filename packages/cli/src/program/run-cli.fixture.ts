import { run } from './program.ts';
import type { Terminal } from './terminal.ts';

/** Creates a terminal that has no input and discards output. */
export function createTerminal(homeDirectory: string, environment: Terminal['environment']): Terminal {
  const ignore = (): void => undefined;
  return {
    print: ignore,
    printError: ignore,
    readStdin: async () => '',
    promptHidden: undefined,
    environment,
    homeDirectory,
  };
}

export interface CliResult {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

/** Runs the CLI in this process. A string is split at spaces. */
export async function runCli(line: string | readonly string[], terminal: Terminal): Promise<CliResult> {
  let out = '';
  let err = '';
  const code = await run(typeof line === 'string' ? line.split(' ') : line, {
    ...terminal,
    print: (text) => (out += text),
    printError: (text) => (err += text),
  });
  return { code, out, err };
}
