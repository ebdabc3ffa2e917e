import { expect, onTestFinished, test, vi } from 'vitest';
import { startProgress } from './progress.ts';

test('prints the sizes, then the next step, and nothing before five seconds or after its end', () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const lines: string[] = [];
  {
    using progress = startProgress({ printError: (line) => lines.push(line) }, 'uploading', 3 * 2 ** 20, 'waiting');
    for (const mebibytes of [1, 2]) {
      progress.add(mebibytes * 2 ** 20);
      vi.advanceTimersByTime(5_000);
    }
  }
  vi.advanceTimersByTime(5_000);
  expect(lines).toEqual(['uploading: 1 of 3 MiB (5 s)\n', 'waiting (10 s)\n']);
});
