import { listFilesByExtension } from './source-tree.ts';

/**
 * The folders and files of each suite, relative to the repository root. A test file belongs to the suite with the longest
 * matching path, or to `unit` if none matches. `npm test` runs `unit` and `integration`; `npm run test:system` runs the others.
 */
export const suitePaths: { readonly [suite: string]: readonly string[] } = {
  unit: [
    'test/docs/configuration-page.test.ts',
    'test/docs/docs.test.ts',
    'test/docs/links.test.ts',
    'test/simulator/scenarios',
  ],
  integration: [
    'packages/cli',
    'packages/engine-database/src/crash-recovery.test.ts',
    'packages/engine-database/src/engine.test.ts',
    'packages/engine-database/src/postgresql',
    'packages/server/src/listeners',
    'test/docs/api-page.test.ts',
    'test/integration',
    'test/integration/cluster/growing-cluster.test.ts',
  ],
  // Slow tests: most start, kill or restore several node processes.
  cluster: [
    'packages/cli/src/bootstrap/first-start.test.ts',
    'packages/cli/src/commands/audit-cluster.test.ts',
    'packages/cli/src/commands/cluster-recover-old-copy.test.ts',
    'packages/cli/src/commands/debug.test.ts',
    'packages/cli/src/commands/region.test.ts',
    'packages/cli/src/commands/time.test.ts',
    'packages/cli/src/shamir-cluster.test.ts',
    'packages/cli/src/snapshots/temporary-node.test.ts',
    'test/integration/advisories',
    'test/integration/cluster',
    'test/integration/dev-cluster',
    'test/integration/disk/disk-corruption.test.ts',
    'test/integration/events/failover.test.ts',
    'test/integration/events/webhooks.test.ts',
    'test/integration/leases/interrupted',
    'test/integration/node/start-failure.test.ts',
    'test/integration/recovery',
    'test/integration/request/durable-settings.test.ts',
    'test/integration/seals/ceremonies.test.ts',
    'test/integration/snapshots/restore-space.test.ts',
    'test/integration/snapshots/restored-cluster.test.ts',
    'test/integration/upgrade/two-builds.test.ts',
    'test/integration/workers',
  ],
  // Tests that need root, or programs or data that npm does not install.
  external: [
    'packages/audit/src/device-types.test.ts',
    'packages/auth/src/cert/pkits.test.ts',
    'packages/auth/src/ldap/engine.test.ts',
    'packages/cli/src/commands/snapshot.test.ts',
    'packages/cli/src/completion/shells.test.ts',
    'packages/cli/src/haproxy-diagnosis.test.ts',
    'packages/cli/src/import',
    'packages/cli/src/snapshots/schedule.test.ts',
    'packages/engine-database/src/interrupted.test.ts',
    'packages/engine-database/src/mysql',
    'packages/engine-database/src/redis',
    'packages/engine-database/src/tls.test.ts',
    'packages/engine-pki/src/interoperability.test.ts',
    'packages/engine-pki/src/certificates/key-store.test.ts',
    'packages/engine-pki/src/revocation/ocsp-responder.test.ts',
    'packages/engine-ssh/src/openssh.test.ts',
    'packages/seal/src/aws-kms',
    'packages/server/src/features/snapshots/stores/backup-store.test.ts',
    'test/compatibility/vault-plugins.test.ts',
    'test/integration/agent/run.test.ts',
    'test/integration/audit/trail-under-load.test.ts',
    'test/integration/aws/login.test.ts',
    'test/integration/client/managed-pool-mysql.test.ts',
    'test/integration/forwarding/forwarding.test.ts',
    'test/integration/forwarding/revocation.test.ts',
    'test/integration/listeners/grpcurl.test.ts',
    'test/integration/listeners/haproxy.test.ts',
    'test/integration/node/acme-clients.test.ts',
    'test/integration/request/database-passwords.test.ts',
    'test/integration/request/hung-databases.test.ts',
    'test/integration/request/login-mfa-interop.test.ts',
    'test/integration/request/withdrawn-access.test.ts',
    'test/integration/seals/cloud-seals.test.ts',
    'test/integration/seals/pgp-shares.test.ts',
    'test/integration/telemetry/traces.test.ts',
    'test/kubernetes/login.test.ts',
    'test/repository/deploy.test.ts',
  ],
  docs: ['test/docs'],
  clock: ['packages/cli/src/commands/time-random-steps.test.ts'],
  console: ['test/console'],
  harnesses: ['benchmarks', 'test/faults', 'test/repository/new-engine.test.ts', 'test/simulator'],
  install: ['test/install'],
  image: ['test/image'],
  kubernetes: ['test/kubernetes'],
  kubelet: ['test/kubelet'],
  rotation: ['packages/engine-pki/src/rotation/ten-years.test.ts', 'test/rotation'],
  agent: ['test/agent-story'],
  regions: ['test/regions'],
  'region-drill': ['test/regions/ca-rotation.test.ts', 'test/regions/drill.test.ts'],
  mysql: ['packages/engine-database/src/mysql/mysql-server.test.ts'],
};

const isRoot = process.getuid?.() === 0;

/** The number of tests that each file may skip in CI, with the reason. Any other skip fails `.ci/run`. */
export const allowedSkipCountsByFile: { readonly [file: string]: number } = {
  // Redis accounts cannot authenticate with a certificate.
  'packages/engine-database/src/tls.test.ts': 1,
  // CI does not install SeaweedFS. The same tests run against moto.
  'packages/server/src/features/snapshots/stores/backup-store.test.ts': 2,
  // CI does not install the OpenTelemetry Collector.
  'test/integration/telemetry/traces.test.ts': 1,
  // An npm registry mirror may not support `npm audit`.
  'test/install/install.test.ts': 1,
  // Listening on ports 80 and 443 requires root.
  'test/integration/node/acme-clients.test.ts': isRoot ? 0 : 2,
  // A kubelet starts only where it can be isolated, which requires root and the right to create namespaces.
  'test/kubelet/csi-driver.test.ts': 17,
  // Mounting a file system requires root.
  'test/integration/audit/trail-under-load.test.ts': isRoot ? 0 : 1,
};

/** Returns the test files of the suites, relative to the repository root. */
export function listSuiteTestFiles(suites: readonly string[]): readonly string[] {
  return listFilesByExtension(['.test.ts']).filter((file) => suites.includes(getSuiteName(file)));
}

function getSuiteName(file: string): string {
  const matches = Object.entries(suitePaths).flatMap(([suite, paths]) =>
    paths.filter((path) => `${file}/`.startsWith(`${path}/`)).map(({ length }) => ({ suite, length })),
  );
  return matches.sort((a, b) => b.length - a.length)[0]?.suite ?? 'unit';
}
