// The table of test steps. `.ci/run`, `npm run test:system` and the Vitest suites are derived from it.
import type { Tasks } from '../run-task.ts';
import type { Step } from './step.ts';

type SuiteFolders = { readonly [suite: string]: readonly string[] };

/** A step as declared. Its privilege defaults to `linux`, except in the quick tier. */
interface Row extends Omit<Step, 'command' | 'tools'> {
  readonly tools?: readonly string[];
  /** The default is `npm run test:system -- TEST`. */
  readonly command?: string;
  /** The system test's name, if it differs from the step's. */
  readonly test?: string;
  /** Options of the command, for its shortest useful run. */
  readonly options?: string;
  /** Adds the step NAME-long to the long tier, with these options instead. */
  readonly longOptions?: string;
  /** The Vitest suites that the step runs, with their folders. */
  readonly suites?: SuiteFolders;
  /** A row with a summary defines its system test. See `Task` for this field and the following ones. */
  readonly summary?: string;
  readonly file?: string;
  readonly args?: readonly string[];
  readonly isIsolated?: boolean;
}

const databases = ['mariadbd', 'redis-server', 'vault-plugin-database-redis'];
const plugins = [
  'openbao-plugin-auth-userpass',
  'openbao-plugin-secrets-ldap',
  'vault-plugin-secrets-kubernetes',
  'vault-plugin-secrets-openldap',
  'mongodb-database-plugin',
  'mongod',
];
const controlPlane = ['etcd', 'kube-apiserver', 'kube-controller-manager'];
const deployChecks = ['actionlint', 'docker-compose', 'hadolint', 'helm', 'logrotate', 'promtool', 'systemd-analyze'];
const publicCaTools = ['named', 'nginx', 'pebble', 'pebble-challtestsrv'];
const protocolTools = [
  'certbot',
  'certtool',
  'gpg',
  'grpcurl',
  'haproxy',
  'keytool',
  'lego',
  'pkits',
  'sshd',
  'tinyproxy',
];

