// Runs the static checks beside the unit and integration suites or the given paths. With --suite, runs only tests.
import { chmodSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { parseArgs } from 'node:util';
import { defaultSuites, suiteFolders } from './ci/steps.ts';
import { isolateNetwork } from './isolate-network.ts';
import { runStep, type CommandStep, type StepResult, signalRunningSteps } from './run-step.ts';
import { allowedSkipCountsByFile, listSuiteTestFiles, needsNetworkNamespace } from './test-suites.ts';
import type { UnitTestCounts } from './unit-tests.ts';

const root = join(import.meta.dirname, '..');
/** Timeout for the whole test run, after which it is assumed to hang. */
const testsTimeoutMs = 60 * 60_000;
/** Also only detects a hang: a type check can take several minutes on a busy machine. */
const checkTimeoutMs = 20 * 60_000;

function toolPath(name: string): string {
  return join(root, 'node_modules', '.bin', name);
}

function checkSteps(env: NodeJS.ProcessEnv): readonly CommandStep[] {
  const check = { timeoutMs: checkTimeoutMs, env, output: 'onFailure' } as const;
  return [
    {
      ...check,
      name: 'types and lint',
      command: toolPath('oxlint'),
      args: ['--type-aware', '--type-check', '-c', 'oxlint.json', '--deny-warnings'],
      // Each thread of the checker computes the shared types again, and the tests need the other cores.
      env: { GOMAXPROCS: String(Math.ceil(availableParallelism() / 2)), ...env },
    },
    { ...check, name: 'format', command: toolPath('biome'), args: ['format', '--colors=off', '--reporter=summary'] },
  ];
}

function formatResult(result: StepResult): string {
  if (result.kind === 'not-started') return `did not start: ${result.reason}`;
  return result.kind === 'timed-out' ? `stopped after ${result.seconds} s` : `${result.seconds} s`;
}

async function runCheck(step: CommandStep): Promise<boolean> {
  const result = await runStep(step);
  const passed = result.kind === 'exited' && result.code === 0;
  console.log(`${passed ? 'ok  ' : 'FAIL'}  ${step.name}, ${formatResult(result)}`);
  return passed;
}

async function runTests(env: NodeJS.ProcessEnv, resultFile: string, paths: readonly string[]): Promise<UnitTestCounts> {
  const args = [join(root, 'scripts', 'unit-tests.ts'), resultFile, ...paths];
  const result = await runStep({
    name: 'tests',
    command: process.execPath,
    args,
    timeoutMs: testsTimeoutMs,
    env,
    output: 'live',
  });
  const counts = readCounts(resultFile);
  if (counts === undefined) {
    console.log(`FAIL  the tests ended without a result, ${formatResult(result)}`);
    return { passed: 0, failed: 1, skipped: [] };
  }
  const isEmpty = counts.passed + counts.failed + counts.skipped.length === 0;
  const hasCompleted = result.kind === 'exited' && (result.code === 0 || counts.failed > 0) && !isEmpty;
  if (!hasCompleted)
    console.log(`FAIL  ${isEmpty ? 'no test ran' : 'the test runner failed'}, ${formatResult(result)}`);
  return { ...counts, failed: counts.failed + (hasCompleted ? 0 : 1) };
}

function readCounts(file: string): UnitTestCounts | undefined {
  try {
    return JSON.parse(readFileSync(file, 'utf8'));
  } catch {
    // The result file is missing or truncated, so the runner crashed.
    return undefined;
  }
}

function stopOnSignal(temporary: string): void {
  for (const [signal, code] of [
    ['SIGINT', 130],
    ['SIGTERM', 143],
    ['SIGHUP', 129],
  ] as const) {
    process.on(signal, () => {
      signalRunningSteps('SIGKILL');
      rmSync(temporary, { recursive: true, force: true });
      process.exit(code);
    });
  }
}

/** Prints one line per skipped test. `.ci/run` counts the lines that are marked as allowed. */
function printSkips(lines: readonly string[]): void {
  for (const [file, skips] of Map.groupBy(lines, (line) => line.slice(0, line.indexOf(' > ')))) {
    const label = skips.length <= (allowedSkipCountsByFile[file] ?? 0) ? 'skipped (allowed)' : 'skipped';
    for (const line of skips) console.log(`${label}  ${line}`);
  }
}

/** Parses the command line. Exits with code 2 if an option, a suite or a path is unknown. */
function parseCommandLine(): {
  readonly hasChecks: boolean;
  readonly isIsolated: boolean;
  readonly runnerArgs: readonly string[];
  readonly workers: string | undefined;
} {
  try {
    const { values, positionals } = parseArgs({
      allowPositionals: true,
      options: {
        suite: { type: 'string', multiple: true },
        coverage: { type: 'boolean' },
        workers: { type: 'string' },
      },
    });
    const suites = values.suite ?? defaultSuites;
    const unknown = suites.find((suite) => !Object.hasOwn(suiteFolders, suite));
    if (unknown !== undefined) throw new Error(`unknown suite "${unknown}"`);
    const files = listSuiteTestFiles(Object.keys(suiteFolders));
    const unmatched = positionals.find((path) => !files.some((file) => file.includes(relative('.', path))));
    if (unmatched !== undefined) throw new Error(`no test file matches "${unmatched}"`);
    const paths = positionals.length > 0 ? positionals : listSuiteTestFiles(suites);
    return {
      hasChecks: values.suite === undefined,
      isIsolated: files.some(
        (file) => needsNetworkNamespace(file) && paths.some((path) => file.includes(relative('.', path))),
      ),
      workers: values.workers,
      runnerArgs: values.coverage === true ? ['--coverage', ...paths] : paths,
    };
  } catch (error) {
    console.error(`${String(error)}\nusage: npm test -- [--suite NAME]… [--coverage] [--workers N] [PATH…]`);
    return process.exit(2);
  }
}

async function main(): Promise<number> {
  process.chdir(root);
  const { hasChecks, isIsolated, runnerArgs, workers } = parseCommandLine();
  if (isIsolated) isolateNetwork();
  // The temporary folder of macOS is too long for a socket's path, and lies behind a symbolic link.
  const parent = process.platform === 'darwin' ? '/private/tmp' : tmpdir();
  const temporary = mkdtempSync(join(parent, 'lockstep-test-'));
  // Make the directory world-writable, like /tmp. When the tests run as root, the test databases run as another user.
  chmodSync(temporary, 0o1777);
  stopOnSignal(temporary);
  // Keep all temporary files in one directory, which is removed at the end.
  const env: NodeJS.ProcessEnv = { ...process.env, NO_COLOR: '1', TMPDIR: temporary };
  delete env['FORCE_COLOR'];
  if (workers !== undefined) env['LOCKSTEP_REQUEST_WORKERS'] = workers;
  try {
    const [tests, ...checks] = await Promise.all([
      runTests(env, join(temporary, 'result.json'), runnerArgs),
      ...(hasChecks ? checkSteps(env).map(runCheck) : []),
    ]);
    const passed = tests.passed + checks.filter((passed) => passed).length;
    const failed = tests.failed + checks.filter((passed) => !passed).length;
    if (checks.includes(false)) console.log('FAIL  a static check failed; its output is above');
    printSkips(tests.skipped);
    console.log(
      `${passed} passed, ${failed} failed${tests.skipped.length > 0 ? `, ${tests.skipped.length} skipped` : ''}`,
    );
    return failed > 0 || tests.passed === 0 ? 1 : 0;
  } finally {
    rmSync(temporary, { recursive: true, force: true });
  }
}

process.exitCode = await main();
