// Runs vitest and writes the counts to a file. Usage: node scripts/unit-tests.ts RESULT-FILE [PATH …]
import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join, relative } from 'node:path';
import { parseArgs } from 'node:util';
import { type Reporter, startVitest, type TestModule } from 'vitest/node';
import { defaultSuites, suiteFolders } from './ci/steps.ts';
import { getWorkspaceMember } from './source-tree.ts';
import { getTestLogFolder, listSuiteTestFiles } from './test-suites.ts';

/** Contents of the result file. `skipped` has the name and reason of each skipped test. */
export interface UnitTestCounts {
  readonly passed: number;
  readonly failed: number;
  readonly skipped: readonly string[];
}

interface Failure {
  readonly message: string;
  readonly stack?: string | undefined;
  readonly diff?: string | undefined;
}

/** Maximum number of stack frames printed per failure. */
const stackLinesMax = 6;
const diffLinesMax = 40;

function printFailure(location: string, { message, stack, diff }: Failure): void {
  console.log(`FAILED  ${location}\n        ${message.split('\n').slice(0, diffLinesMax).join('\n        ')}`);
  if (diff !== undefined) console.log(indent(diff, diffLinesMax));
  const frames = (stack ?? '')
    .split('\n')
    .filter((line) => /^\s*at /.test(line) && !/node_modules|<anonymous>/.test(line));
  if (frames.length > 0) console.log(indent(frames.join('\n').replaceAll(`${process.cwd()}/`, ''), stackLinesMax));
}

function indent(text: string, linesMax: number): string {
  const lines = text.split('\n').map((line) => `        ${line.trimEnd()}`);
  return lines.slice(0, linesMax).join('\n');
}

/**
 * Formats a skipped test as `name: reason`, with `note` as the reason. If there is no note and the test's name already
 * contains a reason, returns the name unchanged.
 */
function formatSkip(name: string, note: string | undefined): string {
  return note === undefined && name.includes(': ') ? name : `${name}: ${note ?? 'no reason given'}`;
}

function countModule(module: TestModule): UnitTestCounts {
  const file = relative(process.cwd(), module.moduleId);
  let passed = 0;
  let failed = 0;
  const skipped: string[] = [];
  const isUnfinished = module.state() === 'queued' || module.state() === 'pending';
  for (const error of isUnfinished ? [{ message: 'did not finish' }] : module.errors()) {
    failed += 1;
    printFailure(file, error);
  }
  for (const suite of module.children.allSuites()) {
    for (const error of suite.errors()) {
      failed += 1;
      printFailure(`${file} > ${suite.fullName}`, error);
    }
  }
  for (const test of module.children.allTests()) {
    const result = test.result();
    const name = `${file} > ${test.fullName}`;
    if (result.state === 'passed') passed += 1;
    else if (result.state === 'skipped') skipped.push(formatSkip(name, result.note));
    else {
      failed += 1;
      const errors = result.errors ?? [{ message: 'did not finish' }];
      for (const error of errors) printFailure(name, error);
    }
  }
  const tally = [
    `${passed} passed`,
    failed > 0 ? `${failed} failed` : '',
    skipped.length > 0 ? `${skipped.length} skipped` : '',
  ];
  // Many files start their nodes while they are imported.
  const { collectDuration, duration } = module.diagnostic();
  const seconds = ((collectDuration + duration) / 1000).toFixed(1);
  const { cpuSeconds } = module.meta();
  const parts = [...tally, `${seconds} s`, cpuSeconds === undefined ? '' : `${cpuSeconds.toFixed(1)} CPU s`];
  console.log(`${failed > 0 ? 'FAIL' : 'ok  '}  ${file}  ${parts.filter((part) => part !== '').join(', ')}`);
  if (failed > 0) saveNodeLogs(getTestLogFolder(module.moduleId), join('dist', 'test-logs', file));
  return { passed, failed, skipped };
}

function saveNodeLogs(from: string, to: string): void {
  if (!existsSync(from)) return;
  rmSync(to, { recursive: true, force: true });
  cpSync(from, to, { recursive: true });
  console.log(`      the nodes' logs are in ${to}`);
}

function createReporter(resultFile: string): Reporter {
  const counts: UnitTestCounts[] = [];
  const reported = new Set<string>();
  const count = (module: TestModule): void => {
    if (reported.has(module.moduleId)) return;
    reported.add(module.moduleId);
    counts.push(countModule(module));
  };
  return {
    onTestCaseAnnotate: (test, { message }) => console.log(`      ${test.name}: ${message}`),
    onTestModuleEnd: count,
    onTestRunEnd: (modules, unhandled) => {
      modules.forEach(count);
      for (const error of unhandled) printFailure('outside of any test', error);
      const total: UnitTestCounts = {
        passed: counts.reduce((sum, module) => sum + module.passed, 0),
        failed: counts.reduce((sum, module) => sum + module.failed, unhandled.length),
        skipped: counts.flatMap((module) => module.skipped),
      };
      writeFileSync(resultFile, JSON.stringify(total));
    },
  };
}

type FileCoverage = Record<'lines' | 'branches', { readonly covered: number; readonly total: number }>;

function printCoverageByPackage(): void {
  const summary: Record<string, FileCoverage> = JSON.parse(readFileSync('dist/coverage/coverage-summary.json', 'utf8'));
  console.log(`${'coverage'.padEnd(18)}    lines branches`);
  for (const [name, files] of Map.groupBy(Object.entries(summary), ([file]) =>
    getWorkspaceMember(relative('.', file)),
  )) {
    const percent = (kind: keyof FileCoverage): string => {
      const covered = files.reduce((sum, [, file]) => sum + file[kind].covered, 0);
      const total = files.reduce((sum, [, file]) => sum + file[kind].total, 0);
      return (total === 0 ? '-' : `${((100 * covered) / total).toFixed(1)}%`).padStart(9);
    };
    console.log(`${name.padEnd(18)}${percent('lines')}${percent('branches')}`);
  }
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { coverage: { type: 'boolean', default: false } },
});
const [resultFile, ...paths] = positionals;
if (resultFile === undefined) {
  console.error('usage: node scripts/unit-tests.ts RESULT-FILE [PATH …]');
  process.exit(2);
}
// Unit and integration tests wait about half of the time. The other suites run clusters, whose idle nodes each use a
// tenth of a core. Two such files on a core leave no time to start a node or to send heartbeats.
const waitingSuites = new Set([...defaultSuites, 'slow', 'extended-slow']);
const clusterFiles = listSuiteTestFiles(Object.keys(suiteFolders).filter((suite) => !waitingSuites.has(suite)));
const filesPerCore = clusterFiles.some((file) => paths.some((path) => file.includes(path))) ? 1 : 2;
const vitest = await startVitest('test', paths, {
  run: true,
  watch: false,
  coverage: { enabled: values.coverage },
  reporters: [createReporter(resultFile)],
  maxWorkers: filesPerCore * availableParallelism(),
});
await vitest.close();
if (values.coverage) printCoverageByPackage();
