import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';

/** Runs `npm run simulate -- server` with the arguments, in a new process. */
function runSimulation(args: string): Promise<{ readonly code: unknown; readonly output: string }> {
  const command = [join(import.meta.dirname, '../simulator/main.ts'), 'server', ...args.split(' ')];
  return new Promise((resolve) => {
    execFile(process.execPath, command, { maxBuffer: 2 ** 28 }, (error, stdout, stderr) =>
      resolve({ code: error === null ? 0 : error.code, output: stdout + stderr }),
    );
  });
}

const listTraces = ({ output }: { output: string }): readonly string[] => output.match(/^seed \d+: trace \w+/gm) ?? [];

test('a seed has the same trace in another process, whichever seeds ran before it', async () => {
  const first = await runSimulation('--seeds 9,10,18 --rounds 1 --steps 15');
  const second = await runSimulation('--seeds 10,18 --rounds 1 --steps 15 --leaks');
  expect(second.output).not.toContain('nondeterminism');
  expect(new Set(listTraces(first).map((line) => line.slice(-16))).size).toBe(3);
  expect(listTraces(second)).toEqual(listTraces(first).slice(1));
});

test('shrinks a failure, and prints the command that replays it', async () => {
  const runPrinted = (text: string) => runSimulation(/npm run simulate -- server (.+)/.exec(text)![1]!);
  const search = await runSimulation('--mutant request-body-logged --nodes 1 --rounds 1 --steps 12');
  // The same seed also runs without the mutant, and must pass.
  expect(search.output).toMatch(/--shrink secret-exposed\/log\nseed .* kv\nseed \d+ detects/);
  const { output } = await runPrinted(search.output);
  expect(output.match(/^ {2}step /gm)?.length).toBeLessThanOrEqual(2);
  const replay = await runPrinted(output);
  expect(replay.output).toContain('VIOLATION secret-exposed/log');
});

test('--complete fails for a kind of fact without an operation or a reason', async () => {
  const { code, output } = await runSimulation('--only kv --seeds 1 --nodes 1 --rounds 1 --complete');
  expect(output).toMatch(/^FAILED .*totp: keyDeleted/m);
  expect(output).not.toMatch(/^FAILED .*kv: secretWritten/m);
  expect(output).not.toContain('remove from unreached-facts.ts');
  expect(code).toBe(1);
});
