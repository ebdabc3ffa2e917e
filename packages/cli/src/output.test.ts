import { readOwnThreadCpuMs } from '@lockstep/contract/cpu-time.fixture';
import { expect, test } from 'vitest';
import { formatPrintable } from './output.ts';

test('prints untrusted text on one line, also after a megabyte of spaces', () => {
  const start = readOwnThreadCpuMs();
  expect(formatPrintable(`${' '.repeat(1_000_000)}a \r\n\n b\u001B`).trim()).toBe('a b?');
  expect(readOwnThreadCpuMs() - start).toBeLessThan(2_000);
});
