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

export default defineConfig({
  test: {
    testTimeout: 20_000,
    // Real nodes and databases start there, on machines that do other work as well.
    hookTimeout: 60_000,
    pool: 'forks',
    maxWorkers: 2,
    projects: [
      { extends: true, test: { name: 'together', include: together, isolate: false } },
      {
        extends: true,
        test: {
          name: 'apart',
          include: ['packages/*/src/**/*.test.ts', 'test/**/*.test.ts', 'benchmarks/src/**/*.test.ts'],
          exclude: [...together, 'test/install/**', '**/node_modules/**'],
        },
      },
    ],
  },
});
