import type { Tasks } from './run-task.ts';

const vitest = 'node_modules/vitest/vitest.mjs';

/** The names that `npm run generate` accepts. */
export const generatorTasks: Tasks = {
  engine: { file: 'scripts/new.ts', args: ['engine'], summary: 'Create and register a new engine package' },
  auth: { file: 'scripts/new.ts', args: ['auth'], summary: 'Create and register a new auth method' },
  protos: { file: 'scripts/generate-protos.ts', summary: 'Update the files that are generated from protos/' },
  'mutant-seeds': {
    file: 'test/simulator/main.ts',
    args: ['server', '--store', '--mutant', 'new'],
    summary: "Find and store the seeds that detect the server simulation's mutants",
  },
  'api-docs': {
    file: vitest,
    args: ['run', 'test/docs/api-page.integration.test.ts', '--update'],
    summary: 'Update the API reference and the list of public routes',
  },
  'standby-rules': {
    file: vitest,
    args: ['run', 'test/integration/cluster/regions/standby-rules.test.ts', '-t', 'has a reviewed rule', '--update'],
    summary: 'Update the list of the writes that wait for a standby region',
  },
  'cli-docs': {
    file: vitest,
    args: ['run', 'packages/cli/src/program/reference-page.test.ts', '--update'],
    summary: 'Update docs/reference/cli.md from the commands',
  },
  'config-docs': {
    file: vitest,
    args: ['run', 'test/docs/configuration-page.unit.test.ts', '--update'],
    summary: 'Update docs/reference/configuration.md from the configuration schema',
  },
  'openbao-fields': {
    file: 'test/integration/api/openapi/main.ts',
    summary: "Add the request fields of OpenBao's OpenAPI document to the test data",
  },
  recording: {
    file: 'test/integration/cluster/recordings/main.ts',
    summary: 'Record a log and a snapshot for later versions to replay',
  },
  freeze: {
    file: 'test/integration/cluster/releases/main.ts',
    summary: 'Store the format and the HTTP API of this version, which later builds must keep',
  },
  'demo-picture': { file: 'scripts/generate-demo-picture.ts', summary: "Update the README's picture of the demo" },
  screenshots: { file: 'test/console/screenshots.ts', summary: 'Update the console screenshots in docs/images' },
};
