import { defineConfig } from 'vitest/config';

/** Their tests start no nodes and change nothing that others see: modules are loaded once for each worker, not for each file. */
const together = [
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

/**
 * Node imports these modules itself, from its compile cache, which costs less than a transform by Vite for each test file.
 * Test files, the console and coverage runs need the transform.
 */
const native = process.argv.includes('--coverage') ? [] : [/^(?!.*\/packages\/console\/).*(?<!\.test)\.ts$/];

export default defineConfig({
  test: {
    testTimeout: 20_000,
    // Real nodes and databases start there, on machines that do other work as well.
    hookTimeout: 60_000,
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
        test: { name: 'install', include: ['test/install/**/*.test.ts'], testTimeout: 400_000, hookTimeout: 400_000 },
      },
      { extends: true, test: { name: 'together', include: together, isolate: false } },
      {
        extends: true,
        test: {
          name: 'apart',
          include: ['{packages,benchmarks,scripts,protos,test,examples}/**/*.test.ts'],
          exclude: [...together, 'test/install/**', '**/node_modules/**'],
        },
      },
    ],
  },
});
