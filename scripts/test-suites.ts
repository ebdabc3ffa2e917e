import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { dividedSuites, gateFiles } from './ci/gate-files.ts';
import { suiteFolders } from './ci/steps.ts';
import { listFilesByExtension, repositoryRoot } from './source-tree.ts';

const isRoot = process.getuid?.() === 0;

/** The number of tests that each file may skip in CI, with the reason. Any other skip fails `.ci/run`. */
export const allowedSkipCountsByFile: { readonly [file: string]: number } = {
  // Redis accounts cannot authenticate with a certificate.
  'packages/engine-database/src/tls.external.test.ts': 1,
  // CI does not install SeaweedFS. The same tests run against moto.
  'packages/cli/src/cluster/snapshot/stores/backup-store.external.test.ts': 2,
  // CI does not install the OpenTelemetry Collector.
  'test/integration/node/telemetry/traces.external.test.ts': 1,
  // An npm registry mirror may not support `npm audit`.
  'test/install/install.test.ts': 1,
  // Only root can give a link to another user, and the gate does not require root.
  'packages/agent/src/directory/workload-directory.linux.test.ts': isRoot ? 0 : 4,
  'packages/cli/src/workloads/agent/agent-files.test.ts': isRoot ? 0 : 1,
};

/** Returns the test files of the suites, relative to the repository root. */
export function listSuiteTestFiles(suites: readonly string[]): readonly string[] {
  return listFilesByExtension(['.test.ts']).filter((file) => suites.includes(getSuiteName(file)));
}

/**
 * Reports whether a test file must run in a network namespace, because it starts plugins, cloud SDKs, Miniflux or wine.
 * The tests of the database engine start none of them, and must be able to reach a container's port.
 */
export function needsNetworkNamespace(file: string): boolean {
  return (
    ['external', 'docs', 'console', 'relay', 'wine'].includes(getSuiteName(file)) &&
    !file.startsWith('packages/engine-database/')
  );
}

/** Returns the temporary folder to which the nodes of a test file write their logs. `file` is an absolute path. */
export function getTestLogFolder(file: string): string {
  return join(tmpdir(), 'lockstep-test-logs', relative(repositoryRoot, file));
}

/** Returns the suite of a test file, whose path is relative to the repository root. */
export function getSuiteName(file: string): string {
  const [innermost] = Object.entries(suiteFolders)
    .flatMap(([suite, folders]) => folders.map((folder) => ({ suite, folder })))
    .filter(({ folder }) => file.startsWith(`${folder}/`))
    .sort((a, b) => b.folder.length - a.folder.length);
  const suite = /\.([\w-]+)\.test\.ts$/.exec(file)?.[1] ?? innermost?.suite ?? 'unit';
  return dividedSuites.includes(suite) && !gateFiles.includes(file) ? `extended-${suite}` : suite;
}
