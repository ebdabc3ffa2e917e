import { defineConfig } from 'vitest/config';
import { listSuiteTestFiles } from './scripts/test-suites.ts';

/** Tests that start no nodes and change no shared state, so modules can be loaded once per worker. */
const nonIsolatedTests = [
  'audit',
  'auth',
  'contract',
  'core',
  'engine-kv',
  'engine-pki',
  'engine-system',
  'policy',
  'x509',
].map((name) => `packages/${name}/src/**/*.test.ts`);

/** These integration tests share workers, so that the server is loaded once. They must not change process-wide state. */
const sharedFolders = [
  'test/integration/config',
  'test/integration/events',
  'test/integration/leases',
  'test/integration/openapi',
  'test/integration/request',
  'test/integration/snapshots',
  'test/integration/wrapping',
];
const sharedServer = listSuiteTestFiles(['integration']).filter((file) =>
  sharedFolders.some((folder) => file.startsWith(`${folder}/`)),
);

/**
 * Modules that Node.js loads directly, which is faster than transforming them with Vite. Test files, the web console
 * and coverage runs still need Vite.
 */
const native = process.argv.includes('--coverage') ? [] : [/^(?!.*\/packages\/console\/).*(?<!\.test)\.ts$/];

export default defineConfig({
  test: {
    testTimeout: 20_000,
    // Hooks start real nodes and databases, which is slow on a busy machine.
    hookTimeout: 60_000,
    // Unlike a setup file, a preloaded module also applies to worker threads.
    execArgv: [`--import=${new URL('scripts/loopback-only.mjs', import.meta.url).href}`],
    // The default number of request workers depends on the machine.
    env: { LOCKSTEP_REQUEST_WORKERS: process.env['LOCKSTEP_REQUEST_WORKERS'] || '0' },
    pool: 'forks',
    maxWorkers: 2,
    server: { deps: { external: native } },
    setupFiles: ['test/support/flush-compile-cache.fixture.ts'],
    coverage: {
      include: ['packages/*/src/**/*.ts'],
      exclude: ['**/*.{fixture,generated,d}.ts'],
      reporter: ['json-summary', 'html'],
      reportsDirectory: 'dist/coverage',
      reportOnFailure: true,
    },
    projects: [
      {
        extends: true,
        test: {
          name: 'install',
          include: ['test/install/**/*.test.ts'],
          testTimeout: 400_000,
          hookTimeout: 400_000,
          globalSetup: 'test/install/setup-release.ts',
          fileParallelism: false,
        },
      },
      {
        extends: true,
        test: {
          name: 'regions',
          include: ['test/regions/**/*.test.ts'],
          testTimeout: 900_000,
          hookTimeout: 400_000,
          // Each file starts up to six nodes, and measures time.
          fileParallelism: false,
        },
      },
      { extends: true, test: { name: 'together', include: nonIsolatedTests, isolate: false } },
      { extends: true, test: { name: 'shared-server', include: sharedServer, isolate: false } },
      {
        extends: true,
        test: {
          name: 'apart',
          include: ['{packages,benchmarks,scripts,protos,test,examples}/**/*.test.ts'],
          exclude: [...nonIsolatedTests, ...sharedServer, 'test/{install,regions}/**', '**/node_modules/**'],
        },
      },
    ],
  },
});
