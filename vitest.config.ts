import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { defineConfig } from 'vitest/config';
import { dividedSuites } from './scripts/ci/gate-files.ts';
import { suiteFolders } from './scripts/ci/steps.ts';
import { listSuiteTestFiles } from './scripts/test-suites.ts';
import { pollIntervalMs, waitTimeoutMs } from './test/support/wait.ts';

const sharingSuites = ['unit', 'integration', ...dividedSuites.flatMap((one) => [one, `extended-${one}`])];
/** Each file of these suites starts up to six nodes, or shares one installation. */
const serialSuites = ['install', 'regions', 'region-drill'];
const otherSuites = Object.keys(suiteFolders).filter(
  (suite) => ![...sharingSuites, ...serialSuites, 'vm'].includes(suite),
);

/** Files share a worker, which then loads the server once, unless they change the state of the process. */
const changesProcess = /\bvi\.(mock|stub|useFake)|setFlagsFromString|process\.(chdir|umask|env(\[.*\]|\.\w+) =)/;
const { shared = [], isolated = [] } = Object.groupBy(listSuiteTestFiles(sharingSuites), (file) =>
  changesProcess.test(readFileSync(join(import.meta.dirname, file), 'utf8')) ? 'isolated' : 'shared',
);

/**
 * Modules that Node.js loads directly, which is faster than transforming them with Vite. Test files, the web console
 * and coverage runs still need Vite.
 */
const native = process.argv.includes('--coverage') ? [] : [/^(?!.*\/packages\/console\/).*(?<!\.test)\.ts$/];

// Time limits only detect hangs, and tests do not set their own. A wait fails first, because its error says more.
const limits = { testTimeout: 3 * waitTimeoutMs, hookTimeout: 3 * waitTimeoutMs };
const systemLimits = { testTimeout: 10 * waitTimeoutMs, hookTimeout: 10 * waitTimeoutMs };
const emulationLimits = { testTimeout: 20 * waitTimeoutMs, hookTimeout: 20 * waitTimeoutMs };

export default defineConfig({
  test: {
    ...limits,
    expect: { poll: { timeout: waitTimeoutMs, interval: pollIntervalMs } },
    // Unlike a setup file, a preloaded module also applies to worker threads.
    execArgv: [`--import=${new URL('scripts/loopback-only.mjs', import.meta.url).href}`],
    // The default number of request workers depends on the machine.
    env: { LOCKSTEP_REQUEST_WORKERS: process.env['LOCKSTEP_REQUEST_WORKERS'] || '0' },
    pool: 'forks',
    maxWorkers: 2,
    server: { deps: { external: native } },
    setupFiles: ['test/support/set-up-test-file.fixture.ts'],
    coverage: {
      include: ['packages/*/src/**/*.ts'],
      exclude: ['**/*.{fixture,generated,d}.ts'],
      reporter: ['json-summary', 'html'],
      reportsDirectory: 'dist/coverage',
      reportOnFailure: true,
    },
    projects: [
      { name: 'shared', include: shared, isolate: false },
      { name: 'isolated', include: isolated },
      { name: 'system', include: [...listSuiteTestFiles(otherSuites)], ...systemLimits },
      { name: 'vm', include: [...listSuiteTestFiles(['vm'])], ...emulationLimits },
      ...serialSuites.map((name) => ({
        name,
        include: [...listSuiteTestFiles([name])],
        fileParallelism: false,
        globalSetup: name === 'install' ? ['test/install/setup-release.ts'] : [],
        ...systemLimits,
      })),
    ].map((test) => ({ extends: true, test })),
  },
});
