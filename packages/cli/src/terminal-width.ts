// Fits text to the terminal. The tables of Vault's commands do not use this module: scripts parse them by line, also
// through the terminal of `kubectl exec -t`.
import { AsyncLocalStorage } from 'node:async_hooks';
import { formatMultiColumnTable, type TableOptions, wrapText } from '@lockstep/reports/text-table';
import type { Terminal } from './terminal.ts';

/** The width for the running command, so that no formatter between a command and its tables has to pass it on. */
const commandWidth = new AsyncLocalStorage<number>();

export function withTerminalWidth<T>({ width }: Terminal, runCommand: () => T): T {
  return width === undefined ? runCommand() : commandWidth.run(width, runCommand);
}

/** Formats a table that fits the terminal. In a pipe or file, each row is one line. */
export function formatFittedTable(
  headings: readonly string[],
  rows: readonly (readonly string[])[],
  details: TableOptions['details'] = [],
): string {
  return formatMultiColumnTable(headings, rows, { width: commandWidth.getStore(), details });
}

const resultWidth = 9;

/** Returns the lines of a check's result. The next step is not wrapped, because it is often a command to copy. */
export function listResultLines(result: string, message: string, nextStep = ''): readonly string[] {
  const lines = wrapText(message, (commandWidth.getStore() ?? Infinity) - resultWidth);
  return [...lines, ...(nextStep === '' ? [] : [`→ ${nextStep}`])].map(
    (line, at) => (at === 0 ? result : '').padEnd(resultWidth) + line,
  );
}