// biome-ignore format: table
const rows: readonly Row[] = [
  { name: 'tests', part: 'suites', tier: 'quick', limitMinutes: 30, isAlone: true,
    command: 'npm test', suites: { unit: ['test/simulator/scenarios'], integration: ['test/integration'] } },
  { name: 'slow', part: 'suites', tier: 'gate', limitMinutes: 30, isAlone: true,
    summary: 'Run the slow tests of lost data and of access; scripts/ci/gate-files.ts lists them',
    suites: { slow: [] } },
  // The gate runs two of these steps at once. The procedures mostly wait, so the steps that only compute follow them.
  { name: 'procedures', part: 'suites', tier: 'gate', limitMinutes: 45,
    summary: 'Run the procedures that test lost data and access, such as a restore',
    suites: { procedures: [] } },
  { name: 'model', part: 'suites', tier: 'gate', limitMinutes: 15,
    summary: 'Compare the stores on disk with in-memory models, through compactions and kills',
    suites: { model: [] } },
  { name: 'simulator', part: 'consensus', tier: 'gate', limitMinutes: 45,
    command: 'npm run simulate --', options: '--seeds 15 --seed $SEED', longOptions: '--seeds 500 --seed $SEED' },
  { name: 'server-simulator', part: 'consensus', tier: 'gate', limitMinutes: 90,
    command: 'npm run simulate -- server', longOptions: '--seeds $SEED-$(($SEED+999))' },
  { name: 'cluster', part: 'suites', tier: 'gate', limitMinutes: 30,
    summary: 'Test writes, leases, seals and request workers with node processes',
    suites: { cluster: [] }, options: '--workers 1', longOptions: '' },
  { name: 'linux', part: 'suites', tier: 'gate', limitMinutes: 15,
    summary: 'Run the tests of lost data and of access that need Linux',
    suites: { linux: [] } },

  { name: 'extended-slow', part: 'extended', tier: 'full', limitMinutes: 30, isAlone: true,
    summary: 'Run the slow tests that the gate omits',
    suites: { 'extended-slow': [] } },
  { name: 'extended-procedures', part: 'extended', tier: 'full', limitMinutes: 45,
    summary: 'Run the procedures that the gate omits, such as joining and upgrading',
    suites: { 'extended-procedures': [] } },
  { name: 'extended-cluster', part: 'extended', tier: 'full', limitMinutes: 30,
    summary: 'Run the cluster tests that the gate omits, such as those of failover and autopilot',
    suites: { 'extended-cluster': [] }, options: '--workers 1', longOptions: '' },
  { name: 'extended-linux', part: 'extended', tier: 'full', limitMinutes: 15,
    summary: 'Run the other unit and integration tests that need Linux',
    suites: { 'extended-linux': [] } },
  { name: 'extended-simulator', part: 'extended', tier: 'full', limitMinutes: 45,
    command: 'npm run simulate --', options: '--seeds 85 --seed $(($SEED+15))' },
  { name: 'demo', part: 'extended', tier: 'full', limitMinutes: 10,
    command: 'npm run demo' },

  { name: 'console', part: 'suites', tier: 'full', limitMinutes: 45, privilege: 'namespaces',
    summary: 'Test the web console',
    suites: { console: ['test/console'] }, tools: ['chromium-headless-shell', 'haproxy', 'ip', 'oauth2-proxy',
    'openbao-plugin-auth-userpass', 'slapd'] },
  { name: 'site', part: 'suites', tier: 'full', limitMinutes: 15,
    summary: 'Build the documentation site, and test its links, navigation and search',
    suites: { site: ['test/site'] }, tools: ['chromium-headless-shell'] },
  { name: 'harnesses', part: 'suites', tier: 'full', limitMinutes: 30,
    summary: 'Test the simulator, the fault injectors and the benchmarks',
    suites: { harnesses: ['benchmarks', 'test/faults', 'test/simulator'] }, tools: ['cc', 'etcd-cases'] },
  { name: 'model-full', part: 'suites', tier: 'full', limitMinutes: 45,
    command: 'LOCKSTEP_MODEL_SEED=$SEED LOCKSTEP_MODEL_SCALE=10 npm run test:system -- model' },
  // The noise of this measurement exceeds its threshold of 5%.
  { name: 'cost', part: 'suites', tier: 'separate', limitMinutes: 30,
    command: 'npm run bench -- cost' },

  { name: 'external', part: 'programs', tier: 'full', limitMinutes: 45, privilege: 'root',
    summary: 'Test against OpenBao, moto, slapd, MariaDB, Redis and other installed programs',
    suites: { external: [] }, tools: ['bao', 'cc', 'fish', 'go', 'ip', 'javac', 'moto_server', 'openssl-3.5',
    'pkcs11-tool', 'psql', 'python-dotenv', 'python3', 'slapd', 'softhsm2-util', 'vault', 'zsh', ...controlPlane,
    ...databases, ...deployChecks, ...plugins, ...protocolTools, ...publicCaTools] },
  { name: 'mysql', part: 'programs', tier: 'full', limitMinutes: 15,
    summary: 'Test the database engine against MySQL 8',
    suites: { mysql: [] }, tools: ['mysqld'] },
  { name: 'docs', part: 'programs', tier: 'full', limitMinutes: 30, privilege: 'root',
    summary: 'Run the commands in the documentation',
    suites: { docs: ['test/docs'] }, tools: ['bao', 'bwrap', 'cc', 'grpcurl', 'ip', 'moto_server', ...publicCaTools,
    'pgbouncer', 'pkcs11-tool', 'prometheus', 'promtool', 'psql', 'psycopg', 'slapd', 'softhsm2-util', 'sshd', 'vault',
    ...databases] },

  { name: 'etcd-cases', part: 'consensus', tier: 'full', limitMinutes: 5,
    summary: "Run etcd's Raft test cases",
    file: 'test/simulator/etcd-cases/main.ts', tools: ['etcd-cases'] },
  { name: 'switches', part: 'consensus', tier: 'full', limitMinutes: 45,
    command: 'npm run simulate --', options: '--nodes 6 --seeds 30 --seed $SEED',
    longOptions: '--nodes 6 --seeds 200 --seed $SEED' },
  { name: 'mutants', part: 'consensus', tier: 'full', limitMinutes: 90,
    summary: 'Check that the simulator detects deliberate bugs',
    file: 'test/simulator/mutants/main.ts', options: '--seed 1 --stored', longOptions: '--seed $SEED' },
  { name: 'server-coverage', part: 'consensus', tier: 'full', limitMinutes: 120,
    command: 'npm run simulate -- server', options: '--seeds 1-480 --complete' },
  { name: 'server-mutants', part: 'consensus', tier: 'full', limitMinutes: 60,
    summary: 'Check that the server simulation detects deliberate bugs',
    file: 'test/simulator/main.ts', args: ['server', '--mutant', 'all'] },

  { name: 'chaos', part: 'faults', tier: 'full', limitMinutes: 20,
    summary: 'Inject network, process, clock and disk faults under load',
    file: 'test/faults/chaos/main.ts', options: '--minutes 1 --seed $SEED', longOptions: '--minutes 10 --seed $SEED' },
  { name: 'chaos-database', part: 'faults', tier: 'full', limitMinutes: 30,
    test: 'chaos', options: 'database --kills 8 --seed $SEED', longOptions: 'database --seed $SEED',
    tools: ['mariadbd', 'redis-server'] },
  { name: 'chaos-services', part: 'faults', tier: 'full', limitMinutes: 30,
    test: 'chaos', options: 'services --services 1000 --seed $SEED', longOptions: 'services --seed $SEED' },
  { name: 'clock', part: 'faults', tier: 'full', limitMinutes: 30,
    summary: 'Run nodes under random clock steps, restarts and restores',
    suites: { clock: [] } },
  { name: 'overload', part: 'faults', tier: 'full', limitMinutes: 10, isAlone: true,
    summary: 'Offer a node three times its capacity',
    file: 'test/faults/overload/main.ts', options: '--seconds 10', longOptions: '', tools: ['go'] },
  { name: 'failover', part: 'faults', tier: 'full', limitMinutes: 30, privilege: 'root', isAlone: true,
    summary: 'Check that every kind of client leaves an unhealthy node',
    file: 'test/faults/failover/main.ts', options: '--seed $SEED', longOptions: '--role both --workers 1',
    tools: ['go', 'haproxy', 'ip', 'python3'] },
  { name: 'resize', part: 'faults', tier: 'full', limitMinutes: 10, privilege: 'root',
    summary: 'Grow and shrink a cluster, and replace every node, under load',
    file: 'test/faults/failover/main.ts', args: ['--resize'], tools: ['ip'] },
  { name: 'power-cuts', part: 'faults', tier: 'full', limitMinutes: 60,
    summary: 'Drop all unsynced writes on every node',
    file: 'test/faults/power-cuts/main.ts', options: '--cuts 5 --seed $SEED', longOptions: '--seed $SEED',
    tools: ['cc'] },
  { name: 'overwrites', part: 'faults', tier: 'full', limitMinutes: 20,
    summary: 'Overwrite values during slow backups, scrubs and a snapshot transfer',
    file: 'test/faults/overwrites/main.ts', options: '--seed $SEED' },
  { name: 'low-space', part: 'faults', tier: 'full', limitMinutes: 15, privilege: 'namespaces',
    summary: 'Run the same operations with too little disk space',
    file: 'test/faults/large-state/main.ts', args: ['--low-space'] },
  { name: 'large-state', part: 'faults', tier: 'full', limitMinutes: 60, privilege: 'namespaces',
    summary: 'Back up, join, repair and restore a large state under load',
    file: 'test/faults/large-state/main.ts', options: '--size 16 --outage 3', longOptions: '' },

  { name: 'region-faults', part: 'regions', tier: 'full', limitMinutes: 30,
    summary: 'Switch and promote between two regions, with faults; a path selects one scenario',
    test: 'regions', suites: { regions: ['test/regions'] } },
  { name: 'region-drill', part: 'regions', tier: 'full', limitMinutes: 30,
    summary: "Run the regions guide's drill, and promote during a CA rotation",
    suites: { 'region-drill': [] }, tools: ['go', 'javac'] },

  { name: 'revocation', part: 'security', tier: 'full', limitMinutes: 45,
    summary: 'Check that every node enforces a revocation at once',
    file: 'test/faults/revocation/main.ts', options: '--trials 100 --seed $SEED', longOptions: '--seed $SEED' },
  { name: 'fuzz', part: 'security', tier: 'full', limitMinutes: 10, privilege: 'namespaces',
    summary: 'Send malformed and expensive input to every port and the agent',
    file: 'test/faults/fuzz/main.ts', isIsolated: true, options: '--seconds 10 --seed $SEED',
    longOptions: '--seed $SEED', tools: ['ip'] },
  { name: 'flood', part: 'security', tier: 'full', limitMinutes: 10,
    summary: 'Flood a cluster with unauthenticated clients',
    file: 'test/faults/flood/main.ts', options: '--seconds 20', longOptions: '' },
  { name: 'access-scale', part: 'security', tier: 'long', limitMinutes: 30,
    command: 'npm run bench -- access' },
  { name: 'contain-scale', part: 'security', tier: 'long', limitMinutes: 30,
    command: 'npm run bench -- contain' },
  // Seed 1 is known to detect every fix that --sabotage can revert.
  { name: 'differential', part: 'security', tier: 'full', limitMinutes: 10,
    summary: 'Compare access decisions with OpenBao',
    file: 'test/compatibility/differential/main.ts', options: '--seed 1', tools: ['bao'] },
  { name: 'route-probes', part: 'security', tier: 'full', limitMinutes: 60, privilege: 'namespaces',
    summary: "Compare the effects of variants of every route's requests with OpenBao",
    file: 'test/compatibility/route-probes/main.ts', isIsolated: true, options: '--workers 1', longOptions: '--all',
    tools: ['bao', 'ip'] },
  { name: 'route-stalls', part: 'security', tier: 'full', limitMinutes: 30, privilege: 'namespaces',
    summary: 'Check how long each route holds the main thread, singly and in a full batch',
    file: 'test/compatibility/route-stalls/main.ts', isIsolated: true, tools: ['ip'] },

  { name: 'worker-cluster', part: 'workers', tier: 'long', limitMinutes: 30, isAlone: true,
    test: 'cluster', options: '--workers 2' },
  { name: 'worker-procedures', part: 'workers', tier: 'long', limitMinutes: 60, isAlone: true,
    test: 'procedures', options: '--workers 2' },
  { name: 'worker-extended-cluster', part: 'workers', tier: 'long', limitMinutes: 30, isAlone: true,
    test: 'extended-cluster', options: '--workers 2' },
  { name: 'worker-extended-procedures', part: 'workers', tier: 'long', limitMinutes: 60, isAlone: true,
    test: 'extended-procedures', options: '--workers 2' },
  { name: 'worker-chaos', part: 'workers', tier: 'long', limitMinutes: 20,
    test: 'chaos', options: '--seed $SEED --workers 2' },
  { name: 'worker-revocation', part: 'workers', tier: 'long', limitMinutes: 45,
    test: 'revocation', options: '--seed $SEED --workers 2' },
  { name: 'worker-access', part: 'workers', tier: 'long', limitMinutes: 10,
    test: 'differential', options: '--seed 1 --workers 2', tools: ['bao'] },

  { name: 'examples', part: 'compatibility', tier: 'full', limitMinutes: 15,
    summary: 'Run the Python and Go examples against a cluster',
    file: 'test/compatibility/examples/main.ts', tools: ['go', 'python3'] },
  { name: 'clients', part: 'compatibility', tier: 'full', limitMinutes: 60, privilege: 'namespaces',
    summary: 'Run real Vault clients',
    file: 'test/compatibility/clients/main.ts', options: '--all',
    tools: ['go', 'ip', 'micromamba', 'mvn', 'python3', 'slapd'] },
  { name: 'read-back', part: 'compatibility', tier: 'full', limitMinutes: 10, privilege: 'namespaces',
    summary: 'Compare how written and empty values read back with OpenBao and Vault',
    file: 'test/compatibility/read-back/main.ts', isIsolated: true, tools: ['bao', 'ip', 'vault'] },
  { name: 'read-back-faults', part: 'compatibility', tier: 'full', limitMinutes: 10, privilege: 'namespaces',
    test: 'read-back', options: '--sabotage', tools: ['bao', 'ip', 'vault'] },
  { name: 'audit-format', part: 'compatibility', tier: 'full', limitMinutes: 10, privilege: 'namespaces',
    summary: 'Compare every field of audit entries with Vault and OpenBao',
    file: 'test/compatibility/audit-format/main.ts', isIsolated: true, tools: ['bao', 'ip', 'slapd', 'vault'] },
  { name: 'transit-interop', part: 'compatibility', tier: 'full', limitMinutes: 15,
    summary: 'Check transit interoperability with OpenBao',
    file: 'test/compatibility/transit-interop/main.ts', tools: ['bao'] },
  { name: 'aws-login', part: 'compatibility', tier: 'full', limitMinutes: 15,
    summary: 'Compare AWS login with HashiCorp Vault, using its CLI and hvac',
    file: 'test/compatibility/aws-login/main.ts', tools: ['micromamba', 'moto_server', 'python3'] },
  { name: 'spiffe', part: 'compatibility', tier: 'full', limitMinutes: 15,
    summary: 'Use SVIDs with go-spiffe through root rotations',
    file: 'test/compatibility/spiffe/main.ts', tools: ['go', 'javac'] },
  { name: 'workload-api', part: 'compatibility', tier: 'full', limitMinutes: 15,
    summary: "Use the agent's socket with three SPIFFE libraries and Envoy",
    file: 'test/compatibility/workload-api/main.ts', tools: ['envoy', 'go', 'mvn', 'python3'] },
  { name: 'migration', part: 'compatibility', tier: 'full', limitMinutes: 30,
    summary: 'Migrate from OpenBao under load',
    file: 'test/compatibility/migration/main.ts', options: '--secrets 1000', longOptions: '', tools: ['bao'] },
  { name: 'migration-model', part: 'compatibility', tier: 'full', limitMinutes: 30,
    summary: 'Run random sequences of import commands and writes against OpenBao',
    file: 'test/compatibility/migration-model/main.ts', options: '--seeds 1 --seed $SEED',
    longOptions: '--seed $SEED', tools: ['bao'] },
  { name: 'raw-migration', part: 'compatibility', tier: 'full', limitMinutes: 30,
    summary: 'Migrate keys and passwords from OpenBao and Vault, then stop them',
    file: 'test/compatibility/raw-migration/main.ts', tools: ['bao', 'micromamba', 'moto_server', 'slapd'] },

  { name: 'install', part: 'lifecycle', tier: 'full', limitMinutes: 45, privilege: 'namespaces', buildsRelease: true,
    summary: 'Build, verify, install and run a release, and install with npm',
    suites: { install: ['test/install'] },
    tools: ['bwrap', 'cosign', 'docker-compose', 'go', 'helm', 'pg_createcluster'] },
  { name: 'platforms', part: 'lifecycle', tier: 'full', limitMinutes: 20, privilege: 'namespaces',
    summary: "Run on RHEL's libraries, resolve the packages for macOS, and install the CLI as a CI job does",
    suites: { platforms: ['test/platforms'] }, tools: ['actionlint', 'bwrap', 'patchelf', 'rhel-8', 'rhel-9'] },
  { name: 'wine', part: 'lifecycle', tier: 'full', limitMinutes: 15, privilege: 'namespaces',
    summary: 'Run the CLI for Windows under wine',
    suites: { wine: [] }, tools: ['ip', 'windows-node', 'wine'] },
  { name: 'sequence', part: 'lifecycle', tier: 'full', limitMinutes: 45, privilege: 'root', buildsRelease: true,
    summary: 'Follow the guides in order on one cluster, from its installation to its restore',
    suites: { sequence: ['test/sequence'] }, tools: ['bwrap', 'cosign', 'ip', 'moto_server', 'pg_createcluster', 'psql',
    'psycopg'] },
  { name: 'image', part: 'lifecycle', tier: 'full', limitMinutes: 30, privilege: 'root', buildsRelease: true,
    summary: 'Build the container image and run it',
    suites: { image: ['test/image'] }, tools: ['buildah', 'debootstrap'] },
  { name: 'bootstrap', part: 'lifecycle', tier: 'full', limitMinutes: 15,
    summary: 'Bootstrap three nodes from a cluster file',
    file: 'test/faults/bootstrap/main.ts' },
  { name: 'upgrade', part: 'lifecycle', tier: 'full', limitMinutes: 20,
    summary: 'Upgrade a cluster and a node of lockstep up from the previous release, under load',
    file: 'test/faults/upgrade/main.ts', tools: ['slapd'] },
  { name: 'operations', part: 'lifecycle', tier: 'full', limitMinutes: 45, buildsRelease: true,
    summary: "Run a cluster's life cycle on the packaged build",
    file: 'test/faults/operations/main.ts', tools: ['haproxy'] },
  { name: 'rotation', part: 'lifecycle', tier: 'full', limitMinutes: 30,
    summary: 'Run the example services through credential, CA and leader changes',
    suites: { rotation: ['test/rotation'] }, tools: ['go', 'javac'] },
  { name: 'agent', part: 'lifecycle', tier: 'full', limitMinutes: 20,
    summary: 'Feed go-spiffe, Envoy, psql and Spring Boot from the agent while everything rotates',
    suites: { agent: ['test/agent-story'] },
    tools: ['django', 'nginx', 'psycopg', 'python3', 'envoy', 'go', 'mvn', 'psql'] },
  { name: 'relay', part: 'lifecycle', tier: 'full', limitMinutes: 30, privilege: 'root',
    summary: 'Run real pools, clients and an application through the database relay while its accounts change',
    suites: { relay: ['test/relay'] },
    tools: ['go', 'hikaricp', 'ip', 'javac', 'mariadb', 'mariadbd', 'miniflux.app', 'mysqld', 'pgx', 'psql', 'psycopg',
    'sqlalchemy'] },
  { name: 'vm', part: 'lifecycle', tier: 'long', limitMinutes: 65, privilege: 'root', buildsRelease: true,
    summary: 'Run the systemd units and the image in a virtual machine',
    suites: { vm: ['test/vm'] },
    tools: ['buildah', 'debootstrap', 'helm', 'kubelet', 'mke2fs', 'qemu-system-x86_64'] },

  { name: 'kubernetes', part: 'k8s', tier: 'full', limitMinutes: 30, privilege: 'namespaces',
    summary: 'Test against a real Kubernetes control plane',
    suites: { kubernetes: ['test/kubernetes'] }, args: ['test/kubernetes/'],
    tools: ['bao', 'bwrap', 'cert-manager', 'external-secrets', 'go', 'helm', 'javac', 'kubectl', ...controlPlane] },
  { name: 'kubelet', part: 'k8s', tier: 'full', limitMinutes: 20, privilege: 'root',
    summary: 'Test the CSI driver with a real kubelet in namespaces of its own',
    suites: { kubelet: ['test/kubelet'] }, file: 'test/kubelet/main.ts',
    tools: ['helm', 'ip', 'kubectl', 'kubelet', 'psql', ...controlPlane] },
];

