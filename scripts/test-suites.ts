import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { listFilesByExtension, repositoryRoot } from './source-tree.ts';

/**
 * The folders of each suite, relative to the repository root. A file named `NAME.SUITE.test.ts` belongs to that suite in any
 * folder. Another file belongs to the suite of its innermost listed folder, or to `unit`. `npm test` runs `unit` and
 * `integration`; `npm run test:system` runs the others.
 */
export const suiteFolders: { readonly [suite: string]: readonly string[] } = {
  unit: ['test/simulator/scenarios'],
  integration: ['test/integration'],
  // Integration tests that take 20 s or more.
  slow: [],
  // Tests that start several node processes.
  cluster: [],
  // An operator's procedures, such as a restore or an upgrade. They start node processes many times.
  procedures: [],
  // Tests that need root, or programs or data that npm does not install.
  external: [],
  mysql: [],
  clock: [],
  docs: ['test/docs'],
  console: ['test/console'],
  harnesses: ['benchmarks', 'test/faults', 'test/simulator'],
  install: ['test/install'],
  image: ['test/image'],
  vm: ['test/vm'],
  kubernetes: ['test/kubernetes'],
  kubelet: ['test/kubelet'],
  rotation: ['test/rotation'],
  agent: ['test/agent-story'],
  regions: ['test/regions'],
  'region-drill': [],
};

/** The suites that `npm test` runs. */
export const defaultSuites: readonly string[] = ['unit', 'integration'];

const isRoot = process.getuid?.() === 0;

/** The number of tests that each file may skip in CI, with the reason. Any other skip fails `.ci/run`. */
export const allowedSkipCountsByFile: { readonly [file: string]: number } = {
  // Redis accounts cannot authenticate with a certificate.
  'packages/engine-database/src/tls.external.test.ts': 1,
  // CI does not install SeaweedFS. The same tests run against moto.
  'packages/cli/src/snapshots/stores/backup-store.external.test.ts': 2,
  // CI does not install the OpenTelemetry Collector.
  'test/integration/telemetry/traces.external.test.ts': 1,
  // An npm registry mirror may not support `npm audit`.
  'test/install/install.test.ts': 1,
  // Listening on ports 80 and 443 requires root.
  'test/integration/node/acme-clients.external.test.ts': isRoot ? 0 : 2,
  // A kubelet starts only where it can be isolated, which requires root and the right to create namespaces.
  'test/kubelet/csi-driver.test.ts': 20,
  // Acting as other users requires root.
  'test/docs/service-guides.test.ts': isRoot ? 0 : 4,
  'test/integration/agent/api-proxy.external.test.ts': isRoot ? 0 : 30,
  // Mounting a file system requires root.
  'test/integration/agent/pod-volume.external.test.ts': isRoot ? 0 : 6,
  'test/integration/agent/run-service.external.test.ts': isRoot ? 0 : 2,
  'test/integration/audit/trail-under-load.external.test.ts': isRoot ? 0 : 1,
};

/** Returns the test files of the suites, relative to the repository root. */
export function listSuiteTestFiles(suites: readonly string[]): readonly string[] {
  return listFilesByExtension(['.test.ts']).filter((file) => suites.includes(getSuiteName(file)));
}

/**
 * Reports whether a test file must run in a network namespace, because its suite starts plugins or cloud SDKs. The tests of
 * the database engine start neither, and must be able to reach a container's port.
 */
export function needsNetworkNamespace(file: string): boolean {
  return ['external', 'docs', 'console'].includes(getSuiteName(file)) && !file.startsWith('packages/engine-database/');
}

/** Returns the temporary folder to which the nodes of a test file write their logs. `file` is an absolute path. */
export function getTestLogFolder(file: string): string {
  return join(tmpdir(), 'lockstep-test-logs', relative(repositoryRoot, file));
}

function getSuiteName(file: string): string {
  const [innermost] = Object.entries(suiteFolders)
    .flatMap(([suite, folders]) => folders.map((folder) => ({ suite, folder })))
    .filter(({ folder }) => file.startsWith(`${folder}/`))
    .sort((a, b) => b.folder.length - a.folder.length);
  return /\.([\w-]+)\.test\.ts$/.exec(file)?.[1] ?? innermost?.suite ?? 'unit';
}
