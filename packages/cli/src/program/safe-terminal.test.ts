import { describe, expect, it } from 'vitest';
import { formatColumn, formatJson, formatTable, printField } from './output.ts';
import { createTerminal, runCli } from './run-cli.fixture.ts';
import { createSafeTerminal } from './safe-terminal.ts';
import type { Terminal } from './terminal.ts';
import { formatFittedTable, formatUnwrappedTable, withTerminalWidth } from './terminal-width.ts';

const forged = 'a\u001B[2K\r\u009B\u202Eb';

/** Returns what `write` sends to stdout, to stderr and as questions. */
function capture(isTty: boolean, write: (terminal: Terminal) => unknown): string {
  let output = '';
  const print = (text: string): void => {
    output += text;
  };
  const prompt = async (question: string): Promise<string> => (output += question);
  const streams = { print, printError: print, prompt, promptHidden: prompt, isStdoutTty: isTty, isStderrTty: isTty };
  const terminal = createSafeTerminal({ ...createTerminal('/nonexistent', {}), ...streams });
  withTerminalWidth(terminal, () => write(terminal));
  return output;
}

it.each(['print', 'printError', 'prompt', 'promptHidden'] as const)('replaces control characters in %s', (method) => {
  expect(capture(true, (terminal) => terminal[method]?.(`${forged}\tc\r\n`))).toBe('a?[2K???b\tc\r\n');
});

it("keeps a field's name on one line in an error", () => {
  const hint = String.raw`It has: a\nb.`;
  const selectMissing = (terminal: Terminal): void => printField(terminal, { 'a\nb': '' }, 'c');
  expect(() => capture(true, selectMissing)).toThrow(expect.objectContaining({ hint }));
});

it('protects the output of a command', async () => {
  const terminal = { ...createTerminal('/nonexistent', {}), isStdoutTty: true };
  expect((await runCli([forged], terminal)).err).toContain("unknown command 'a?[2K???b'");
});

it('keeps the bytes in a pipe and with --field', () => {
  expect(capture(false, ({ print }) => print(forged))).toBe(forged);
  expect(capture(false, ({ printError }) => printError(forged))).toBe(forged);
  expect(capture(true, (terminal) => printField(terminal, { a: forged }, 'a'))).toBe(`${forged}\n`);
});

it('escapes control characters in JSON, so that its values stay the same', () => {
  const value = { a: `${forged}\u007F\u{E0041}` };
  const output = capture(true, ({ print }) => print(formatJson(value)));
  expect(output).toMatch(/^[ -~\n]+$/);
  expect(JSON.parse(output)).toEqual(value);
});

describe.each<[string, (cell: string) => string]>([
  ['a key', (cell) => formatTable([[cell, 'x']])],
  ['a value', (cell) => formatTable([['x', [cell]]])],
  ['a list', (cell) => formatColumn('Keys', [cell])],
  ['a fitted table', (cell) => formatFittedTable(['A', 'B'], [['x', cell]])],
  ["a row's details", (cell) => formatFittedTable(['A'], [['x']], [[cell]])],
  ['an unwrapped table', (cell) => formatUnwrappedTable(['A', 'B'], [['x', cell]])],
])('a line end in %s', (_name, format) => {
  it('starts no row on a terminal', () => {
    expect(capture(true, ({ print }) => print(format('a\r\nforged    row')))).toContain('a?\\nforged    row');
  });

  it('stays in a pipe', () => {
    expect(capture(false, ({ print }) => print(format('a\r\nforged    row')))).toContain('a\r\nforged    row');
  });
});

it('keeps the lines of PEM, which users copy from a table, unless other text is among them', () => {
  const pem = '-----BEGIN CERTIFICATE-----\nAAAA\nBB==\n-----END CERTIFICATE-----';
  const show = (value: string | string[]): string => capture(true, ({ print }) => print(formatTable([['a', value]])));
  expect(show(`${pem}\n${pem}\n`)).toContain(`${pem}\n${pem}\n`);
  expect(show([pem, pem])).toContain(`[${pem} ${pem}]`);
  expect(show(`${pem}\nforged    row`)).not.toContain('\nforged');
  expect(show(pem.replace('AAAA', 'forged    row'))).not.toContain('\nforged');
});
