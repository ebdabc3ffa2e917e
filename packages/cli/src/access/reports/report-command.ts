import type { JsonObject } from '@lockstep/client/client';
import { Option } from 'commander';
import type { CommandSession } from '../../program/command.ts';
import { createLocalError } from '../../program/failure.ts';
import { formatJson } from '../../program/output.ts';
import type { Terminal } from '../../program/terminal.ts';
import { isTruncated, pageItemsMax, tableRowsDefault } from './read-report.ts';

export interface LimitOption {
  readonly limit?: number;
}

export function createLimitOption(): Option {
  const defaults = `default: ${tableRowsDefault}, or ${pageItemsMax} in JSON`;
  return new Option('--limit <rows>', `the length of each list, or "all" (${defaults})`).argParser((text) => {
    if (!/^(all|[1-9]\d{0,8})$/.test(text)) throw createLocalError('--limit must be a positive number, or all');
    return text === 'all' ? Number.POSITIVE_INFINITY : Number(text);
  });
}

export function resolveLimit({ format }: CommandSession, { limit }: LimitOption = {}): number {
  return limit ?? (format === 'json' ? pageItemsMax : tableRowsDefault);
}

/** Prints a report as JSON or as `text`. */
export function printReport({ terminal, format }: CommandSession, report: JsonObject, text: string): void {
  terminal.print(format === 'json' ? formatJson(report) : text);
  if (isTruncated(report)) terminal.printError('Some lists are shortened. Use --limit=all for every row.\n');
}

/** Returns the argument, or for `-` the text on stdin. This keeps a token out of the shell's history. */
export async function readNameArgument(terminal: Terminal, argument: string): Promise<string> {
  const name =
    argument === '-'
      ? (await (terminal.promptHidden?.('Token or name (will be hidden): ') ?? terminal.readStdin())).trim()
      : argument;
  if (name === '') throw createLocalError('the name is empty');
  return name;
}