/** Every step, in the order in which it runs. */
export const steps: readonly Step[] = [...rows, ...rows.flatMap(listLongVariant)].map(buildStep);

/** The names that `npm run test:system` accepts. */
export const systemTests: Tasks = Object.fromEntries(
  rows.flatMap(
    ({ name, test = name, summary, file = 'scripts/test.ts', suites = {}, args = [], isIsolated = false }) => {
      const suiteArgs = Object.keys(suites).map((suite) => `--suite=${suite}`);
      return summary === undefined ? [] : [[test, { file, args: [...suiteArgs, ...args], summary, isIsolated }]];
    },
  ),
);

/**
 * The folders of each suite, relative to the repository root. A file named `NAME.SUITE.test.ts` belongs to that suite
 * in any folder, or to `extended-SUITE` if `gate-files.ts` omits it. Another file belongs to the suite of its innermost
 * listed folder, or to `unit`.
 */
export const suiteFolders: SuiteFolders = Object.fromEntries(rows.flatMap(({ suites = {} }) => Object.entries(suites)));

/** The suites that `npm test` runs. */
export const defaultSuites: readonly string[] = rows.flatMap(({ tier, suites = {} }) =>
  tier === 'quick' ? Object.keys(suites) : [],
);

/** Returns the name of the step that runs a Vitest suite. */
export function findSuiteStep(suite: string): string | undefined {
  return rows.find(({ suites = {} }) => suite in suites)?.name;
}

function listLongVariant(row: Row): readonly Row[] {
  if (row.longOptions === undefined) return [];
  return [{ test: row.name, ...row, name: `${row.name}-long`, tier: 'long', options: row.longOptions }];
}

function buildStep(row: Row): Step {
  const { name, test = name, command = `npm run test:system -- ${test}`, options = '', tools = [] } = row;
  const privilege = row.privilege ?? (row.tier === 'quick' ? undefined : 'linux');
  return { ...row, command: `${command} ${options}`.trim(), tools, privilege };
}
