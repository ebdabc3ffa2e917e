import { expect, test } from 'vitest';
import { runSimulation } from './run-command.fixture.ts';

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
