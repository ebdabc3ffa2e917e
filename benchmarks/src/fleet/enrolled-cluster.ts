// Enrolls a fleet once, and starts the nodes of each run from a copy of their data.
import { randomInt } from 'node:crypto';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { openClusterFiles } from '@lockstep/dev-cluster/cluster-files';
import { requestOrThrow } from '@lockstep/test/faults/grants/request-or-throw';
import { UsageError } from '@lockstep/test/support/benchmark-args';
import { TestCluster } from '@lockstep/test/support/cluster/test-cluster';
import { openFailoverClient } from '@lockstep/test/support/pki-cluster';
import { configureDatabase } from './configure-database.ts';
import { declareServices, enrollHost, prepareTeam } from './enroll-hosts.ts';
import type { AgentLogin } from './enrolled-agent.ts';

export interface FleetShape {
  readonly hosts: number;
  readonly groups: number;
  /** The commit or checkout that `--server` names. Each build writes its own data, with its newest fact version. */
  readonly server: string;
}

export interface EnrollmentOptions {
  readonly shape: FleetShape;
  /** The file that starts the nodes, unless they are those of this checkout. */
  readonly program: string | undefined;
  /** An absolute path. */
  readonly folder: string;
}

const nodes = 3;
const setupConcurrency = 32;
const summaryName = 'fleet.json';
/** A saved cluster keeps its ports. These lie between the tests' ports and the ephemeral ones. */
const basePorts = { min: 32_000, max: 32_700 };

/** Returns the logins of the fleet that is saved in the folder. If there is none, it enrolls and saves one. */
export async function openEnrollment(
  options: EnrollmentOptions,
  report: (line: string) => void,
): Promise<readonly AgentLogin[]> {
  const { shape, folder } = options;
  const summary = join(folder, summaryName);
  if (existsSync(summary)) {
    const saved = JSON.parse(readFileSync(summary, 'utf8'));
    if (isDeepStrictEqual(saved.shape, shape)) return saved.logins;
    throw new UsageError(`${folder} has the fleet ${JSON.stringify(saved.shape)}; choose another --enrollment`);
  }
  mkdirSync(folder, { recursive: true });
  if (readdirSync(folder).length > 0)
    throw new UsageError(`${folder} has no complete enrollment; empty it, or choose another --enrollment`);

  report(`enrolling ${shape.hosts} hosts`);
  const directory = join(folder, 'running');
  await openClusterFiles({ directory, nodes, basePort: randomInt(basePorts.min, basePorts.max), plainHttp: false });
  await using cluster = await startNodes(options);
  const logins = await enrollHosts(cluster, shape);
  await cluster.stop();
  for (const node of cluster.nodes) writeFileSync(node.auditFile, '');
  cpSync(directory, join(folder, 'saved'), { recursive: true, filter: (path) => !path.endsWith('.sock') });
  writeFileSync(summary, JSON.stringify({ shape, logins }), { mode: 0o600 });
  return logins;
}

/** Starts the nodes with the data that `openEnrollment` has saved. They are as cold as after a power cut. */
export async function startEnrolledCluster(options: EnrollmentOptions): Promise<TestCluster> {
  const directory = join(options.folder, 'running');
  rmSync(directory, { recursive: true, force: true });
  cpSync(join(options.folder, 'saved'), directory, { recursive: true });
  return await startNodes(options);
}

function startNodes({ folder, program }: EnrollmentOptions): Promise<TestCluster> {
  // Without rotation, the size of the file is the number of bytes written.
  const settings = { audit: [{ type: 'file', path: 'audit.log', rotate: { enabled: false } }] };
  return TestCluster.start({ nodes, hasTls: true, settings, program, directory: join(folder, 'running') });
}

/** Declares the services of each group, and enrolls the hosts in the groups in turn. */
async function enrollHosts(cluster: TestCluster, { hosts, groups }: FleetShape): Promise<readonly AgentLogin[]> {
  await using resources = new AsyncDisposableStack();
  const root = resources.adopt(openFailoverClient(cluster, cluster.nodes, 'http'), (client) => client.close());
  await configureDatabase(root, resources);
  await prepareTeam(await cluster.waitForLeader());
  await requestOrThrow(root, ['write', 'secret/data/fleet', { data: { version: 1 } }]);
  for (let index = 0; index < groups; index++) await declareServices(root, `group-${index}`);
  const logins: AgentLogin[] = [];
  const indexes = Array.from({ length: hosts }).keys();
  const enrollSome = async (): Promise<void> => {
    for (const index of indexes) logins[index] = await enrollHost(root, `group-${index % groups}`, `host-${index}`);
  };
  await Promise.all(Array.from({ length: setupConcurrency }, enrollSome));
  return logins;
}
