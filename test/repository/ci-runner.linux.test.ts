import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { countTests } from '../../scripts/ci/execute-step.ts';
import type { Status } from '../../scripts/ci/status.ts';
import type { Step } from '../../scripts/ci/step.ts';

/** Creates a repository whose steps are named a, b, c and so on. */
function createCheckout(...rows: readonly Partial<Step>[]) {
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-ci-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const root = join(folder, 'checkout');
  mkdirSync(root);
  const env = { PATH: process.env['PATH'], NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'], HOME: folder };
  const options = { cwd: root, encoding: 'utf8', env: { ...env, LOCKSTEP_SHORT: '1' } } as const;
  const sh = (command: string) => execFileSync('sh', ['-c', command], options).trim();
  const tree = sh('git init -q && echo 1 >source && git add . && git write-tree');
  const defaults = { part: 'all', tier: 'gate', command: 'true', limitMinutes: 5, tools: [] };
  const steps = rows.map((row, at) => ({ ...defaults, name: 'abcdef'[at], ...row }));
  const main = join(folder, 'main.mjs');
  writeFileSync(
    main,
    `const { runCommand } = await import(${JSON.stringify(new URL('../../scripts/ci/command.ts', import.meta.url))});
    process.exitCode = await runCommand(process.cwd(), ${JSON.stringify(steps)}, process.argv.slice(2));`,
  );
  const run = (...args: string[]) => spawnSync(process.execPath, [main, ...args], options);
  const readStatus = (): Status => JSON.parse(run('status', '--json').stdout);
  const listStates = () => readStatus().steps.map(({ state }) => state);
  const start = () => spawn(process.execPath, [main, 'full'], options);
  return { folder, tree, sh, run, start, readStatus, listStates };
}

const ended = (status: number, text: string) => ({ status, stdout: expect.stringContaining(text) });

test.each([
  [[], true, 1, 0],
  [[], false, 0, 1],
  [['1 passed, 0 failed', '5 passed, 2 failed'], true, 5, 2],
  [['5 passed, 0 failed'], false, 5, 1],
  [['0 passed, 0 failed'], true, 0, 1],
  [['skipped (allowed)  a', '5 passed, 0 failed, 3 skipped'], true, 5, 2],
])('counts the output %j with success %s', (lines, hasSucceeded, passed, failed) => {
  expect(countTests(lines, hasSucceeded)).toMatchObject({ passed, failed });
});

test('stops its steps when interrupted, resumes a tier, and repeats the plain gate and a named step', async () => {
  const { folder, sh, run, start, listStates } = createCheckout(
    { command: 'printf a >>../runs; echo "3 passed, 0 failed"' },
    { command: '[ -e ../started ] || flock ../lock sh -c "touch ../started; sleep 600"' },
  );
  const runner = start();
  await expect.poll(() => existsSync(join(folder, 'started'))).toBe(true);
  runner.kill('SIGINT');
  expect(await once(runner, 'exit')).toEqual([130, null]);
  sh('flock --timeout 30 ../lock true');
  expect(listStates()).toEqual(['passed', 'not run']);
  expect(run('full')).toMatchObject(ended(0, '\n4 passed, 0 failed\n'));
  expect(sh('cat ../runs')).toBe('a');
  expect([run().status, run('a').status, sh('cat ../runs')]).toEqual([0, 0, 'aaa']);
});

test('prints the ten costliest files of all steps before the totals', () => {
  const print = (seconds: string) =>
    `for n in ${seconds}; do echo "ok    $n.test.ts  1 passed, 99.0 s, $n.5 CPU s"; done`;
  const { stdout } = createCheckout({ command: print('1 3 5 7 9 11') }, { command: print('2 4 6 8 10 12') }).run();
  const costliest = [12, 11, 10, 9, 8, 7, 6, 5, 4, 3].map((n) => `${n}.5 CPU s  ${n}.test.ts`);
  expect(stdout.trim().split(/\n */).slice(-12)).toEqual(['== costliest files', ...costliest, '2 passed, 0 failed']);
});

test("prints the CPU time of a step's processes, and not the time for which they wait", () => {
  const spin = `${process.execPath} -e 'while (process.cpuUsage().user < 1e6);'`;
  const { stdout } = createCheckout({ command: `${spin}; true` }, { command: 'sleep 1' }).run();
  expect(stdout).toMatch(/^== a: .* s, [1-9]\d* CPU s$/m);
  expect(stdout).toMatch(/^== b: .* s, 0 CPU s$/m);
});

test('fails a step at its time limit, and does not run a step whose tool is missing', () => {
  const { run, listStates } = createCheckout(
    { command: 'trap "exit 0" TERM; sleep 600', limitMinutes: 0.005 },
    { tools: ['pkits'] },
    { command: '[ -z "$LOCKSTEP_SHORT" ]' },
  );
  const summary = 'b: not run: needs pkits: run `.ci/run setup b`\na: FAIL  stopped at the time limit of 0.005 min';
  expect(run()).toMatchObject(ended(1, `${summary}\n1 passed, 2 failed\n`));
  expect(listStates()).toEqual(['failed', 'not run', 'passed']);
});

test('requires an explanation of each earlier failure, and keeps it through an import', () => {
  const { folder, sh, run } = createCheckout({ command: '[ -e ../fixed ]' }, { tier: 'separate' });
  expect([run().status, run().status]).toEqual([1, 1]);
  sh('touch ../fixed');
  expect(run('full').status).toBe(0);
  writeFileSync(join(folder, 'results'), run('export').stdout);
  run('explain', 'a', 'the disk was full');
  expect(run('status')).toMatchObject(ended(1, 'unexplained failures: 1'));
  run('explain', 'a', 'the disk was still full');
  run('import', '../results');
  expect(run('status')).toMatchObject(ended(0, 'the disk was full'));
});

test.each([
  ['a changed file', 'echo 2 >source', 'true'],
  ['an untracked file', 'touch new', 'true'],
  ['a deleted file', 'rm source', 'true'],
  ['a change during the step', 'true', 'touch new'],
  ['a change that is reverted during the step', 'true', 'echo 2 >source; echo 1 >source'],
])('does not credit the clean tree after %s', (_, change, command) => {
  const { tree, sh, run, readStatus } = createCheckout({ command });
  sh(change);
  expect(run().stdout).toContain('\n1 passed, 0 failed\n');
  sh('echo 1 >source; rm -f new');
  expect(readStatus()).toMatchObject({ tree, hasPassed: false, steps: [{ state: 'not run' }] });
});

test.each(['echo 2 >source', 'echo 2 >source; echo 1 >source'])('fails a tier if a step runs `%s`', (command) => {
  expect(createCheckout({}, { command }).run('full')).toMatchObject(ended(1, 'working tree: the files changed'));
});

test('imports the results of a copy without a repository, and nothing from an invalid file', () => {
  const source = createCheckout({});
  const target = createCheckout({});
  source.sh('rm -rf .git');
  for (const { sh } of [source, target]) sh('echo .lockstep >.gitignore');
  source.run();
  const exported = join(source.folder, 'results');
  writeFileSync(exported, source.run('export').stdout);
  const [valid] = JSON.parse(readFileSync(exported, 'utf8'));
  const invalid = { tree: '../x', step: '../x', command: 'true --short', failed: -1, passed: 0, finishedMs: 8e15 };
  for (const [field, value] of Object.entries(invalid)) {
    writeFileSync(join(target.folder, 'bad'), JSON.stringify([valid, { ...valid, [field]: value }]));
    expect(target.run('import', '../bad')).toMatchObject({
      status: 2,
      stderr: expect.stringContaining(`bad: ${field}`),
    });
  }
  expect(target.listStates()).toEqual(['not run']);
  expect([target.run('import', exported).status, target.run('status').status]).toEqual([0, 0]);
});
