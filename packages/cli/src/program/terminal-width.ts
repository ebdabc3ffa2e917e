// Fits tables and lines to the terminal of the running command.
import { AsyncLocalStorage } from 'node:async_hooks';
import { toSingleLine } from '@lockstep/reports/control-characters';
import { formatMultiColumnTable, type TableOptions, wrapText } from '@lockstep/reports/text-table';
import type { Terminal } from './terminal.ts';

/**
 * The width for the running command, so that no formatter between a command and its tables has to pass it on. It is
 * undefined for a pipe or a file, and infinite for a terminal that reports no size.
 */
const commandWidth = new AsyncLocalStorage<number>();

const isTerminal = (): boolean => commandWidth.getStore() !== undefined;

export function withTerminalWidth<T>({ width, isStdoutTty }: Terminal, runCommand: () => T): T {
  return width === undefined && isStdoutTty !== true ? runCommand() : commandWidth.run(width ?? Infinity, runCommand);
}

/** Formats a cell of a table or an entry of a list. On a terminal, a line end in it cannot start a false row. */
export function formatCell(text: string): string {
  return isTerminal() ? toSingleLine(text) : text;
}

/** Formats a table of Vault's commands. Scripts parse it by line, also through the terminal of `kubectl exec -t`. */
export function formatUnwrappedTable(headings: readonly string[], rows: readonly (readonly string[])[]): string {
  return formatMultiColumnTable(headings, rows, { isTerminal: isTerminal() });
}

/** Formats a table that fits the terminal. In a pipe or file, each row is one line. */
export function formatFittedTable(
  headings: readonly string[],
  rows: readonly (readonly string[])[],
  details: TableOptions['details'] = [],
): string {
  return formatMultiColumnTable(headings, rows, { width: commandWidth.getStore(), isTerminal: isTerminal(), details });
}

const resultWidth = 9;

/** Returns the lines of a check's result. The next step is not wrapped, because it is often a command to copy. */
export function listResultLines(result: string, message: string, nextStep = ''): readonly string[] {
  const lines = wrapText(formatCell(message), (commandWidth.getStore() ?? Infinity) - resultWidth);
  return [...lines, ...(nextStep === '' ? [] : [`→ ${formatCell(nextStep)}`])].map(
    (line, at) => (at === 0 ? result : '').padEnd(resultWidth) + line,
  );
}
