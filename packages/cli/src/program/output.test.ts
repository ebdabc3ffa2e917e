import { readOwnThreadCpuMs } from '@lockstep/contract/cpu-time.fixture';
import { expect, test } from 'vitest';
import type { NodeResponse } from '../connection/node-response.ts';
import { formatPrintable, printKeys } from './output.ts';
import type { Terminal } from './terminal.ts';

test('prints untrusted text on one line, also after a megabyte of spaces', () => {
  const start = readOwnThreadCpuMs();
  expect(formatPrintable(`${' '.repeat(1_000_000)}a \r\n\n b\u001B`).trim()).toBe('a b?');
  expect(readOwnThreadCpuMs() - start).toBeLessThan(2_000);
});

test.each(['table', 'json'] as const)('prints the warning of a truncated list in the format %s', (format) => {
  const errors: string[] = [];
  const terminal: Pick<Terminal, 'print' | 'printError'> = {
    print: () => undefined,
    printError: (text) => void errors.push(text),
  };
  const response: Pick<NodeResponse, 'data' | 'warnings'> = {
    data: { keys: ['a'] },
    warnings: ['the list was truncated'],
  };
  printKeys(terminal as Terminal, response as NodeResponse, format);
  expect(errors).toEqual(['WARNING! the list was truncated\n']);
});
